/**
 * The parts of the records in flight that windows count. Each record has a row of numbers, which the kernel reads and writes too: see
 * `assembly/window-plan.ts`. A row has a head, the groups, the numbers, the result of each `where`, and the values of the windows.
 */
import { type Heap, Region } from '../../kernels/region.ts';
import type { Single } from '../../records/windows/buckets.ts';
import { type Counter, HASH_BYTES, type Placed } from '../../records/windows/counter.ts';
import { eitherOf, type WindowValue } from '../../records/windows/window-values.ts';
import { wordsOf } from './group-map.ts';

/** The numbers of a row's head. See `Sighting` for the last three. */
export const FLIGHT = { TIME: 0, IS_OWN: 1, STATED: 2, COUNTED: 3, SEEN: 4, IS_FIRST: 5 } as const;
/** The words that follow the name of a group. The last two are slots. */
export const MEMBERSHIP = { HAS_NAME: 3, AFTER: 4, BEFORE: 5 } as const;
const MEMBERSHIP_NUMBERS = 3;

/** The places of a series in a row. Series share their group and their numbers where they can. */
export interface SeriesPlaces {
  readonly group: number;
  readonly lookup: number;
  readonly numbers: number;
  readonly match: number;
}

export class FlightRows {
  readonly region: Region;
  readonly places: SeriesPlaces[] = [];
  readonly valuesAt: number;
  /** The place of the values that hold if all records in flight are approved. */
  readonly assumedAt: number;
  readonly width: number;
  readonly #counter: Counter;

  constructor(counter: Counter, heap: Heap | undefined) {
    let width = Object.keys(FLIGHT).length;
    const take = (count: number): number => {
      width += count;
      return width - count;
    };
    for (const reading of counter.sources.readings) {
      const group = this.places[reading.groupAs]?.group ?? take(MEMBERSHIP_NUMBERS);
      const lookup = reading.for === undefined ? group : take(MEMBERSHIP_NUMBERS);
      const numbers = this.places[reading.numbersAs]?.numbers ?? take(reading.fields.length);
      this.places.push({ group, lookup, numbers, match: take(1) });
    }
    this.valuesAt = take(counter.places.length);
    this.assumedAt = counter.approvedPlaces.length > 0 ? take(counter.places.length) : this.valuesAt;
    this.width = width;
    this.region = new Region(heap);
    this.#counter = counter;
  }

  get(slot: number, at: number): number {
    return this.region.f64[slot * this.width + at]!;
  }

  set(slot: number, at: number, value: number): void {
    this.region.f64[slot * this.width + at] = value;
  }

  /** The place of a group's first word in the region. */
  wordAt(slot: number, group: number): number {
    return 2 * (slot * this.width + group);
  }

  write(slot: number, record: Placed): void {
    this.set(slot, FLIGHT.TIME, record.timeMs);
    this.set(slot, FLIGHT.STATED, record.statedMs ?? Number.NaN);
    this.writeMatches(slot, record.matches);
    for (const [place, { group, lookup, numbers }] of this.places.entries()) {
      this.#writeName(slot, group, record.groups[place]);
      if (lookup !== group) this.#writeName(slot, lookup, record.lookups?.[place]);
      this.region.f64.set(record.numbers[place]!, slot * this.width + numbers);
    }
  }

  writeMatches(slot: number, matches: Placed['matches']): void {
    for (let place = 0; place < this.places.length; place++)
      this.set(slot, this.places[place]!.match, matches?.[place] === false ? 0 : 1);
  }

  /** It has only the parts that are counted. */
  recordAt(slot: number): Placed {
    const { series, sources } = this.#counter;
    return {
      statedMs: this.statedMsAt(slot),
      groups: this.places.map(({ group }) => this.nameAt(slot, group)),
      numbers: this.places.map(({ numbers }, place) =>
        series[place]!.fields.map((_, i) => this.get(slot, numbers + i)),
      ),
      matches: sources.hasFilters ? this.places.map(({ match }) => this.get(slot, match) === 1) : undefined,
      isOwn: this.get(slot, FLIGHT.IS_OWN) === 1,
      timeMs: this.get(slot, FLIGHT.TIME),
    };
  }

  statedMsAt(slot: number): number | undefined {
    return this.#counter.set.time === undefined ? undefined : this.get(slot, FLIGHT.STATED);
  }

  /** The values that the kernel has written. */
  valuesOf(slot: number): WindowValue[] {
    // In a list of nothing but numbers, each reader would make an object of each number.
    const values = new Array<WindowValue>(this.#counter.places.length).fill(null);
    for (let i = 0; i < values.length; i++)
      values[i] = eitherOf(this.#valueAt(slot, this.valuesAt + i), this.#valueAt(slot, this.assumedAt + i));
    return this.#counter.joined(values);
  }

  /** The record in the series at `place`; undefined if it does not count there. */
  singleAt(slot: number, place: number): Single | undefined {
    const counter = this.#counter;
    const { match, numbers } = this.places[place]!;
    const timeMs = this.get(slot, FLIGHT.TIME);
    const isCounted = !Number.isNaN(this.get(slot, FLIGHT.COUNTED)) && counter.series[place]!.only === undefined;
    if (isCounted || this.get(slot, match) === 0 || Number.isNaN(timeMs)) return undefined;
    if (!counter.takes(place, this.get(slot, FLIGHT.IS_OWN) === 1)) return undefined;
    return {
      bucket: counter.bucketOf(timeMs, place),
      timeMs,
      values: this.region.f64,
      at: slot * this.width + numbers,
    };
  }

  #valueAt(slot: number, at: number): number | null {
    const value = this.get(slot, at);
    return Number.isNaN(value) ? null : value;
  }

  #writeName(slot: number, group: number, name: string | undefined): void {
    const at = this.wordAt(slot, group);
    this.region.i32[at + MEMBERSHIP.HAS_NAME] = Number(name !== undefined);
    if (name !== undefined) this.region.i32.set(wordsOf(name), at);
  }

  nameAt(slot: number, group: number): string | undefined {
    const { i32, u8 } = this.region;
    const at = this.wordAt(slot, group);
    return i32[at + MEMBERSHIP.HAS_NAME] === 1 ? u8.toString('latin1', 4 * at, 4 * at + HASH_BYTES) : undefined;
  }
}
