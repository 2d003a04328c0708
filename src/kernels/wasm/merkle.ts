/** Merkle roots and paths through the core. Leaves that do not fit the staging area are hashed in portions first. */
import { checkDigests, checkPosition, isPathPossible, recordsIn } from '../checks.ts';
import type { MerklePath } from '../kernels.ts';
import type { WasmHash } from './hash.ts';
import { DIGEST_BYTES, paddedBytes, STAGING_BYTES_MAX, type Staging } from './staging.ts';

const LEAF_PREFIX = Uint8Array.of(0);

export class WasmMerkle {
  readonly #staging: Staging;
  readonly #hash: WasmHash;

  constructor(staging: Staging, hash: WasmHash) {
    this.#staging = staging;
    this.#hash = hash;
  }

  /** Merkle root of the leaves, as {@link Kernels.merkleRoot} defines it. */
  root(leaves: readonly Uint8Array[]): Uint8Array {
    const { exports } = this.#staging.instance;
    const { out } = this.#staging;
    const staged = this.#stage(leaves);
    if (staged === undefined) return this.rootOfHashes(this.#hash.sha3_256Each(LEAF_PREFIX, leaves));
    exports.merkleRoot(staged.lengths, leaves.length, staged.data, staged.out, out);
    return this.#staging.digest(out);
  }

  /** The same root from the hashes of the leaves. Throws `KERNEL_ARGUMENT` unless they have 32 bytes each. */
  rootOfHashes(leafHashes: readonly Uint8Array[]): Uint8Array {
    checkDigests(leafHashes);
    const { instance, out } = this.#staging;
    instance.exports.merkleFold(this.#stageDigests(leafHashes), leafHashes.length, out);
    return this.#staging.digest(out);
  }

  /** The same root for leaves of the same length. Throws `KERNEL_ARGUMENT` unless `records` consists of whole ones. */
  rootOfRecords(records: Uint8Array, recordBytes: number): Uint8Array {
    const views = recordsIn(records, recordBytes);
    const { instance, at, out } = this.#staging;
    const count = records.length / recordBytes;
    const work = (at + records.length + 7) & ~7;
    const workBytes = count * (4 + paddedBytes(1 + recordBytes) + DIGEST_BYTES) + 8;
    if (workBytes > STAGING_BYTES_MAX) return this.root([...views]);
    instance.reserve(work + workBytes);
    instance.u8.set(records, at);
    instance.exports.merkleRecords(at, recordBytes, count, work, out);
    return this.#staging.digest(out);
  }

  /** The path of leaf `position`. Throws `KERNEL_ARGUMENT` when there is no such leaf. */
  path(leaves: readonly Uint8Array[], position: number): MerklePath {
    checkPosition(position, leaves.length);
    const { exports } = this.#staging.instance;
    const { out } = this.#staging;
    const staged = this.#stage(leaves);
    const length =
      staged === undefined
        ? exports.merkleFoldPath(
            this.#stageDigests(this.#hash.sha3_256Each(LEAF_PREFIX, leaves)),
            leaves.length,
            position,
            out,
          )
        : exports.merklePath(staged.lengths, leaves.length, staged.data, staged.out, position, out);
    const siblings = Array.from({ length }, (_, i) => this.#staging.digest(out + DIGEST_BYTES * i));
    return { position, count: leaves.length, siblings };
  }

  /** Computes the root from `leaf` and its path. Returns undefined when no leaf can have this path. */
  rootOfPath(leaf: Uint8Array, path: MerklePath): Uint8Array | undefined {
    if (!isPathPossible(path)) return undefined;
    const { position, count, siblings } = path;
    const { instance, at, out } = this.#staging;
    const digest = this.#hash.sha3_256([LEAF_PREFIX, leaf]);
    instance.u8.set(digest, out);
    for (const [i, sibling] of siblings.entries()) instance.u8.set(sibling, at + DIGEST_BYTES * i);
    const isPath = instance.exports.merkleClimb(out, position, count, at, siblings.length, out) === 1;
    return isPath ? this.#staging.digest(out) : undefined;
  }

  /** Stages all leaves with their prefix; undefined when they do not fit. */
  #stage(leaves: readonly Uint8Array[]): ReturnType<Staging['stage']> | undefined {
    const { count, bytes } = this.#staging.portion(LEAF_PREFIX.length, leaves, 0);
    return count < leaves.length ? undefined : this.#staging.stage(LEAF_PREFIX, leaves, 0, count, bytes);
  }

  /** Copies digests to the staging area, one after the other. Returns their address. */
  #stageDigests(digests: readonly Uint8Array[]): number {
    const { instance, at } = this.#staging;
    instance.reserve(at + DIGEST_BYTES * digests.length);
    for (let i = 0; i < digests.length; i++) instance.u8.set(digests[i]!, at + DIGEST_BYTES * i);
    return at;
  }
}
