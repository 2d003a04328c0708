/** Memory that a kernel and its twin both read and change. The host allocates it, so a kernel never does. */
import type { WasmInstance } from './wasm/instance.ts';

const SMALLEST_BYTES = 1024;

/** Bytes that can grow. If one region of a heap grows, all of them get new views. So never keep a view across {@link reserve}. */
export class Region {
  u8: Buffer = Buffer.alloc(0);
  i32: Int32Array = new Int32Array(0);
  f64: Float64Array = new Float64Array(0);
  /** Its address for the kernel. */
  at = 0;
  length = 0;
  readonly #heap: Heap | undefined;

  /** Without a heap, only TypeScript can reach it. */
  constructor(heap?: Heap) {
    this.#heap = heap;
  }

  /** Keeps the content. New bytes are zeros. Throws `WASM_MEMORY`. */
  reserve(bytes: number): void {
    if (bytes <= this.length) return;
    const length = Math.max(SMALLEST_BYTES, 2 ** Math.ceil(Math.log2(bytes)));
    const room = this.#heap?.take(length) ?? new Uint8Array(length);
    room.set(this.u8);
    this.release();
    this.at = room.byteOffset;
    this.length = length;
    this.viewIn(room.buffer);
    this.#heap?.regions.add(this);
  }

  /** Gives the bytes back to the heap. The region is empty afterwards. */
  release(): void {
    this.#heap?.giveBack(this);
    this.length = 0;
    this.viewIn(this.u8.buffer);
  }

  viewIn(buffer: ArrayBufferLike): void {
    this.u8 = Buffer.from(buffer, this.at, this.length);
    this.i32 = new Int32Array(buffer, this.at, this.length / 4);
    this.f64 = new Float64Array(buffer, this.at, this.length / 8);
  }
}

/** The memory of one instance. Regions double their size, so the abandoned bytes are fewer than those in use. */
export class Heap {
  readonly regions = new Set<Region>();
  readonly instance: WasmInstance;
  readonly #free: Pick<Region, 'at' | 'length'>[] = [];
  #top: number;

  constructor(instance: WasmInstance) {
    this.instance = instance;
    this.#top = instance.heapBase;
  }

  /** So many zeros. `length` is a multiple of 8. Throws `WASM_MEMORY`. */
  take(length: number): Uint8Array {
    const { instance } = this;
    const free = this.#free.findIndex((each) => each.length === length);
    if (free >= 0) return new Uint8Array(instance.u8.buffer, this.#free.splice(free, 1)[0]!.at, length).fill(0);
    if (this.#top + length > instance.u8.length) {
      // Each growth may start a garbage collection, and untouched pages cost no memory.
      instance.reserve(2 * this.#top + length);
      for (const region of this.regions) region.viewIn(instance.u8.buffer);
    }
    this.#top += length;
    return instance.u8.subarray(this.#top - length, this.#top);
  }

  giveBack(region: Region): void {
    if (this.regions.delete(region)) this.#free.push({ at: region.at, length: region.length });
  }
}
