import { equalBytes, fromHex, toHex } from '../../bytes.ts';
import { isPqError } from '../../errors.ts';
import { statedKind } from '../../protocol/blocks/stated-kind.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import { decodeEntry } from '../../protocol/proofs/archive-entry.ts';
import type { Seal } from '../../protocol/proofs/seal.ts';
import type { PeerNumber } from '../../protocol/types.ts';
import { proposalWith } from './archived-decision.ts';
import { without } from './catalog.ts';
import { type ArchiveContext, forEachRow, segmentOf } from './context.ts';
import {
  decodeOffer,
  decodeRows,
  encodeSummary,
  HOLDING,
  MIN_ANSWER_ROWS,
  type Offer,
  type Row,
  type Summary,
} from './messages.ts';
import { type Answer, type ArchivePeers, matching, stakeOf } from './peers.ts';
import type { Seals } from './seals.ts';
import { type Cursor, type Footer, type Range, Segment } from './segment.ts';
import type { SegmentWriter } from './segment-writer.ts';

/** A peer has this many milliseconds for a range, and some more for each entry. Both double with each of its failures. */
const FETCH_MS = 10_000;
const FETCH_MS_PER_ENTRY = 2;
const MAX_DOUBLINGS = 6;
/** Milliseconds that a peer may offer seals and deliver nothing, before a gap that only it could fill is given up. */
const UNDELIVERED_MS = 10 * 60_000;
/** Rows that are indexed between two pauses. */
const STEP_ROWS = 4096;

/** Entries that are known to be right, because a quorum has sealed them or because peers with f + 1 stake have the same hash. */
interface Trusted {
  readonly summary: Summary;
  readonly seal: Seal | undefined;
  readonly holders: readonly PeerNumber[];
}

/** The rows that a peer has sent. */
interface Received {
  /** The time of the last one; 0 without rows. */
  readonly timeMs: number;
  /** Records that came without a valid body, although it should still be kept. */
  readonly lackingBodies: number;
}

type Held = Answer<Extract<Offer, { readonly summary: Summary }>>;

/** Fetches missing and damaged entries from peers, and joins the parts of a segment. */
export class Fetcher {
  readonly #context: ArchiveContext;
  readonly #peers: ArchivePeers;
  readonly #seals: Seals;
  /** How often each peer has offered entries and not delivered them. */
  readonly #failures = new Map<PeerNumber, number>();
  /** Since when each peer has held up a gap with the offer of a seal. A delivery ends this. */
  readonly #awaitedSinceMs = new Map<PeerNumber, number>();

  constructor(context: ArchiveContext, peers: ArchivePeers, seals: Seals) {
    this.#context = context;
    this.#peers = peers;
    this.#seals = seals;
  }

  /** Fills the start of a gap, up to the end of its segment, or gives it up if nobody has it. Returns false if neither is possible now. */
  async fill(gap: Range): Promise<boolean> {
    const range = { first: gap.first, last: Math.min(gap.last, segmentOf(this.#context, gap.first).last) };
    const { isFetched, answers } = await this.#fetch(range);
    if (isFetched) return true;
    const last = Math.min(gap.last, this.#lastUnavailable(range, answers));
    if (last < gap.first) return false;
    const { archive, store, log } = this.#context;
    const lost = { first: gap.first, last: Math.min(last, store.firstCommitIndex - 1) };
    archive.skip(lost);
    archive.loseKeys();
    archive.copyLater({ first: Math.max(gap.first, store.firstCommitIndex), last });
    const message = `The peers do not have the decisions of commits ${lost.first} to ${lost.last}, so this node's archive goes without them.`;
    if (lost.first <= lost.last) log({ level: 'info', code: 'ARCHIVE_SKIPPED', message, data: lost });
    return true;
  }

  /** Replaces a damaged file. Returns false if that is not possible now. */
  async repair(range: Range): Promise<boolean> {
    return (await this.#fetch({ first: range.first, last: range.last })).isFetched;
  }

  /** Makes one file of the segment that has this commit, if several parts cover it. Only a whole segment can be sealed. */
  async join(commit: number): Promise<void> {
    const { archive, bodiesUpToMs } = this.#context;
    const { committee, ...range } = segmentOf(this.#context, commit);
    const parts = archive.catalog.within(range);
    if (parts.length < 2 || without(range, parts).length > 0 || !parts.every(({ isTallied }) => isTallied)) return;
    const last = parts.at(-1)!;
    const lastDigest = fromHex(archive.catalog.open(last).footer.lastDigest);
    const writer = archive.newFile(range.first, committee.size);
    try {
      await forEachRow(this.#context, range, (segment, row) => {
        const entry = segment.entryOf(row);
        const isKept = decodeEntry(entry, committee.size).timeMs > bodiesUpToMs();
        writer.add(entry, segment.noteOf(row), isKept ? segment.bodyOf(row) : undefined);
      });
      writer.finish(lastDigest);
      await archive.publish(writer, { ...range, epoch: last.epoch, lastTimeMs: last.lastTimeMs, isTallied: true });
    } finally {
      archive.discard(writer);
    }
  }

  async #fetch(range: Range): Promise<{ readonly isFetched: boolean; readonly answers: readonly Answer<Offer>[] }> {
    const request = { type: 'offer', ...range } as const;
    const tried = new Set<PeerNumber>();
    const lacking = new Map<PeerNumber, number>();
    const { result, answers } = await this.#peers.askAll(request, decodeOffer, async (offers) => {
      const trusted = await this.#trusted(range, offers);
      // A peer that has failed before is tried last, when all have answered.
      const fresh = trusted?.holders.filter((peer) => !tried.has(peer) && !this.#failures.has(peer)) ?? [];
      for (const peer of fresh) tried.add(peer);
      return (await this.#download(range, trusted, fresh, lacking)) || undefined;
    });
    if (result === true) return { isFetched: true, answers };
    const trusted = (await this.#trusted(range, answers)) ?? (await this.#uncontradicted(range, answers));
    const rest = trusted?.holders.filter((peer) => !tried.has(peer)) ?? [];
    rest.sort((a, b) => (this.#failures.get(a) ?? 0) - (this.#failures.get(b) ?? 0));
    if (await this.#download(range, trusted, rest, lacking)) return { isFetched: true, answers };
    // Nobody has all bodies. The decisions must not wait for them.
    const partial = trusted?.holders.filter((peer) => lacking.has(peer)) ?? [];
    partial.sort((a, b) => lacking.get(a)! - lacking.get(b)!);
    return { isFetched: await this.#download(range, trusted, partial), answers };
  }

  /** A seal of an ended epoch is not enough here, because one member may have stolen its keys. */
  async #trusted(range: Range, offers: readonly Answer<Offer>[]): Promise<Trusted | undefined> {
    const { epoch, validity } = this.#peers.committee;
    const held = heldIn(offers);
    const group = matching(held, validity, ({ summary }) => nameOf(summary));
    const agreed = group && nameOf(group[0]!.value.summary);
    const isBacked = ({ head }: Seal): boolean => head.signingEpoch === epoch || nameOf(head) === agreed;
    for (const seal of sealsIn(held, range).filter(isBacked)) {
      if (await this.#seals.isValid(seal)) return trustedBy(held, seal.head, seal);
    }
    return group && trustedBy(held, group[0]!.value.summary, undefined);
  }

  /**
   * A segment that too few members keep is taken on a seal of an ended epoch. All but f stake must have answered, and no valid seal may
   * differ. So it is never false while honest members with f + 1 stake keep the sealed segment.
   */
  async #uncontradicted(range: Range, offers: readonly Answer<Offer>[]): Promise<Trusted | undefined> {
    if (stakeOf(offers) < this.#peers.otherStake - this.#peers.committee.faulty) return undefined;
    const held = heldIn(offers);
    const valid: Seal[] = [];
    for (const seal of sealsIn(held, range)) if (await this.#seals.isValid(seal)) valid.push(seal);
    if (new Set(valid.map(({ head }) => nameOf(head))).size !== 1) return undefined;
    return trustedBy(held, valid[0]!.head, valid[0]);
  }

  /** True while a peer that offers a seal may still deliver. */
  #awaitsDelivery(offers: readonly Answer<Offer>[]): boolean {
    const nowMs = this.#context.clock.now();
    const peers = heldIn(offers).flatMap(({ peer, value }) => (value.seal === undefined ? [] : peer));
    for (const peer of peers) if (!this.#awaitedSinceMs.has(peer)) this.#awaitedSinceMs.set(peer, nowMs);
    return peers.some((peer) => nowMs < this.#awaitedSinceMs.get(peer)! + UNDELIVERED_MS);
  }

  /** The last commit from `range.first` on that too few peers have. Less than `range.first` while enough of them may have that one. */
  #lastUnavailable(range: Range, offers: readonly Answer<Offer>[]): number {
    const { otherStake, committee } = this.#peers;
    const refusals = offers
      .flatMap(({ value, stake }) => (value.holding === HOLDING.REFUSED ? { stake, next: value.next } : []))
      .sort((a, b) => a.next - b.next);
    const lacking = stakeOf(offers.filter(({ value }) => value.holding === HOLDING.LACKING));
    let possible = otherStake - refusals.reduce((sum, { stake }) => sum + stake, 0);
    // A peer that lacks the entries may get them later, but not if all are in that state.
    if (possible === lacking) possible = 0;
    if (possible >= committee.validity || this.#awaitsDelivery(offers)) return 0;
    // One peer is enough for a sealed segment, so no segment is passed over that one of them may have.
    const furthest = Math.max(range.last, (refusals[0]?.next ?? 0) - 1);
    for (const { stake, next } of refusals) {
      possible += stake;
      if (possible >= committee.validity) return Math.min(furthest, next - 1);
    }
    return furthest;
  }

  /** With `lacking`, a peer that lacks bodies is passed over, and their number is noted there. No hash or seal shows that bodies are missing. */
  async #download(
    range: Range,
    trusted: Trusted | undefined,
    from: readonly PeerNumber[],
    lacking?: Map<PeerNumber, number>,
  ): Promise<boolean> {
    const { archive, log } = this.#context;
    const { committee } = segmentOf(this.#context, range.first);
    for (const peer of from) {
      const { summary, seal } = trusted!;
      const writer = archive.newFile(range.first, committee.size);
      try {
        const received = await this.#receive(peer, range, summary.entries, committee.size, writer);
        const footer = writer.finish(summary.lastDigest);
        if (received === undefined || !equalBytes(fromHex(footer.root), summary.root)) {
          this.#failures.set(peer, (this.#failures.get(peer) ?? 0) + 1);
          const message = `A peer did not deliver the decisions of commits ${range.first} to ${range.last} that it had offered.`;
          log({ level: 'info', code: 'ARCHIVE_PEER_FAILED', message, data: { peer, ...range } });
          continue;
        }
        if (lacking !== undefined && received.lackingBodies > 0) {
          lacking.set(peer, received.lackingBodies);
          continue;
        }
        const before = archive.catalog.parts[archive.catalog.countWhile(({ last }) => last < range.first) - 1];
        const lastTimeMs = Math.max(summary.lastTimeMs, received.timeMs, before?.lastTimeMs ?? 0);
        const head = { ...range, epoch: committee.epoch, lastTimeMs, isTallied: true };
        await this.#index(new Segment(this.#context.disk, writer.file, head, footer, () => undefined), footer);
        const part = await archive.publish(writer, head);
        if (seal !== undefined) await this.#seals.store(part, seal);
        this.#awaitedSinceMs.delete(peer);
        return true;
      } finally {
        archive.discard(writer);
      }
    }
    return false;
  }

  /** Writes the rows that a peer sends. Returns undefined if the peer fails. */
  async #receive(
    peer: PeerNumber,
    { first, last }: Range,
    entries: number,
    validators: number,
    writer: SegmentWriter,
  ): Promise<Received | undefined> {
    const { clock, jobs } = this.#context;
    const patience = 2 ** Math.min(MAX_DOUBLINGS, this.#failures.get(peer) ?? 0);
    const untilMs = clock.now() + patience * (FETCH_MS + FETCH_MS_PER_ENTRY * entries);
    let next: Cursor = { commit: first, position: 0 };
    let [timeMs, lackingBodies] = [0, 0];
    for (let left = entries; left > 0; await jobs.pause()) {
      const request = { type: 'rows', first: next.commit, last, extra: next.position } as const;
      const rows = await this.#peers.ask(peer, request, (bytes) => decodeRows(bytes, validators));
      if (rows === undefined || rows.length < Math.min(left, MIN_ANSWER_ROWS) || rows.length > left) return undefined;
      left -= rows.length;
      if (left > 0 && clock.now() > untilMs) return undefined;
      for (const row of rows) {
        const { entry, lacksBody } = this.#write(writer, row, validators) ?? {};
        if (entry === undefined || entry.commit < next.commit || entry.commit > last) return undefined;
        [next, timeMs] = [{ commit: entry.commit, position: entry.position + 1 }, entry.timeMs];
        if (lacksBody === true) lackingBodies += 1;
      }
    }
    return { timeMs, lackingBodies };
  }

  /** Returns the row's entry, and whether its body is missing. Returns undefined if the entry cannot be read. */
  #write(writer: SegmentWriter, { entry: bytes, note, body }: Row, validators: number) {
    const { kernels, bodiesUpToMs } = this.#context;
    try {
      const entry = decodeEntry(bytes, validators);
      // An honest peer may have the body of a malformed record, or a damaged one. So a wrong body is only left out.
      const right = body !== undefined && proposalWith(kernels, entry, body) !== undefined ? body : undefined;
      const kind = right === undefined ? note.kind : (statedKind(right) ?? '');
      const isKept = entry.timeMs > bodiesUpToMs();
      writer.add(bytes, { ...note, kind }, isKept ? right : undefined);
      const needsBody = isKept && isRecordKind(entry.proposalKind) && entry.decided.reason !== 'MALFORMED';
      return { entry, lacksBody: needsBody && right === undefined };
    } catch (error) {
      if (isPqError(error) && !error.code.startsWith('STORE_')) return undefined;
      throw error;
    }
  }

  async #index(segment: Segment, { rows }: Footer): Promise<void> {
    const { archive, jobs } = this.#context;
    for (let from = 0; from < rows; from += STEP_ROWS) {
      for (const row of segment.rows(from, Math.min(rows, from + STEP_ROWS))) archive.indexes.add(row);
      archive.flushFullIndexes();
      await jobs.pause();
    }
  }
}

function nameOf(summary: Summary): string {
  return toHex(encodeSummary(summary));
}

function heldIn(offers: readonly Answer<Offer>[]): Held[] {
  return offers.flatMap(({ value, ...from }) => (value.holding === HOLDING.HELD ? { ...from, value } : []));
}

/** The offered seals of exactly this range, unchecked. */
function sealsIn(held: readonly Held[], { first, last }: Range): Seal[] {
  return held.flatMap(({ value: { seal } }) => (seal?.head.first === first && seal.head.last === last ? seal : []));
}

function trustedBy(held: readonly Held[], summary: Summary, seal: Seal | undefined): Trusted {
  const holders = held.filter(({ value }) => nameOf(value.summary) === nameOf(summary));
  return { summary, seal, holders: holders.map(({ peer }) => peer) };
}
