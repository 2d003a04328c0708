/** Tells which records of a kind are the same, and which of them its series have counted. */

import { MAX_AHEAD_MS } from '../../agent/records/time.ts';
import type { Counted, Counter, Placed } from '../../agent/windows/counter.ts';
import { reachMsOf } from '../../agent/windows/series.ts';
import { textIn } from '../../app/record-format.ts';
import { equalBytes } from '../../bytes.ts';
import type { Proposal } from '../../protocol/types.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import { compareCursors } from '../archive/segment.ts';
import type { KindParts } from './kind-parts.ts';

/** Decisions under one key among which an earlier attempt of a record is looked for, the newest first. */
const MAX_ATTEMPTS = 64;
/** A table may write the time of a record less exactly, or in another zone. Milliseconds. */
const SAME_TIME_MS = 86_400_000;

export const textOf = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');

export class CountedRecords {
  /** How long a record's marks are kept, milliseconds. */
  readonly keepMs: number;
  readonly #parts: KindParts;
  readonly #counter: Counter;

  constructor(parts: KindParts, counter: Counter) {
    this.#parts = parts;
    this.#counter = counter;
    this.keepMs = Math.max(...counter.series.map(reachMsOf)) + MAX_AHEAD_MS;
  }

  /**
   * The identity of the row that was imported under a key before its first decision, if that row is this record. `attempt`: the record's
   * first decision. Further records under the key count, and so does one that states another time.
   */
  importOf(keyHash: Uint8Array | undefined, { statedMs }: Counted, attempt?: ArchivedDecision): string | undefined {
    if (keyHash === undefined || !this.hasKeyedImports) return undefined;
    const identity = this.#counter.hashOf(textOf(keyHash));
    const [timeMs] = this.#parts.book.pages.readMark(`${identity}m`);
    if (timeMs === undefined || Math.abs(timeMs - (statedMs ?? timeMs)) > SAME_TIME_MS) return undefined;
    const first = this.attemptsUnder(keyHash).at(-1);
    return first === undefined || (attempt && compareCursors(first.cursor, attempt.cursor) === 0)
      ? identity
      : undefined;
  }

  get hasKeyedImports(): boolean {
    return this.#parts.book.head.imports.some(({ keyed }) => keyed !== undefined);
  }

  /**
   * The archive finds the earlier attempts of a record with a key. Other records, and imported ones, get a mark: a page with their time and
   * the ids of the series that have counted them. Returns false if all of them had.
   */
  countOnce(
    identity: string,
    record: Placed,
    places: readonly number[],
    marks: { isMarked: boolean; mayHaveMark: boolean },
  ): boolean {
    const { book, clock } = this.#parts;
    const [nowMs, key] = [clock.systemMs(), `${identity}m`];
    const mark = marks.mayHaveMark ? book.pages.readMark(key) : [];
    const lacking = places.filter((place) => !mark.includes(this.#counter.series[place]!.id, 1));
    if (lacking.length === 0 || Number.isNaN(record.timeMs)) return false;
    const placed = mark.length === 0 ? record : { ...record, timeMs: mark[0]! };
    for (const place of lacking) this.#counter.count(placed, place, nowMs);
    if (!marks.isMarked && mark.length === 0) return true;
    const ids = lacking.map((place) => this.#counter.series[place]!.id);
    book.pages.writeMark(key, [placed.timeMs, ...mark.slice(1), ...ids], nowMs + this.keepMs);
    return true;
  }

  markOf(identity: string, { sender }: Proposal): readonly number[] | undefined {
    const { book } = this.#parts;
    return sender.length === 0 || this.hasKeyedImports ? book.pages.readMark(`${identity}m`) : undefined;
  }

  /** Under a key, the same content is the same record. Without a key, a repeated record keeps its salt. */
  identityOf(proposal: Proposal): string {
    return this.#counter.hashOf(textOf(proposal.sender.length > 0 ? textIn(proposal) : proposal.body));
  }

  firstAttemptOf(proposal: Proposal): ArchivedDecision | undefined {
    return this.attemptsUnder(keyHashOf(proposal)).findLast((other) => hasText(other, textIn(proposal)));
  }

  attemptsUnder(keyHash: Uint8Array | undefined): ArchivedDecision[] {
    return keyHash === undefined ? [] : this.#parts.archive.byKey(keyHash).take(MAX_ATTEMPTS).toArray();
  }
}

export function keyHashOf({ sender }: Proposal): Uint8Array | undefined {
  return sender.length > 0 ? sender : undefined;
}

function hasText(decision: ArchivedDecision, text: Uint8Array): boolean {
  const proposal = decision.proposal()?.proposal;
  return proposal !== undefined && equalBytes(textIn(proposal), text);
}
