import { equalBytes, toHex } from '../../bytes.ts';
import { isPqError } from '../../errors.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { decodeCertificate, type VerifySignature, verifyCertificate } from '../../protocol/proofs/certificate.ts';
import { leafOf } from '../../protocol/proofs/checkpoint.ts';
import { decodeSeal, type Seal } from '../../protocol/proofs/seal.ts';
import type { ApprovedKeys } from './approved-keys.ts';
import { type Part, without } from './catalog.ts';
import { type ArchiveContext, nextDecided, segmentOf } from './context.ts';
import { Fetcher } from './fetcher.ts';
import { APPROVED_KEY_BYTES } from './indexes.ts';
import { HOLDING } from './messages.ts';
import { type Answer, type ArchivePeers, matching, stakeOf } from './peers.ts';
import { orFalse, type Seals } from './seals.ts';
import type { Range } from './segment.ts';

/** Segments for which the peers may fail to give a seal or a certificate, before a round ends. */
const FAILURES_PER_ROUND = 8;
const PREFIXES = 2 ** 32;

/** The keys of one answer that this node does not know, in hex. */
interface NewKeys {
  readonly holding: number | undefined;
  readonly keys: readonly string[];
}

export interface ExchangeParts {
  readonly peers: ArchivePeers;
  readonly seals: Seals;
  readonly keys: ApprovedKeys;
  readonly verify: VerifySignature;
  /** Called when files or gaps have changed. */
  readonly onChanged: () => void;
}

/** Gets from peers what the archive lacks: entries, old keys, seals, and certificates for entries without a seal. */
export class Exchange {
  readonly #context: ArchiveContext;
  readonly #parts: ExchangeParts;
  readonly #fetcher: Fetcher;
  /** A round for seals continues with the segments before this commit. Some old segments may never get one, and must not block others. */
  #sealBefore = Number.POSITIVE_INFINITY;
  /** Parts whose decisions all have a certificate. */
  readonly #proven = new WeakSet<Part>();
  /** The prefixes of keys that are asked for next, and `Archive.keyLosses` at the start of this search. */
  #keys = { first: 0, count: PREFIXES, losses: -1 };

  constructor(context: ArchiveContext, parts: ExchangeParts) {
    this.#context = context;
    this.#parts = parts;
    this.#fetcher = new Fetcher(context, parts.peers, parts.seals);
  }

  /** Fetches entries and keys. Returns false if some are still missing. */
  async fetch(): Promise<boolean> {
    const { archive, jobs } = this.#context;
    const gaps = (): Range[] => archive.gaps.flatMap((gap) => without(gap, archive.copying));
    // A gap that cannot be filled now does not hold up later ones.
    for (let after = 0, gap = gaps()[0]; gap !== undefined; gap = gaps().find(({ first }) => first > after)) {
      if (await this.#fetcher.fill(gap)) this.#parts.onChanged();
      else after = gap.last;
      await jobs.pause();
    }
    for (const part of [...archive.catalog.damaged]) {
      if (await this.#fetcher.repair(part)) this.#parts.onChanged();
    }
    if (archive.lacksKeys && archive.gaps.length === 0) await this.#fetchKeys().catch(ignoreDamage);
    return gaps().length === 0 && archive.catalog.damaged.size === 0 && !archive.lacksKeys;
  }

  /** Seals the segments that are due, and fetches certificates for the others. Returns false if some work is left. */
  async seal(): Promise<boolean> {
    const { archive, jobs } = this.#context;
    const { seals } = this.#parts;
    const unsealed = (): Part[] => archive.catalog.parts.filter(({ isSealed, isTallied }) => isTallied && !isSealed);
    for (const part of unsealed()) await this.#fetcher.join(part.first).catch(ignoreDamage);
    const due = unsealed()
      .filter((part) => seals.isDue(part))
      .reverse();
    const older = due.filter(({ first }, i) => i > 0 && first < this.#sealBefore);
    let failures = 0;
    for (const part of new Set([...due.slice(0, 1), ...older, ...due])) {
      if (!(await this.#seal(part).catch(ignoreDamage))) failures += 1;
      this.#sealBefore = part.first;
      if (failures === FAILURES_PER_ROUND) break;
      await jobs.pause();
    }
    let unproven = 0;
    for (const part of unsealed()
      .filter((each) => !this.#proven.has(each))
      .reverse()) {
      if (await this.#prove(part).catch(ignoreDamage)) this.#proven.add(part);
      else if (++unproven === FAILURES_PER_ROUND) break;
    }
    if (archive.openHead !== undefined && !(await this.#prove(archive.openHead))) unproven += 1;
    return failures + unproven === 0;
  }

  async #seal(part: Part): Promise<boolean> {
    const { peers, seals } = this.#parts;
    const { kernels } = this.#context;
    const own = await seals.signed(part);
    const signed: Seal[] = own === undefined ? [] : [own];
    const stakes = peers.committee.stakes;
    const collect = async (): Promise<boolean> => {
      const stake = signed.reduce((sum, { signatures }) => sum + (stakes[signatures[0]?.author ?? -1] ?? 0), 0);
      return stake >= peers.committee.quorum && seals.collect(part, signed);
    };
    if (await collect()) return true;
    const request = { type: 'seal', first: part.first, last: part.last } as const;
    const { result } = await peers.askAll(request, decodeSeal, async (answers) => {
      const seal = answers.at(-1)!.value;
      if (seal.head.first !== part.first || seal.head.last !== part.last) return undefined;
      if (await seals.isValid(seal)) {
        // The keys of an ended epoch may be stolen, so their seal overrules this node's entries only if f + 1 stake sends it.
        const senders = answers.filter(({ value }) =>
          equalBytes(leafOf(kernels, value.head), leafOf(kernels, seal.head)),
        );
        const isBacked =
          seal.head.signingEpoch === peers.committee.epoch || stakeOf(senders) >= peers.committee.validity;
        return isBacked || seals.fits(part, seal) ? seals.store(part, seal) : undefined;
      }
      signed.push(seal);
      return (await collect()) || undefined;
    });
    return result === true;
  }

  /** Makes sure that the decisions before the block log have certificates. Returns false if the peers do not have one of them. */
  async #prove(range: Range): Promise<boolean> {
    const { kernels, archive, store, kept, jobs } = this.#context;
    const { peers, verify } = this.#parts;
    for (let commit = range.first; ; await jobs.pause()) {
      const first = nextDecided(archive, commit, Math.min(range.last, store.firstCommitIndex - 1));
      if (first === undefined) return true;
      const held = kept.of(first);
      if (held !== undefined) {
        commit = first + held.commits.length;
        continue;
      }
      const { committee } = segmentOf(this.#context, first);
      const request = { type: 'certificate', first, last: first } as const;
      const { result } = await peers.askAll(request, decodeCertificate, async (answers) => {
        const { value } = answers.at(-1)!;
        if (value.commits[0]?.index !== first) return undefined;
        return (await jobs.until(orFalse(verifyCertificate(kernels, committee, value, verify)))) ? value : undefined;
      });
      if (result === undefined) return false;
      commit = kept.add(result) + 1;
    }
  }

  /** Fetches the approved keys of the commits whose entries this node goes without. */
  async #fetchKeys(): Promise<void> {
    const { archive, jobs, log } = this.#context;
    const { peers, keys } = this.#parts;
    const copied = archive.catalog.parts.findLast(({ isTallied }) => !isTallied);
    const upTo = Math.max(archive.skipped.at(-1)?.last ?? 0, copied?.last ?? 0);
    const losses = archive.keyLosses;
    if (this.#keys.losses !== losses) {
      this.#keys = { first: 0, count: PREFIXES, losses };
      if (upTo > 0) keys.copyState();
    }
    while (upTo > 0 && keys.hasForgotten && this.#keys.first < PREFIXES) {
      const { first, count } = this.#keys;
      const request = { type: 'keys', first, last: Math.min(PREFIXES, first + count) - 1, extra: upTo } as const;
      const decode = (bytes: Uint8Array): NewKeys => this.#newKeysIn(bytes);
      const { result, answers } = await peers.askAll(request, decode, (all) => this.#agreedKeys(all));
      const having = (holding: number): number => stakeOf(answers.filter(({ value }) => value.holding === holding));
      if (result !== undefined) {
        for (const key of result) archive.indexes.approved.add(Buffer.from(key, 'hex'));
        archive.flushFullIndexes();
        this.#keys = { first: first + count, count, losses };
      } else if (having(HOLDING.REFUSED) >= peers.committee.validity && count > 1) {
        this.#keys = { first, count: count / 2, losses };
      } else if (having(HOLDING.LACKING) === peers.otherStake) {
        const message = `This node may lack approved keys up to commit ${upTo}, and no other member can supply them. Such a key could be approved again: check old keys in your own records.`;
        log({ level: 'warn', code: 'ARCHIVE_KEYS_LOST', message, data: { last: upTo } });
        break;
      } else return;
      await jobs.pause();
    }
    archive.flushIndexes();
    archive.lacksKeys = archive.keyLosses !== losses;
    this.#parts.onChanged();
  }

  #newKeysIn(bytes: Uint8Array): NewKeys {
    const keys = new Set<string>();
    for (let at = 1; at + APPROVED_KEY_BYTES <= bytes.length; at += APPROVED_KEY_BYTES) {
      const isKnown = this.#parts.keys.winner(bytes.subarray(at, at + DIGEST_BYTES)) !== undefined;
      if (!isKnown) keys.add(toHex(bytes.subarray(at, at + APPROVED_KEY_BYTES)));
    }
    return { holding: bytes[0], keys: [...keys] };
  }

  /** The keys that at least one honest peer has sent, once these include every key that all honest peers have. */
  #agreedKeys(answers: readonly Answer<NewKeys>[]): readonly string[] | undefined {
    const { validity, quorum } = this.#parts.peers.committee;
    const held = answers.filter(({ value }) => value.holding === HOLDING.HELD);
    const same = matching(held, validity, ({ keys }) => keys.join());
    if (same !== undefined) return same[0]!.value.keys;
    if (stakeOf(held) < quorum) return undefined;
    const stakes = new Map<string, number>();
    for (const { stake, value } of held) for (const key of value.keys) stakes.set(key, (stakes.get(key) ?? 0) + stake);
    return [...stakes].flatMap(([key, stake]) => (stake >= validity ? key : []));
  }
}

/** A damaged file is fetched again, and must not hold up the work on others. */
function ignoreDamage(error: unknown): false {
  if (isPqError(error, 'ARCHIVE_DAMAGED')) return false;
  throw error;
}
