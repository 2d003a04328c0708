/**
 * A checkpoint fixes the past of a network: the end of each finished epoch, the committee after them, and a Merkle root over sealed segments.
 * It has no signature. Its user trusts its source, so stolen keys of earlier epochs cannot change what it covers.
 */
import { equalBytes, fromHex, toHex, utf8 } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { MAX_EPOCH_LINKS } from '../constants.ts';
import type { Commit } from '../types.ts';
import { rootOfPath } from './merkle-path.ts';
import { type PagedPaths, type Seal, type SealHead, sealDigest } from './seal.ts';

export const CHECKPOINT_VERSION = 1;
/** Segments in one page of the tree. */
export const CHECKPOINT_PAGE_SEGMENTS = 256;
/** Spans in the range of one checkpoint. */
export const MAX_RANGE_SPANS = 256;
/** A file with a checkpoint: room for the most epochs that a chain can have. */
export const MAX_CHECKPOINT_BYTES = 16 * 1024 * 1024;

const DIGEST_PREFIX = utf8('pq/checkpoint/1');
/** Bytes of the digest that people compare. */
const SHORT_DIGEST_BYTES = 20;
const SPAN = /^([1-9]\d{0,13})-([1-9]\d{0,13})$/;
const HASH = /^[0-9a-f]{64}$/;

/** The JSON document that `pq checkpoint` writes. Hashes are hex. */
export interface Checkpoint {
  /** The version of this format. */
  readonly checkpoint: number;
  readonly chainId: string;
  /** The commits of its sealed segments, such as `1-15000`. If some commits have no seal, it has several spans: `1-7,5001-15000`. */
  readonly range: string;
  /** The digest of the last commit of the range. */
  readonly lastDigest: string;
  /** The Merkle root over the segments. */
  readonly root: string;
  /** The end of each epoch that has ended by the last commit of the range, from epoch 0 on. */
  readonly epochs: readonly { readonly lastCommit: number; readonly lastDigest: string }[];
  /** The hash of the committee of the epoch after these. */
  readonly committee: string;
}

/** A seal with its paths to a checkpoint, if it has them. */
export interface CoveredSeal {
  readonly seal: Seal;
  readonly inCheckpoint?: PagedPaths | undefined;
}

/** Commits `first` … `last`. */
export interface Span {
  readonly first: number;
  readonly last: number;
}

/** The spans of a range. They ascend and do not touch each other, so a range has one spelling. Throws `CHECKPOINT_INVALID`. */
export function spansOf(range: unknown): Span[] {
  const texts = typeof range === 'string' ? range.split(',', MAX_RANGE_SPANS + 1) : [''];
  const spans = texts.map((text) => {
    const [, first, last] = SPAN.exec(text) ?? [];
    return { first: Number(first), last: Number(last) };
  });
  const isValid = spans.every(({ first, last }, i) => first <= last && first > (spans[i - 1]?.last ?? -1) + 1);
  if (isValid && spans.length <= MAX_RANGE_SPANS) return spans;
  throw new PqError('CHECKPOINT_INVALID', 'The range of a checkpoint is like 1-15000: copy it from the file.');
}

export function rangeOf(spans: readonly Span[]): string {
  return spans.map(({ first, last }) => `${first}-${last}`).join();
}

export function hasCommit(spans: readonly Span[], commit: number): boolean {
  return spans.some(({ first, last }) => first <= commit && commit <= last);
}

/** The leaf of a segment in the tree. It leaves out the signing epoch, in which the seals of two members may differ. */
export function leafOf(kernels: Kernels, head: SealHead): Uint8Array {
  return sealDigest(kernels, { ...head, signingEpoch: head.epoch });
}

/** A checkpoint that has been read, and the checks against it. */
export class TrustedCheckpoint {
  readonly document: Checkpoint;
  readonly spans: readonly Span[];
  /** Forty hex digits in groups of four, for people to compare. It does not depend on the layout of the file. */
  readonly digest: string;
  readonly #kernels: Kernels;

  /** `value`: the parsed JSON. Throws `CHECKPOINT_VERSION`, `CHECKPOINT_INVALID`, and `CHECKPOINT_CHAIN` if `chainId` (hex) is another one. */
  constructor(kernels: Kernels, value: unknown, chainId?: string) {
    this.#kernels = kernels;
    this.document = parseCheckpoint(value);
    this.spans = spansOf(this.document.range);
    if (chainId !== undefined && chainId !== this.document.chainId) {
      throw new PqError('CHECKPOINT_CHAIN', 'The checkpoint belongs to another network than the genesis document.');
    }
    const hash = kernels.sha3_256(DIGEST_PREFIX, utf8(JSON.stringify(this.document)));
    this.digest = toHex(hash.subarray(0, SHORT_DIGEST_BYTES)).replace(/.{4}(?!$)/g, '$& ');
  }

  /** The epoch of its committee. */
  get epoch(): number {
    return this.document.epochs.length;
  }

  get lastCommit(): number {
    return this.spans.at(-1)!.last;
  }

  /** Throws `CHECKPOINT_CONFLICT` unless the commit {@link isConsistent}. */
  requireConsistent(commit: Commit, digest: Uint8Array): void {
    if (this.isConsistent(commit, digest)) return;
    const { epoch, index } = commit;
    const message = `Commit ${index} of epoch ${epoch} contradicts the checkpoint: do not use its source, which may have stolen old keys.`;
    throw new PqError('CHECKPOINT_CONFLICT', message, { epoch, commit: index });
  }

  /** True if the paths of a proof lead from its segment to this checkpoint's root. */
  covers({ seal, inCheckpoint }: CoveredSeal): boolean {
    if (inCheckpoint === undefined) return false;
    const page = rootOfPath(this.#kernels, leafOf(this.#kernels, seal.head), inCheckpoint.inPage);
    return equalBytes(rootOfPath(this.#kernels, page, inCheckpoint.ofPage), fromHex(this.document.root));
  }

  /** False if the checkpoint shows that this commit is not part of the network's history. */
  isConsistent({ epoch, index, committeeHash, nextCommitteeHash }: Commit, digest: Uint8Array): boolean {
    const { epochs, lastDigest, committee } = this.document;
    if (epoch > this.epoch) return index > this.lastCommit;
    const end = epochs[epoch] ?? { lastCommit: this.lastCommit, lastDigest };
    if (epoch === this.epoch && toHex(committeeHash) !== committee) return false;
    if (index === end.lastCommit) return toHex(digest) === end.lastDigest;
    return index < end.lastCommit ? equalBytes(committeeHash, nextCommitteeHash) : epoch === this.epoch;
  }
}

/** Returns the fields in the order in which they are hashed. */
function parseCheckpoint(value: unknown): Checkpoint {
  const { checkpoint, chainId, range, lastDigest, root, epochs, committee, ...others } = fieldsOf(value);
  if (typeof checkpoint !== 'number') refuse('checkpoint');
  if (checkpoint !== CHECKPOINT_VERSION) {
    const message = `The checkpoint has format ${checkpoint}, and this release reads ${CHECKPOINT_VERSION}: use a newer release.`;
    throw new PqError('CHECKPOINT_VERSION', message, { found: checkpoint, expected: CHECKPOINT_VERSION });
  }
  if (!Array.isArray(epochs) || epochs.length > MAX_EPOCH_LINKS) refuse('epochs');
  if (Object.keys(others).length > 0) refuse(Object.keys(others)[0]!.slice(0, 40));
  const { last } = spansOf(range).at(-1)!;
  let before = 0;
  const ends = epochs.map((end) => {
    const { lastCommit, lastDigest } = fieldsOf(end);
    if (typeof lastCommit !== 'number' || !Number.isInteger(lastCommit)) refuse('epochs');
    if (lastCommit <= before || lastCommit > last) refuse('epochs');
    before = lastCommit;
    return { lastCommit, lastDigest: hashOf(lastDigest, 'epochs') };
  });
  return {
    checkpoint,
    chainId: hashOf(chainId, 'chainId'),
    range: range as string,
    lastDigest: hashOf(lastDigest, 'lastDigest'),
    root: hashOf(root, 'root'),
    epochs: ends,
    committee: hashOf(committee, 'committee'),
  };
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value) ? { ...value } : {};
}

function hashOf(value: unknown, field: string): string {
  return typeof value === 'string' && HASH.test(value) ? value : refuse(field);
}

function refuse(field: string): never {
  const message = `This is no checkpoint, because the field "${field}" is missing or wrong: use the JSON that pq checkpoint writes.`;
  throw new PqError('CHECKPOINT_INVALID', message, { field });
}
