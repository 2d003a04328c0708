import { BoundedMap } from '../../common/bounded-map.ts';
import { equalBytes, fromHex, toHex } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { ARCHIVE_PAGE_ENTRIES } from '../../protocol/constants.ts';
import type { VerifySignature } from '../../protocol/proofs/certificate.ts';
import { merklePath } from '../../protocol/proofs/merkle-path.ts';
import {
  type ArchiveProof,
  encodeSeal,
  SEAL_CONTEXT,
  type Seal,
  type SealHead,
  sealDigest,
  signedStake,
  verifySeal,
} from '../../protocol/proofs/seal.ts';
import { closedFileOf, type Part } from './catalog.ts';
import { type ArchiveContext, segmentOf } from './context.ts';
import { isUnknown } from './footer.ts';
import { listSegment } from './leaves.ts';
import { without } from './ranges.ts';
import { readSeal, writeSeal } from './seal-file.ts';
import { type Cursor, fileOf, type Segment } from './segment.ts';

/** This node's signatures that are kept, so that it need not sign again for each peer. */
const CACHED_SIGNATURES = 256;

export interface SealsParts {
  /** The committee of the present epoch. */
  readonly committee: () => Committee;
  /** This node's place in that committee; null while it must not sign. */
  readonly author: () => number | null;
  /** `seal`: the encoded seal without signatures, for a signer that checks it. */
  readonly sign: (digest: Uint8Array, context: Uint8Array, seal: Uint8Array) => Promise<Uint8Array>;
  readonly verify: VerifySignature;
}

/** The seals of the archive's segments. */
export class Seals {
  /** Parts for which the other members have other entries. */
  readonly disputed = new WeakSet<Part>();
  /** Parts from a block log that a quorum has with the same entries. No others are signed, because a signer signs one version only. */
  readonly agreed = new WeakSet<Part>();
  readonly #context: ArchiveContext;
  readonly #parts: SealsParts;
  readonly #onDispute: () => void;
  readonly #signed = new BoundedMap<string, Promise<Uint8Array | undefined>>(CACHED_SIGNATURES);

  constructor(context: ArchiveContext, parts: SealsParts, onDispute: () => void) {
    this.#onDispute = onDispute;
    this.#context = context;
    this.#parts = parts;
  }

  /** The seal of a part. If its file is damaged, the part has none until the peers are asked again. */
  of(part: Part): Seal | undefined {
    if (!part.isSealed) return undefined;
    const { archive, disk } = this.#context;
    const seal = readSeal(disk, part.first);
    part.isSealed = seal !== undefined;
    if (seal !== undefined) return seal;
    const file = fileOf(part.first, 'seal');
    // A crash may have left the file empty.
    archive.report({
      what: 'proofs',
      file: disk.size(file) > 0 ? file : undefined,
      first: part.first,
      last: part.last,
    });
    return undefined;
  }

  dispute(part: Part): void {
    this.disputed.add(part);
    this.#onDispute();
  }

  /** True if a part is a whole certified segment that waits for its seal. */
  isDue(part: Part): boolean {
    const { archive, certificates } = this.#context;
    if (part.isSealed || part.last > certificates.newestIndex) return false;
    const { first, last } = segmentOf(this.#context, part.first);
    if (part.first !== first || part.last !== last) return false;
    const { root, lastDigest } = archive.catalog.open(part).footer;
    return !isUnknown(root) && !isUnknown(lastDigest) && !archive.wanted.decisions.overlaps(part);
  }

  /** A seal of the present epoch with this node's signature alone; undefined if it cannot sign. The part must be {@link isDue}. */
  async signed(part: Part): Promise<Seal | undefined> {
    const { kernels, jobs } = this.#context;
    const author = this.#parts.author();
    if (author === null || !(part.isTallied || this.agreed.has(part))) return undefined;
    const head = this.#headOf(part, this.#parts.committee().epoch);
    const digest = sealDigest(kernels, head);
    const name = toHex(digest);
    const unsigned = encodeSeal({ head, signatures: [] });
    // A signer that is not reachable, or that refuses, reports this itself.
    const signing = this.#signed.get(name) ?? this.#parts.sign(digest, SEAL_CONTEXT, unsigned).catch(() => undefined);
    this.#signed.set(name, signing);
    const signature = await jobs.until(signing);
    if (signature === undefined) this.#signed.delete(name);
    return signature && { head, signatures: [{ author, signature }] };
  }

  /** True if a seal has the valid signatures of a quorum. */
  async isValid(seal: Seal): Promise<boolean> {
    const { kernels, committeeOf, jobs } = this.#context;
    const committee = committeeOf(seal.head.signingEpoch);
    if (committee === undefined) return false;
    return jobs.until(orFalse(verifySeal(kernels, committee, seal, this.#parts.verify)));
  }

  /** Adds the signatures of several members into one seal of this part, and stores it if they are a quorum. Returns true then. */
  async collect(part: Part, offered: readonly Seal[]): Promise<boolean> {
    const { kernels, jobs } = this.#context;
    const committee = this.#parts.committee();
    const head = this.#headOf(part, committee.epoch);
    const signatures = new Map<number, Uint8Array>();
    let stake = 0;
    for (const {
      signatures: [signed],
    } of offered) {
      if (stake >= committee.quorum || signed === undefined || signatures.has(signed.author)) continue;
      const checked = signedStake(kernels, committee, { head, signatures: [signed] }, this.#parts.verify);
      if (!(await jobs.until(orFalse(checked)))) continue;
      signatures.set(signed.author, signed.signature);
      stake += committee.stakes[signed.author]!;
    }
    if (stake < committee.quorum) return false;
    const sorted = Array.from(signatures, ([author, signature]) => ({ author, signature }));
    return this.store(part, { head, signatures: sorted.sort((a, b) => a.author - b.author) });
  }

  /** True if a seal is about the entries that this node has in the part. */
  fits(part: Part, { head }: Seal): boolean {
    const { kernels } = this.#context;
    return equalBytes(sealDigest(kernels, this.#headOf(part, head.signingEpoch)), sealDigest(kernels, head));
  }

  /** Stores a valid seal of a part's commits. If it is about other entries, these are wanted, and it returns false. */
  async store(part: Part, seal: Seal): Promise<boolean> {
    const { kernels, archive, disk, kept } = this.#context;
    if (archive.catalog.partAt(part.first) !== part) return false;
    if (!this.fits(part, seal)) {
      const file = part.isTallied ? closedFileOf(part) : undefined;
      archive.report({ what: 'decisions', file, first: part.first, last: part.last });
      this.dispute(part);
      return false;
    }
    writeSeal(disk, seal);
    listSegment(kernels, disk, seal.head);
    // The block log and the kept certificates give up their proofs only for a durable seal.
    await archive.sync();
    part.isSealed = true;
    archive.wanted.proofs.remove(part);
    const window = kept.windowOf(part.first);
    const sealed = archive.catalog.within(window).filter(({ isSealed }) => isSealed);
    if (without(window, sealed).length === 0) kept.delete(part.first);
    return true;
  }

  /** The archive proof of the decision at a cursor; undefined while its segment has no seal. Throws `ARCHIVE_DAMAGED`. */
  proofOf(cursor: Cursor): ArchiveProof | undefined {
    const { kernels, archive } = this.#context;
    const part = archive.catalog.partAt(cursor.commit);
    const seal = part && this.of(part);
    if (seal === undefined) return undefined;
    const segment = archive.catalog.open(part!);
    return archiveProofIn(kernels, segment, seal, segment.countBefore(cursor));
  }

  #headOf(part: Part, signingEpoch: number): SealHead {
    return sealHeadOf(this.#context.archive.catalog.open(part), this.#parts.committee().chainId, signingEpoch);
  }
}

/** The head that a seal of a closed segment has. */
export function sealHeadOf({ head, footer }: Segment, chainId: Uint8Array, signingEpoch: number): SealHead {
  const { epoch, first, last, lastTimeMs } = head;
  const hashes = { lastDigest: fromHex(footer.lastDigest), root: fromHex(footer.root) };
  return { chainId, signingEpoch, epoch, first, last, lastTimeMs, entries: footer.rows, ...hashes };
}

/** The archive proof of row `number` of a sealed segment. Throws `ARCHIVE_DAMAGED`. */
export function archiveProofIn(kernels: Kernels, segment: Segment, seal: Seal, number: number): ArchiveProof {
  const page = Math.floor(number / ARCHIVE_PAGE_ENTRIES);
  const start = page * ARCHIVE_PAGE_ENTRIES;
  const rows = segment.rows(start, Math.min(segment.footer.rows, start + ARCHIVE_PAGE_ENTRIES));
  const entries = rows.map((row) => segment.entryOf(row));
  const all = segment.pageRoots(kernels);
  const roots = Array.from({ length: all.length / DIGEST_BYTES }, (_, i) => {
    return all.subarray(i * DIGEST_BYTES, (i + 1) * DIGEST_BYTES);
  });
  const isSealed = toHex(seal.head.root) === segment.footer.root;
  if (!isSealed || !equalBytes(kernels.merkleRoot(entries), roots[page]!)) segment.damaged('decisions');
  const inPage = merklePath(kernels, entries, number - start);
  return { seal, entry: entries[number - start]!, inPage, ofPage: merklePath(kernels, roots, page) };
}

/** True if a check passes, and false if it throws a coded error. */
export async function orFalse(check: Promise<unknown>): Promise<boolean> {
  try {
    await check;
    return true;
  } catch (error) {
    if (isPqError(error)) return false;
    throw error;
  }
}
