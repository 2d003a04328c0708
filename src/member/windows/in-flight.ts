/**
 * Records that this node has seen in a block, and not yet read from the archive. They count at once, but only in memory. Each has a slot in
 * flat arrays, because objects that live for some rounds cost the garbage collector most.
 */

import { textIn } from '../../app/record-format.ts';
import { equalBytes } from '../../bytes.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { IdMap } from '../../protocol/id-map.ts';
import type { Proposal } from '../../protocol/types.ts';
import { addRow, addToPage, type Single } from '../../records/windows/buckets.ts';
import { type Counter, type FurtherRecords, type Placed, spanOf } from '../../records/windows/counter.ts';
import { NO_PAGE, Rows } from '../../records/windows/page.ts';
import { isOpen, type WindowValue } from '../../records/windows/window-values.ts';
import { InFlightGroups } from './in-flight-groups.ts';
import { atLeast, END, SlotLists } from './slot-lists.ts';

/** With more, the oldest ones count only from their decision on. */
const MAX_RECORDS = 20_000;
/** A record that is not decided by then was in a block that is never ordered. Milliseconds. */
const MAX_AGE_MS = 60_000;
/** A group with more records keeps their buckets. For fewer, it is quicker to add them up again. */
const FEW_RECORDS = 8;
/** A slot's row begins with these numbers. The numbers of each series follow, then the results of `where`, and then the values of the windows. */
const TIME = 0;
const IS_OWN = 1;
const STATED = 2;
const SEEN = 3;
const IS_FIRST = 4;
const COUNTED = 5;
const ROW_HEAD = 6;
/** Each slot has an id, and then the hash of its key. */
const SLOT_BYTES = 2 * DIGEST_BYTES;
/** The only list of {@link InFlight.#order}. */
const ALL = 0;

export interface Sighting {
  /** The id of its first proposal. */
  readonly id: Uint8Array;
  readonly proposal: Proposal;
  /** See {@link InFlight.identityFor}. */
  readonly identity: string | undefined;
  readonly record: Placed;
  /** The values of its windows when it was first seen. */
  readonly values: readonly WindowValue[];
  readonly seenMs: number;
  /** True if the archive had no earlier attempt of it then. */
  readonly isFirst: boolean;
  /** The time at which an earlier attempt has counted. This attempt then counts only where approved records do. */
  readonly countedMs?: number | undefined;
}

/** A search returns a slot, or {@link END}. */
export class InFlight implements FurtherRecords {
  readonly #counter: Counter;
  readonly #identityOf: (proposal: Proposal) => string;
  /** For each series, its groups and the place of its numbers in a row. Series with the same `by` share their groups. */
  readonly #series: readonly { readonly groups: InFlightGroups; readonly at: number }[];
  /** Undefined if no series has `where`. */
  readonly #matchesAt: number | undefined;
  readonly #valuesAt: number;
  readonly #width: number;
  readonly #byId: IdMap;
  readonly #byKey: IdMap;
  readonly #byIdentity = new Map<string, number>();
  /** The oldest first. */
  readonly #order = new SlotLists();
  readonly #free: number[] = [];
  readonly #proposals: (Proposal | undefined)[] = [];
  readonly #identities: (string | undefined)[] = [];
  /** The values of the slots that have an unknown or open window. */
  readonly #unknown = new Map<number, readonly WindowValue[]>();
  #ids = new Uint8Array(0);
  #rows = new Float64Array(0);
  readonly #single = { bucket: Number.NaN, timeMs: Number.NaN, values: this.#rows, at: 0 };
  /** The records with a key that are named by their identity. */
  #rivals = 0;

  constructor(counter: Counter, identityOf: (proposal: Proposal) => string) {
    const seed = Buffer.from(counter.hashOf('in flight'), 'latin1');
    const groups = counter.series.map(() => new InFlightGroups());
    let width = ROW_HEAD;
    this.#counter = counter;
    this.#identityOf = identityOf;
    this.#series = counter.sources.groupPlaces.map((first, place) => {
      const at = width;
      width += counter.series[place]!.fields.length;
      return { groups: groups[first]!, at };
    });
    if (counter.series.some(({ where }) => where !== undefined)) {
      this.#matchesAt = width;
      width += counter.series.length;
    }
    this.#valuesAt = width;
    this.#width = width + counter.set.windows.length;
    this.#byId = new IdMap(seed);
    this.#byKey = new IdMap(seed);
  }

  /**
   * The identity by which the record of a proposal is known here, or would be. Undefined if its key is enough, which saves a hash of its
   * text: it has a key, and no other record is known by that.
   */
  identityFor(proposal: Proposal): string | undefined {
    if (proposal.sender.length === 0) return this.#identityOf(proposal);
    const holder = this.#byKey.get(proposal.sender);
    if (holder === END ? this.#rivals === 0 : equalBytes(textIn(this.#proposals[holder]!), textIn(proposal)))
      return undefined;
    const identity = this.#identityOf(proposal);
    return holder !== END || this.#byIdentity.has(identity) ? identity : undefined;
  }

  /** `identity`: the result of {@link identityFor}. */
  find(proposal: Proposal, identity: string | undefined): number {
    return identity === undefined ? this.#byKey.get(proposal.sender) : (this.#byIdentity.get(identity) ?? END);
  }

  /** `ids`: an array that has the id from `at` on. */
  withId(ids: Uint8Array, at = 0): number {
    return this.#byId.get(ids, at);
  }

  proposalAt(slot: number): Proposal {
    return this.#proposals[slot]!;
  }

  identityAt(slot: number): string | undefined {
    return this.#identities[slot];
  }

  isFirstAt(slot: number): boolean {
    return this.#rows[slot * this.#width + IS_FIRST] === 1;
  }

  /** It has only the parts that are counted. */
  recordAt(slot: number): Placed {
    const { series, set } = this.#counter;
    const rows = this.#rows;
    const row = slot * this.#width;
    const groups = new Array<string | undefined>(series.length);
    const numbers = new Array<number[]>(series.length);
    for (let place = 0; place < series.length; place++) {
      const { groups: all, at } = this.#series[place]!;
      const own = new Array<number>(series[place]!.fields.length);
      for (let i = 0; i < own.length; i++) own[i] = rows[row + at + i]!;
      groups[place] = all.nameOf(slot);
      numbers[place] = own;
    }
    const statedMs = set.time === undefined ? undefined : rows[row + STATED]!;
    const isOwn = rows[row + IS_OWN] === 1;
    const matches = this.#matchesAt === undefined ? undefined : series.map((_, place) => this.#matches(slot, place));
    return {
      statedMs,
      groups,
      numbers,
      unusable: undefined,
      former: undefined,
      matches,
      lookups: undefined,
      isOwn,
      timeMs: rows[row + TIME]!,
    };
  }

  valuesAt(slot: number): readonly WindowValue[] {
    const numbers = this.#rows.subarray(slot * this.#width + this.#valuesAt, (slot + 1) * this.#width);
    return this.#unknown.get(slot) ?? Array.from(numbers, (value) => (Number.isNaN(value) ? null : value));
  }

  sightingAt(slot: number): Omit<Sighting, 'values'> {
    const countedMs = this.#rows[slot * this.#width + COUNTED]!;
    return {
      id: this.#idAt(slot),
      proposal: this.#proposals[slot]!,
      identity: this.identityAt(slot),
      record: this.recordAt(slot),
      seenMs: this.#rows[slot * this.#width + SEEN]!,
      isFirst: this.isFirstAt(slot),
      countedMs: Number.isNaN(countedMs) ? undefined : countedMs,
    };
  }

  /** The oldest first. */
  *all(): Generator<Omit<Sighting, 'values'>> {
    for (let slot = this.#order.firstOf(ALL); slot !== END; slot = this.#order.after(slot)) yield this.sightingAt(slot);
  }

  add(seen: Sighting): void {
    const { id, proposal, identity, record } = seen;
    const slot = this.#free.pop() ?? this.#proposals.length;
    this.#proposals[slot] = proposal;
    this.#identities[slot] = identity;
    this.#order.append(ALL, slot);
    this.#byId.set(id, 0, slot);
    if (identity === undefined) this.#byKey.set(proposal.sender, 0, slot);
    else this.#byIdentity.set(identity, slot);
    if (identity !== undefined && proposal.sender.length > 0) this.#rivals++;
    this.#write(slot, seen);
    for (let place = 0; place < this.#series.length; place++) {
      const { groups } = this.#series[place]!;
      const name = record.groups[place];
      if (name === undefined) continue;
      const joined = groups.lists.listOf(slot);
      const pages = groups.pages[joined === END ? groups.add(slot, name) : joined]?.[place];
      if (pages !== undefined) this.#addTo(pages, slot, place);
    }
    if (this.#order.sizeOf(ALL) > MAX_RECORDS) this.#deleteOldest(MAX_RECORDS / 10, Number.POSITIVE_INFINITY);
  }

  delete(slot: number): void {
    if (slot === END) return;
    const identity = this.#identities[slot];
    this.#byId.delete(this.#ids, slot * SLOT_BYTES);
    if (identity === undefined) this.#byKey.delete(this.#ids, slot * SLOT_BYTES + DIGEST_BYTES);
    else this.#byIdentity.delete(identity);
    if (identity !== undefined && this.#proposals[slot]!.sender.length > 0) this.#rivals--;
    if (this.#unknown.size > 0) this.#unknown.delete(slot);
    for (const { groups } of this.#series) groups.delete(slot);
    this.#proposals[slot] = undefined;
    this.#order.remove(slot);
    this.#free.push(slot);
  }

  /** `nowMs`: by the clock of {@link Sighting.seenMs}. `isPending`: true for the id of a record that this node still owes a decision. */
  expire(nowMs: number, isPending?: (id: Uint8Array) => boolean): void {
    this.#deleteOldest(Number.POSITIVE_INFINITY, nowMs - MAX_AGE_MS, isPending);
  }

  addRows(name: string, place: number, first: number, last: number, rows: Rows): void {
    const { groups } = this.#series[place]!;
    const series = this.#counter.series[place]!;
    const group = series.type === 'labels' ? END : groups.find(name);
    if (group === END) return;
    if (groups.lists.sizeOf(group) > FEW_RECORDS) return addSpans(this.#pagesOf(group, place), first, last, rows);
    for (let slot = groups.lists.firstOf(group); slot !== END; slot = groups.lists.after(slot))
      if (this.#counts(slot, place)) addRow(rows, series, this.#singleAt(slot, place));
  }

  #write(slot: number, { id, proposal, record, values, seenMs, isFirst, countedMs }: Sighting): void {
    this.#ids = atLeast(this.#ids, (slot + 1) * SLOT_BYTES);
    this.#ids.set(id, slot * SLOT_BYTES);
    this.#ids.set(proposal.sender, slot * SLOT_BYTES + DIGEST_BYTES);
    this.#rows = atLeast(this.#rows, (slot + 1) * this.#width);
    const rows = this.#rows;
    let at = slot * this.#width;
    rows[at + TIME] = record.timeMs;
    rows[at + IS_OWN] = Number(record.isOwn);
    rows[at + STATED] = record.statedMs ?? Number.NaN;
    rows[at + SEEN] = seenMs;
    rows[at + IS_FIRST] = Number(isFirst);
    rows[at + COUNTED] = countedMs ?? Number.NaN;
    at += ROW_HEAD;
    for (const numbers of record.numbers) for (let i = 0; i < numbers.length; i++) rows[at++] = numbers[i]!;
    if (record.matches !== undefined) for (const match of record.matches) rows[at++] = Number(match !== false);
    for (const value of values) {
      if (typeof value === 'string' || isOpen(value)) this.#unknown.set(slot, values);
      rows[at++] = typeof value === 'number' ? value : Number.NaN;
    }
  }

  #idAt(slot: number): Uint8Array {
    return this.#ids.subarray(slot * SLOT_BYTES, slot * SLOT_BYTES + DIGEST_BYTES);
  }

  #matches(slot: number, place: number): boolean {
    return this.#matchesAt === undefined || this.#rows[slot * this.#width + this.#matchesAt + place] === 1;
  }

  #counts(slot: number, place: number): boolean {
    const row = slot * this.#width;
    const isCounted = !Number.isNaN(this.#rows[row + COUNTED]) && this.#counter.series[place]!.only === undefined;
    if (isCounted || !this.#matches(slot, place)) return false;
    return this.#counter.takes(place, this.#rows[row + IS_OWN] === 1) && !Number.isNaN(this.#rows[row + TIME]);
  }

  /** It is valid until the next call. */
  #singleAt(slot: number, place: number): Single {
    const single = this.#single;
    single.timeMs = this.#rows[slot * this.#width + TIME]!;
    single.bucket = this.#counter.bucketOf(single.timeMs, place);
    single.values = this.#rows;
    single.at = slot * this.#width + this.#series[place]!.at;
    return single;
  }

  #pagesOf(group: number, place: number): Map<number, Rows> {
    const { pages, lists } = this.#series[place]!.groups;
    pages[group] ??= [];
    let bySpan = pages[group][place];
    if (bySpan === undefined) {
      bySpan = new Map();
      pages[group][place] = bySpan;
      for (let slot = lists.firstOf(group); slot !== END; slot = lists.after(slot)) this.#addTo(bySpan, slot, place);
    }
    return bySpan;
  }

  #addTo(bySpan: Map<number, Rows>, slot: number, place: number): void {
    if (!this.#counts(slot, place)) return;
    const single = this.#singleAt(slot, place);
    const span = spanOf(single.bucket);
    if (!bySpan.has(span)) bySpan.set(span, new Rows());
    addToPage(bySpan.get(span)!, this.#counter.series[place]!, single);
  }

  #deleteOldest(count: number, beforeMs: number, isPending?: (id: Uint8Array) => boolean): void {
    for (let slot = this.#order.firstOf(ALL), left = count; slot !== END && left > 0; left--) {
      if (this.#rows[slot * this.#width + SEEN]! >= beforeMs) return;
      const next = this.#order.after(slot);
      if (!isPending?.(this.#idAt(slot))) this.delete(slot);
      slot = next;
    }
  }
}

/** Adds the pages that may have the buckets `first` … `last`. A window that leaves out a long stop covers very many spans. */
function addSpans(bySpan: ReadonlyMap<number, Rows>, first: number, last: number, rows: Rows): void {
  if (bySpan.size <= spanOf(last) - spanOf(first)) for (const page of bySpan.values()) rows.append(page);
  else for (let span = spanOf(first); span <= spanOf(last); span++) rows.append(bySpan.get(span) ?? NO_PAGE);
}
