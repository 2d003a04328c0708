/**
 * Gives a record the room of those records in flight that break a limit by themselves.
 *
 * Such a record can still be approved: a refund may make room before the other members judge it. If each approver of a later record left out
 * another approved one, the limit would not hold. So a record is left out only if this validator has rejected all its ids at their first
 * vote, and only for the rules and checks that have stopped it. `node/drive/competition.ts` also asks whether these still stop it, with the
 * present totals and with the refunds in flight. Without either of these two, a liar can exceed the limit.
 */
import { isDeepStrictEqual } from 'node:util';
import { recordIn } from '../../app/record-format.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { toHex } from '../../common/bytes.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import type { Relief, Stop } from '../../node/drive/competition.ts';
import { recordData } from '../../node/drive/described.ts';
import type { Proposal, ProposalId } from '../../protocol/types.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { assumedOf, looseOf, type WindowValue, withLoose, withWindows } from '../../records/windows/window-values.ts';
import { END } from './in-flight-groups.ts';
import type { KindParts } from './kind-parts.ts';
import type { KindWindows, Moment, Proposed } from './kind-windows.ts';

const MAX_REMEMBERED = 40_000;
/** If a record's groups have more records in flight, all of them count. */
const MAX_RIVALS = 4096;
/** Other members may count a rival so long before or after this one does. Milliseconds. */
const CONTEST_MS = 10_000;

interface RivalParts extends Pick<KindParts, 'readers' | 'name'> {
  readonly commitMs: () => number;
  readonly windowsOf: (kind: string) => KindWindows | undefined;
  readonly momentOf: (windows: KindWindows) => Moment;
}

export class Rivals {
  readonly #parts: RivalParts;
  /** True for each id that broke a limit by itself at its first vote. The ids are in hex. */
  readonly #verdicts = new BoundedMap<string, boolean>(MAX_REMEMBERED);
  #stops = new WeakMap<Proposal, Stop>();
  /** The limit for which the records of each group have last competed. */
  readonly #contests = new BoundedMap<string, { readonly rule: string; readonly atMs: number }>(MAX_REMEMBERED);

  constructor(parts: RivalParts) {
    this.#parts = parts;
  }

  note({ id, proposal }: Proposed, kind: string, stop: Stop): void {
    if (!this.#verdicts.has(toHex(id))) this.#verdicts.set(toHex(id), stop.limits.length > 0);
    const inFlight = this.#parts.windowsOf(kind)?.inFlight;
    const slot = inFlight?.find(proposal, inFlight.identityFor(proposal)) ?? END;
    if (inFlight === undefined || slot === END) return;
    const breaks = [...inFlight.attemptsAt(slot).keys()].every((each) => this.#verdicts.get(each));
    this.#stops.set(inFlight.proposalAt(slot), breaks ? stop : { ...stop, limits: [] });
  }

  /** Call it with the ids that this validator may have approved before a restart, or under an earlier policy. */
  distrust(ids: Iterable<string>): void {
    for (const id of ids) this.#verdicts.set(id, false);
    this.#stops = new WeakMap();
  }

  /** The values of a record that `limits` stop only because of others in flight. Throws the codes of the archive. */
  relieve(own: Proposed, item: ProposalData, limits: readonly string[]): Relief | undefined {
    const parts = this.#parts;
    const windows = parts.windowsOf(item.kind);
    if (windows === undefined) return undefined;
    const { inFlight, counter } = windows;
    const { standings, isNewAtCommit } = inFlight;
    for (const group of this.#groupsOf(item)) this.#contests.set(group, { rule: limits[0]!, atMs: parts.commitMs() });
    const ownSlot = inFlight.find(own.proposal, inFlight.identityFor(own.proposal));
    const leftOut = new Set<number>();
    const authors = new Set<number>();
    const passed = new Set<number>();
    let rivals = 0;
    const values = this.#valuesOf(windows, own, item, (slot, place) => {
      if (slot === ownSlot) passed.add(place);
      // These have counted this record, or will count it at their commit.
      const yields = (passed.has(place) && isNewAtCommit[slot]) || (ownSlot !== END && standings[slot] === 'held');
      if (slot === ownSlot || yields || ++rivals > MAX_RIVALS) return false;
      const stop = counter.approvedPlaces.includes(place) ? this.#stops.get(inFlight.proposalAt(slot)) : undefined;
      const breaks = stop !== undefined && limits.every((limit) => stop.limits.includes(limit));
      if (breaks) leftOut.add(slot);
      else if (stop !== undefined) authors.add(stop.author);
      return !breaks;
    });
    if (rivals > MAX_RIVALS) return undefined;
    const unknown = values.map((): WindowValue => 'unknown');
    const breaches = Array.from(leftOut, (slot) => {
      // Its values lack this record, so no later policy may approve it with them.
      inFlight.stand(slot, standings[slot]!, unknown);
      return { proposal: inFlight.proposalAt(slot), alone: () => this.#alone(windows, slot) };
    });
    const member = authors.size === 1 ? parts.name([...authors][0]) : undefined;
    return { seen: { set: counter.set, values }, breaches, member };
  }

  /** The limit for which records of this one's groups have competed here around its decision. Throws the codes of the archive. */
  contestOn(decision: ArchivedDecision): string | undefined {
    const stated = this.#contests.size > 0 ? decision.record() : undefined;
    const contests = stated && this.#groupsOf(recordData(stated)).flatMap((group) => this.#contests.get(group) ?? []);
    return contests?.find(({ atMs }) => Math.abs(atMs - decision.entry.timeMs) < CONTEST_MS)?.rule;
  }

  /** A record without the others in flight. A second form has them in the windows to which it adds nothing, such as that of refunds. */
  #alone(windows: KindWindows, slot: number): ProposalData[] {
    const { id, proposal } = windows.inFlight.sightingAt(slot);
    const record = this.#parts.readers().one(recordData(recordIn(proposal)));
    const valuesWith = (counts: (other: number) => boolean): readonly WindowValue[] =>
      this.#valuesOf(windows, { id: id as ProposalId, proposal }, record, counts);
    const alone = valuesWith(() => false);
    const twice = valuesWith((other) => other === slot);
    const refunded = valuesWith((other) => other !== slot).map((value, i) =>
      isDeepStrictEqual(twice[i], alone[i]) ? withLoose(assumedOf(value), assumedOf(looseOf(value))) : alone[i]!,
    );
    const forms = isDeepStrictEqual(alone, refunded) ? [alone] : [alone, refunded];
    return forms.map((values) => withWindows(record, windows.counter.set, values));
  }

  /** `counts` gets the records in flight of each series, the oldest first. */
  #valuesOf(
    windows: KindWindows,
    own: Proposed,
    item: ProposalData,
    counts: (slot: number, place: number) => boolean,
  ): readonly WindowValue[] {
    const parts = this.#parts;
    const { inFlight } = windows;
    const slot = inFlight.withId(own.id);
    const isOwn = slot === END || inFlight.rows.recordAt(slot).isOwn;
    return windows.see(own, parts.readers().one(item), parts.momentOf(windows), isOwn, false, undefined, {
      addRows: (group, place, _first, _last, rows) =>
        inFlight.groups.addEach(group, place, rows, (each) => counts(each, place)),
    });
  }

  #groupsOf(item: ProposalData): string[] {
    const counter = this.#parts.windowsOf(item.kind)?.counter;
    const groups = counter?.read(this.#parts.readers().one(item)).groups ?? [];
    return counter?.approvedPlaces.flatMap((place) => (groups[place] ? item.kind + groups[place] : [])) ?? [];
  }
}
