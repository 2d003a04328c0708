/** Bounds the records that wait for decisions. As with TCP, the bound grows while all goes well, and is halved after a sign of overload. */

/** Records in one call. */
export const BATCH_RECORDS = 100;
const MAX_SIZE = 4 * BATCH_RECORDS;
/** Small, because a language model may need a second for each record. */
const FIRST_SIZE = 4;
/** After the first overload, the bound grows by this share for each window of decided records. */
const SLOW_GROWTH = 1 / 16;

/** Places in the window. */
export interface Places {
  readonly count: number;
  /** Gives them back. `decided`: how many of the records got a decision. */
  release(decided: number, wasOverloaded: boolean): void;
}

export class Window {
  #size = FIRST_SIZE;
  #used = 0;
  /** The number of halvings. Calls that began before the last one say nothing about the present size. */
  #halvings = 0;
  readonly #waiting: { readonly order: number; readonly wanted: number; readonly give: (places: Places) => void }[] =
    [];

  /** Resolves with 1 to `wanted` places. The caller with the lowest `order` is served first. */
  take(wanted: number, order: number): Promise<Places> {
    return new Promise((give) => {
      this.#waiting.push({ order, wanted, give });
      this.#waiting.sort((a, b) => a.order - b.order);
      this.#serve();
    });
  }

  #serve(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const count = Math.min(next.wanted, BATCH_RECORDS, Math.ceil(Math.floor(this.#size) / 2));
      if (this.#used + count > this.#size) return;
      this.#waiting.shift();
      this.#used += count;
      const halvings = this.#halvings;
      const release = (decided: number, wasOverloaded: boolean): void => {
        this.#used -= count;
        if (halvings === this.#halvings) this.#resize(decided, wasOverloaded);
        this.#serve();
      };
      next.give({ count, release });
    }
  }

  #resize(decided: number, wasOverloaded: boolean): void {
    if (wasOverloaded) {
      this.#halvings += 1;
      this.#size = Math.max(1, this.#size / 2);
    } else this.#size = Math.min(MAX_SIZE, this.#size + decided * (this.#halvings === 0 ? 1 : SLOW_GROWTH));
  }
}
