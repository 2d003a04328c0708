import type { ReadRecord } from '../../../agent/records/reader.ts';
import { MAX_AHEAD_MS } from '../../../agent/records/time.ts';
import { Counter, type Placed } from '../../../agent/windows/counter.ts';
import { reachMsOf } from '../../../agent/windows/series.ts';
import { lateMsOf, type WindowSet } from '../../../agent/windows/window-set.ts';
import type { WindowValue } from '../../../agent/windows/window-values.ts';
import type { IdentifiedProposal, Proposal } from '../../../protocol/types.ts';
import type { ArchivedDecision } from '../../archive/archived-decision.ts';
import type { RecentDecision } from '../../archive/recent-commits.ts';
import { compareCursors } from '../../archive/segment.ts';
import { CountedRecords, keyHashOf, textOf, wasAhead } from './counted-records.ts';
import { InFlight } from './in-flight.ts';
import { KindImports } from './kind-imports.ts';
import { KindLabels } from './kind-labels.ts';
import type { KindParts } from './kind-parts.ts';
import { countedTimeOf } from './kind-parts.ts';
import type { Progress } from './window-book.ts';

export class KindWindows {
  readonly counter: Counter;
  readonly inFlight: InFlight;
  readonly labels: KindLabels;
  readonly imports: KindImports;
  /** One for each series of the counter. */
  readonly progress: readonly Progress[];
  readonly #parts: KindParts;
  readonly #ofWindows: readonly Progress[];
  readonly #counted: CountedRecords;

  /** `former`: the windows that these replace. */
  constructor(parts: KindParts, set: WindowSet, former?: KindWindows) {
    const { book, clock } = parts;
    const ofWindows = book.progressFor(set, parts.time.earliestMs(), parts.time.commitAheadMs);
    const series = ofWindows.map((each) => each.series);
    this.#parts = parts;
    this.counter = new Counter(set, series, book.pages, book.head.secret);
    this.inFlight = new InFlight(this.counter, (proposal) => this.#counted.identityOf(proposal));
    this.progress = [...new Set(ofWindows)];
    this.#ofWindows = ofWindows;
    const { counter, progress } = this;
    const counted = new CountedRecords(parts, counter);
    this.#counted = counted;
    this.labels = new KindLabels(parts, counter, counted);
    this.imports = new KindImports(parts, { counter, counted, labels: this.labels, progress });
    for (const { name, seen } of former?.inFlight.all() ?? []) {
      const record = this.counter.place(
        this.counter.read(counted.read(seen.item.data)),
        seen.record.timeMs,
        seen.record.isOwn,
      );
      const values = this.counter.valuesOf(record, {
        more: this.inFlight,
        nowMs: Math.max(record.timeMs, clock.systemMs()),
      });
      this.inFlight.add(name, { ...seen, record, values });
    }
  }

  /** The progress of a window, by its place in the set. */
  progressOf(window: number): Progress {
    return this.#ofWindows[window]!;
  }

  /** The values for a vote. With `isKept`, the record counts from now on for those that are seen later. `known` hides the values of windows that are not filled. Throws the codes of the archive. */
  see(
    { id, proposal }: IdentifiedProposal,
    item: ReadRecord,
    nowMs: number,
    isOwn: boolean,
    isKept: boolean,
    known: (values: readonly WindowValue[]) => readonly WindowValue[],
  ): readonly WindowValue[] {
    const { counter, inFlight } = this;
    const name = inFlight.nameOf(proposal);
    const earlier = inFlight.withName(name);
    if (earlier !== undefined) return known(earlier.seen.values);
    const record = counter.place(counter.read(item), nowMs, isOwn);
    const first = this.#counted.firstAttemptOf(proposal, record);
    const countedMs = this.#countedMsOf(proposal, name, record, first);
    const stop = this.#parts.time.doubtedStop;
    const values = known(counter.valuesOf(record, { countedMs, nowMs, more: inFlight, stop }));
    if (countedMs !== undefined || !isKept) return values;
    const seenMs = this.#parts.clock.now();
    inFlight.add(name, { id: textOf(id), proposal, item, record, values, seenMs, isFirst: first === undefined });
    return values;
  }

  /** The values that a decided record has now, and whether some of its buckets may be deleted. Throws the codes of the archive. */
  valuesNow(
    decision: ArchivedDecision,
    proposal: Proposal,
    item: ReadRecord,
    nowMs: number,
  ): { readonly values: readonly WindowValue[]; readonly isLate: boolean } {
    const [{ counter, inFlight }, counted] = [this, this.#counted];
    const name = inFlight.nameOf(proposal);
    const held = inFlight.withName(name)?.seen.record;
    const decidedMs = countedTimeOf(this.#parts, decision.entry.timeMs);
    const record = held ?? counter.place(counter.read(item), decidedMs, counted.isOwn(decision));
    const countedMs =
      held?.timeMs ?? this.#countedMsOf(proposal, name, record, counted.firstAttemptOf(proposal, record));
    const more = { of: (group: string) => inFlight.pagesOf(group) };
    const stop = this.#parts.time.doubtedStop;
    return {
      values: counter.valuesOf(record, { countedMs, nowMs, more, stop, mayBeLate: true }),
      isLate: nowMs - record.timeMs > MAX_AHEAD_MS + (lateMsOf(counter.set) ?? 0),
    };
  }

  /** The time at which the series have counted a record already. `name`: see {@link InFlight.nameOf}. `first`: its first decision. */
  #countedMsOf(proposal: Proposal, name: string, record: Placed, first?: ArchivedDecision): number | undefined {
    const counted = this.#counted;
    if (proposal.sender.length === 0) return counted.markedMsOf(name);
    const isRead =
      first !== undefined &&
      this.progress.some(({ cursor }) => cursor !== undefined && compareCursors(first.cursor, cursor) <= 0) &&
      counted.skippedBy(counted.identityOf(proposal)).length === 0;
    if (isRead) return record.statedMs ?? first.entry.timeMs;
    const imported = counted.importOf(proposal.sender, record, first);
    return imported === undefined ? undefined : counted.markedMsOf(imported);
  }

  /** As {@link count}, for the first decision on a record that is in flight. Returns false, and changes nothing, for all others. */
  countSeen(decision: RecentDecision, places: readonly number[]): boolean {
    const [{ counter, inFlight }, counted] = [this, this.#counted];
    const held = inFlight.withId(decision.idText);
    if (held?.seen.isFirst !== true) return false;
    const { proposal } = held.seen;
    const record = counter.place(
      held.seen.record,
      countedTimeOf(this.#parts, decision.timeMs),
      counted.isOwn(decision),
    );
    if (Number.isNaN(record.timeMs) || counted.mayBeImported(keyHashOf(proposal))) return false;
    this.#parts.book.reach(record.timeMs);
    inFlight.delete(held);
    if (proposal.sender.length === 0) counted.countOnce(held.name, record, places, { isMarked: true });
    else counted.count(record, places);
    return true;
  }

  /** Counts a decided record in the series at `places`. Returns false if its content is deleted. Throws the codes of the archive. */
  count(decision: ArchivedDecision, places: readonly number[]): boolean {
    const { counter, inFlight } = this;
    const { entry } = decision;
    const seen = inFlight.withId(textOf(entry.decided.id))?.seen;
    const proposal = seen?.proposal ?? decision.proposal()?.proposal;
    if (proposal === undefined) return false;
    const data = seen === undefined ? decision.record()?.data : undefined;
    if (seen === undefined && data === undefined) return true;
    const identity = this.#counted.identityOf(proposal);
    const item = data && this.#counted.read(data);
    const timeMs = countedTimeOf(this.#parts, entry.timeMs);
    const record = counter.place(seen?.record ?? counter.read(item!), timeMs, this.#counted.isOwn(decision));
    this.#parts.book.reach(record.timeMs);
    const isEarlier = (other: ArchivedDecision): boolean =>
      compareCursors(other.cursor, decision.cursor) < 0 &&
      !wasAhead(record, other) &&
      other.hasRecordOf(decision) === true;
    // An attempt that was decided after the sighting would have ended it.
    const isRepeat = !seen?.isFirst && this.#counted.attemptsUnder(entry.keyHash).some(isEarlier);
    inFlight.delete(inFlight.withName(inFlight.nameOf(proposal)));
    const isBreach = item?.breach !== undefined;
    // While commit time is ahead, the archive does not show that a record came too early.
    const isEarly = Number.isNaN(record.timeMs) && !wasAhead(record, decision) && timeMs < entry.timeMs;
    const maySkip = isRepeat || isBreach || isEarly;
    const skipped = maySkip ? this.#counted.skippedBy(identity) : [];
    const due = isRepeat ? places.filter((place) => skipped.includes(place)) : places;
    if (due.length === 0) return true;
    const counting = due.filter(
      (place) => !Number.isNaN(record.timeMs) && (!isBreach || this.#isHistory(decision, place)),
    );
    if (entry.keyHash !== undefined && maySkip)
      this.#counted.keepSkipped(
        identity,
        [...skipped, ...due].filter((place) => !counting.includes(place)),
        entry.timeMs,
      );
    const hasKey = entry.keyHash !== undefined;
    this.#counted.countOnce(this.#counted.importOf(entry.keyHash, record, decision) ?? identity, record, counting, {
      isMarked: !hasKey,
    });
    return true;
  }

  /** True for a record that was approved before a series began. The schema may be newer than such a record, so it counts even if it does not fit. */
  #isHistory({ entry }: ArchivedDecision, place: number): boolean {
    const { fromMs, series, aheadMs = 0 } = this.progress[place]!;
    return entry.decided.decision === 'APPROVED' && entry.timeMs < fromMs + reachMsOf(series) + aheadMs;
  }
}
