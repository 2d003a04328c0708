/** The staging area: a region above the heap base, of bounded size, through which the hashes of the core get their input. */
import type { WasmInstance } from './instance.ts';

/** Rate of SHA3-256 in bytes (FIPS 202 §6.1); messages are padded to it in place. */
export const RATE_BYTES = 136;
export const DIGEST_BYTES = 32;
/**
 * Input bytes that are staged at once. This bounds the memory of the hash instance; longer input is streamed or processed in
 * portions.
 */
export const STAGING_BYTES_MAX = 1024 * RATE_BYTES * 8;
/** Room for a digest or a path, and for the bytes before a region that a kernel may read. */
const OUT_BYTES = 1024;

/** Addresses of staged data. */
interface Staged {
  readonly lengths: number;
  readonly data: number;
  readonly out: number;
}

/** Bytes that a message of `length` takes with its padding. */
export function paddedBytes(length: number): number {
  return (Math.floor(length / RATE_BYTES) + 1) * RATE_BYTES;
}

export class Staging {
  readonly instance: WasmInstance;
  /** Address for passing a digest or a path (32 digests). */
  readonly out: number;
  /** First byte of the staged data. */
  readonly at: number;

  constructor(instance: WasmInstance) {
    this.instance = instance;
    this.out = instance.heapBase;
    this.at = instance.heapBase + OUT_BYTES;
  }

  /** A fresh copy of the digest at `at`. */
  digest(at: number): Uint8Array {
    return this.instance.u8.slice(at, at + DIGEST_BYTES);
  }

  /** Writes the parts one after the other, with `padding` free bytes after them. The parts must fit. */
  put(parts: readonly Uint8Array[], length: number, padding: number): void {
    this.instance.reserve(this.at + length + padding);
    let at = this.at;
    for (let i = 0; i < parts.length; i++) {
      this.instance.u8.set(parts[i]!, at);
      at += parts[i]!.length;
    }
  }

  /**
   * Streams the parts through the region, in portions of whole blocks of `rate` bytes, and calls `absorb` for each portion.
   * Returns the number of bytes in the last portion, which stay in the region with room for their padding.
   */
  stream(parts: readonly Uint8Array[], rate: number, absorb: (blocks: number) => void): number {
    const { instance } = this;
    const portion = Math.floor(STAGING_BYTES_MAX / rate) * rate;
    instance.reserve(this.at + portion + rate);
    let held = 0;
    for (const part of parts) {
      for (let at = 0; at < part.length;) {
        const taken = Math.min(part.length - at, portion - held);
        instance.u8.set(part.subarray(at, at + taken), this.at + held);
        at += taken;
        held += taken;
        if (held < portion) continue;
        absorb(portion / rate);
        held = 0;
      }
    }
    return held;
  }

  /** Number of items from index `first` on that fit into the region, and their padded bytes. */
  portion(prefixLength: number, items: readonly Uint8Array[], first: number): { count: number; bytes: number } {
    let bytes = 0;
    let count = 0;
    for (let i = first; i < items.length; i++) {
      const padded = paddedBytes(prefixLength + items[i]!.length);
      if (bytes + padded > STAGING_BYTES_MAX) break;
      bytes += padded;
      count++;
    }
    return { count, bytes };
  }

  /** Writes the prefix, the lengths and the messages, and leaves room for the digests, in this order. */
  stage(prefix: Uint8Array, items: readonly Uint8Array[], first: number, count: number, bytes: number): Staged {
    const { instance } = this;
    const lengths = (this.at + prefix.length + 7) & ~7;
    const data = lengths + ((4 * count + 7) & ~7);
    const out = data + bytes;
    instance.reserve(out + DIGEST_BYTES * count);
    const { u8, u32 } = instance;
    u8.set(prefix, this.at);
    let at = data + prefix.length;
    for (let i = 0; i < count; i++) {
      const item = items[first + i]!;
      u32[(lengths >> 2) + i] = item.length;
      u8.set(item, at);
      at += paddedBytes(prefix.length + item.length);
    }
    return { lengths, data, out };
  }
}

/** Bytes of all parts. */
export function lengthOf(parts: readonly Uint8Array[]): number {
  let length = 0;
  for (let i = 0; i < parts.length; i++) length += parts[i]!.length;
  return length;
}
