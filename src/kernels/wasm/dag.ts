/** The block arena and the commit rule on the WebAssembly core. Each arena has its own instance. */
import type { PqError } from '../../common/errors.ts';
import { checkBound, checkStakes, checkThreshold, DIGEST_BYTES, isU32 } from '../checks.ts';
import { BAD_BLOCK, badBlock, badSlots, checkHandle, dagFull, firstKept, rulesOf, twoCommits } from '../dag-checks.ts';
import { type DagKernel, type DagOptions, type DecidedSlot, NO_LEADER } from '../kernels.ts';
import { outOfMemory, type WasmExports, type WasmInstance } from './instance.ts';

/** Negative answers of dagInsert (assembly/dag-blocks.ts). FIRST_REFUSAL − i stands for item i of {@link BAD_BLOCK}. */
const FULL = -1;
const NO_MEMORY = -2;
const FIRST_REFUSAL = -3;

// Negative answers of dagDecide (assembly/dag.ts). TWO_COMMITS − i means that two blocks of slot i would commit.
const BAD_SLOTS = -1;
const TWO_COMMITS = -3;

/**
 * Words per slot in the answer of dagDecide (assembly/dag-rule.ts). The first is status + 256 × direct, the second is the block.
 */
const SLOT_WORDS = 4;
const COMMIT = 1;

export class WasmDag implements DagKernel {
  readonly #instance: WasmInstance;
  /** Each instance's exports have a hidden class of their own, so V8 looks them up slowly. */
  readonly #dagInsert: WasmExports['dagInsert'];
  readonly #authors: number;
  readonly #digestAt: number;
  readonly #parentsAt: number;
  readonly #answersAt: number;
  #leadersAt = 0;
  #leadersRoom = 0;

  constructor(instance: WasmInstance, options: DagOptions) {
    const { stakes, quorum, maxBlocks } = options;
    checkStakes(stakes);
    checkThreshold('quorum', quorum);
    checkBound('maxBlocks', maxBlocks);
    const rules = rulesOf(options);
    this.#instance = instance;
    this.#authors = stakes.length;
    const { exports } = instance;
    for (const [author, stake] of stakes.entries()) instance.storeU64(exports.stakesAddress() + 8 * author, stake);
    instance.storeU64(exports.dagQuorumAddress(), quorum);
    if (exports.dagInit(stakes.length, maxBlocks) !== 0) throw outOfMemory({ maxBlocks });
    if (rules !== 2) exports.dagRules(rules);
    this.#dagInsert = exports.dagInsert;
    this.#digestAt = exports.dagDigestAddress();
    this.#parentsAt = exports.dagParentsAddress() >>> 2;
    this.#answersAt = exports.dagAnswersAddress() >>> 2;
    this.#makeRoom(64);
  }

  insert(round: number, author: number, digest: Uint8Array, parents: readonly number[]): number {
    const instance = this.#instance;
    if (!isU32(round)) throw badBlock('its round is not above gcRound');
    if (!isU32(author)) throw badBlock('its author is not in the committee');
    if (digest.length !== DIGEST_BYTES) throw badBlock('its digest does not have 32 bytes');
    if (parents.length > this.#authors) throw badBlock('two parents are of one author');
    instance.u8.set(digest, this.#digestAt);
    const { i32 } = instance;
    for (let i = 0; i < parents.length; i++) {
      const parent = parents[i]!;
      if ((parent | 0) !== parent) throw badBlock('a parent is not in the arena');
      i32[this.#parentsAt + i] = parent;
    }
    const handle = this.#dagInsert(round, author, parents.length);
    instance.refresh();
    if (handle >= 0) return handle;
    if (handle === FULL) throw dagFull(this.size);
    if (handle === NO_MEMORY) throw outOfMemory({ blocks: this.size });
    throw badBlock(BAD_BLOCK[FIRST_REFUSAL - handle]!);
  }

  decide(fromRound: number, fromOffset: number, leaders: readonly number[], leadersPerRound: number): DecidedSlot[] {
    const instance = this.#instance;
    const { length } = leaders;
    if (length > this.#leadersRoom) this.#makeRoom(2 * length);
    const { u16 } = instance;
    const leadersAt = this.#leadersAt;
    let areSane = isU32(fromRound) && isU32(fromOffset) && isU32(leadersPerRound);
    for (let i = 0; i < length; i++) {
      const leader = leaders[i]!;
      if ((leader & 0xffff) !== leader) areSane = false;
      u16[leadersAt + i] = leader;
    }
    const count = areSane ? instance.exports.dagDecide(fromRound, fromOffset, length, leadersPerRound) : BAD_SLOTS;
    instance.refresh();
    if (count < 0) throw this.#notDecided(count, fromRound, fromOffset, leaders, leadersPerRound);
    return count > fromOffset ? this.#slots(count, fromRound, fromOffset, leaders, leadersPerRound) : [];
  }

  /** Converts the answer of dagDecide, up to slot number `end`, to objects. */
  #slots(
    end: number,
    fromRound: number,
    fromOffset: number,
    leaders: readonly number[],
    perRound: number,
  ): DecidedSlot[] {
    const { i32 } = this.#instance;
    let decided: DecidedSlot[] | undefined;
    let at = (i32[this.#answersAt]! >>> 2) + SLOT_WORDS * fromOffset;
    let round = fromRound;
    let offset = fromOffset;
    for (let slot = fromOffset; slot < end; slot++, offset++, at += SLOT_WORDS) {
      if (offset === perRound) {
        offset = 0;
        round++;
      }
      const author = leaders[slot]!;
      if (author === NO_LEADER) continue;
      const word = i32[at]!;
      const status = (word & 255) === COMMIT ? 'commit' : 'skip';
      const one: DecidedSlot = { round, offset, author, status, direct: word >= 256, block: i32[at + 1]! };
      // Usually one slot is decided. An array literal with one item needs less memory than a push to an empty array.
      if (decided === undefined) decided = [one];
      else decided.push(one);
    }
    return decided ?? [];
  }

  #notDecided(
    code: number,
    fromRound: number,
    fromOffset: number,
    leaders: readonly number[],
    perRound: number,
  ): PqError {
    if (code <= TWO_COMMITS) {
      const slot = TWO_COMMITS - code;
      return twoCommits(fromRound + Math.floor(slot / perRound), leaders[slot]!);
    }
    if (code === NO_MEMORY) return outOfMemory({ slots: leaders.length });
    const keepFrom = this.#instance.exports.dagKeepFrom() >>> 0;
    return badSlots({ fromRound, fromOffset, leadersPerRound: perRound, leaders: leaders.length, keepFrom });
  }

  /** Makes room for `leaders` leaders. */
  #makeRoom(leaders: number): void {
    const at = this.#instance.exports.dagLeaders(leaders);
    if (at === 0) throw outOfMemory({ slots: leaders });
    this.#instance.refresh();
    this.#leadersAt = at >>> 1;
    this.#leadersRoom = leaders;
  }

  linearize(leader: number, gcRound: number): number[] {
    const from = firstKept(gcRound);
    const count = this.#instance.exports.dagLinearize(this.#handle(leader), from);
    this.#instance.refresh();
    if (count === NO_MEMORY) throw outOfMemory({ blocks: this.size });
    checkHandle(leader, count >= 0);
    const { i32 } = this.#instance;
    const at = i32[this.#answersAt]! >>> 2;
    const blocks = new Array<number>(count);
    for (let i = 0; i < count; i++) blocks[i] = i32[at + i]!;
    return blocks;
  }

  markCommitted(block: number): void {
    checkHandle(block, this.#instance.exports.dagMarkCommitted(this.#handle(block)) === 0);
  }

  isCommitted(block: number): boolean {
    const answer = this.#instance.exports.dagIsCommitted(this.#handle(block));
    checkHandle(block, answer >= 0);
    return answer === 1;
  }

  reaches(from: number, to: number): boolean {
    const answer = this.#instance.exports.dagReaches(this.#handle(from), this.#handle(to));
    if (answer < 0) checkHandle(from, this.#instance.exports.dagIsCommitted(this.#handle(from)) >= 0);
    checkHandle(to, answer >= 0);
    return answer === 1;
  }

  collect(gcRound: number): void {
    this.#instance.exports.dagCollect(firstKept(gcRound));
  }

  get size(): number {
    return this.#instance.exports.dagSize();
  }

  /** The handle as the core takes it: −1 for a number that is not an i32. */
  #handle(handle: number): number {
    return (handle | 0) === handle ? handle : -1;
  }
}
