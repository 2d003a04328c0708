/**
 * Walks the causal history of one block downwards, round by round. The blocks reached in a round are stored as one author set, so
 * that a few set unions cover the parents of a whole round. Nothing recurses.
 */
import { type BlockArena, COMMITTED } from './block-arena.ts';

export class HistoryWalk {
  readonly #arena: BlockArena;
  /** Reached authors by place in the ring, valid if `#reachedIn` has the number of this walk. */
  #reached = new Uint32Array(0);
  #reachedIn = new Uint32Array(0);
  /** Number of the walk that reached a block, by handle. Used for blocks of equivocators only. */
  #mark = new Uint32Array(0);
  #walk = 0;
  /** The blocks of one round, see {@link #blocksIn}. */
  readonly #blocks: number[] = [];
  /** Round of the start, next round to look at, and lowest round with a reached block. */
  #top = 0;
  #cursor = 0;
  #lowest = 0;
  /** The walk does not enter rounds below this one. */
  #limit = 0;
  /** True if the walk stops at committed blocks, because their history is committed too. */
  #stopsAtCommitted = false;

  constructor(arena: BlockArena) {
    this.#arena = arena;
  }

  /** Starts a new walk from `block` through rounds ≥ limit. */
  start(block: number, limit: number, stopsAtCommitted: boolean): void {
    const arena = this.#arena;
    if (this.#reachedIn.length < arena.ringSize) {
      this.#reachedIn = new Uint32Array(arena.ringSize);
      this.#reached = new Uint32Array(arena.ringSize * arena.words);
      this.#walk = 0;
      this.#mark.fill(0);
    }
    if (this.#mark.length < arena.state.length) this.#mark = new Uint32Array(arena.state.length);
    if (this.#walk === 0xffff_ffff) {
      this.#walk = 0;
      this.#reachedIn.fill(0);
      this.#mark.fill(0);
    }
    this.#walk++;
    this.#limit = Math.max(limit, arena.keepFrom);
    this.#stopsAtCommitted = stopsAtCommitted;
    this.#cursor = arena.round[block]!;
    this.#lowest = this.#cursor;
    this.#top = this.#cursor;
    if (this.#cursor >= this.#limit) this.#reach(this.#cursor, arena.author[block]!, block);
  }

  /**
   * Walks down until all reached blocks of `round` are known, because the parents of every reached block above it were entered.
   */
  downTo(round: number): void {
    for (; this.#cursor > round; this.#cursor--) {
      const count = this.#blocksIn(this.#cursor);
      for (let i = 0; i < count; i++) this.#enterParents(this.#blocks[i]!);
    }
  }

  /** True when the walk reached `block`. The walk must have come down to its round. */
  has(block: number): boolean {
    const arena = this.#arena;
    const place = arena.place(arena.round[block]!);
    if (this.#reachedIn[place] !== this.#walk) return false;
    const author = arena.author[block]!;
    const at = place * arena.words + (author >>> 5);
    const bit = 1 << (author & 31);
    if (!(this.#reached[at]! & bit)) return false;
    return !(arena.ringEquivocators[at]! & bit) || this.#mark[block] === this.#walk;
  }

  /**
   * Finishes the walk. Returns the reached blocks, sorted by (round, author, digest), without committed ones if the walk stops at
   * them.
   */
  sorted(): number[] {
    while (this.#cursor >= this.#lowest) this.downTo(this.#cursor - 1);
    const blocks: number[] = [];
    for (let round = this.#lowest; round <= this.#top; round++) {
      const count = this.#blocksIn(round);
      for (let i = 0; i < count; i++) blocks.push(this.#blocks[i]!);
    }
    return blocks;
  }

  #reach(round: number, author: number, block: number): void {
    const arena = this.#arena;
    const place = arena.place(round);
    const at = this.#open(place) + (author >>> 5);
    const bit = 1 << (author & 31);
    this.#reached[at]! |= bit;
    if (arena.ringEquivocators[place * arena.words + (author >>> 5)]! & bit) this.#mark[block] = this.#walk;
    if (round < this.#lowest) this.#lowest = round;
  }

  /** Index of the set of reached authors for the round at `place`. Clears the set on the first use in this walk. */
  #open(place: number): number {
    const at = place * this.#arena.words;
    if (this.#reachedIn[place] !== this.#walk) {
      this.#reachedIn[place] = this.#walk;
      this.#reached.fill(0, at, at + this.#arena.words);
    }
    return at;
  }

  #enterParents(block: number): void {
    const arena = this.#arena;
    const { words, authorsCount, strong, weak, links } = arena;
    const before = arena.round[block]! - 1;
    if (before >= this.#limit) {
      const place = arena.place(before);
      const reached = this.#reached;
      let at = -1;
      for (let word = 0; word < words; word++) {
        const set = strong[block * words + word]!;
        if (set === 0) continue;
        if (at < 0) at = this.#open(place);
        reached[at + word]! |= set;
        if (before < this.#lowest) this.#lowest = before;
        for (let bits = set & arena.ringEquivocators[place * words + word]!; bits !== 0; bits &= bits - 1) {
          const author = word * 32 + 31 - Math.clz32(bits & -bits);
          this.#mark[links[block * authorsCount + author]!] = this.#walk;
        }
      }
    }
    for (let word = 0; word < words; word++) {
      for (let bits = weak[block * words + word]!; bits !== 0; bits &= bits - 1) {
        const author = word * 32 + 31 - Math.clz32(bits & -bits);
        const link = block * authorsCount + author;
        if (arena.weakRound[link]! >= this.#limit) this.#reach(arena.weakRound[link]!, author, links[link]!);
      }
    }
  }

  /** Fills `#blocks` with the reached blocks of a round, sorted by (author, digest). Returns their number. */
  #blocksIn(round: number): number {
    const arena = this.#arena;
    const place = arena.place(round);
    if (place < 0 || this.#reachedIn[place] !== this.#walk) return 0;
    let count = 0;
    for (let word = 0; word < arena.words; word++) {
      const at = place * arena.words + word;
      const equivocators = arena.ringEquivocators[at]!;
      const passed = this.#stopsAtCommitted ? arena.ringDone[at]! : 0;
      for (let bits = this.#reached[at]! & ~passed; bits !== 0; bits &= bits - 1) {
        const bit = bits & -bits;
        let block = arena.first(place, word * 32 + 31 - Math.clz32(bit));
        if (!(equivocators & bit)) {
          this.#blocks[count++] = block;
          continue;
        }
        const slotStart = count;
        for (; block >= 0; block = arena.nextInSlot[block]!) {
          if (this.#mark[block] !== this.#walk || !this.#isWanted(block)) continue;
          let to = count++;
          for (; to > slotStart && arena.compareDigests(this.#blocks[to - 1]!, block) > 0; to--) {
            this.#blocks[to] = this.#blocks[to - 1]!;
          }
          this.#blocks[to] = block;
        }
      }
    }
    return count;
  }

  #isWanted(block: number): boolean {
    return !(this.#stopsAtCommitted && this.#arena.state[block]! & COMMITTED);
  }
}
