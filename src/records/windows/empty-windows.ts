/** Tells a window that is empty because nothing came before from one whose fields a sender has left out. */
import { Column } from '../column.ts';
import type { ReadRecord, WindowAbsence } from '../reader.ts';
import { computedNamed } from './computed-fields.ts';
import { testOf } from './filter.ts';
import { sourcesOf, TOTALS, type Window, type WindowSet } from './window-set.ts';

interface Sources {
  readonly columns: readonly Column[];
  /** True if a first record has no value either. */
  readonly canBeEmpty: boolean;
}

const sourcesBySet = new WeakMap<WindowSet, Map<string, Sources | undefined>>();

/** Says what the absence of a window means, or that of a field which is computed from one. Undefined for a plain gap. */
export function absenceOf(set: WindowSet, name: string, record: ReadRecord): WindowAbsence | undefined {
  const sources = knownSources(set, name);
  if (sources === undefined) return undefined;
  if (sources.columns.every((column) => record.value(column) !== undefined)) return 'empty';
  return sources.canBeEmpty ? 'feigned' : undefined;
}

/** True if a limit must add the record's amount to this sum, and the record has none. */
export function lacksSummand({ measure, field, only, where, for: lookups }: Window, record: ReadRecord): boolean {
  if (measure !== 'sum' || only !== 'approved' || lookups !== undefined) return false;
  return record.value(new Column(field!, 'number')) === undefined && (!where || testOf(where)(record) !== false);
}

/** Returns the fields that a window is made from, or a field that is computed from one. The time is not among them. */
export function knownSources(set: WindowSet, name: string): Sources | undefined {
  const byName = sourcesBySet.getOrInsertComputed(set, () => new Map());
  return byName.getOrInsertComputed(name, () => sourcesNamed(set, name));
}

function sourcesNamed(set: WindowSet, name: string): Sources | undefined {
  const reads = computedNamed(set, name)?.reads;
  const windows = set.windows.filter(
    (window) => window.name === name || reads?.some(({ path }) => path === window.name),
  );
  if (windows.length === 0) return undefined;
  const columns = [...sourcesOf(set, windows), ...(reads ?? [])]
    .filter(({ path, use }) => use !== 'time' && !windows.some((window) => window.name === path))
    .map(({ path, use }) => new Column(path, use ?? 'value'));
  return { columns, canBeEmpty: windows.some(({ measure }) => !TOTALS.includes(measure)) };
}
