/** Answers the requests of peers that fetch a snapshot. */

import { isPqError, PqError } from '../../../common/errors.ts';
import { sha3_256 } from '../../../crypto/bytes.ts';
import { MAX_CHANNEL_BODY_BYTES } from '../../../protocol/channel-messages.ts';
import { encodeCertificate } from '../../../protocol/proofs/certificate.ts';
import { OFFSET_BYTES } from '../../../protocol/ssz.ts';
import type { PeerNumber, Ref } from '../../../protocol/types.ts';
import type { Store } from '../../../store/store.ts';
import type { Clock } from '../../clock.ts';
import type { Log } from '../../log.ts';
import type { Certificates } from '../certificates.ts';
import type { Epochs } from '../epochs.ts';
import { isUnsigned } from '../history-server.ts';
import { regularSnapshots, type SnapshotStore } from '../snapshots.ts';
import {
  type Chunk,
  chunksOf,
  decodeRequest,
  encodeBlockList,
  encodeChunkList,
  encodeOffers,
  MAX_CHUNKS,
  type Offer,
} from './messages.ts';
import type { Pins } from './pins.ts';

/** The pieces before those of the file: the refs and the decision leaves of the commit. */
const COMMIT_PIECES = ['refs', 'leaves'] as const;

export interface SnapshotServerParts {
  readonly clock: Clock;
  readonly store: Pick<Store, 'commit' | 'block'>;
  readonly files: Pick<SnapshotStore, 'indexes' | 'read' | 'readPart'>;
  readonly certificates: Pick<Certificates, 'of' | 'newestIndex'>;
  readonly epochs: Pick<Epochs, 'chainFrom'>;
  readonly pins: Pins;
  readonly log: Log;
}

/** A chunk and its place: the number of its piece, and its offset in the commit's piece or in all pieces of the file together. */
interface PlacedChunk extends Chunk {
  readonly piece: number;
  readonly offset: number;
  readonly length: number;
}

interface Described {
  readonly offer: Offer;
  readonly chunks: readonly PlacedChunk[];
}

export class SnapshotServer {
  readonly #parts: SnapshotServerParts;
  /** Descriptions of snapshots, keyed by commit. A snapshot is hashed once, when it is first offered. Undefined for one that cannot be read. */
  readonly #described = new Map<number, Promise<Described | undefined>>();

  constructor(parts: SnapshotServerParts) {
    this.#parts = parts;
  }

  /** A handler of the peer channel. */
  async answer(peer: PeerNumber, body: Uint8Array): Promise<Uint8Array | undefined> {
    const { epochs, certificates, pins } = this.#parts;
    const request = decodeRequest(body);
    if (request.kind === 'epochs') return epochs.chainFrom(request.epoch);
    pins.renew(peer);
    switch (request.kind) {
      case 'offers':
        return encodeOffers(await this.#offersTo(peer));
      case 'list': {
        const described = await this.#described.get(request.index);
        return described && encodeChunkList(described.chunks);
      }
      case 'certificate': {
        const certificate = pins.has(request.index) ? certificates.of(request.index) : undefined;
        return certificate && encodeCertificate(certificate);
      }
      case 'chunk': {
        const chunk = (await this.#described.get(request.index))?.chunks[request.chunk];
        return chunk && this.#read(request.index, chunk);
      }
      case 'blocks':
        return this.#blocks(request.refs);
    }
  }

  async #offersTo(peer: PeerNumber): Promise<Offer[]> {
    const { files, store, certificates, pins } = this.#parts;
    for (const index of this.#described.keys()) if (!files.indexes.includes(index)) this.#described.delete(index);
    const indexes = regularSnapshots(files.indexes).filter(
      (index) => index <= certificates.newestIndex && store.commit(index) !== undefined,
    );
    pins.set(peer, indexes);
    for (const index of indexes) if (!this.#described.has(index)) this.#described.set(index, this.#describe(index));
    const described = await Promise.all(indexes.map((index) => this.#described.get(index)));
    return described.flatMap((each) => each?.offer ?? []);
  }

  /** Hashes one piece in each turn of the event loop. */
  async #describe(index: number): Promise<Described | undefined> {
    const { clock, log } = this.#parts;
    const chunks: PlacedChunk[] = [];
    let [piece, offset, bytes] = [0, 0, 0];
    try {
      for (const content of this.#piecesOf(index)) {
        if (piece <= COMMIT_PIECES.length) offset = 0;
        for (const chunk of chunksOf(content)) {
          chunks.push({ ...chunk, piece, offset });
          offset += chunk.length;
        }
        if (chunks.length > MAX_CHUNKS) throw new PqError('SNAPSHOT_TOO_LARGE', 'It is too large to be sent.');
        piece += 1;
        bytes += content.length;
        await new Promise<void>((resolve) => clock.after(0, resolve));
      }
    } catch (error) {
      if (!isPqError(error)) throw error;
      const message = `The snapshot of commit ${index} is not offered to peers. ${error.message}`;
      log({ level: 'warn', code: error.code, message, data: { index } });
      return undefined;
    }
    return { offer: { index, bytes, hash: sha3_256(encodeChunkList(chunks)) }, chunks };
  }

  *#piecesOf(index: number): Generator<Uint8Array> {
    const entry = this.#parts.store.commit(index)!;
    yield* COMMIT_PIECES.map((name) => entry[name]);
    yield* this.#parts.files.read(index);
  }

  #read(index: number, { piece, offset, length }: PlacedChunk): Uint8Array | undefined {
    const { store, files } = this.#parts;
    const name = COMMIT_PIECES[piece];
    if (name !== undefined) return store.commit(index)?.[name].subarray(offset, offset + length);
    return files.readPart(index, piece - COMMIT_PIECES.length, offset, length);
  }

  #blocks(refs: readonly Ref[]): Uint8Array | undefined {
    const blocks: Uint8Array[] = [];
    let bytes = 0;
    for (const { digest } of refs) {
      const block = this.#parts.store.block(digest);
      if (block === undefined || isUnsigned(block)) break;
      bytes += OFFSET_BYTES + block.length;
      if (bytes > MAX_CHANNEL_BODY_BYTES) break;
      blocks.push(block);
    }
    return blocks.length === 0 ? undefined : encodeBlockList(blocks);
  }
}
