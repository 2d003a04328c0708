import { isPqError } from '../../common/errors.ts';
import type { VerifySignature } from '../../protocol/proofs/certificate.ts';
import type { Part } from './catalog.ts';
import { CertifiedFetcher } from './certified-fetcher.ts';
import { type ArchiveContext, segmentOf } from './context.ts';
import { Fetcher } from './fetcher.ts';
import type { KeyFetcher } from './key-fetcher.ts';
import { EARLIER_COMMITS } from './log-copy.ts';
import { Mender } from './mender.ts';
import { HOLDING, type Offer } from './messages.ts';
import { type Answer, type ArchivePeers, stakeOf } from './peers.ts';
import { joined, type Range, RangeSet } from './ranges.ts';
import type { Seals } from './seals.ts';

/** Later beginnings of a segment that are tried, if no peer has all of it. */
const MAX_LATER_STARTS = 8;
/** Milliseconds until a file is tried again without a new reason. Each try reads the whole file, so the time doubles with each failure. */
const FIRST_PAUSE_MS = 200;
const LONGEST_PAUSE_MS = 6 * 60 * 60_000;

export interface RestorerParts {
  readonly peers: ArchivePeers;
  readonly seals: Seals;
  readonly keys: KeyFetcher;
  readonly verify: VerifySignature;
  /** True unless the operator keeps all decisions. */
  readonly hasRetention: boolean;
  /** Called when files or wants have changed. */
  readonly onChanged: () => void;
}

/** Restores the decisions, records, details and keys that the archive wants. It never gives any of them up. */
export class Restorer {
  readonly #context: ArchiveContext;
  readonly #parts: RestorerParts;
  readonly #fetcher: Fetcher;
  readonly #mender: Mender;
  readonly #certified: CertifiedFetcher;
  /** The last failed repair of each file or gap, keyed by its first commit. `wants` says what was missing then. */
  readonly #tried = new Map<number, { readonly wants: string; readonly atMs: number; readonly pauseMs: number }>();
  #announced = '';

  constructor(context: ArchiveContext, parts: RestorerParts) {
    this.#context = context;
    this.#parts = parts;
    this.#fetcher = new Fetcher(context, parts.peers, parts.seals);
    this.#mender = new Mender(context, parts.peers);
    this.#certified = new CertifiedFetcher(context, parts.peers, parts.verify);
  }

  /** Call it when a member has connected. The next round then tries everything. */
  forgetFailures(): void {
    this.#tried.clear();
  }

  /** Tries everything once. Returns false if something is still wanted. */
  async round(): Promise<boolean> {
    const { archive, jobs } = this.#context;
    const { wanted, catalog } = archive;
    const { seals, keys } = this.#parts;
    const inFiles = [wanted.decisions, wanted.records, wanted.details];
    const isFlawed = (range: Range): boolean => inFiles.some((set) => set.overlaps(range));
    const { openHead } = archive;
    // Only a closed file can be replaced. The next commit begins a new one, and both are joined later.
    if (openHead !== undefined && isFlawed(openHead)) archive.closeOpen();
    const flawed = catalog.parts.filter((part) => isFlawed(part) || seals.disputed.has(part));
    for (const part of flawed.reverse()) if (this.#takeTurn(part)) await this.#step(() => this.#repair(part));
    const missing = (): Range[] => joined([...wanted.copying.outside(archive.gaps), ...wanted.older.ranges]);
    // A gap that cannot be filled now does not hold up later ones.
    for (let from = 1, gap = missing()[0]; gap !== undefined; gap = missing().find(({ last }) => last >= from)) {
      from = await this.#fill({ first: Math.max(from, gap.first), last: gap.last });
      this.#announce();
      await jobs.pause();
    }
    for (const { first } of catalog.parts.filter(({ isSealed }) => !isSealed)) {
      if (await this.#mender.join(first)) this.#announce();
    }
    if (!wanted.keys.isEmpty || archive.damagedKeys.size > 0) await this.#step(() => keys.fetch());
    const isDone = [...inFiles, wanted.keys].every(({ isEmpty }) => isEmpty) && archive.damagedKeys.size === 0;
    if (isDone && flawed.length === 0) this.forgetFailures();
    return isDone;
  }

  /** True if costly work on a range is due. It then counts as failed, until other things are wanted there. */
  #takeTurn(range: Range): boolean {
    const { archive, clock } = this.#context;
    const { decisions, records, details } = archive.wanted;
    const wants = JSON.stringify([range.last, [decisions, records, details].map((set) => set.within(range))]);
    const before = this.#tried.get(range.first);
    const isSame = before?.wants === wants;
    if (isSame && clock.now() < before.atMs + before.pauseMs) return false;
    const pauseMs = isSame ? Math.min(LONGEST_PAUSE_MS, 2 * before.pauseMs) : FIRST_PAUSE_MS;
    this.#tried.set(range.first, { wants, atMs: clock.now(), pauseMs });
    return true;
  }

  /** Damage that a step finds is wanted from then on, and must not hold up the other steps. */
  async #step(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
    }
    this.#announce();
    await this.#context.jobs.pause();
  }

  async #repair(part: Part): Promise<void> {
    const { catalog } = this.#context.archive;
    const { disputed } = this.#parts.seals;
    if (catalog.partAt(part.first) !== part) return;
    if (disputed.has(part)) {
      await this.#fetcher.fetch(part, catalog.open(part).footer.root);
      // The next try for a seal finds the dispute again, unless the others have given way.
      if (!this.#context.archive.wanted.decisions.overlaps(part)) disputed.delete(part);
      return;
    }
    if ((await this.#mender.mend(part)) || (await this.#fetchSegment(part))) return;
    const { isFetched, answers } = await this.#fetcher.fetch(part);
    const hasDamagedRows = this.#context.archive.wanted.decisions.overlaps(part);
    if (!isFetched && answers.length > 0 && hasDamagedRows && catalog.partAt(part.first) === part)
      await this.#mender.patch(part);
  }

  /** Fetches the whole segment around a smaller range. Only a whole segment has a seal, with which one peer is enough. */
  async #fetchSegment({ first, last }: Range): Promise<boolean> {
    const { archive } = this.#context;
    const whole: Range = segmentOf(this.#context, first);
    const isClosed = whole.last < (archive.openHead?.first ?? archive.lastCommit + 1);
    if ((whole.first === first && whole.last === last) || !isClosed || archive.wanted.copying.overlaps(whole))
      return false;
    return (await this.#fetcher.fetch(whole)).isFetched;
  }

  /** Tries to fill the start of a gap, up to the end of its segment. Returns the commit at which to go on. */
  async #fill(gap: Range): Promise<number> {
    const range = { first: gap.first, last: Math.min(gap.last, segmentOf(this.#context, gap.first).last) };
    const { isFetched, answers } = (await this.#fetchSegment(range))
      ? { isFetched: true, answers: [] }
      : await this.#fetcher.fetch(range);
    if (isFetched) return range.last + 1;
    const nexts = answers.flatMap(({ value }) => (value.holding === HOLDING.REFUSED ? value.next : []));
    // The log of an older release begins within a segment. Its first votes are incomplete, so members may agree only on later ones.
    const starts = [...new Set([...nexts, ...nexts.map((next) => next + EARLIER_COMMITS)])].sort((a, b) => a - b);
    for (const first of starts.filter((each) => each > range.first && each <= range.last).slice(0, MAX_LATER_STARTS)) {
      if ((await this.#fetcher.fetch({ first, last: range.last })).isFetched) return range.first;
    }
    // No segment is passed over that a peer which has answered may have.
    const isRefused = nexts.length === answers.length;
    const furthest = isRefused ? Math.min(gap.last + 1, ...nexts) - 1 : range.last;
    const last =
      furthest > range.last && furthest < gap.last ? segmentOf(this.#context, furthest + 1).first - 1 : furthest;
    const tried = { first: range.first, last: Math.max(range.last, last) };
    this.#noteRefusals(tried, answers);
    await this.#fetchFromOne(range, answers);
    return tried.last + 1;
  }

  /** Takes a gap without its votes, if so many members have deleted it that f + 1 stake can never agree on them. */
  async #fetchFromOne(range: Range, answers: readonly Answer<Offer>[]): Promise<void> {
    const { archive } = this.#context;
    const { otherStake, committee } = this.#parts.peers;
    const refusing = stakeOf(answers.filter(({ value }) => value.holding === HOLDING.REFUSED));
    const holders = answers.filter(({ value }) => value.holding === HOLDING.HELD && value.seal === undefined);
    const isGap = archive.gaps.some(({ first, last }) => first <= range.first && range.last <= last);
    const isHopeless = otherStake - refusing < committee.validity && !archive.wanted.copying.overlaps(range);
    if (!isGap || !isHopeless || holders.length === 0 || !this.#takeTurn(range)) return;
    for (const { peer } of holders) if (await this.#certified.fetch(range, peer)) return;
  }

  /** Draws the conclusions from a range that no peer has delivered. */
  #noteRefusals(range: Range, answers: readonly Answer<Offer>[]): void {
    const { archive, store } = this.#context;
    const { wanted } = archive;
    const { otherStake, committee } = this.#parts.peers;
    const refusals = answers
      .flatMap(({ value, ...from }) => (value.holding === HOLDING.REFUSED ? { ...from, value: value.next } : []))
      .sort((a, b) => b.value - a.value);
    const refusedBy = (stake: number): Range => {
      const next = refusals.find((_, i) => stakeOf(refusals.slice(0, i + 1)) >= stake)?.value ?? 0;
      return { first: range.first, last: Math.min(range.last, next - 1) };
    };
    const gapsIn = (within: Range): Range[] => wanted.decisions.within(within);
    // A node that has lost decisions waits for the last member that may have them. One member must not hold up a newcomer in that way.
    const mostlyDeleted = gapsIn(refusedBy(Math.min(committee.validity, otherStake)));
    wanted.unkept.add(...wanted.lost.outside(mostlyDeleted), ...gapsIn(refusedBy(otherStake)));
    // With a retention, the operator expects no decisions that are so old that every other member has deleted them.
    const [forgotten] = gapsIn(refusedBy(otherStake));
    if (this.#parts.hasRetention && forgotten?.first === archive.oldestCommit) archive.delete(forgotten);
    // The votes in the block log may be incomplete, so it is used only if too few peers can have the entries.
    const possible = otherStake - stakeOf(answers.filter(({ value }) => value.holding !== HOLDING.HELD));
    const logged = { first: Math.max(range.first, store.firstCommitIndex), last: range.last };
    if (possible < committee.validity) wanted.copying.add(...new RangeSet(archive.gaps).within(logged));
  }

  /** A round without a change must not wake the other jobs, because these may wake it again. */
  #announce(): void {
    const { rewrites, wanted, openHead } = this.#context.archive;
    const state = JSON.stringify([rewrites, openHead?.first, wanted.stored([])]);
    if (state !== this.#announced) this.#parts.onChanged();
    this.#announced = state;
  }
}
