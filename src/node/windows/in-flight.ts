/** Records that this node has seen in a block, and not yet read from the archive. They count at once, but only in memory. */
import type { ProposalData } from '../../agent/proposals.ts';
import type { Page } from '../../agent/windows/buckets.ts';
import type { Counter, Placed } from '../../agent/windows/counter.ts';
import type { WindowValue } from '../../agent/windows/window-values.ts';

/** With more, the oldest ones count only from their decision on. */
const MAX_RECORDS = 20_000;
/** A record that is not decided by then was in a block that is never ordered. Milliseconds. */
const MAX_AGE_MS = 60_000;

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
}

interface Entry extends Sighting {
  /** The key of its page in each series. */
  readonly keys: readonly (string | undefined)[];
}

interface PageOfEntries {
  readonly place: number;
  readonly entries: Entry[];
  count: number;
  /** Their buckets. A sum cannot be taken back exactly, so they are made again after an entry has left. */
  page: Page | undefined;
}

export class InFlight {
  readonly #counter: Counter;
  readonly #byIdentity = new Map<string, Entry>();
  readonly #byId = new Map<string, Entry>();
  readonly #pages = new Map<string, PageOfEntries>();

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

  add({ identity, id, data, record, values, seenMs }: Sighting): void {
    const keys = this.#counter.series.map((_, place) => this.#counter.keyOf(record, place));
    const entry = { identity, id, data, record, values, seenMs, keys };
    this.#byIdentity.set(identity, entry);
    this.#byId.set(id, entry);
    for (const [place, key] of keys.entries()) {
      if (key === undefined) continue;
      const shared = this.#pages.get(key);
      if (shared === undefined) this.#pages.set(key, { place, entries: [entry], count: 1, page: undefined });
      else {
        shared.entries.push(entry);
        shared.count++;
        if (shared.page !== undefined) this.#counter.addTo(shared.page, record, place);
      }
    }
    if (this.#byIdentity.size > MAX_RECORDS) this.#deleteOldest(MAX_RECORDS / 10, Number.POSITIVE_INFINITY);
  }

  delete(identity: string): void {
    const entry = this.#byIdentity.get(identity);
    if (entry === undefined) return;
    this.#byIdentity.delete(identity);
    this.#byId.delete(entry.id);
    for (const key of entry.keys) {
      const shared = key === undefined ? undefined : this.#pages.get(key);
      if (shared === undefined) continue;
      shared.page = undefined;
      if (--shared.count === 0) this.#pages.delete(key!);
    }
  }

  /** `nowMs`: by the clock of {@link Sighting.seenMs}. */
  expire(nowMs: number): void {
    this.#deleteOldest(Number.POSITIVE_INFINITY, nowMs - MAX_AGE_MS);
  }

  readonly pageAt = (key: string): Page | undefined => {
    const shared = this.#pages.get(key);
    if (shared === undefined || shared.page !== undefined) return shared?.page;
    const { entries, place } = shared;
    const page: Page = [];
    let kept = 0;
    for (const entry of entries) {
      if (this.#byId.get(entry.id) !== entry) continue;
      entries[kept++] = entry;
      this.#counter.addTo(page, entry.record, place);
    }
    entries.length = kept;
    shared.page = page;
    return page;
  };

  #deleteOldest(count: number, beforeMs: number): void {
    for (const { identity, seenMs } of this.#byIdentity.values().take(count)) {
      if (seenMs >= beforeMs) return;
      this.delete(identity);
    }
  }
}
