/**
 * A seal is a quorum's signatures over a segment of the decision archive. With it, one Merkle path proves a decision and its votes, long
 * after the commit and its certificate are deleted.
 */
import { equalBytes, utf8 } from '../../bytes.ts';
import { PqError } from '../../errors.ts';
import type { Kernels, MerklePath } from '../../kernels/kernels.ts';
import { DIGEST_BYTES } from '../blocks/header.ts';
import type { Committee } from '../committee/committee.ts';
import { MAX_PATH_SIBLINGS, MAX_VALIDATORS, SIGNATURE_BYTES } from '../constants.ts';
import { OFFSET_BYTES, refuseAbove, requireAscending, SszReader, SszWriter } from '../ssz.ts';
import { entryBytes } from './archive-entry.ts';
import type { VerifySignature } from './certificate.ts';
import { rootOfPath } from './merkle-path.ts';

export const SEAL_CONTEXT = utf8('photon-quasar/archive/1');
/** Two epochs u32, four numbers u64 and three hashes. */
const HEAD_BYTES = 2 * 4 + 4 * 8 + 3 * DIGEST_BYTES;
const SIGNED_BYTES = 2 + SIGNATURE_BYTES;
/** The offsets of seal and entry, and two paths. It is the first number in an encoded archive proof, and distinguishes it from other proofs. */
export const ARCHIVE_PROOF_FIXED_BYTES = 2 * OFFSET_BYTES + 2 * (4 + 4 + OFFSET_BYTES);

/** The same for an archive proof that leads to a checkpoint: the offset of the plain proof, and two more paths. */
const COVERED_PROOF_FIXED_BYTES = ARCHIVE_PROOF_FIXED_BYTES - OFFSET_BYTES;

/** The part of a seal that is signed. */
export interface SealHead {
  readonly chainId: Uint8Array;
  /** The epoch whose committee signs. It is not before {@link epoch}. */
  readonly signingEpoch: number;
  /** The epoch of the segment's commits. */
  readonly epoch: number;
  /** The first and the last commit. */
  readonly first: number;
  readonly last: number;
  readonly lastTimeMs: number;
  readonly entries: number;
  readonly lastDigest: Uint8Array;
  /** Merkle root over the roots of the pages of entries. */
  readonly root: Uint8Array;
}

export interface Seal {
  readonly head: SealHead;
  /** Sorted by author, no duplicates. */
  readonly signatures: readonly { readonly author: number; readonly signature: Uint8Array }[];
}

/** The paths in a tree of pages: from a leaf to the root of its page, and from there to the root over all pages. */
interface PagedPaths {
  readonly inPage: MerklePath;
  readonly ofPage: MerklePath;
}

/** Its paths lead from the entry to the root of the segment. */
export interface ArchiveProof extends PagedPaths {
  readonly seal: Seal;
  /** The encoded entry. */
  readonly entry: Uint8Array;
  /** From the segment to the root of one checkpoint. */
  readonly inCheckpoint?: PagedPaths;
}

/** The hash that members sign, with {@link SEAL_CONTEXT}. */
export function sealDigest(kernels: Pick<Kernels, 'sha3_256'>, head: SealHead): Uint8Array {
  return kernels.sha3_256(writeHead(new SszWriter(HEAD_BYTES), head).finish());
}

/**
 * Checks the signatures of a seal by the committee of its signing epoch. Returns their stake, which may be less than a quorum. Throws
 * `PROOF_SEAL_CHAIN`, `CERTIFICATE_EPOCH`, `PROOF_SEAL_SIGNER` and `PROOF_SEAL_SIGNATURE`.
 */
export async function signedStake(
  kernels: Kernels,
  committee: Committee,
  { head, signatures }: Seal,
  verifySignature: VerifySignature,
): Promise<number> {
  if (!equalBytes(head.chainId, committee.chainId)) {
    throw new PqError('PROOF_SEAL_CHAIN', 'The seal belongs to another network than the genesis document.');
  }
  if (head.signingEpoch !== committee.epoch) {
    const message = `The seal is signed in epoch ${head.signingEpoch}, and the committee to verify with is that of epoch ${committee.epoch}.`;
    throw new PqError('CERTIFICATE_EPOCH', message, { epoch: head.signingEpoch });
  }
  requireAscending(signatures, (a, b) => a.author - b.author, 'PROOF_SEAL_SIGNER', 'The signers of a seal');
  const digest = sealDigest(kernels, head);
  let stake = 0;
  for (const { author, signature } of signatures) {
    const signer = committee.validators[author];
    if (signer === undefined) throw new PqError('PROOF_SEAL_SIGNER', 'A signer is not in the committee.', { author });
    if ((await verifySignature(signer.publicKey, digest, SEAL_CONTEXT, signature)) !== true) {
      throw new PqError('PROOF_SEAL_SIGNATURE', 'A signature does not verify: the seal proves nothing.', { author });
    }
    stake += signer.stake;
  }
  return stake;
}

/** Checks a whole seal. Returns the stake of its signers. Throws as {@link signedStake}, `PROOF_SEAL_RANGE` and `PROOF_SEAL_STAKE`. */
export async function verifySeal(
  kernels: Kernels,
  committee: Committee,
  seal: Seal,
  verifySignature: VerifySignature,
): Promise<number> {
  const stake = await signedStake(kernels, committee, seal, verifySignature);
  if (seal.head.epoch > seal.head.signingEpoch) {
    throw new PqError('PROOF_SEAL_RANGE', 'A committee cannot seal the decisions of a later epoch.', {
      epoch: seal.head.epoch,
    });
  }
  if (stake >= committee.quorum) return stake;
  throw new PqError('PROOF_SEAL_STAKE', 'The signers have less stake than a quorum.', {
    stake,
    quorum: committee.quorum,
  });
}

/** Checks that the seal's root covers the entry. Throws `PROOF_ROOT` and the codes of {@link rootOfPath}. */
export function checkArchivePaths(kernels: Kernels, { seal, entry, inPage, ofPage }: ArchiveProof): void {
  if (equalBytes(rootOfPath(kernels, rootOfPath(kernels, entry, inPage), ofPage), seal.head.root)) return;
  throw new PqError('PROOF_ROOT', 'The sealed segment does not have this decision: the proof is not valid.');
}

/** Throws `SSZ_LENGTH`, `SSZ_NUMBER`. */
export function encodeSeal({ head, signatures }: Seal): Uint8Array {
  const list = new SszWriter(signatures.length * SIGNED_BYTES);
  for (const { author, signature } of signatures) list.u16(author).vector(signature, SIGNATURE_BYTES);
  return writeHead(new SszWriter(HEAD_BYTES + OFFSET_BYTES), head)
    .variable(list.finish())
    .finish();
}

/** Checks only the encoding. All parts are views of `bytes`. Throws the codes of {@link SszReader}. */
export function decodeSeal(bytes: Uint8Array): Seal {
  const reader = new SszReader(bytes);
  reader.enter(0, reader.length, HEAD_BYTES + OFFSET_BYTES);
  const head: SealHead = {
    chainId: reader.vector(DIGEST_BYTES),
    signingEpoch: reader.u32(),
    epoch: reader.u32(),
    first: reader.u64(),
    last: reader.u64(),
    lastTimeMs: reader.u64(),
    entries: reader.u64(),
    lastDigest: reader.vector(DIGEST_BYTES),
    root: reader.vector(DIGEST_BYTES),
  };
  const length = reader.enterList(reader.offset(), reader.length, SIGNED_BYTES, MAX_VALIDATORS);
  const signatures = Array.from({ length }, () => ({
    author: reader.u16(),
    signature: reader.vector(SIGNATURE_BYTES),
  }));
  return { head, signatures };
}

/** Throws `SSZ_LIMIT`, `SSZ_LENGTH`, `SSZ_NUMBER`. */
export function encodeArchiveProof({ seal, entry, inCheckpoint, ...paths }: ArchiveProof): Uint8Array {
  const plain = withPaths(new SszWriter(ARCHIVE_PROOF_FIXED_BYTES).variable(encodeSeal(seal)).variable(entry), paths);
  return inCheckpoint ? withPaths(new SszWriter(COVERED_PROOF_FIXED_BYTES).variable(plain), inCheckpoint) : plain;
}

/** True if the encoding of a proof is that of an archive proof, with or without the paths to a checkpoint. */
export function isArchiveProof(bytes: Uint8Array): boolean {
  const isKind = bytes[0] === ARCHIVE_PROOF_FIXED_BYTES || bytes[0] === COVERED_PROOF_FIXED_BYTES;
  return isKind && bytes[1] === 0 && bytes[2] === 0 && bytes[3] === 0;
}

/** Checks only the encoding. All parts are views of `bytes`. Throws the codes of {@link SszReader}. */
export function decodeArchiveProof(bytes: Uint8Array): ArchiveProof {
  if (bytes[0] !== COVERED_PROOF_FIXED_BYTES) return decodePlainProof(bytes);
  const reader = new SszReader(bytes);
  reader.enter(0, reader.length, COVERED_PROOF_FIXED_BYTES);
  const plainAt = reader.offset();
  const { start, ...inCheckpoint } = readPaths(reader);
  return { ...decodePlainProof(reader.raw(plainAt, start)), inCheckpoint };
}

function decodePlainProof(bytes: Uint8Array): ArchiveProof {
  const reader = new SszReader(bytes);
  reader.enter(0, reader.length, ARCHIVE_PROOF_FIXED_BYTES);
  const [sealAt, entryAt] = [reader.offset(), reader.offset()];
  const { start, ...paths } = readPaths(reader);
  const seal = decodeSeal(reader.raw(sealAt, entryAt));
  return { seal, entry: reader.byteList(entryAt, start, entryBytes(MAX_VALIDATORS)), ...paths };
}

/** Finishes a container whose last fields are two paths. */
function withPaths(writer: SszWriter, { inPage, ofPage }: PagedPaths): Uint8Array {
  for (const { position, count, siblings } of [inPage, ofPage]) {
    refuseAbove(siblings.length, MAX_PATH_SIBLINGS);
    const hashes = new SszWriter(siblings.length * DIGEST_BYTES);
    for (const sibling of siblings) hashes.vector(sibling, DIGEST_BYTES);
    writer.u32(position).u32(count).variable(hashes.finish());
  }
  return writer.finish();
}

/** Reads the two paths that end a container. `start`: the position of their siblings. */
function readPaths(reader: SszReader): PagedPaths & { readonly start: number } {
  const pathHead = () => ({ position: reader.u32(), count: reader.u32(), start: reader.offset() });
  const [inPage, ofPage] = [pathHead(), pathHead()];
  const pathOf = ({ position, count, start }: typeof inPage, end: number): MerklePath => {
    const length = reader.enterList(start, end, DIGEST_BYTES, MAX_PATH_SIBLINGS);
    return { position, count, siblings: Array.from({ length }, () => reader.vector(DIGEST_BYTES)) };
  };
  return { start: inPage.start, inPage: pathOf(inPage, ofPage.start), ofPage: pathOf(ofPage, reader.length) };
}

function writeHead(writer: SszWriter, head: SealHead): SszWriter {
  return writer
    .vector(head.chainId, DIGEST_BYTES)
    .u32(head.signingEpoch)
    .u32(head.epoch)
    .u64(head.first)
    .u64(head.last)
    .u64(head.lastTimeMs)
    .u64(head.entries)
    .vector(head.lastDigest, DIGEST_BYTES)
    .vector(head.root, DIGEST_BYTES);
}
