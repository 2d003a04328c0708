/**
 * The times of a table's records. Windows count records as they come, so a table is sent in the order of time.
 *
 * Sorting happens in memory, so a row may move by at most 100 000 places, or fewer if records exceed 1 KiB.
 */

import type { JsonRecord } from '../../app/record-format.ts';
import type { Refusal } from '../../client/messages.ts';
import { UsageError } from '../../common/errors.ts';
import { Column } from '../../records/column.ts';
import { RecordReader } from '../../records/reader.ts';
import { MAX_AHEAD_MS } from '../../records/time.ts';
import { Unusable } from '../../records/values.ts';
import type { KindTerms } from './kind-terms.ts';

/** Rows wait in memory until their turn. So a row may move by so many places, and by so many bytes of the largest record. */
const [MAX_MOVED_ROWS, MAX_MOVED_BYTES] = [100_000, 128 * 1024 * 1024];

/** The number of places by which a row may move. */
export function movedLimitOf(largestRecordBytes: number): number {
  return Math.min(MAX_MOVED_ROWS, Math.floor(MAX_MOVED_BYTES / largestRecordBytes));
}

interface TimedKind {
  readonly column: Column<'time'>;
  readonly reader: RecordReader;
  readonly refusals: Readonly<Record<'late' | 'ahead', Refusal>>;
  readonly oldestMs: number;
  /** Its rows with a time, by their places in the table. */
  readonly places: number[];
}

/** A place is the number of a row, from 0. */
export class Timeline {
  /** The rows whose windows the node would call unknown now, by place. */
  readonly untimely = new Map<number, Refusal>();
  readonly #kinds = new Map<string, TimedKind>();
  readonly #times: Float64Array;
  readonly #allowMissing: readonly string[];
  readonly #nowMs = Date.now();

  constructor(count: number, terms: ReadonlyMap<string, Partial<KindTerms>>, allowMissing: readonly string[] = []) {
    this.#times = new Float64Array(count);
    this.#allowMissing = allowMissing;
    for (const [kind, { time, reader, lateMs = Infinity }] of terms) {
      if (time === undefined) continue;
      const late = {
        code: 'RECORD_LATE',
        message: `${time} lies more than ${lateMs / 1000} s back, which the node's windows do not accept. Check its zone (--zone). The operator allows replays with "late": "any" in the file of windows, but each older date then gets a new limit: never use it for live records.`,
      };
      const ahead = { code: 'RECORD_TIME', message: `${time} lies in the future: check its zone (--zone).` };
      this.#kinds.set(kind, {
        column: new Column(time, 'time'),
        reader: reader ?? new RecordReader([{ path: time, wants: 'text' }]),
        refusals: { late, ahead },
        oldestMs: this.#nowMs - lateMs,
        places: [],
      });
    }
  }

  /** Returns a refusal if the record's kind has a time, and the record has no usable one. */
  add(record: JsonRecord, place: number): Refusal | null {
    const kind = this.#kinds.get(record.kind);
    if (kind === undefined) return null;
    const { path } = kind.column;
    const time = kind.reader.of(record).value(kind.column);
    if (time === undefined && this.#allowMissing.includes(path)) return null;
    if (typeof time !== 'number' || time < 0) {
      const what = time instanceof Unusable ? time.problem : time === undefined ? 'is missing' : 'lies before 1970';
      const message = `${path} ${what}. Windows need a time such as 2024-03-31T08:20:00Z. With --zone, other notations are read too.`;
      return { code: 'RECORD_TIME', message };
    }
    this.#times[place] = time;
    kind.places.push(place);
    if (time < kind.oldestMs) this.untimely.set(place, kind.refusals.late);
    if (time > this.#nowMs + MAX_AHEAD_MS) this.untimely.set(place, kind.refusals.ahead);
    return null;
  }

  /** The places in the order of sending; undefined if that is the order of the file. Rows of equal time keep their order. Throws `RECORD_ORDER`. */
  order(largestRecordBytes: number): Uint32Array | undefined {
    const limit = movedLimitOf(largestRecordBytes);
    const order = Uint32Array.from(this.#times.keys());
    for (const { places, column } of this.#kinds.values()) {
      for (const [i, place] of places.toSorted((a, b) => this.#times[a]! - this.#times[b]!).entries()) {
        order[places[i]!] = place;
        if (Math.abs(place - places[i]!) <= limit) continue;
        const message = `Rows are more than ${limit} places out of the order of time, so none was sent: sort the table by ${column.path}, oldest first. Without --key, the sorted file gets new keys: leave out the rows that were sent before.`;
        throw new UsageError('RECORD_ORDER', message, { limit });
      }
    }
    return order.every((place, turn) => place === turn) ? undefined : order;
  }
}
