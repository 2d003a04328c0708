/** ML-DSA-65 verification on the WebAssembly core. Each verifier has its own instance, which holds the expanded keys. */
import type { SignatureCheck, SignatureVerifier, VerifierOptions } from '../kernels.ts';
import { checkVerifierOptions, haveLengths, PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from '../mldsa-checks.ts';
import { RecentKeys } from '../recent-keys.ts';
import { outOfMemory, type WasmInstance } from './instance.ts';

/** Rate of SHAKE256 in bytes (FIPS 202 §6.2). */
const RATE_BYTES = 136;
/** Bytes of a message that are staged at once. Longer messages are streamed. */
const PORTION_BYTES = 64 * RATE_BYTES;
/** The hash of the public key, which the kernel expects right before the message. */
const TR_BYTES = 64;
/**
 * Bytes of M′ before the context (FIPS 204, algorithm 3): the domain separator of the pure version and the length of the context.
 */
const DOMAIN_BYTES = 2;

/** Offsets in a job of `mldsaVerifyEach`, which begins with the slot and the length of M′ (see assembly/mldsa-batch.ts). */
const JOB_KEY_AT = 8;
const JOB_SIGNATURE_AT = JOB_KEY_AT + PUBLIC_KEY_BYTES;
const JOB_MESSAGE_AT = JOB_SIGNATURE_AT + SIGNATURE_BYTES + 3 + TR_BYTES;
/** Bytes of jobs that are staged for one call. A larger job is checked by itself. */
const BATCH_BYTES = 256 * 1024;
/**
 * Room for the answers, which lie before the jobs. Every job has its fixed parts, so no call has more jobs than this. A multiple
 * of 8.
 */
const BATCH_JOBS = roundUp(BATCH_BYTES / JOB_MESSAGE_AT);

export class WasmVerifier implements SignatureVerifier {
  readonly #instance: WasmInstance;
  readonly #keys: RecentKeys<number>;
  readonly #keyAt: number;
  readonly #signatureAt: number;
  readonly #messageAt: number;
  /** Address of the answers, which the staged jobs follow; 0 until the first batch. */
  #batchAt = 0;

  constructor(instance: WasmInstance, options: VerifierOptions) {
    checkVerifierOptions(options);
    this.#instance = instance;
    this.#keys = new RecentKeys(options.maxKeys);
    this.#keyAt = instance.exports.mldsaKeyAddress();
    this.#signatureAt = instance.exports.mldsaSignatureAddress();
    this.#messageAt = this.#room(PORTION_BYTES + RATE_BYTES);
  }

  verify(publicKey: Uint8Array, message: Uint8Array, context: Uint8Array, signature: Uint8Array): boolean {
    if (!haveLengths(publicKey, context, signature)) return false;
    const slot = this.#expanded(publicKey);
    const { u8, exports } = this.#instance;
    u8.set(signature, this.#signatureAt);
    exports.mldsaStart(slot, this.#messageAt);
    const at = this.#putContext(context, this.#messageAt + TR_BYTES);
    const last = this.#stage(message, at);
    return exports.mldsaVerify(slot, this.#messageAt, last) === 1;
  }

  verifyEach(checks: readonly SignatureCheck[]): boolean[] {
    const answers = new Array<boolean>(checks.length).fill(false);
    for (let next = 0; next < checks.length;) {
      const { staged, end } = this.#stageJobs(checks, next);
      this.#instance.exports.mldsaVerifyEach(this.#batchAt + BATCH_JOBS, staged.length, this.#batchAt);
      const { u8 } = this.#instance;
      for (const [i, place] of staged.entries()) answers[place] = u8[this.#batchAt + i] === 1;
      next = end;
      const big = checks[next];
      if (big === undefined || jobBytes(big) <= BATCH_BYTES) continue;
      answers[next++] = this.verify(big.publicKey, big.message, big.context, big.signature);
    }
    return answers;
  }

  /**
   * Stages checks from index `first` on, as many as fit. Returns the indexes of the staged checks, and the index of the first one
   * that did not fit.
   */
  #stageJobs(checks: readonly SignatureCheck[], first: number): { staged: number[]; end: number } {
    if (this.#batchAt === 0) this.#batchAt = this.#room(BATCH_JOBS + BATCH_BYTES);
    const staged: number[] = [];
    let at = this.#batchAt + BATCH_JOBS;
    const limit = at + BATCH_BYTES;
    for (let i = first; i < checks.length; i++) {
      const check = checks[i]!;
      // Checks with wrong lengths stay false.
      if (!haveLengths(check.publicKey, check.context, check.signature)) continue;
      const bytes = jobBytes(check);
      if (at + bytes > limit) return { staged, end: i };
      this.#putJob(check, at);
      staged.push(i);
      at += bytes;
    }
    return { staged, end: checks.length };
  }

  #putJob({ publicKey, message, context, signature }: SignatureCheck, at: number): void {
    const slot = this.#slotOf(publicKey);
    const { u8, u32 } = this.#instance;
    u32[at >>> 2] = slot;
    u32[(at >>> 2) + 1] = DOMAIN_BYTES + context.length + message.length;
    u8.set(publicKey, at + JOB_KEY_AT);
    u8.set(signature, at + JOB_SIGNATURE_AT);
    u8.set(message, this.#putContext(context, at + JOB_MESSAGE_AT));
  }

  /** Writes the beginning of M′ to `at`. Returns the address for the message. */
  #putContext(context: Uint8Array, at: number): number {
    const { u8 } = this.#instance;
    u8[at] = 0;
    u8[at + 1] = context.length;
    u8.set(context, at + DOMAIN_BYTES);
    return at + DOMAIN_BYTES + context.length;
  }

  /** Writes the message to `at`, and passes full portions on to the hash. Returns the number of bytes that are still staged. */
  #stage(message: Uint8Array, at: number): number {
    const { u8, exports } = this.#instance;
    let held = at - this.#messageAt;
    let taken = 0;
    while (message.length - taken >= PORTION_BYTES - held) {
      const next = taken + PORTION_BYTES - held;
      u8.set(message.subarray(taken, next), this.#messageAt + held);
      exports.mldsaAbsorb(this.#messageAt, PORTION_BYTES / RATE_BYTES);
      taken = next;
      held = 0;
    }
    u8.set(taken === 0 ? message : message.subarray(taken), this.#messageAt + held);
    return held + message.length - taken;
  }

  /** Slot of the expanded key. Expands the key if no slot holds it. */
  #expanded(publicKey: Uint8Array): number {
    const slot = this.#slotOf(publicKey);
    const { u8, exports } = this.#instance;
    u8.set(publicKey, this.#keyAt);
    if (exports.mldsaHolds(slot) === 0) exports.mldsaExpand(slot);
    return slot;
  }

  /** Slot for the key. It may still be empty, or hold another key. */
  #slotOf(publicKey: Uint8Array): number {
    const known = this.#keys.find(publicKey);
    if (known !== undefined) return known;
    const slot = this.#keys.evict() ?? this.#newSlot();
    this.#keys.add(publicKey, slot);
    return slot;
  }

  #newSlot(): number {
    const slot = this.#instance.exports.mldsaSlot() >>> 0;
    if (slot === 0) throw outOfMemory({ what: 'expanded keys' });
    this.#instance.refresh();
    return slot;
  }

  #room(bytes: number): number {
    const at = this.#instance.exports.mldsaMessage(bytes) >>> 0;
    if (at === 0) throw outOfMemory({ bytes });
    this.#instance.refresh();
    return at;
  }
}

/** Bytes of a job, including room for its padding; a multiple of 8. */
function jobBytes({ context, message }: SignatureCheck): number {
  return roundUp(JOB_MESSAGE_AT + DOMAIN_BYTES + context.length + message.length + RATE_BYTES);
}

/** Rounds up to a multiple of 8. */
function roundUp(value: number): number {
  return Math.ceil(value / 8) * 8;
}
