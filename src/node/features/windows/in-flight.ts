/** Records that this node has seen in a block, and not yet read from the archive. They count at once, but only in memory. */
import type { ReadRecord } from '../../../agent/records/reader.ts';
import type { Page } from '../../../agent/windows/buckets.ts';
import type { Counter, FurtherGroup, FurtherRecords, Placed } from '../../../agent/windows/counter.ts';
import type { WindowValue } from '../../../agent/windows/window-values.ts';
import { textIn } from '../../../app/record-format.ts';
import { equalBytes } from '../../../bytes.ts';
import type { Proposal } from '../../../protocol/types.ts';
import { textOf } from './counted-records.ts';

/** With more, the oldest ones count only from their decision on. */
const MAX_RECORDS = 20_000;
/** A record that is not decided by then was in a block that is never ordered. Milliseconds. */
const MAX_AGE_MS = 60_000;
/** A group with more records keeps their buckets. For fewer, it is quicker to add them up again. */
const FEW_RECORDS = 8;

export interface Sighting {
  /** The id of its first proposal, as a text. */
  readonly id: string;
  readonly proposal: Proposal;
  /** Other windows need it after a reload. */
  readonly item: ReadRecord;
  readonly record: Placed;
  /** The values of its windows when it was first seen. */
  readonly values: readonly WindowValue[];
  readonly seenMs: number;
  /** True if the archive had no earlier attempt of it then. */
  readonly isFirst: boolean;
}

/** A sighting with its name: the hash of its key, or its identity if it has no key or another record has that name. */
export interface Held {
  readonly name: string;
  readonly seen: Sighting;
  hasLeft: boolean;
}

/** The records with one value of `by`. */
interface Group {
  /** It may still have some that have left. */
  held: Held[];
  count: number;
  /** For the place of a series, their pages by span. A sum cannot be taken back exactly, so they are made again after a record has left. */
  pages: Map<number, Page>[] | undefined;
}

export class InFlight implements FurtherRecords {
  readonly #counter: Counter;
  readonly #identityOf: (proposal: Proposal) => string;
  /** The places of the first series with each `by`. Series with the same `by` share a group. */
  readonly #groupPlaces: readonly number[];
  readonly #byName = new Map<string, Held>();
  readonly #byId = new Map<string, Held>();
  readonly #groups = new Map<string, Group>();
  /** The records with a key that are named by their identity. */
  #rivals = 0;

  constructor(counter: Counter, identityOf: (proposal: Proposal) => string) {
    this.#counter = counter;
    this.#identityOf = identityOf;
    this.#groupPlaces = counter.sources.groupPlaces;
  }

  /** The name that the record of a proposal has here, or would get. Most records with a key need no hash of their text for it. */
  nameOf(proposal: Proposal): string {
    if (proposal.sender.length === 0) return this.#identityOf(proposal);
    const key = textOf(proposal.sender);
    const holder = this.#byName.get(key)?.seen.proposal;
    if (holder === undefined ? this.#rivals === 0 : equalBytes(textIn(holder), textIn(proposal))) return key;
    const identity = this.#identityOf(proposal);
    return holder !== undefined || this.#byName.has(identity) ? identity : key;
  }

  withName(name: string): Held | undefined {
    return this.#byName.get(name);
  }

  withId(id: string): Held | undefined {
    return this.#byId.get(id);
  }

  /** The oldest first. */
  all(): Iterable<Held> {
    return this.#byName.values();
  }

  add(name: string, seen: Sighting): void {
    const held = { name, seen, hasLeft: false };
    this.#byName.set(name, held);
    this.#byId.set(seen.id, held);
    if (isRival(held)) this.#rivals++;
    for (const place of this.#groupPlaces) {
      const groupName = seen.record.groups[place];
      if (groupName === undefined) continue;
      const group = this.#groups.get(groupName);
      if (group === undefined) this.#groups.set(groupName, { held: [held], count: 1, pages: undefined });
      else this.#join(group, held);
    }
    if (this.#byName.size > MAX_RECORDS) this.#deleteOldest(MAX_RECORDS / 10, Number.POSITIVE_INFINITY);
  }

  delete(held: Held | undefined): void {
    if (held === undefined) return;
    held.hasLeft = true;
    this.#byName.delete(held.name);
    this.#byId.delete(held.seen.id);
    if (isRival(held)) this.#rivals--;
    for (const place of this.#groupPlaces) {
      const groupName = held.seen.record.groups[place];
      if (groupName === undefined) continue;
      const group = this.#groups.get(groupName)!;
      group.pages = undefined;
      if (--group.count === 0) this.#groups.delete(groupName);
    }
  }

  /** `nowMs`: by the clock of {@link Sighting.seenMs}. `isPending`: true for the id of a record that this node still owes a decision. */
  expire(nowMs: number, isPending?: (id: Uint8Array) => boolean): void {
    this.#deleteOldest(Number.POSITIVE_INFINITY, nowMs - MAX_AGE_MS, isPending);
  }

  of(name: string): FurtherGroup | undefined {
    const group = this.#groups.get(name);
    if (group === undefined) return undefined;
    if (group.held.length > group.count) group.held = group.held.filter(({ hasLeft }) => !hasLeft);
    if (group.count > FEW_RECORDS) return { pagesOf: (place) => this.#pagesOf(group, place) };
    return { records: group.held.map(({ seen }) => seen.record) };
  }

  /** As {@link of}, always as pages. A record that is among them can then be recognised as counted. */
  pagesOf(name: string): FurtherGroup | undefined {
    return this.of(name) && { pagesOf: (place) => this.#pagesOf(this.#groups.get(name)!, place) };
  }

  #join(group: Group, held: Held): void {
    group.held.push(held);
    group.count++;
    group.pages?.forEach((pages, place) => {
      this.#addTo(pages, held.seen.record, place);
    });
  }

  #pagesOf(group: Group, place: number): Map<number, Page> {
    group.pages ??= [];
    let bySpan = group.pages[place];
    if (bySpan === undefined) {
      bySpan = new Map();
      group.pages[place] = bySpan;
      for (const { seen } of group.held) this.#addTo(bySpan, seen.record, place);
    }
    return bySpan;
  }

  #addTo(bySpan: Map<number, Page>, record: Placed, place: number): void {
    if (!this.#counter.counts(record, place)) return;
    const span = this.#counter.spanOf(record, place);
    const page = bySpan.get(span) ?? [];
    if (page.length === 0) bySpan.set(span, page);
    this.#counter.addTo(page, record, place);
  }

  #deleteOldest(count: number, beforeMs: number, isPending?: (id: Uint8Array) => boolean): void {
    for (const held of this.#byName.values().take(count)) {
      if (held.seen.seenMs >= beforeMs) return;
      if (!isPending?.(Buffer.from(held.seen.id, 'latin1'))) this.delete(held);
    }
  }
}

function isRival({ name, seen: { proposal } }: Held): boolean {
  return proposal.sender.length > 0 && name.length !== proposal.sender.length;
}
