/** Counts the records that windows cannot use in full, and tells the operator. */

import type { Log } from '../../node/log.ts';
import type { WindowSet } from '../../records/windows/window-set.ts';

/** The status names a cause when so many records in a row have it. */
const RECORDS_IN_A_ROW = 20;

export type GapCause = 'no_time' | 'late' | 'unusable' | 'no_by' | 'schema';

/** `detail`: the absent fields, or the problem of a field. */
export interface Gap {
  readonly cause: GapCause;
  readonly detail?: string;
}

export interface GapCount {
  readonly kind: string;
  readonly cause: GapCause;
  count: number;
}

/** Continues `Records of card`. */
function gapText({ time }: WindowSet, { cause, detail }: Gap): string {
  return {
    no_time: `have no past time in ISO 8601 in their field ${time}, so all their windows are unknown. Correct the records, or "time" in the file of windows.`,
    late: `are older than "late" allows, so all their windows are unknown. Check the clock and the zone in their field ${time}.`,
    unusable: `have a value that windows cannot use, so these windows are unknown: ${detail}.`,
    schema: `from other members do not fit this validator's schema: ${detail}. Its windows count them only once they are approved. Agree on the schema with the other members.`,
    no_by: `lack ${detail}, so no window by that field counts or limits them. Say in a schema whether it is required.`,
  }[cause];
}

export class RecordGaps {
  readonly #log: Log;
  readonly #counts = new Map<string, GapCount>();
  /** For the windows of each kind, the newest records in a row that have the same cause. */
  readonly #newest = new WeakMap<WindowSet, { readonly gap: Gap; readonly count: number }>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** Since the start. */
  get counts(): readonly GapCount[] {
    return [...this.#counts.values()];
  }

  /** Call it for each judged record. The log gets the first record with a cause, the tenth, the hundredth and so on. */
  note(set: WindowSet, gap: Gap | undefined): void {
    if (gap === undefined) return void this.#newest.delete(set);
    const [{ kind }, { cause }, before] = [set, gap, this.#newest.get(set)];
    this.#newest.set(set, { gap, count: before?.gap.cause === cause ? before.count + 1 : 1 });
    const total = this.#counts.get(`${kind} ${cause}`) ?? { kind, cause, count: 0 };
    this.#counts.set(`${kind} ${cause}`, total);
    if (!Number.isInteger(Math.log10(++total.count))) return;
    const message = `Records of ${kind} (${total.count} since the start) ${gapText(set, gap)}`;
    this.#log({ level: 'warn', code: 'WINDOWS_RECORDS', message, data: { ...total } });
  }

  problemsOf(set: WindowSet): string[] {
    const newest = this.#newest.get(set);
    return newest && newest.count >= RECORDS_IN_A_ROW
      ? [`The newest records of ${set.kind} ${gapText(set, newest.gap)}`]
      : [];
  }
}
