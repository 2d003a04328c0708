/** The windows of one kind at a node. Each record counts once, however often it is proposed or imported. */

import type { ProposalData } from '../../agent/proposals.ts';
import { type Counted, Counter, type Placed } from '../../agent/windows/counter.ts';
import { MAX_AHEAD_MS } from '../../agent/windows/record-time.ts';
import { reachMsOf } from '../../agent/windows/series.ts';
import type { WindowSet } from '../../agent/windows/window-set.ts';
import type { WindowValue } from '../../agent/windows/window-values.ts';
import { type JsonRecord, recordKey, textIn } from '../../app/record-format.ts';
import { equalBytes } from '../../bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { IdentifiedProposal, Proposal } from '../../protocol/types.ts';
import type { ArchivedDecision } from '../archive/archived-decision.ts';
import type { ArchiveReader } from '../archive/reader.ts';
import { type Cursor, compareCursors } from '../archive/segment.ts';
import type { Clock } from '../clock.ts';
import { addToPeriods } from './imported-periods.ts';
import { InFlight } from './in-flight.ts';
import { type Copy, importKeyless } from './keyless-imports.ts';
import type { Progress, WindowBook } from './window-book.ts';

/** Decisions under one key among which an earlier attempt of a record is looked for, the newest first. */
const MAX_ATTEMPTS = 64;
/** The order of imported labels. Every published one comes later. */
const IMPORTED = -1;
/** A table may write the time of a record less exactly, or in another zone. Milliseconds. */
const SAME_TIME_MS = 86_400_000;

export interface KindParts {
  readonly kernels: Kernels;
  readonly archive: ArchiveReader;
  readonly book: WindowBook;
  readonly clock: Clock;
  /** This member's name; undefined outside the committee. */
  readonly name: () => string | undefined;
}

/** A row of history from before the network. */
export interface ImportedRecord {
  readonly record: JsonRecord;
  readonly reject: boolean | undefined;
  /** Its time, for a kind whose records state none. */
  readonly timeMs: number;
}

export interface MemberLabel {
  readonly member: string;
  readonly order: number;
  readonly reject: boolean;
}

const textOf = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');

export class KindWindows {
  readonly counter: Counter;
  readonly inFlight: InFlight;
  /** One for each series of the counter. */
  readonly progress: readonly Progress[];
  readonly #parts: KindParts;
  readonly #ofWindows: readonly Progress[];
  /** How long a record's marks are kept, milliseconds. */
  readonly #keepMs: number;

  /** `former`: the windows that these replace. */
  constructor(parts: KindParts, set: WindowSet, former?: KindWindows) {
    const { book, clock } = parts;
    const ofWindows = book.progressFor(set, clock.systemMs());
    const series = ofWindows.map((each) => each.series);
    this.#parts = parts;
    this.counter = new Counter(set, series, book.pages, book.head.secret);
    this.inFlight = new InFlight(this.counter);
    this.progress = [...new Set(ofWindows)];
    this.#ofWindows = ofWindows;
    this.#keepMs = Math.max(...series.map(reachMsOf)) + MAX_AHEAD_MS;
    for (const seen of former?.inFlight.all() ?? []) {
      const record = this.counter.place(this.counter.read(seen.data), seen.record.timeMs, seen.record.isOwn);
      const values = this.counter.valuesOf(record, { more: this.inFlight.pageAt });
      this.inFlight.add({ ...seen, record, values });
    }
  }

  /** The progress of a window, by its place in the set. */
  progressOf(window: number): Progress {
    return this.#ofWindows[window]!;
  }

  /** The values for a vote. From now on the record counts for those that are seen later. Throws the codes of the archive. */
  see(
    { id, proposal }: IdentifiedProposal,
    data: ProposalData['data'],
    nowMs: number,
    isOwn: boolean,
  ): readonly WindowValue[] {
    const { counter, inFlight } = this;
    const identity = this.#identityOf(proposal);
    const earlier = inFlight.withIdentity(identity);
    if (earlier !== undefined) return earlier.values;
    const record = counter.place(counter.read(data), nowMs, isOwn);
    const readUpTo = this.progress.reduce<Cursor>(
      (last, { cursor = last }) => (compareCursors(cursor, last) > 0 ? cursor : last),
      { commit: 0, position: 0 },
    );
    const first = this.#firstAttemptOf(proposal);
    const isRead = first !== undefined && compareCursors(first.cursor, readUpTo) <= 0;
    const countedMs = isRead
      ? (record.statedMs ?? first.entry.timeMs)
      : this.#markOf(this.#importOf(keyHashOf(proposal), record, first) ?? identity, proposal)?.[0];
    const values = counter.valuesOf(record, { countedMs, more: inFlight.pageAt });
    if (countedMs === undefined)
      inFlight.add({ identity, id: textOf(id), data, record, values, seenMs: this.#parts.clock.now() });
    return values;
  }

  /** Counts a decided record in the series at `places`. Returns false if its content is deleted. Throws the codes of the archive. */
  count(decision: ArchivedDecision, places: readonly number[]): boolean {
    const { counter, inFlight } = this;
    const { entry } = decision;
    const seen = inFlight.withId(textOf(entry.decided.id));
    const proposal = seen === undefined ? decision.proposal()?.proposal : undefined;
    if (seen === undefined && proposal === undefined) return false;
    const data = seen === undefined ? decision.record()?.data : undefined;
    if (seen === undefined && data === undefined) return true;
    const identity = seen?.identity ?? this.#identityOf(proposal!);
    const isRepeat = this.#attemptsUnder(entry.keyHash).some(
      (other) => compareCursors(other.cursor, decision.cursor) < 0 && other.hasRecordOf(decision) === true,
    );
    inFlight.delete(identity);
    if (isRepeat) return true;
    const record = counter.place(seen?.record ?? counter.read(data!), entry.timeMs, this.#isOwn(decision));
    const hasKey = entry.keyHash !== undefined;
    this.#countOnce(this.#importOf(entry.keyHash, record, decision) ?? identity, record, places, {
      isMarked: !hasKey,
      mayHaveMark: !hasKey || this.#hasKeyedImports,
    });
    return true;
  }

  /** Checks rows before {@link import} gets them. Throws `WINDOWS_IMPORTED`. */
  admit(rows: readonly ImportedRecord[], run: number): void {
    const { imports, nextId: nextSeries } = this.#parts.book.head;
    const { kind } = this.counter.set;
    const periods = imports.find((each) => each.kind === kind) ?? imports[imports.push({ kind, nextSeries }) - 1]!;
    const timed = rows.map((row) => ({ hasKey: row.record.key !== undefined, timeMs: this.#placed(row).timeMs }));
    addToPeriods(periods, timed, run);
    if (rows.length > 0) periods.nextSeries = nextSeries;
  }

  /** The time of the newest imported row, if a series has begun since the last import. */
  lackedImportMs({ series }: Progress): number | undefined {
    const periods = this.#parts.book.head.imports.find(({ kind }) => kind === series.kind);
    if (periods === undefined || series.id < periods.nextSeries) return undefined;
    return Math.max(periods.keyed?.toMs ?? 0, periods.keyless?.toMs ?? 0);
  }

  /** Counts a row in all series that lack it, and takes its label. Returns `no time`, or whether any series lacked it. */
  import(row: ImportedRecord, run: number): 'new' | 'known' | 'no time' {
    const { book, clock, name } = this.#parts;
    const { record, reject } = row;
    const placed = this.#placed(row);
    if (Number.isNaN(placed.timeMs)) return 'no time';
    const nowMs = clock.systemMs();
    const copies =
      record.key === undefined
        ? importKeyless(this.counter, book.pages, placed, { run, nowMs, untilMs: nowMs + this.#keepMs })
        : [this.#importKeyed(record.kind, record.key, placed)];
    if (reject !== undefined)
      for (const { identity, places } of copies)
        this.#label(identity, placed, places, { member: name() ?? '', order: IMPORTED, reject });
    return copies.some(({ isNew }) => isNew) ? 'new' : 'known';
  }

  #placed({ record, timeMs }: ImportedRecord): Placed {
    const counted = this.counter.read(record.data);
    return this.counter.place({ ...counted, statedMs: counted.statedMs ?? timeMs }, this.#parts.clock.systemMs(), true);
  }

  /** A table seldom has exactly the fields of a record. So a row is the first record that the network has decided under its key. */
  #importKeyed(kind: string, key: string, placed: Placed): Copy {
    const keyHash = recordKey(this.#parts.kernels, kind, key);
    const ofKey = this.counter.hashOf(textOf(keyHash));
    const first = this.#attemptsUnder(keyHash).at(-1);
    const isImported = this.#parts.book.pages.readOnce(`${ofKey}m`).length > 0;
    const decided = isImported ? undefined : first?.proposal()?.proposal;
    const identity = decided === undefined ? ofKey : this.#identityOf(decided);
    const places = [...this.progress.keys()];
    // The series that began before its decision get the record from the archive.
    const lacking = places.filter((place) => !(first && first.entry.timeMs >= this.progress[place]!.fromMs));
    return {
      identity,
      places,
      isNew: this.#countOnce(identity, placed, lacking, { isMarked: true, mayHaveMark: true }),
    };
  }

  /**
   * The identity of the row that was imported under a key before its first decision, if that row is this record. `attempt`: the record's
   * first decision. Further records under the key count, and so does one that states another time.
   */
  #importOf(keyHash: Uint8Array | undefined, { statedMs }: Counted, attempt?: ArchivedDecision): string | undefined {
    if (keyHash === undefined || !this.#hasKeyedImports) return undefined;
    const identity = this.counter.hashOf(textOf(keyHash));
    const [timeMs] = this.#parts.book.pages.readOnce(`${identity}m`);
    if (timeMs === undefined || Math.abs(timeMs - (statedMs ?? timeMs)) > SAME_TIME_MS) return undefined;
    const first = this.#attemptsUnder(keyHash).at(-1);
    return first === undefined || (attempt && compareCursors(first.cursor, attempt.cursor) === 0)
      ? identity
      : undefined;
  }

  get #hasKeyedImports(): boolean {
    return this.#parts.book.head.imports.some(({ keyed }) => keyed !== undefined);
  }

  /** Takes a published label on a decided record. Throws the codes of the archive. */
  label(decision: ArchivedDecision, label: MemberLabel, places: readonly number[]): void {
    const [proposal, record] = [decision.proposal()?.proposal, decision.record()];
    if (proposal === undefined || record === undefined) return;
    const [counted, first] = [this.counter.read(record.data), this.#firstAttemptOf(proposal)];
    const identity = this.#importOf(keyHashOf(proposal), counted, first) ?? this.#identityOf(proposal);
    const timeMs = first?.entry.timeMs ?? this.#markOf(identity, proposal)?.[0];
    const placed = this.counter.place(counted, timeMs ?? decision.entry.timeMs, false);
    this.#label(identity, placed, places, label);
  }

  /** The labels of a record are a page with a row for each series and member: its id, the member, the order, and 1 for a report. */
  #label(identity: string, record: Placed, places: readonly number[], { member, order, reject }: MemberLabel): void {
    const { book, clock, name } = this.#parts;
    const [nowMs, key, who] = [clock.systemMs(), `${identity}l`, this.counter.memberOf(member)];
    if (order === IMPORTED && !reject && book.pages.readOnce(key).length === 0) return;
    for (const place of places) {
      const { id, type, isOwn } = this.counter.series[place]!;
      if (type !== 'labels' || (isOwn && order !== IMPORTED && member !== name())) continue;
      const page = book.pages.change(key, nowMs + this.#keepMs);
      const rows = Array.from({ length: page.length / 4 }, (_, row) => 4 * row).filter((at) => page[at] === id);
      const own = rows.find((at) => page[at + 1] === who) ?? page.push(id, who, order, 0) - 4;
      if (order < page[own + 2]!) continue;
      const wasReported = page[own + 3] === 1;
      page.splice(own + 2, 2, order, Number(reject));
      const isOnly = !rows.some((at) => at !== own && page[at + 3] === 1);
      if (wasReported !== reject)
        this.counter.report(record, place, { member, change: reject ? 1 : -1, isOnly }, nowMs);
    }
  }

  /**
   * The archive finds the earlier attempts of a record with a key. Other records, and imported ones, get a mark: a page with their time and
   * the ids of the series that have counted them. Returns false if all of them had.
   */
  #countOnce(
    identity: string,
    record: Placed,
    places: readonly number[],
    marks: { isMarked: boolean; mayHaveMark: boolean },
  ): boolean {
    const { book, clock } = this.#parts;
    const [nowMs, key] = [clock.systemMs(), `${identity}m`];
    const mark = marks.mayHaveMark ? book.pages.readOnce(key) : [];
    const lacking = places.filter((place) => !mark.includes(this.counter.series[place]!.id, 1));
    if (lacking.length === 0 || Number.isNaN(record.timeMs)) return false;
    const placed = mark.length === 0 ? record : { ...record, timeMs: mark[0]! };
    for (const place of lacking) this.counter.count(placed, place, nowMs);
    if (!marks.isMarked && mark.length === 0) return true;
    const ids = lacking.map((place) => this.counter.series[place]!.id);
    book.pages.write(key, [placed.timeMs, ...mark.slice(1), ...ids], nowMs + this.#keepMs);
    return true;
  }

  #markOf(identity: string, { sender }: Proposal): readonly number[] | undefined {
    const { book } = this.#parts;
    return sender.length === 0 || this.#hasKeyedImports ? book.pages.readOnce(`${identity}m`) : undefined;
  }

  /** Under a key, the same content is the same record. Without a key, a repeated record keeps its salt. */
  #identityOf(proposal: Proposal): string {
    return this.counter.hashOf(textOf(proposal.sender.length > 0 ? textIn(proposal) : proposal.body));
  }

  #firstAttemptOf(proposal: Proposal): ArchivedDecision | undefined {
    return this.#attemptsUnder(keyHashOf(proposal)).findLast((other) => hasText(other, textIn(proposal)));
  }

  #attemptsUnder(keyHash: Uint8Array | undefined): ArchivedDecision[] {
    return keyHash === undefined ? [] : this.#parts.archive.byKey(keyHash).take(MAX_ATTEMPTS).toArray();
  }

  #isOwn({ proposer }: ArchivedDecision): boolean {
    return proposer !== '' && proposer === this.#parts.name();
  }
}

function keyHashOf({ sender }: Proposal): Uint8Array | undefined {
  return sender.length > 0 ? sender : undefined;
}

function hasText(decision: ArchivedDecision, text: Uint8Array): boolean {
  const proposal = decision.proposal()?.proposal;
  return proposal !== undefined && equalBytes(textIn(proposal), text);
}
