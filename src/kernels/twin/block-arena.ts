/**
 * Stores the blocks of the DAG as arrays, one per field, indexed by handle. The live rounds form a ring. An author set is a bit
 * set of `words` 32-bit words. Normally an author has one block in a round, and sets of authors describe it fully. Equivocators
 * have more than one block in a round, so their blocks are looked at one by one.
 */
import { DIGEST_BYTES, isU32 } from '../checks.ts';
import { badBlock, dagFull } from '../dag-checks.ts';

/** Maximum distance between the lowest and the highest round in the arena. Bounds the ring. */
const ROUND_SPAN_MAX = 65_536;
/** Highest valid round. The rounds compared with it may be a few higher, and must fit into a u32 too. */
const ROUND_MAX = 2 ** 32 - 4;

const LIVE = 1;
export const COMMITTED = 2;

const FIRST_BLOCKS = 64;
const FIRST_ROUNDS = 16;

export class BlockArena {
  readonly authorsCount: number;
  readonly words: number;
  readonly #maxBlocks: number;
  #capacity = 0;

  round = new Uint32Array(0);
  author = new Uint8Array(0);
  digest = new Uint8Array(0);
  /** Flags LIVE and COMMITTED, by handle. */
  state = new Uint8Array(0);
  /** Next block of the same (round, author), or −1. */
  nextInSlot = new Int32Array(0);
  /**
   * Author sets by handle. `support`: authors whose blocks in the next round link this block. `strong`: authors of its parents in
   * the previous round. `weak`: authors of its older parents.
   */
  support = new Uint32Array(0);
  strong = new Uint32Array(0);
  weak = new Uint32Array(0);
  /**
   * By (handle, parent's author): `links` has the parent, valid if `strong` or `weak` has the author. `weakRound` has the round
   * of an older parent.
   */
  links = new Int32Array(0);
  weakRound = new Uint32Array(0);

  /**
   * The ring of rounds, by place: the round or −1, the authors with a block in it, and its equivocators. `ringDone` has the
   * authors whose only block in the round is committed. `#ringFirst` has the first block of each author.
   */
  #ringSize = 0;
  #ringRound = new Float64Array(0);
  ringAuthors = new Uint32Array(0);
  ringEquivocators = new Uint32Array(0);
  ringDone = new Uint32Array(0);
  #ringFirst = new Int32Array(0);

  /** Lowest round that is kept. Links to lower rounds are dead: other blocks may have reused their handles. */
  keepFrom = 0;
  /** Lowest and highest round in the arena; meaningless while size is 0. */
  lowest = 0;
  highest = 0;
  size = 0;
  readonly #free: number[] = [];
  #used = 0;

  constructor(authorsCount: number, maxBlocks: number) {
    this.authorsCount = authorsCount;
    this.words = Math.ceil(authorsCount / 32);
    this.#maxBlocks = maxBlocks;
    this.#growBlocks(Math.min(FIRST_BLOCKS, maxBlocks));
    this.#growRing(FIRST_ROUNDS);
  }

  /** Place of a round in the ring, or −1 when the arena has no block of this round. */
  place(round: number): number {
    const place = round & (this.#ringSize - 1);
    return this.#ringRound[place] === round ? place : -1;
  }

  get ringSize(): number {
    return this.#ringSize;
  }

  /** First block of an author in the round at `place`, where the author must have one. `nextInSlot` leads to the others. */
  first(place: number, author: number): number {
    return this.#ringFirst[place * this.authorsCount + author]!;
  }

  /** Compares two blocks by digest; the result is that of a `compare` function for sorting. */
  compareDigests(a: number, b: number): number {
    for (let i = 0; i < DIGEST_BYTES; i++) {
      const difference = this.digest[a * DIGEST_BYTES + i]! - this.digest[b * DIGEST_BYTES + i]!;
      if (difference !== 0) return difference;
    }
    return 0;
  }

  /** Parent of `block` by `author`, who must be in the `strong` or `weak` set of the block. */
  parent(block: number, author: number): number {
    return this.links[block * this.authorsCount + author]!;
  }

  isLive(handle: number): boolean {
    return (this.state[handle] ?? 0) !== 0;
  }

  insert(round: number, author: number, digest: Uint8Array, parents: readonly number[]): number {
    const { authorsCount, words } = this;
    if (!isU32(round) || round > ROUND_MAX || round < this.keepFrom) throw badBlock('its round is not above gcRound');
    if (!isU32(author) || author >= authorsCount) throw badBlock('its author is not in the committee');
    if (digest.length !== DIGEST_BYTES) throw badBlock('its digest does not have 32 bytes');
    const handle = this.#take(round);
    const at = handle * words;
    for (let word = 0; word < words; word++) {
      this.strong[at + word] = 0;
      this.weak[at + word] = 0;
      this.support[at + word] = 0;
    }
    this.#link(handle, round, parents);
    // Only the new block's own fields have changed so far, so a refused block leaves no trace.
    this.#claim(handle, round);
    this.round[handle] = round;
    this.author[handle] = author;
    this.state[handle] = LIVE;
    this.digest.set(digest, handle * DIGEST_BYTES);
    const bit = 1 << (author & 31);
    const { round: rounds, support } = this;
    for (let i = 0; i < parents.length; i++) {
      const parent = parents[i]!;
      if (rounds[parent] === round - 1) support[parent * words + (author >>> 5)]! |= bit;
    }
    this.#enter(handle, round, author, bit);
    return handle;
  }

  #link(handle: number, round: number, parents: readonly number[]): void {
    const { state, author: authors, round: rounds, strong, weak, links } = this;
    const setAt = handle * this.words;
    const linksAt = handle * this.authorsCount;
    for (let i = 0; i < parents.length; i++) {
      const parent = parents[i]!;
      if (!state[parent]) throw badBlock('a parent is not in the arena');
      const author = authors[parent]!;
      const parentRound = rounds[parent]!;
      if (parentRound >= round) throw badBlock('a parent is not of an earlier round');
      const at = setAt + (author >>> 5);
      const bit = 1 << (author & 31);
      if ((strong[at]! | weak[at]!) & bit) throw badBlock('two parents are of one author');
      links[linksAt + author] = parent;
      if (parentRound === round - 1) {
        strong[at]! |= bit;
      } else {
        weak[at]! |= bit;
        this.weakRound[linksAt + author] = parentRound;
      }
    }
  }

  /** Returns the handle for the next block, and makes room for the block and its round. Throws `DAG_FULL` at a bound. */
  #take(round: number): number {
    if (this.size === this.#maxBlocks) throw dagFull(this.size);
    if (this.size > 0) {
      const span = Math.max(round, this.highest) - Math.min(round, this.lowest) + 1;
      if (span > ROUND_SPAN_MAX) throw dagFull(this.size);
      if (span > this.#ringSize) this.#growRing(2 ** Math.ceil(Math.log2(span)));
    }
    const free = this.#free.at(-1);
    if (free !== undefined) return free;
    if (this.#used === this.#capacity) this.#growBlocks(Math.min(2 * this.#capacity, this.#maxBlocks));
    return this.#used;
  }

  #claim(handle: number, round: number): void {
    if (handle === this.#used) this.#used++;
    else this.#free.pop();
    this.lowest = this.size === 0 ? round : Math.min(round, this.lowest);
    this.highest = this.size === 0 ? round : Math.max(round, this.highest);
    this.size++;
  }

  /** Adds the block to its round. */
  #enter(handle: number, round: number, author: number, bit: number): void {
    const place = round & (this.#ringSize - 1);
    const at = place * this.words;
    if (this.#ringRound[place] !== round) {
      this.#ringRound[place] = round;
      this.ringAuthors.fill(0, at, at + this.words);
      this.ringEquivocators.fill(0, at, at + this.words);
      this.ringDone.fill(0, at, at + this.words);
    }
    const word = at + (author >>> 5);
    const slot = place * this.authorsCount + author;
    const isSecond = (this.ringAuthors[word]! & bit) !== 0;
    this.nextInSlot[handle] = isSecond ? this.#ringFirst[slot]! : -1;
    this.#ringFirst[slot] = handle;
    this.ringAuthors[word]! |= bit;
    if (!isSecond) return;
    this.ringEquivocators[word]! |= bit;
    this.ringDone[word]! &= ~bit;
  }

  commit(handle: number): void {
    this.state[handle]! |= COMMITTED;
    const author = this.author[handle]!;
    const bit = 1 << (author & 31);
    const word = this.place(this.round[handle]!) * this.words + (author >>> 5);
    if (!(this.ringEquivocators[word]! & bit)) this.ringDone[word]! |= bit;
  }

  /** Frees every block of a round below `keepFrom`, in (round, author) order. */
  collect(keepFrom: number): void {
    if (keepFrom <= this.keepFrom) return;
    this.keepFrom = keepFrom;
    if (this.size === 0) return;
    for (let round = this.lowest; round < keepFrom && round <= this.highest; round++) {
      const place = this.place(round);
      if (place < 0) continue;
      for (let author = 0; author < this.authorsCount; author++) {
        if (!(this.ringAuthors[place * this.words + (author >>> 5)]! & (1 << (author & 31)))) continue;
        for (let handle = this.first(place, author); handle >= 0; handle = this.nextInSlot[handle]!) {
          this.state[handle] = 0;
          this.#free.push(handle);
          this.size--;
        }
      }
      this.#ringRound[place] = -1;
    }
    this.lowest = Math.max(this.lowest, keepFrom);
  }

  #growBlocks(capacity: number): void {
    const { words, authorsCount } = this;
    this.#capacity = capacity;
    this.round = grown(this.round, new Uint32Array(capacity));
    this.author = grown(this.author, new Uint8Array(capacity));
    this.digest = grown(this.digest, new Uint8Array(capacity * DIGEST_BYTES));
    this.state = grown(this.state, new Uint8Array(capacity));
    this.nextInSlot = grown(this.nextInSlot, new Int32Array(capacity));
    this.support = grown(this.support, new Uint32Array(capacity * words));
    this.strong = grown(this.strong, new Uint32Array(capacity * words));
    this.weak = grown(this.weak, new Uint32Array(capacity * words));
    this.links = grown(this.links, new Int32Array(capacity * authorsCount));
    this.weakRound = grown(this.weakRound, new Uint32Array(capacity * authorsCount));
  }

  /** Grows the ring to `size` places, a power of two, and moves the rounds to their new places. */
  #growRing(size: number): void {
    const { words, authorsCount } = this;
    const [rounds, first] = [this.#ringRound, this.#ringFirst];
    const [authors, equivocators, done] = [this.ringAuthors, this.ringEquivocators, this.ringDone];
    this.#ringSize = size;
    this.#ringRound = new Float64Array(size).fill(-1);
    this.ringAuthors = new Uint32Array(size * words);
    this.ringEquivocators = new Uint32Array(size * words);
    this.ringDone = new Uint32Array(size * words);
    this.#ringFirst = new Int32Array(size * authorsCount);
    for (let old = 0; old < rounds.length; old++) {
      const round = rounds[old]!;
      if (round < 0) continue;
      const place = round & (size - 1);
      this.#ringRound[place] = round;
      this.ringAuthors.set(authors.subarray(old * words, (old + 1) * words), place * words);
      this.ringEquivocators.set(equivocators.subarray(old * words, (old + 1) * words), place * words);
      this.ringDone.set(done.subarray(old * words, (old + 1) * words), place * words);
      this.#ringFirst.set(first.subarray(old * authorsCount, (old + 1) * authorsCount), place * authorsCount);
    }
  }
}

function grown<T extends Uint8Array | Uint32Array | Int32Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
