/** Gives small numbers to the groups of one `by`. When no window reaches a group any more, a new group gets its number. */

/** A slot has the two parts of a fingerprint, the group's number plus 1, and the group's newest time. */
const SLOT = 4;
const MIN_SLOTS = 64;
/** The table is made anew when this share of its slots is taken. */
const FULL = 0.75;

export class LiveGroups {
  #slots = new Float64Array(SLOT * MIN_SLOTS);
  #count = 0;
  readonly #unused: number[] = [];
  readonly #reachMs: number;

  /** `reachMs`: the longest time for which a row stays in a window. */
  constructor(reachMs: number) {
    this.#reachMs = reachMs;
  }

  /** The number of the group whose fingerprint begins at `at`. `timeMs`: the time of its row. No later window ends before `passedMs`. */
  numberOf(values: Float64Array, at: number, timeMs: number, passedMs: number): number {
    if (SLOT * this.#count >= FULL * this.#slots.length) this.#keepSince(passedMs - this.#reachMs);
    const slots = this.#slots;
    const slot = this.#slotOf(values, at);
    if (slots[slot + 2] === 0) {
      slots[slot] = values[at]!;
      slots[slot + 1] = values[at + 1]!;
      slots[slot + 2] = 1 + (this.#unused.pop() ?? this.#count);
      this.#count += 1;
    }
    slots[slot + 3] = Math.max(slots[slot + 3]!, timeMs);
    return (slots[slot + 2]! - 1) | 0;
  }

  /** The slot with this fingerprint, or else the empty one for it. */
  #slotOf(values: Float64Array, at: number): number {
    const slots = this.#slots;
    let slot = SLOT * Math.floor((values[at]! / 2 ** 48) * (slots.length / SLOT));
    while (slots[slot + 2] !== 0 && (slots[slot] !== values[at] || slots[slot + 1] !== values[at + 1]))
      slot = (slot + SLOT) % slots.length;
    return slot;
  }

  #keepSince(oldestMs: number): void {
    const old = this.#slots;
    for (let at = 0; at < old.length; at += SLOT) {
      if (old[at + 2] === 0 || old[at + 3]! >= oldestMs) continue;
      this.#unused.push(old[at + 2]! - 1);
      this.#count -= 1;
      old[at + 2] = 0;
    }
    this.#slots = new Float64Array(SLOT * Math.max(MIN_SLOTS, 2 * this.#count));
    for (let at = 0; at < old.length; at += SLOT) {
      if (old[at + 2] === 0) continue;
      for (let i = 0, slot = this.#slotOf(old, at); i < SLOT; i++) this.#slots[slot + i] = old[at + i]!;
    }
  }
}
