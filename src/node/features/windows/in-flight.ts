/** Records that this node has seen in a block, and not yet read from the archive. They count at once, but only in memory. */
import type { ProposalData } from '../../../agent/proposals.ts';
import type { Page } from '../../../agent/windows/buckets.ts';
import type { Counter, FurtherGroup, FurtherRecords, Placed } from '../../../agent/windows/counter.ts';
import type { WindowValue } from '../../../agent/windows/window-values.ts';

/** With more, the oldest ones count only from their decision on. */
const MAX_RECORDS = 20_000;
/** A record that is not decided by then was in a block that is never ordered. Milliseconds. */
const MAX_AGE_MS = 60_000;
/** A group with more records keeps their buckets. For fewer, it is quicker to add them up again. */
const FEW_RECORDS = 8;

export interface Sighting {
  /** See `identityOf`. */
  readonly identity: string;
  /** The id of its first proposal, as a text. */
  readonly id: string;
  /** Other windows need it after a reload. */
  readonly data: ProposalData['data'];
  readonly record: Placed;
  /** The values of its windows when it was first seen. */
  readonly values: readonly WindowValue[];
  readonly seenMs: number;
  /** True if the archive had no earlier attempt of it then. */
  readonly isFirst: boolean;
}

/** The records with one value of `by`. */
interface Group {
  /** It may still have some that have left, while `hasLeft` is true. */
  sightings: Sighting[];
  count: number;
  hasLeft: boolean;
  /** For the place of a series, their pages by span. A sum cannot be taken back exactly, so they are made again after a record has left. */
  pages: Map<number, Page>[] | undefined;
}

export class InFlight implements FurtherRecords {
  readonly #counter: Counter;
  readonly #byIdentity = new Map<string, Sighting>();
  readonly #byId = new Map<string, Sighting>();
  readonly #groups = new Map<string, Group>();

  constructor(counter: Counter) {
    this.#counter = counter;
  }

  withIdentity(identity: string): Sighting | undefined {
    return this.#byIdentity.get(identity);
  }

  /** The oldest first. */
  all(): Iterable<Sighting> {
    return this.#byIdentity.values();
  }

  withId(id: string): Sighting | undefined {
    return this.#byId.get(id);
  }

  add(seen: Sighting): void {
    this.#byIdentity.set(seen.identity, seen);
    this.#byId.set(seen.id, seen);
    for (const name of groupsOf(seen)) {
      const group = this.#groups.get(name);
      if (group === undefined)
        this.#groups.set(name, { sightings: [seen], count: 1, hasLeft: false, pages: undefined });
      else {
        group.sightings.push(seen);
        group.count++;
        group.pages?.forEach((pages, place) => {
          this.#addTo(pages, seen.record, place);
        });
      }
    }
    if (this.#byIdentity.size > MAX_RECORDS) this.#deleteOldest(MAX_RECORDS / 10, Number.POSITIVE_INFINITY);
  }

  delete(identity: string): void {
    const seen = this.#byIdentity.get(identity);
    if (seen === undefined) return;
    this.#byIdentity.delete(identity);
    this.#byId.delete(seen.id);
    for (const name of groupsOf(seen)) {
      const group = this.#groups.get(name)!;
      group.hasLeft = true;
      group.pages = undefined;
      if (--group.count === 0) this.#groups.delete(name);
    }
  }

  /** `nowMs`: by the clock of {@link Sighting.seenMs}. `isPending`: true for the id of a record that this node still owes a decision. */
  expire(nowMs: number, isPending?: (id: Uint8Array) => boolean): void {
    this.#deleteOldest(Number.POSITIVE_INFINITY, nowMs - MAX_AGE_MS, isPending);
  }

  of(name: string): FurtherGroup | undefined {
    const group = this.#groups.get(name);
    if (group === undefined) return undefined;
    if (group.hasLeft) group.sightings = group.sightings.filter((seen) => this.#byId.get(seen.id) === seen);
    group.hasLeft = false;
    if (group.count <= FEW_RECORDS) return { records: group.sightings.map(({ record }) => record) };
    return { pagesOf: (place) => this.#pagesOf(group, place) };
  }

  #pagesOf(group: Group, place: number): Map<number, Page> {
    group.pages ??= [];
    let bySpan = group.pages[place];
    if (bySpan === undefined) {
      bySpan = new Map();
      group.pages[place] = bySpan;
      for (const { record } of group.sightings) this.#addTo(bySpan, record, place);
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
    for (const { identity, id, seenMs } of this.#byIdentity.values().take(count)) {
      if (seenMs >= beforeMs) return;
      if (!isPending?.(Buffer.from(id, 'latin1'))) this.delete(identity);
    }
  }
}

/** Series with the same `by` share a group. */
function groupsOf({ record: { groups } }: Sighting): string[] {
  return groups.filter((name, place): name is string => name !== undefined && groups.indexOf(name) === place);
}
