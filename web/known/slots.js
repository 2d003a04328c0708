// The last minute in slots of a quarter of a second: who made blocks, what was decided, how long it took.
export const SLOT_MS = 250;
export const SLOTS = 240;

class Slot {
  constructor(number, validators, hasQuorum) {
    this.number = number;
    this.hasQuorum = hasQuorum;
    /** Blocks by author. */
    this.made = new Array(validators).fill(0);
    this.decisions = 0;
    /** Milliseconds until each decision was final. */
    this.waits = [];
  }
}

export class Slots {
  constructor(validators) {
    this.validators = validators;
    this.all = [];
  }

  get end() {
    return this.all.at(-1)?.number ?? 0;
  }

  advance(ms, hasQuorum) {
    const number = Math.floor(ms / SLOT_MS);
    if (number - this.end > SLOTS) this.all = [];
    let next = this.all.length === 0 ? number : this.end + 1;
    for (; next <= number; next++) this.all.push(new Slot(next, this.validators, hasQuorum));
    this.all = this.all.slice(-SLOTS);
  }

  /** The slot of that time, or the nearest one that is kept. */
  at(ms) {
    const index = Math.floor(ms / SLOT_MS) - this.all[0].number;
    return this.all[Math.min(this.all.length - 1, Math.max(0, index))];
  }

  /** The slots of one second. */
  second(first) {
    return this.all.filter(({ number }) => number >= first && number < first + 4);
  }

  /** Figures of the last `seconds`. */
  recent(seconds) {
    const slots = this.all.slice((-1000 * seconds) / SLOT_MS);
    const waits = slots.flatMap((slot) => slot.waits).sort((a, b) => a - b);
    const at = (share) => waits[Math.min(waits.length - 1, Math.floor(share * waits.length))] ?? null;
    const decisions = slots.reduce((sum, slot) => sum + slot.decisions, 0);
    const knownSeconds = Math.max(1, (slots.length * SLOT_MS) / 1000);
    return { perSecond: decisions / knownSeconds, median: at(0.5), p95: at(0.95) };
  }
}
