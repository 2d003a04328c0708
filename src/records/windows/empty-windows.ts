/** Tells a window that is empty because nothing came before from one whose fields a sender has left out. */
import { Column } from '../column.ts';
import type { ReadRecord } from '../reader.ts';
import { computedNamed } from './computed-fields.ts';
import { sourcesOf, type WindowSet } from './window-set.ts';

const sourcesBySet = new WeakMap<WindowSet, Map<string, readonly Column[] | undefined>>();

/** True if `name` is a window, or is computed from one, and the record has all fields that it needs. Its absence is then no gap. */
export function isCountedWhole(set: WindowSet, name: string, record: ReadRecord): boolean {
  const sources = sourcesBySet.getOrInsertComputed(set, () => new Map());
  const columns: readonly Column[] | undefined = sources.getOrInsertComputed(name, () => columnsOf(set, name));
  return columns?.every((column) => record.value(column) !== undefined) === true;
}

function columnsOf(set: WindowSet, name: string): Column[] | undefined {
  const reads = computedNamed(set, name)?.reads;
  const windows = set.windows.filter(
    (window) => window.name === name || reads?.some(({ path }) => path === window.name),
  );
  if (windows.length === 0) return undefined;
  return [...sourcesOf(set, windows), ...(reads ?? [])]
    .filter(({ path, use }) => use !== 'time' && !windows.some((window) => window.name === path))
    .map(({ path, use }) => new Column(path, use ?? 'value'));
}
