interface Lane<Item> {
  /** Items before `next` have already been served. */
  items: Item[];
  next: number;
  /** Cost of the work that this owner was served. */
  served: number;
}

/** Served items that a lane keeps before they are removed. Removing them after each turn would cost more. */
const SERVED_ITEMS_MAX = 1024;

/**
 * A queue that gives several owners a fair share. The owner that was served least comes next, so an owner with much or slow work
 * delays itself and not the others. An owner that comes back after a pause has no advantage from it.
 */
export class FairQueue<Item> {
  /** An owner without work is forgotten once the others were served as much, or when nobody waits. */
  readonly #lanes = new Map<number, Lane<Item>>();
  /** `served` of the owner that had the last turn, as it was before this turn. A new owner starts with this value. */
  #level = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Number of waiting items of one owner. */
  sizeOf(owner: number): number {
    const lane = this.#lanes.get(owner);
    return lane === undefined ? 0 : lane.items.length - lane.next;
  }

  push(owner: number, item: Item): void {
    if (this.#size === 0) this.#lanes.clear();
    this.#laneOf(owner).items.push(item);
    this.#size += 1;
  }

  /**
   * Removes and returns the next item, if `isWanted` accepts it; undefined otherwise. The caller must charge its cost to the owner.
   */
  shift(isWanted: (item: Item) => boolean = () => true): Item | undefined {
    let least: Lane<Item> | undefined;
    for (const [owner, lane] of this.#lanes) {
      if (lane.next < lane.items.length) {
        if (least === undefined || lane.served < least.served) least = lane;
      } else if (lane.served <= this.#level) this.#lanes.delete(owner);
    }
    const item = least?.items[least.next];
    if (least === undefined || item === undefined || !isWanted(item)) return undefined;
    this.#level = Math.max(this.#level, least.served);
    this.#size -= 1;
    least.next += 1;
    if (least.next > SERVED_ITEMS_MAX || least.next === least.items.length) {
      least.items = least.items.slice(least.next);
      least.next = 0;
    }
    return item;
  }

  charge(owner: number, cost: number): void {
    this.#laneOf(owner).served += cost;
  }

  /** Removes an item that is no longer wanted. */
  remove(owner: number, item: Item): void {
    const lane = this.#lanes.get(owner);
    const at = lane?.items.indexOf(item, lane.next) ?? -1;
    if (lane === undefined || at < 0) return;
    lane.items.splice(at, 1);
    this.#size -= 1;
  }

  #laneOf(owner: number): Lane<Item> {
    const known = this.#lanes.get(owner);
    if (known !== undefined) return known;
    const lane = { items: [], next: 0, served: this.#level };
    this.#lanes.set(owner, lane);
    return lane;
  }
}
