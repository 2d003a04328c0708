import { equalBytes, fromHex, toHex } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { Seal } from '../../protocol/proofs/seal.ts';
import type { PeerNumber } from '../../protocol/types.ts';
import { type ArchiveContext, countUnseen } from './context.ts';
import { decodeOffer, encodeSummary, HOLDING, type Offer, type Summary } from './messages.ts';
import { OwnRows } from './own-rows.ts';
import type { PeerRows } from './peer-rows.ts';
import { type Answer, type ArchivePeers, matching, stakeOf } from './peers.ts';
import type { Range } from './ranges.ts';
import { Rewrite } from './rewrite.ts';
import { readSeal } from './seal-file.ts';
import type { Seals } from './seals.ts';
import { type Cursor, cursorIn } from './segment.ts';

/** Entries that are known to be right: a quorum has sealed them, or peers with f + 1 stake or this node's own footer have their hash. */
interface Trusted {
  readonly summary: Summary;
  readonly seal: Seal | undefined;
  readonly holders: readonly PeerNumber[];
}

type Held = Answer<Extract<Offer, { readonly summary: Summary }>>;

export interface Fetched {
  readonly isFetched: boolean;
  readonly answers: readonly Answer<Offer>[];
}

/** Fetches the entries of a range from peers. */
export class Fetcher {
  readonly #context: ArchiveContext;
  readonly #peers: ArchivePeers;
  readonly #seals: Seals;

  constructor(context: ArchiveContext, peers: ArchivePeers, seals: Seals) {
    this.#context = context;
    this.#peers = peers;
    this.#seals = seals;
  }

  /**
   * Replaces this node's files in a range of one segment. `other`: the root of this node's entries, if it wants different ones. Without a
   * seal, it then takes only entries that know at least as many proposals as its own.
   */
  async fetch({ first, last }: Range, other?: string): Promise<Fetched> {
    const range = { first, last };
    const tried = new Set<PeerNumber>();
    const decode = (bytes: Uint8Array): Offer => {
      const offer = decodeOffer(bytes);
      const isSame = offer.holding === HOLDING.HELD && toHex(offer.summary.root) === other;
      return isSame ? { holding: HOLDING.LACKING } : offer;
    };
    const download = async (trusted: Trusted | undefined, isFit: (peer: PeerNumber) => boolean) => {
      for (const { peer } of trusted === undefined ? [] : this.#peers.connected()) {
        if (!trusted!.holders.includes(peer) || tried.has(peer) || !isFit(peer)) continue;
        tried.add(peer);
        if (await this.#download(range, trusted!, peer, other !== undefined)) return true;
      }
      return undefined;
    };
    const { result, answers } = await this.#peers.askAll({ type: 'offer', ...range }, decode, async (offers) =>
      // A peer that has failed before is tried last, when all have answered.
      download(await this.#trusted(range, offers), (peer) => this.#peers.failuresOf(peer) === 0),
    );
    if (result === true) return { isFetched: true, answers };
    const trusted =
      (await this.#trusted(range, answers)) ??
      this.#own(range, answers) ??
      (await this.#uncontradicted(range, answers));
    return { isFetched: (await download(trusted, () => true)) === true, answers };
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

  /** The entries that this node's own seal or footer describes. */
  #own({ first, last }: Range, offers: readonly Answer<Offer>[]): Trusted | undefined {
    const { archive, disk } = this.#context;
    const held = heldIn(offers);
    const seal = readSeal(disk, first);
    if (seal?.head.last === last) return trustedBy(held, seal.head, seal);
    const part = archive.catalog.partAt(first);
    const footer = part?.first === first && part.last === last ? archive.catalog.open(part).footer : undefined;
    const holders = held.filter(({ value }) => toHex(value.summary.root) === footer?.root).map(({ peer }) => peer);
    if (holders.length === 0) return undefined;
    const hashes = { root: fromHex(footer!.root), lastDigest: fromHex(footer!.lastDigest) };
    return { summary: { entries: footer!.rows, lastTimeMs: part!.lastTimeMs, ...hashes }, seal: undefined, holders };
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

  async #download(range: Range, { summary, seal }: Trusted, peer: PeerNumber, isOther: boolean): Promise<boolean> {
    const { archive, log } = this.#context;
    const rewrite = new Rewrite(this.#context, this.#peers, range);
    try {
      const rows = rewrite.peers.find((each) => each.peer === peer);
      const timeMs = rows && (await this.#receive(rows, range, summary.entries, rewrite));
      const footer = rewrite.finish(summary.lastDigest);
      if (timeMs === undefined || !equalBytes(fromHex(footer.root), summary.root)) {
        this.#peers.failed(peer);
        const message = `A peer did not deliver the decisions of commits ${range.first} to ${range.last} that it had offered.`;
        log({ level: 'info', code: 'ARCHIVE_PEER_FAILED', message, data: { peer, ...range } });
        return false;
      }
      if (isOther && seal === undefined && rewrite.unseen > (await countUnseen(this.#context, range))) return false;
      const before = archive.catalog.parts[archive.catalog.countWhile(({ last }) => last <= range.last) - 1];
      const lastTimeMs = summary.lastTimeMs || Math.max(timeMs, before?.lastTimeMs ?? 0);
      const isTallied = rewrite.unseen === 0 && !isOther;
      const head = { ...range, epoch: rewrite.committee.epoch, lastTimeMs, isTallied };
      await rewrite.index(head, footer);
      const part = await rewrite.publish(head, footer);
      archive.indexed(range);
      if (seal !== undefined && !part.isSealed) await this.#seals.store(part, seal);
      return true;
    } finally {
      rewrite.discard();
    }
  }

  /** Writes the entries that a peer sends. Returns the time of the last one, 0 without any, and undefined if the peer fails. */
  async #receive(rows: PeerRows, range: Range, entries: number, rewrite: Rewrite): Promise<number | undefined> {
    let next: Cursor = { commit: range.first, position: 0 };
    let timeMs = 0;
    const own = new OwnRows(this.#context.archive);
    for (let left = entries; left > 0; left--) {
      const row = await rows.from(next);
      if (row === undefined || cursorIn(Buffer.from(row.entry)).commit > range.last) return undefined;
      try {
        const { commit, position, ...entry } = await rewrite.add(row.entry, own.of(row.entry));
        [next, timeMs] = [{ commit, position: position + 1 }, entry.timeMs];
      } catch (error) {
        if (isPqError(error) && /^(?:SSZ|LEAF)_/.test(error.code)) return undefined;
        throw error;
      }
    }
    return timeMs;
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
