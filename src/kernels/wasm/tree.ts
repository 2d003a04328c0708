/** A Merkle tree in the memory of the core. */
import { checkLeaf } from '../checks.ts';
import type { TreeKernel } from '../kernels.ts';
import type { WasmHash } from './hash.ts';
import type { WasmInstance } from './instance.ts';
import { DIGEST_BYTES, paddedBytes, RATE_BYTES } from './staging.ts';

const LEAF_PREFIX = Uint8Array.of(0);
/** Leaves are hashed together when this many padded bytes are staged. */
const STAGED_BYTES = 1920 * RATE_BYTES;
const MAX_STAGED = STAGED_BYTES / RATE_BYTES;

export class WasmTree implements TreeKernel {
  readonly #instance: WasmInstance;
  readonly #hash: WasmHash;
  // Addresses: positions, lengths and data of the staged leaves, room for their hashes, then the nodes.
  readonly #places: number;
  readonly #lengths: number;
  readonly #data: number;
  readonly #digests: number;
  readonly #nodes: number;
  #staged = 0;
  #stagedBytes = 0;
  /** Positions of the leaves that were set since the last root. */
  #changed: number[] = [];
  /** The root before these changes. Most commits change nothing. */
  #root: Uint8Array | undefined;
  #size = 0;

  /** `hash` hashes leaves that are too big to be staged. */
  constructor(instance: WasmInstance, hash: WasmHash) {
    this.#instance = instance;
    this.#hash = hash;
    this.#places = (instance.heapBase + 7) & ~7;
    this.#lengths = this.#places + 4 * MAX_STAGED;
    this.#data = this.#lengths + 4 * MAX_STAGED;
    this.#digests = this.#data + STAGED_BYTES;
    this.#nodes = this.#digests + DIGEST_BYTES * MAX_STAGED;
    instance.reserve(this.#nodes);
  }

  get size(): number {
    return this.#size;
  }

  set(position: number, data: Uint8Array): void {
    checkLeaf(position, this.#size);
    const bytes = paddedBytes(LEAF_PREFIX.length + data.length);
    if (this.#stagedBytes + bytes > STAGED_BYTES) this.#hashStaged();
    this.#size = Math.max(this.#size, position + 1);
    this.#changed.push(position);
    if (bytes > STAGED_BYTES) {
      const digest = this.#hash.sha3_256([LEAF_PREFIX, data]);
      this.#reserveNodes();
      this.#instance.u8.set(digest, this.#nodeAt(0, position));
      return;
    }
    const { u8, u32 } = this.#instance;
    u32[(this.#places >> 2) + this.#staged] = position;
    u32[(this.#lengths >> 2) + this.#staged] = data.length;
    u8.set(data, this.#data + this.#stagedBytes + LEAF_PREFIX.length);
    this.#staged++;
    this.#stagedBytes += bytes;
  }

  root(): Uint8Array {
    if (this.#changed.length === 0 && this.#root !== undefined) return this.#root.slice();
    this.#hashStaged();
    const positions = new Uint32Array(this.#changed).sort();
    this.#changed = [];
    const places = this.#reserveNodes();
    this.#instance.reserve(places + positions.byteLength);
    const { u8, u32, exports } = this.#instance;
    u32.set(positions, places >>> 2);
    exports.treeRoot(this.#nodes, this.#size, places, positions.length, this.#digests);
    this.#root = u8.slice(this.#digests, this.#digests + DIGEST_BYTES);
    return this.#root.slice();
  }

  path(position: number): Uint8Array[] {
    this.root();
    const siblings: Uint8Array[] = [];
    for (let height = 0, width = this.#size; width > 1; height++, width = Math.ceil(width / 2)) {
      const sibling = (position >> height) ^ 1;
      const at = this.#nodeAt(height, sibling);
      if (sibling < width) siblings.push(this.#instance.u8.slice(at, at + DIGEST_BYTES));
    }
    return siblings;
  }

  #hashStaged(): void {
    if (this.#staged === 0) return;
    this.#reserveNodes();
    const { exports } = this.#instance;
    exports.treeSet(this.#nodes, this.#places, this.#lengths, this.#staged, this.#data, this.#digests);
    this.#staged = 0;
    this.#stagedBytes = 0;
  }

  /** Makes room for the nodes above all leaves. Returns the address after them. */
  #reserveNodes(): number {
    // Twice the next power of two: a last node without a neighbour moves up, and to the right.
    const room = this.#size === 0 ? 0 : 2 ** (33 - Math.clz32(this.#size - 1));
    const end = this.#nodes + DIGEST_BYTES * room;
    this.#instance.reserve(end);
    return end;
  }

  #nodeAt(height: number, place: number): number {
    return this.#nodes + DIGEST_BYTES * ((2 * place + 1) * 2 ** height - 1);
  }
}
