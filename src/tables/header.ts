/**
 * Gives the columns of a header the names that the caller reads, because people and programs change their capitals.
 *
 * A repeated name gets a number, as in `amount_2`. If rules or windows read only `amount`, both columns must agree.
 */
import { UsageError } from '../common/errors.ts';
import type { GridRow } from './grid.ts';
import { listed, quoted } from './problem.ts';
import type { TableOptions } from './row.ts';
import { listOfPath } from './written-list.ts';

const folded = (name: string): string => name.trim().toLowerCase();
const outerOf = (path: string): string => path.split('.')[0]!;

/** A name stays if it is wanted as it is written, or if another column has the wanted name itself. Throws `RECORD_HEADER`. */
export function withWantedNames(header: GridRow, options: TableOptions, notes: string[]): GridRow {
  const { wanted = [], text = [], number = [], key, label, time, schemaFor } = options;
  const spread = new Set(header.cells.map(String).flatMap((cell) => (cell.includes('.') ? folded(outerOf(cell)) : [])));
  const all = new Set([
    ...wanted,
    ...wanted.map(listOfPath),
    // The object that holds a field may be one column, unless its fields are spread over several.
    ...wanted.map(outerOf).filter((outer) => !spread.has(folded(outer))),
    ...(schemaFor?.(undefined)?.fields.keys() ?? []),
    ...text,
    ...number,
    key,
    label,
    time,
  ]);
  const names = Map.groupBy([...all].filter((name) => typeof name === 'string' && name !== '') as string[], folded);
  const cells = [...header.cells];
  const changes: string[] = [];
  for (const [form, places] of Map.groupBy(cells.keys(), (i) => folded(String(cells[i] ?? '')))) {
    const [name, rival] = names.get(form) ?? [];
    const written = places.map((i) => String(cells[i]));
    if (name === undefined || rival !== undefined || written.includes(name)) continue;
    if (places.length > 1) {
      const message = `The columns ${listed(written.map(quoted))} could each be ${name}: rename those that are not meant.`;
      throw new UsageError('RECORD_HEADER', message, { name });
    }
    cells[places[0]!] = name;
    changes.push(`${quoted(written[0]!)} as ${name}`);
  }
  if (changes.length > 0) notes.push(`Columns are read under other names: ${listed(changes)}.`);
  return { ...header, cells };
}
