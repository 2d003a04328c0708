import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';

/** Proposals that share a row replace each other. With four places, nearly all rows have room for a full mempool. */
const PLACES = 4;
const ROWS = 16_384;
const NONE = 255;

/**
 * The newest opinions, by the id of their proposal. Any of them may be gone. They are in flat arrays, because a busy node forms thousands in a
 * second and looks most of them up only once. Ids are passed as an array and the position in it where the id begins.
 */
export class OpinionCache {
  readonly #ids = new Uint8Array(ROWS * PLACES * DIGEST_BYTES);
  readonly #p = new Float64Array(ROWS * PLACES);
  readonly #verdicts = new Uint8Array(ROWS * PLACES).fill(NONE);
  /** The place in each row that is replaced next. */
  readonly #next = new Uint8Array(ROWS);

  /** The place of the opinion on this proposal; −1 if there is none. */
  find(ids: Uint8Array, at = 0): number {
    const first = rowOf(ids, at) * PLACES;
    for (let place = first; place < first + PLACES; place++) if (this.#holds(place, ids, at)) return place;
    return -1;
  }

  clear(): void {
    this.#verdicts.fill(NONE);
  }

  verdictAt(place: number): number {
    return this.#verdicts[place]!;
  }

  /** P(should be rejected), 0 … 1. */
  pAt(place: number): number {
    return this.#p[place]!;
  }

  set(ids: Uint8Array, at: number, verdict: number, p: number): void {
    let place = this.find(ids, at);
    if (place < 0) {
      const row = rowOf(ids, at);
      place = row * PLACES + this.#next[row]!;
      this.#next[row] = (this.#next[row]! + 1) % PLACES;
      for (let i = 0; i < DIGEST_BYTES; i++) this.#ids[place * DIGEST_BYTES + i] = ids[at + i]!;
    }
    this.#p[place] = p;
    this.#verdicts[place] = verdict;
  }

  #holds(place: number, ids: Uint8Array, at: number): boolean {
    if (this.#verdicts[place] === NONE) return false;
    const from = place * DIGEST_BYTES;
    for (let i = 0; i < DIGEST_BYTES; i++) if (this.#ids[from + i] !== ids[at + i]) return false;
    return true;
  }
}

function rowOf(ids: Uint8Array, at: number): number {
  return (ids[at]! | (ids[at + 1]! << 8)) % ROWS;
}
