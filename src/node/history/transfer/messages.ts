/**
 * Snapshots from peers: this folder offers a node's snapshots, and fetches and installs those of others. This file has its requests and
 * answers on the peer channel. A request is one byte for its kind, then SSZ.
 */
import { concatBytes } from '../../../bytes.ts';
import { sha3_256 } from '../../../crypto/bytes.ts';
import { PqError } from '../../../errors.ts';
import { DIGEST_BYTES, encodeRefs, readRefs } from '../../../protocol/blocks/header.ts';
import { MAX_FETCH_REFS } from '../../../protocol/constants.ts';
import { OFFSET_BYTES, SszReader, SszWriter } from '../../../protocol/ssz.ts';
import type { Ref } from '../../../protocol/types.ts';

/** A release that changes the bytes of snapshots needs another number here, so that it gets no offer that it cannot read. */
export const SNAPSHOTS_FEATURE = 'snapshots/1';
/** The pieces of a snapshot travel in chunks of at most this many bytes. */
export const CHUNK_BYTES = 1024 * 1024;
/** Chunks of one snapshot. Their list fits one answer, and describes at least 6 GB. */
export const MAX_CHUNKS = 28_000;
/** Offers of one peer: its two newest snapshots, and the newest one that all validators write. */
const MAX_OFFERS = 3;

/** A snapshot that a peer can send. Honest validators make equal offers for the same commit. */
export interface Offer {
  /** The commit. */
  readonly index: number;
  /** The size of all chunks. */
  readonly bytes: number;
  /** SHA3-256 of the encoded list of chunks. */
  readonly hash: Uint8Array;
}

/** One entry in the list of a snapshot's chunks. The pieces are the refs of the commit, its decision leaves, and then those of the file. */
export interface Chunk {
  readonly hash: Uint8Array;
  readonly endsPiece: boolean;
}

export type SnapshotRequest =
  /** Answer: the chain of closing certificates from this epoch on. */
  | { readonly kind: 'epochs'; readonly epoch: number }
  | { readonly kind: 'offers' }
  /** Answers: the list of the snapshot's chunks; the certificate of its commit. */
  | { readonly kind: 'list' | 'certificate'; readonly index: number }
  | { readonly kind: 'chunk'; readonly index: number; readonly chunk: number }
  /** Answer: the first of these blocks, as many as fit. */
  | { readonly kind: 'blocks'; readonly refs: readonly Ref[] };

const KIND = { epochs: 1, offers: 2, list: 3, certificate: 4, chunk: 5, blocks: 6 } as const;
const OFFER_BYTES = 8 + 8 + DIGEST_BYTES;
const CHUNK_ENTRY_BYTES = DIGEST_BYTES + 1;

export function encodeRequest(request: SnapshotRequest): Uint8Array {
  return concatBytes(Uint8Array.of(KIND[request.kind]), encodeFields(request));
}

function encodeFields(request: SnapshotRequest): Uint8Array {
  switch (request.kind) {
    case 'epochs':
      return new SszWriter(4).u32(request.epoch).finish();
    case 'offers':
      return new Uint8Array(0);
    case 'list':
    case 'certificate':
      return new SszWriter(8).u64(request.index).finish();
    case 'chunk':
      return new SszWriter(12).u64(request.index).u32(request.chunk).finish();
    case 'blocks':
      return encodeRefs(request.refs, MAX_FETCH_REFS);
  }
}

/** Throws `MESSAGE_KIND`, and the codes of {@link SszReader}. */
export function decodeRequest(bytes: Uint8Array): SnapshotRequest {
  const reader = new SszReader(bytes);
  switch (bytes[0]) {
    case KIND.epochs:
      reader.enterFixed(1, reader.length, 4);
      return { kind: 'epochs', epoch: reader.u32() };
    case KIND.offers:
      return { kind: 'offers' };
    case KIND.list:
    case KIND.certificate:
      reader.enterFixed(1, reader.length, 8);
      return { kind: bytes[0] === KIND.list ? 'list' : 'certificate', index: reader.u64() };
    case KIND.chunk:
      reader.enterFixed(1, reader.length, 12);
      return { kind: 'chunk', index: reader.u64(), chunk: reader.u32() };
    case KIND.blocks:
      return { kind: 'blocks', refs: readRefs(reader, 1, reader.length, MAX_FETCH_REFS) };
    default:
      throw new PqError('MESSAGE_KIND', 'This kind of message is not known here.', { kind: bytes[0] });
  }
}

export function encodeOffers(offers: readonly Offer[]): Uint8Array {
  const writer = new SszWriter(offers.length * OFFER_BYTES);
  for (const { index, bytes, hash } of offers) writer.u64(index).u64(bytes).vector(hash, DIGEST_BYTES);
  return writer.finish();
}

/** Throws the codes of {@link SszReader}. */
export function decodeOffers(bytes: Uint8Array): Offer[] {
  const reader = new SszReader(bytes);
  const length = reader.enterList(0, reader.length, OFFER_BYTES, MAX_OFFERS);
  return Array.from({ length }, () => ({
    index: reader.u64(),
    bytes: reader.u64(),
    hash: reader.vector(DIGEST_BYTES),
  }));
}

/** Cuts a piece into chunks. An empty piece has one chunk. */
export function* chunksOf(piece: Uint8Array): Generator<Chunk & { readonly length: number }> {
  for (let at = 0; at === 0 || at < piece.length; at += CHUNK_BYTES) {
    const bytes = piece.subarray(at, at + CHUNK_BYTES);
    yield { hash: sha3_256(bytes), endsPiece: at + CHUNK_BYTES >= piece.length, length: bytes.length };
  }
}

export function encodeChunkList(chunks: readonly Chunk[]): Uint8Array {
  const writer = new SszWriter(chunks.length * CHUNK_ENTRY_BYTES);
  for (const { hash, endsPiece } of chunks) writer.vector(hash, DIGEST_BYTES).u8(Number(endsPiece));
  return writer.finish();
}

/** Throws the codes of {@link SszReader}. */
export function decodeChunkList(bytes: Uint8Array): Chunk[] {
  const reader = new SszReader(bytes);
  const length = reader.enterList(0, reader.length, CHUNK_ENTRY_BYTES, MAX_CHUNKS);
  return Array.from({ length }, () => ({ hash: reader.vector(DIGEST_BYTES), endsPiece: reader.u8() === 1 }));
}

export function encodeBlockList(blocks: readonly Uint8Array[]): Uint8Array {
  const writer = new SszWriter(blocks.length * OFFSET_BYTES);
  for (const block of blocks) writer.variable(block);
  return writer.finish();
}

/** The blocks are views of `bytes`, and are not decoded. Throws the codes of {@link SszReader}. */
export function decodeBlockList(bytes: Uint8Array): Uint8Array[] {
  const bounds = new SszReader(bytes).enterElements(0, bytes.length, MAX_FETCH_REFS);
  return bounds.slice(1).map((end, i) => bytes.subarray(bounds[i], end));
}
