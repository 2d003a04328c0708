/**
 * The buckets of all groups in one series, outside the heap. A group's rows lie together, and each begins with its bucket.
 * About a thousand groups share one array, a shard. A group that outgrows its room moves to the end of its shard. A full shard is packed
 * again, without the buckets that no window reaches any more. So the memory follows the live buckets, and little is copied at once.
 */
import { type OpenPage, Rows } from '../../records/windows/page.ts';

const SHARD_GROUPS = 1024;
/** Room for growth, as a share of a group or a shard. It saves copies, but a series with many shards must save memory. */
const HEADROOM = { few: 1, many: 0.125 };
const FEW_SHARDS = 16;

class Shard {
  numbers = new Float64Array(0);
  end = 0;
  /** For each group: where its rows begin, where they end, and where its room ends. */
  readonly places = new Int32Array(3 * SHARD_GROUPS);
}

/** A shard is packed here first, so that it can mostly keep its array. */
const packed = new Rows();

/** It is the page of the group that was opened last. */
export class GroupBuckets implements OpenPage {
  numbers = new Float64Array(0);
  from = 0;
  to = 0;
  /** No group needs the buckets before this one. */
  oldest = Number.NEGATIVE_INFINITY;
  /** It keeps the compiler from dropping the reads of {@link prefetch}. */
  fetched = 0.5;
  /** The memory of all shards. */
  bytes = 0;
  readonly #width: number;
  readonly #shards: Shard[] = [];
  #shard = new Shard();
  #at = 0;

  /** `width`: the numbers in a row. */
  constructor(width: number) {
    this.#width = width;
  }

  /** Turns to a group, and drops its leading rows before the bucket `first`. */
  open(group: number, first: number): void {
    const index = Math.floor(group / SHARD_GROUPS);
    while (this.#shards.length <= index) {
      this.#shards.push(new Shard());
      this.bytes += this.#shards[0]!.places.byteLength;
    }
    this.#shard = this.#shards[index]!;
    this.#at = 3 * (group % SHARD_GROUPS);
    this.#point();
    const live = this.#firstLive(this.from, this.to, first);
    if (live === this.from) return;
    this.numbers.copyWithin(this.from, live, this.to);
    this.resize(this.to - live);
  }

  /** Reads a group's first and last number. If all series do that at once, the processor waits for its memory only once. */
  prefetch(group: number): void {
    const shard = this.#shards[Math.floor(group / SHARD_GROUPS)];
    if (shard === undefined) return;
    const { numbers, places } = shard;
    const from = places[3 * (group % SHARD_GROUPS)]!;
    const to = places[3 * (group % SHARD_GROUPS) + 1]!;
    if (to > from) this.fetched = numbers[from]! + numbers[(from + to) >> 1]! + numbers[to - 1]!;
  }

  resize(length: number): void {
    const { places } = this.#shard;
    if (this.from + length > places[this.#at + 2]!) this.#move(length + this.#spareFor(length));
    this.to = this.from + length;
    places[this.#at + 1] = this.to;
  }

  /** Forgets all groups. */
  clear(): void {
    this.#shards.length = 0;
    this.bytes = 0;
  }

  get #headroom(): number {
    return this.#shards.length <= FEW_SHARDS ? HEADROOM.few : HEADROOM.many;
  }

  /** The room that a group with so many numbers gets beyond them. */
  #spareFor(length: number): number {
    return length === 0 ? 0 : this.#width + Math.floor(this.#headroom * length);
  }

  #point(): void {
    const { numbers, places } = this.#shard;
    this.numbers = numbers;
    this.from = places[this.#at]!;
    this.to = places[this.#at + 1]!;
  }

  #firstLive(from: number, to: number, first: number): number {
    let at = from;
    while (at < to && this.numbers[at]! < first) at += this.#width;
    return at;
  }

  #move(room: number): void {
    const shard = this.#shard;
    if (shard.end + room > shard.numbers.length) this.#pack(room);
    shard.numbers.copyWithin(shard.end, this.from, this.to);
    this.from = shard.end;
    shard.end += room;
    shard.places[this.#at] = this.from;
    shard.places[this.#at + 2] = shard.end;
  }

  /** Leaves at least `room` numbers free. The open group keeps all of its rows. */
  #pack(room: number): void {
    const shard = this.#shard;
    const { numbers, places } = shard;
    packed.resize(0);
    for (let at = 0; at < places.length; at += 3) {
      const to = places[at + 1]!;
      const from = at === this.#at ? this.from : this.#firstLive(places[at]!, to, this.oldest);
      const spare = Math.min(places[at + 2]! - to, this.#spareFor(to - from));
      places[at] = packed.to;
      places[at + 1] = packed.to + to - from;
      packed.resize(places[at + 1]! + spare);
      if (to > from) packed.numbers.set(numbers.subarray(from, to), places[at]);
      places[at + 2] = packed.to;
    }
    shard.end = packed.to;
    const needed = (1 + this.#headroom) * shard.end + room;
    if (needed > numbers.length || 2 * needed < numbers.length)
      shard.numbers = new Float64Array(Math.ceil((1 + HEADROOM.many) * needed));
    this.bytes += shard.numbers.byteLength - numbers.byteLength;
    shard.numbers.set(packed.numbers.subarray(0, shard.end));
    this.#point();
  }
}
