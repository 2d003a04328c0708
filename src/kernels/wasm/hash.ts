/** SHA3-256, SHAKE128 and SHAKE256 through the core. Input that is too big for the staging area is streamed. */

import { concatBytes, copyBytes } from '../../common/bytes.ts';
import { checkOutputBytes, recordsIn } from '../checks.ts';
import { DIGEST_BYTES, lengthOf, paddedBytes, RATE_BYTES, STAGING_BYTES_MAX, type Staging } from './staging.ts';

/** Rates in bytes: 1600 − 2 · 128 and 1600 − 2 · 256 bits (FIPS 202 §6.2). */
const SHAKE_RATES = { 128: 168, 256: 136 } as const;
/** Output bytes read at once, a multiple of both rates. */
const OUTPUT_BYTES_MAX = SHAKE_RATES[128] * SHAKE_RATES[256] * 16;

/** Digests that share an array buffer. */
const DIGESTS_PER_COPY = 32;

export class WasmHash {
  readonly #staging: Staging;

  constructor(staging: Staging) {
    this.#staging = staging;
  }

  /** SHA3-256 of the concatenation of the parts. */
  sha3_256(parts: readonly Uint8Array[]): Uint8Array {
    const { instance, at, out } = this.#staging;
    const length = lengthOf(parts);
    if (length > STAGING_BYTES_MAX) return this.#streamed(parts);
    this.#staging.put(parts, length, RATE_BYTES);
    instance.exports.sha3(at, length, out);
    return this.#staging.digest(out);
  }

  #streamed(parts: readonly Uint8Array[]): Uint8Array {
    const { instance, at, out } = this.#staging;
    instance.exports.sha3Init();
    const held = this.#staging.stream(parts, RATE_BYTES, (blocks) => instance.exports.sha3Absorb(at, blocks));
    instance.exports.sha3Final(at, held, out);
    return this.#staging.digest(out);
  }

  /** SHA3-256 of `prefix ‖ item` for every item. */
  sha3_256Each(prefix: Uint8Array, items: readonly Uint8Array[]): Uint8Array[] {
    const staging = this.#staging;
    const digests = new Array<Uint8Array>(items.length);
    for (let first = 0; first < items.length;) {
      const portion = staging.portion(prefix.length, items, first);
      if (portion.count === 0) {
        digests[first] = this.#streamed([prefix, items[first]!]);
        first++;
        continue;
      }
      const { lengths, data, out } = staging.stage(prefix, items, first, portion.count, portion.bytes);
      staging.instance.exports.sha3Each(staging.at, prefix.length, lengths, portion.count, data, out);
      this.#takeDigests(out, portion.count, digests, first);
      first += portion.count;
    }
    return digests;
  }

  /** SHA3-256 of each record, without gaps. Throws `KERNEL_ARGUMENT` unless `records` consists of whole ones. */
  sha3_256OfRecords(records: Uint8Array, recordBytes: number): Uint8Array {
    const views = recordsIn(records, recordBytes);
    const padded = paddedBytes(recordBytes);
    if (padded > STAGING_BYTES_MAX) return concatBytes(...Array.from(views, (record) => this.#streamed([record])));
    const { instance, at: lengths } = this.#staging;
    const all = records.length / recordBytes;
    const digests = new Uint8Array(DIGEST_BYTES * all);
    for (let first = 0, count = 0; first < all; first += count) {
      count = Math.min(all - first, Math.floor(STAGING_BYTES_MAX / padded));
      const data = (lengths + 4 * count + 7) & ~7;
      const out = data + count * padded;
      instance.reserve(out + DIGEST_BYTES * count);
      const { u8, u32 } = instance;
      u32.fill(recordBytes, lengths >> 2, (lengths >> 2) + count);
      for (let i = 0, at = first * recordBytes; i < count; i++, at += recordBytes)
        copyBytes(records, at, at + recordBytes, u8, data + i * padded);
      instance.exports.sha3Each(lengths, 0, lengths, count, data, out);
      copyBytes(u8, out, out + DIGEST_BYTES * count, digests, DIGEST_BYTES * first);
    }
    return digests;
  }

  /**
   * Copies digests out of the core, several into one array buffer. A buffer for each digest would cost more than hashing a short
   * item. One buffer for all would stay in memory as long as any digest is in use.
   */
  #takeDigests(out: number, count: number, digests: Uint8Array[], first: number): void {
    for (let from = 0; from < count; from += DIGESTS_PER_COPY) {
      const some = Math.min(DIGESTS_PER_COPY, count - from);
      const start = out + DIGEST_BYTES * from;
      const copy = this.#staging.instance.u8.slice(start, start + DIGEST_BYTES * some);
      for (let i = 0; i < some; i++)
        digests[first + from + i] = copy.subarray(DIGEST_BYTES * i, DIGEST_BYTES * (i + 1));
    }
  }

  /** SHAKE of the concatenation of the parts. Throws `KERNEL_ARGUMENT` unless `outputBytes` is 0 … 2²⁸. */
  shake(strength: keyof typeof SHAKE_RATES, outputBytes: number, parts: readonly Uint8Array[]): Uint8Array {
    checkOutputBytes(outputBytes);
    const { instance, at } = this.#staging;
    const rate = SHAKE_RATES[strength];
    const length = lengthOf(parts);
    if (length > STAGING_BYTES_MAX || outputBytes > OUTPUT_BYTES_MAX)
      return this.#streamedShake(rate, outputBytes, parts);
    const out = (at + length + rate + 7) & ~7;
    this.#staging.put(parts, length, 2 * rate + 8 + outputBytes);
    instance.exports.xof(rate, at, length, out, outputBytes);
    return instance.u8.slice(out, out + outputBytes);
  }

  #streamedShake(rate: number, outputBytes: number, parts: readonly Uint8Array[]): Uint8Array {
    const { instance, at } = this.#staging;
    instance.exports.xofInit();
    const held = this.#staging.stream(parts, rate, (blocks) => instance.exports.xofAbsorb(rate, at, blocks));
    instance.exports.xofFinal(rate, at, held);
    instance.reserve(at + OUTPUT_BYTES_MAX + rate);
    const output = new Uint8Array(outputBytes);
    for (let done = 0; done < outputBytes; done += OUTPUT_BYTES_MAX) {
      const count = Math.min(outputBytes - done, OUTPUT_BYTES_MAX);
      instance.exports.xofRead(rate, at, count);
      output.set(instance.u8.subarray(at, at + count), done);
    }
    return output;
  }
}
