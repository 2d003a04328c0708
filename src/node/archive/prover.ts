import { equalBytes, toHex } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import { decodeCertificate, type VerifySignature, verifyCertificate } from '../../protocol/proofs/certificate.ts';
import { leafOf } from '../../protocol/proofs/checkpoint.ts';
import { decodeSeal, type Seal } from '../../protocol/proofs/seal.ts';
import type { Part } from './catalog.ts';
import { type ArchiveContext, countUnseen, nextDecided, segmentOf } from './context.ts';
import { decodeOffer, HOLDING } from './messages.ts';
import { type Answer, type ArchivePeers, matching, stakeOf } from './peers.ts';
import type { Range } from './ranges.ts';
import { orFalse, type Seals } from './seals.ts';

/** Segments for which the peers may fail to give a seal or a certificate, before a round ends. */
const FAILURES_PER_ROUND = 8;

export interface ProverParts {
  readonly peers: ArchivePeers;
  readonly seals: Seals;
  readonly verify: VerifySignature;
}

/** Gets the proofs of the archive from peers: seals, and certificates for the entries without a seal. */
export class Prover {
  readonly #context: ArchiveContext;
  readonly #parts: ProverParts;
  /** A round continues with the segments before these commits. Some old segments may never get a proof, and must not block others. */
  readonly #before = { seal: Number.POSITIVE_INFINITY, prove: Number.POSITIVE_INFINITY };
  /** Parts whose decisions all have a certificate. */
  readonly #proven = new WeakSet<Part>();

  constructor(context: ArchiveContext, parts: ProverParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Seals the segments that are due, and fetches certificates for the others. Returns false if some work is left. */
  async round(): Promise<boolean> {
    const { archive, kept } = this.#context;
    const { catalog, wanted } = archive;
    // A crash may have come between a seal and the next state.
    for (const part of wanted.proofs.ranges.flatMap((range) => catalog.within(range))) {
      if (part.isSealed) wanted.proofs.remove(part);
    }
    const due = catalog.parts.filter((part) => this.#parts.seals.isDue(part));
    const areSealed = await this.#inTurn('seal', due, (part) => this.#seal(part));
    const isUnproven = (part: Part): boolean =>
      !this.#proven.has(part) || wanted.proofs.overlaps(kept.windowOf(part.first));
    const unproven = catalog.parts.filter((part) => !part.isSealed && isUnproven(part));
    const areProven = await this.#inTurn('prove', unproven, async (part) => {
      this.#proven.delete(part);
      if (await this.#prove(part)) this.#proven.add(part);
      return this.#proven.has(part);
    });
    const { openHead } = archive;
    const isOpenProven = openHead === undefined || (await this.#prove(openHead).catch(ignoreDamage));
    return areSealed && areProven && isOpenProven;
  }

  /** Works on the newest part, and then on those that the last round has not reached. Returns false if one has failed. */
  async #inTurn(name: 'seal' | 'prove', parts: Part[], work: (part: Part) => Promise<boolean>): Promise<boolean> {
    const older = parts.reverse().filter(({ first }, i) => i > 0 && first < this.#before[name]);
    let failures = 0;
    for (const part of new Set([...parts.slice(0, 1), ...older, ...parts])) {
      const isPresent = this.#context.archive.catalog.partAt(part.first) === part;
      if (isPresent && !(await work(part).catch(ignoreDamage))) failures += 1;
      this.#before[name] = part.first;
      if (failures === FAILURES_PER_ROUND) break;
      await this.#context.jobs.pause();
    }
    return failures === 0;
  }

  async #seal(part: Part): Promise<boolean> {
    const { peers, seals } = this.#parts;
    const { kernels } = this.#context;
    if (!part.isTallied && !seals.agreed.has(part)) await this.#compare(part);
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

  /** Votes that were copied from block logs may differ. Only one version can get a quorum, so this node gives way to f + 1 stake. */
  async #compare(part: Part): Promise<void> {
    const { peers, seals } = this.#parts;
    const { total, quorum, validity } = peers.committee;
    const { root, rows } = this.#context.archive.catalog.open(part).footer;
    const rootIn = (bytes: Uint8Array): string | undefined => {
      const offer = decodeOffer(bytes);
      return offer.holding === HOLDING.HELD ? toHex(offer.summary.root) : undefined;
    };
    const isAgreed = (answers: readonly Answer<string>[]): true | undefined =>
      total - peers.otherStake + stakeOf(answers.filter(({ value }) => value === root)) >= quorum || undefined;
    const request = { type: 'offer', first: part.first, last: part.last } as const;
    const { answers } = await peers.askAll<string, true>(request, rootIn, isAgreed);
    const others = answers.filter(({ value }) => value !== root);
    // A seal without the votes would make the member that has them give them up.
    if (isAgreed(answers) && 2 * (await countUnseen(this.#context, part)) <= rows) seals.agreed.add(part);
    else if (matching(others, validity, (value) => value) !== undefined) seals.dispute(part);
  }

  /** Makes sure that the decisions before the block log have certificates. Returns false if the peers do not have one of them. */
  async #prove(range: Range): Promise<boolean> {
    const { kernels, archive, store, kept, jobs } = this.#context;
    const { peers, verify } = this.#parts;
    for (let commit = range.first; ; await jobs.pause()) {
      const first = nextDecided(archive, commit, Math.min(range.last, store.firstCommitIndex - 1));
      if (first === undefined) {
        archive.wanted.proofs.remove(range);
        return true;
      }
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
      if (result === undefined) {
        const lacking = { first, last: Math.min(range.last, store.firstCommitIndex - 1) };
        archive.wanted.proofs.remove(range);
        archive.wanted.add('proofs', lacking);
        return !archive.wanted.proofs.overlaps(lacking);
      }
      commit = kept.add(result) + 1;
    }
  }
}

/** A damaged file is fetched again, and must not hold up the work on others. */
function ignoreDamage(error: unknown): false {
  if (isPqError(error, 'ARCHIVE_DAMAGED')) return false;
  throw error;
}
