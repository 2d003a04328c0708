/** The values that the setting `within` has had at this member. A finished case keeps the value that held at its end. */
import type { Head } from './case-book.ts';
import { readValue, type StoredValues, writeValue } from './stored.ts';

/** The name in the store. Its number is the format. */
const NAME = 'within/1';
/** The changes that are kept of each kind. Older cases get the oldest kept value. */
const MAX_CHANGES = 1000;

/** `withinMs` holds for the cases that end after the commit time `afterMs`. */
type Change = readonly [afterMs: number, withinMs: number];
/** Each kind has a list, with the oldest entry first. */
type Changes = Map<string, readonly Change[]>;

export class WithinLog {
  readonly #store: StoredValues;
  readonly #changes: Changes;

  /** Make it before the present settings are stored in the head. */
  constructor(store: StoredValues) {
    this.#store = store;
    this.#changes = readChanges(store);
  }

  /** The value for a case that has ended at this commit time. Undefined if the kind never had one. */
  at(kind: string, endedMs: number): number | undefined {
    const changes = this.#changes.get(kind) ?? [];
    return (changes.findLast(([afterMs]) => afterMs < endedMs) ?? changes[0])?.[1];
  }

  /** Notes the present value. `nowMs` must not lie before the last commit. */
  note(kind: string, withinMs: number, nowMs: number): void {
    // A change can lie in the future only if the clock was ahead.
    const changes = (this.#changes.get(kind) ?? []).map(([afterMs, ms]): Change => [Math.min(afterMs, nowMs), ms]);
    if (changes.at(-1)?.[1] !== withinMs) changes.push([nowMs, withinMs]);
    this.#changes.set(kind, changes.slice(-MAX_CHANGES));
  }

  save(): void {
    writeValue(this.#store, NAME, [...this.#changes]);
  }
}

/** Adds the changes of a previous home or a backup to those of this home. */
export function mergeWithinLogs(theirs: StoredValues, own: StoredValues): void {
  const merged = readChanges(own);
  for (const [kind, changes] of readChanges(theirs)) {
    const all = [...new Map([...(merged.get(kind) ?? []), ...changes])];
    merged.set(kind, all.sort(([a], [b]) => a - b).slice(-MAX_CHANGES));
  }
  if (merged.size > 0) writeValue(own, NAME, [...merged]);
}

/** Release 0.2.0 stored only the last value, in the head. */
function readChanges(store: StoredValues): Changes {
  const kinds = Object.entries(readValue<Head>(store, 'head')?.kinds ?? {});
  const last = kinds.map(([kind, { withinMs }]): [string, Change[]] => [kind, [[0, withinMs]]]);
  return new Map([...last, ...(readValue<[string, Change[]][]>(store, NAME) ?? [])]);
}
