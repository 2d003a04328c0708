/** The types of a table's columns, as the fields of models and rules need them. */
import { type Field, WHOLE_RECORD } from '../records/fields.ts';
import { exportedName, withoutSpaces } from '../records/spellings.ts';
import { scalarOf } from '../records/values.ts';
import type { TableOptions } from './row.ts';

/** The names by which a model may know a column: its own, that of an ONNX export, and that of LightGBM. */
function namesOfColumn(column: string): string[] {
  return [column, exportedName(column), withoutSpaces(column)];
}

/** True if a model with fields of these paths may read a column. */
export function isWantedBy(paths: readonly string[] | undefined, column: string): boolean {
  return paths !== undefined && [WHOLE_RECORD, ...namesOfColumn(column)].some((name) => paths.includes(name));
}

/** How to read a table for a model with these fields. A CSV file does not tell numbers from texts. */
export function readingFor(fields: readonly Field[]): Required<Pick<TableOptions, 'expects' | 'uses'>> & {
  readonly wanted: string[];
  readonly needs: (column: string) => boolean;
} {
  const types = new Map<string, 'number' | 'text'>();
  // To a model, a text with outer blanks is another category.
  const padded = new Map<string, string[]>();
  for (const { path, wants, use, categories: named = [], isAbsentEmpty } of fields) {
    const categories = isAbsentEmpty ? [...named, ''] : named;
    if (wants === 'text' && categories.length > 0)
      padded.set(path, [
        ...(padded.get(path) ?? []),
        ...categories.filter((text) => text === '' || text !== text.trim()),
      ]);
    // A rule also takes seconds since 1970 as a time, so the cells decide.
    if (use === 'time') continue;
    // `equal(children, 'none')` looks for a word, which a column of numbers would lose.
    const type = wants === 'value' && categories.some((text) => scalarOf(text) === undefined) ? 'text' : wants;
    if (type !== 'value' && types.get(path) !== 'number') types.set(path, type);
  }
  const uses = new Map(fields.flatMap(({ path, use }) => (use === undefined ? [] : [[path, use] as const])));
  const lists = new Set(fields.flatMap(({ path, shape }) => (shape ? path : [])));
  return {
    wanted: fields.map(({ path }) => path),
    uses: (name) => uses.get(name),
    // A model without a card knows its fields by the names that the exporter gave them.
    expects: (name) => {
      if (lists.has(name)) return 'list';
      const names = namesOfColumn(name);
      const type = names.map((each) => types.get(each)).find((each) => each !== undefined);
      const hasCategories = type === 'text' && names.some((each) => padded.has(each));
      return hasCategories ? new Set(names.flatMap((each) => padded.get(each) ?? [])) : type;
    },
    needs: (name) => {
      const names = [WHOLE_RECORD, ...namesOfColumn(name)];
      return fields.some(
        ({ path }) => names.includes(path) || name.startsWith(`${path}.`) || path.startsWith(`${name}.`),
      );
    },
  };
}
