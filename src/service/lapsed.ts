/** Answers for the accepted proposals that expired outside any commit. No other node knows them. */

import { MAX_PAGE_SIZE } from '../client/limits.ts';
import { NO_COMMIT } from '../client/messages.ts';
import type { LapsedPage } from '../client/outcome.ts';
import { isPqError, PqError } from '../common/errors.ts';
import type { Owners } from '../member/owners/owners.ts';
import type { Visibility } from '../member/owners/visibility.ts';
import type { Admission } from '../node/admission/admission.ts';
import type { ArchiveReader } from '../node/archive/reader.ts';
import type { Clock } from '../node/clock.ts';
import type { Freshness } from '../node/freshness.ts';
import type { Decisions } from '../node/notifications/decisions.ts';
import { storedCommitMs } from '../node/time/kept-time.ts';
import { BEGINNING } from '../protocol/cursor.ts';
import type { ProposalId } from '../protocol/types.ts';
import type { Store } from '../store/store.ts';
import type { Lookup } from './lookup.ts';
import type { Outcomes } from './outcomes.ts';
import type { WaitingCalls } from './waiting-calls.ts';

/** A cursor has a place for each member that it has been to, such as `alice:17/bob:4`. */
const PLACE = /^([^:]*):(\d{1,16})$/;
const MAX_CURSOR_LENGTH = 2048;
/** Least time between two searches for orphans after new commits, in milliseconds. */
const SEARCH_EVERY_MS = 1000;
const CERTIFICATE_WAIT_MS = 1000;

export interface LapsedParts {
  readonly clock: Clock;
  readonly store: Pick<Store, 'owners' | 'sync' | 'commit'>;
  readonly archive: ArchiveReader;
  readonly owners: Owners;
  readonly admission: Pick<Admission, 'isPending'>;
  readonly decisions: Pick<Decisions, 'find' | 'lapsed'>;
  readonly freshness: Freshness;
  readonly lookup: Lookup;
  readonly outcomes: Outcomes;
  readonly waiting: Pick<WaitingCalls, 'until'>;
  /** The agreed limit for the expiry of proposals at a time, in milliseconds. */
  readonly maxExpiryAt: (timeMs: number) => number;
  /** This member's name. Undefined outside the committee. */
  readonly name: () => string | undefined;
}

interface ListOptions {
  readonly timeout?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly visibility?: Visibility | undefined;
}

/**
 * The consensus reports most lapses. It cannot report that of an orphan: an accepted proposal that it no longer has, after a snapshot, new
 * keys or a restore. An orphan has lapsed once the archive is whole beyond its latest possible expiry, and has no decision on it.
 */
export class LapsedService {
  readonly #parts: LapsedParts;
  #searchedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LapsedParts) {
    this.#parts = parts;
    parts.archive.onFinal(() => {
      if (parts.clock.now() >= this.#searchedMs + SEARCH_EVERY_MS) this.#settleOrphans();
    });
  }

  /** Gives orphans their answers. In an idle network, this needs a new commit. */
  async catchUp(): Promise<void> {
    const { owners, clock, freshness, waiting, maxExpiryAt } = this.#parts;
    const due = owners
      .recoveredSubmits()
      .map(({ takenMs }) => takenMs + maxExpiryAt(takenMs))
      .findLast((endMs) => endMs < clock.systemMs());
    if (due === undefined) return;
    if (freshness.hasQuorum) {
      await freshness.catchUp(due);
      await waiting.until(() => this.#finalMs > due, CERTIFICATE_WAIT_MS);
    }
    this.#settleOrphans();
  }

  /** One page, the oldest first. Throws `CURSOR_INVALID`, `CURSOR_PRUNED`, and the codes of the archive. */
  async list(after: string, { timeout = 0, signal, visibility }: ListOptions = {}): Promise<LapsedPage> {
    const { store, lookup, outcomes, waiting, name } = this.#parts;
    const table = store.owners.lapsed;
    const [places, member] = [placesIn(after), encodeURIComponent(name() ?? '')];
    const from = places.get(member) ?? table.removedUpTo;
    const cursorAt = (number: number): string =>
      [...places.set(member, number)].map((each) => each.join(':')).join('/');
    await this.catchUp();
    await waiting.until(() => table.after(from, 1).length > 0, timeout, signal);
    if (from < table.removedUpTo) {
      const oldest = cursorAt(table.removedUpTo);
      const message = `This node no longer keeps the next lapsed proposals: ask for your open ids, and continue after ${oldest}.`;
      throw new PqError('CURSOR_PRUNED', message, { oldest });
    }
    const entries = table.after(from, MAX_PAGE_SIZE);
    const listed = entries.flatMap(({ id, number, timeMs }) => {
      const found = lookup.byId(id as ProposalId, visibility);
      // The decision of a commit replaces a lapse.
      if (found.state === 'unknown' || (found.state === 'decided' && found.commit !== NO_COMMIT)) return [];
      return { ...outcomes.of(lookup.outsideArchive(found.id)), decidedMs: timeMs, cursor: cursorAt(number) };
    });
    // After a crash, the numbers of entries that were not durable would be given again.
    if (entries.length > 0) await store.sync();
    return {
      outcomes: listed as LapsedPage['outcomes'],
      cursor: cursorAt(entries.at(-1)?.number ?? from),
      hasMore: entries.length === MAX_PAGE_SIZE,
    };
  }

  get #finalMs(): number {
    return storedCommitMs(this.#parts.store, this.#parts.archive.finalCommit);
  }

  #settleOrphans(): void {
    const { owners, archive, admission, decisions, freshness, clock, maxExpiryAt } = this.#parts;
    this.#searchedMs = clock.now();
    const submits = owners.recoveredSubmits();
    if (submits.length === 0 || !archive.isSettled) return;
    const nowMs = this.#finalMs;
    try {
      freshness.require('this decision was made');
      owners.catchUp();
      for (const { takenMs, ids } of submits) {
        const spanMs = maxExpiryAt(takenMs);
        if (nowMs <= takenMs + spanMs) continue;
        const isKept = archive.isCompleteSince(takenMs - spanMs) && archive.keepsAllSince(takenMs - spanMs);
        for (const id of ids().filter((each) => !admission.isPending(each))) {
          if (isKept && decisions.find(id) === undefined) {
            owners.lapsed(id);
            decisions.lapsed(id as ProposalId);
          } else owners.forget(id);
        }
      }
    } catch (error) {
      if (!isPqError(error, 'NODE_STARTING') && !isPqError(error, 'ARCHIVE_DAMAGED')) throw error;
    }
  }
}

function placesIn(cursor: string): Map<string, number> {
  if (cursor === '' || cursor === BEGINNING) return new Map();
  const places = cursor.length > MAX_CURSOR_LENGTH ? [null] : cursor.split('/').map((place) => PLACE.exec(place));
  if (places.every((place) => place !== null)) return new Map(places.map(([, name, at]) => [name!, Number(at)]));
  throw new PqError(
    'CURSOR_INVALID',
    'Give the cursor of a lapsed proposal, or none. Cursors of decisions do not fit.',
  );
}
