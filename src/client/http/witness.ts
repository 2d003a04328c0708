/**
 * No proof shows that a node has left nothing out. So a second node, the witness, lists the same range without proofs. The reader's cursor
 * moves only as far as both nodes have covered. If one of them is honest, no decision is lost.
 */

import { isPqError, PqError } from '../../common/errors.ts';
import { cursorBefore, parseCursor } from '../../protocol/cursor.ts';
import type { FinalOutcome } from '../outcome.ts';
import {
  cursorFrom,
  type DecisionSource,
  type Direction,
  isTemporary,
  proved,
  type Row,
  type StreamSource,
} from './decision-source.ts';
import { Listing } from './listing.ts';
import { backOff, type ReaderClock } from './reader-clock.ts';

// All times are in milliseconds.
/** A witness that is behind is asked again for this time. */
export const BEHIND_MS = 3000;
/** A witness may send empty pages for this time before it confirms a decision. */
const CONFIRM_MS = 30_000;
/** A witness is read for this time while no decision waits for it. */
const LOOK_MS = 1000;
/** A witness is replaced if it has confirmed no decision for this time. It may be cut off, and see none. */
const TURN_MS = 60_000;
/** When all witnesses have failed, they rest for a multiple of the time that this took, and at least the given time. */
const REST_FACTOR = 5;
const MIN_REST_MS = 1000;
/** A heartbeat counts without a witness only after this time. A short outage must not let a liar move the cursor far ahead. */
export const OUTAGE_MS = 600_000;
/** The first node must send so many of the witness's rows between two calls of {@link Witness.isAhead}. */
const OWED_ROWS = 100;

export interface WitnessParts {
  /** Two or more different nodes. */
  readonly sources: readonly DecisionSource[];
  readonly direction: Direction;
  readonly clock: ReaderClock;
  readonly signal: AbortSignal | undefined;
  /** True if a decision waits while all witnesses are down. Otherwise it is handed on unconfirmed. */
  readonly waits: boolean;
  /** Is told whenever all witnesses have failed. */
  readonly onFailed: (error: PqError) => void;
  readonly onWarning: ((message: string) => void) | undefined;
}

/** The failure of all witnesses of one first node. */
interface Outage {
  readonly first: StreamSource;
  readonly sinceMs: number;
  readonly restUntilMs: number;
  /** True if the reader goes on without a witness. */
  readonly goesOn: boolean;
}

/** In all methods, `first` is the node that the reader takes its decisions from, and `cursor` is how far the reader has come. */
export class Witness {
  readonly #parts: WitnessParts;
  readonly #listings = new Map<DecisionSource, Listing>();
  /** The source that is asked first, and since when it has confirmed no decision. */
  #turn = 0;
  #idleSinceMs: number;
  #outage: Outage | undefined;
  #owed: { readonly first: StreamSource; readonly listing: Listing; readonly row: Row } | undefined;

  constructor(parts: WitnessParts) {
    this.#parts = parts;
    this.#idleSinceMs = parts.clock.now();
  }

  /**
   * The cursor of a stream that begins now: the second highest that the nodes name. One liar cannot move it beyond the honest nodes. Throws
   * if all nodes refuse for good.
   */
  async start(): Promise<string> {
    const { sources, clock, signal, onFailed } = this.#parts;
    const named = new Map<DecisionSource, string>();
    for (let round = 0; ; round++) {
      const errors: PqError[] = [];
      const ask = async (source: DecisionSource): Promise<void> => {
        try {
          if (!named.has(source)) named.set(source, cursorFrom(source, await source.newest()));
        } catch (error) {
          errors.push(this.#nodeError(error));
        }
      };
      await Promise.all(sources.map(ask));
      const [highest, second] = [...named.values()].sort().reverse();
      if (second !== undefined) return second;
      if (highest === undefined && !errors.some(isTemporary)) throw errors[0];
      onFailed(highest === undefined ? errors[0]! : unconfirmed(errors, this.#goesOnAfter(errors)));
      if (highest !== undefined && this.#goesOnAfter(errors)) return highest;
      await backOff(clock, round, signal);
    }
  }

  /**
   * The first decision that `first` has passed over on its way to the proved row `sent`, or the row that it should have sent in that place.
   * Undefined if none is known.
   */
  async missedBefore(
    first: StreamSource,
    cursor: string | undefined,
    sent: FinalOutcome,
    saidKind: string | undefined,
  ): Promise<FinalOutcome | undefined> {
    const { clock, signal } = this.#parts;
    const target = sent.cursor;
    const isDoubtful = !saidKind || sent.unchecked?.includes('kind') === true;
    if (this.#isResting(first) && this.#outage?.goesOn) return undefined;
    for (let round = 0; ; round++) {
      const found = await this.#ask(first, cursor, async (listing) => {
        await this.#reach(listing, target);
        const [row] = listing.rows;
        const isPassed = row !== undefined && listing.isBeyond(target, row.cursor);
        // Without its kind, a row can hide its record, or show a ruling in place of the ruled record.
        const isOther = row?.cursor === target && (row.id !== sent.id || (row.kind !== undefined && isDoubtful));
        const other = isPassed || (isOther && sent.kind === undefined) ? await fetched(listing.source, row) : undefined;
        const missed = isPassed || (other && isFuller(other)) ? other : undefined;
        this.#idleSinceMs = clock.now();
        return { missed };
      });
      if (found !== undefined || this.#outage?.goesOn) return found?.missed;
      await backOff(clock, round, signal);
    }
  }

  /** Checks the cursor of a heartbeat, and does not wait. Returns how far it holds, or the first decision that it has passed over. */
  async confirm(first: StreamSource, cursor: string, claimed: string): Promise<string | FinalOutcome> {
    const check = async (listing: Listing): Promise<string | FinalOutcome> => {
      if (!listing.covers(claimed)) await this.#look(listing, claimed);
      const [row] = listing.rows;
      if (row !== undefined && row.cursor <= claimed) return fetched(listing.source, row);
      return listing.covers(claimed) ? claimed : listing.covered!;
    };
    const found = this.#isResting(first) ? undefined : await this.#ask(first, cursor, check);
    if (found !== undefined) return found;
    const { goesOn, sinceMs } = this.#outage!;
    return goesOn && this.#parts.clock.now() - sinceMs >= OUTAGE_MS ? claimed : cursor;
  }

  /** True if the witness had a decision at the previous call that `first` has still not sent, and can prove it. */
  async isAhead(first: StreamSource, cursor: string): Promise<boolean> {
    if (this.#isResting(first)) return false;
    const owed = this.#owed;
    this.#owed = undefined;
    if (this.#parts.clock.now() - this.#idleSinceMs >= TURN_MS && owed === undefined) this.#replace();
    const isAhead = await this.#ask(first, cursor, async (listing) => {
      if (owed?.first === first && owed.listing === listing && owed.row.cursor > cursor) {
        await fetched(listing.source, owed.row);
        return true;
      }
      await this.#look(listing);
      const row = listing.rows.slice(0, OWED_ROWS).at(-1);
      this.#owed = row && { first, listing, row };
      return false;
    });
    return isAhead === true;
  }

  /** Forgets all pages. */
  reset(): void {
    this.#listings.clear();
  }

  /** Asks one witness after the other. Returns undefined if all have failed. */
  async #ask<Result>(
    first: StreamSource,
    cursor: string | undefined,
    question: (listing: Listing) => Promise<Result>,
  ): Promise<Result | undefined> {
    const { sources, direction, clock, onFailed } = this.#parts;
    const startedMs = clock.now();
    const errors: PqError[] = [];
    for (let tries = 0; tries < sources.length; tries++, this.#replace()) {
      const source = sources[this.#turn]!;
      if (source === first) continue;
      const listing = this.#listings.get(source) ?? new Listing(source, direction, false);
      this.#listings.set(source, listing);
      try {
        const result = await question(listing.pass(cursor));
        this.#outage = undefined;
        return result;
      } catch (error) {
        errors.push(this.#nodeError(error));
        // A long search without a match continues where it stopped.
        if (listing.rows.length > 0 || !isTemporary(errors.at(-1)!)) this.#listings.delete(source);
      }
    }
    const [nowMs, goesOn] = [clock.now(), this.#goesOnAfter(errors)];
    const sinceMs = this.#outage?.first === first ? this.#outage.sinceMs : nowMs;
    const restUntilMs = nowMs + Math.max(MIN_REST_MS, REST_FACTOR * (nowMs - startedMs));
    this.#outage = { first, sinceMs, restUntilMs, goesOn };
    onFailed(unconfirmed(errors, goesOn));
    return undefined;
  }

  /** Reads until the listing has a row or covers `target`. Throws `NODE_BEHIND` if that takes too long. */
  async #reach(listing: Listing, target: string): Promise<void> {
    const { clock, signal } = this.#parts;
    const startedMs = clock.now();
    let behindSinceMs: number | undefined;
    for (let pauses = 0; listing.rows.length === 0 && !listing.covers(target);) {
      const isBehind = behindSinceMs !== undefined && clock.now() - behindSinceMs >= BEHIND_MS;
      if (isBehind || clock.now() - startedMs >= CONFIRM_MS) {
        const message = `${listing.source.name} has not reached the decision at ${target}.`;
        throw new PqError('NODE_BEHIND', message);
      }
      if (behindSinceMs !== undefined) await backOff(clock, pauses++, signal);
      try {
        await this.#read(listing);
        if (listing.hasMore) continue;
      } catch (error) {
        // A node answers so if a list of older decisions begins beyond its newest one.
        if (!isPqError(error, 'NODE_STARTING')) throw error;
      }
      behindSinceMs ??= clock.now();
    }
  }

  /** Reads for a short time, until the listing has a row, covers `target` or ends. */
  async #look(listing: Listing, target?: string): Promise<void> {
    const { clock } = this.#parts;
    for (const untilMs = clock.now() + LOOK_MS; listing.rows.length === 0 && clock.now() < untilMs;) {
      await this.#read(listing);
      if (!listing.hasMore || (target !== undefined && listing.covers(target))) return;
    }
  }

  /** A list without a cursor does not fail at deleted decisions. Only its warning says that the witness cannot confirm them. */
  async #read(listing: Listing): Promise<void> {
    const isWithoutCursor = listing.covered === undefined || parseCursor(listing.covered).commit === 0;
    await listing.read();
    if (isWithoutCursor && listing.warning) this.#parts.onWarning?.(`${listing.source.name}: ${listing.warning}`);
  }

  #replace(): void {
    this.#turn = (this.#turn + 1) % this.#parts.sources.length;
    this.#idleSinceMs = this.#parts.clock.now();
  }

  #isResting(first: StreamSource): boolean {
    return this.#outage?.first === first && this.#parts.clock.now() < this.#outage.restUntilMs;
  }

  #goesOnAfter(errors: readonly PqError[]): boolean {
    return !this.#parts.waits || !errors.some(isTemporary);
  }

  /** Throws any error that is not the failure of a node. */
  #nodeError(error: unknown): PqError {
    this.#parts.signal?.throwIfAborted();
    if (!isPqError(error)) throw error;
    return error;
  }
}

/** True if a proved row has a kind, or is the answer of a ruling. It then replaces a row that has no kind. */
function isFuller({ kind, cursor, commit }: FinalOutcome): boolean {
  return kind !== undefined || parseCursor(cursor).commit !== commit;
}

/** A row that a witness has listed, with its proof checked. It is asked for by its cursor, because two rows may have one id. */
async function fetched(source: DecisionSource, { cursor }: Row): Promise<FinalOutcome> {
  const { rows } = await source.page({ direction: 'after', from: cursorBefore(cursor), size: 1, isDetailed: true });
  if (rows[0]?.cursor === cursor) return proved(source, rows[0]);
  throw new PqError('PROOF_MISMATCH', `${source.name} has listed a decision that it does not have: use another node.`);
}

/** The error that says why no second node has confirmed that the first one left nothing out. */
export function unconfirmed(errors: readonly PqError[], goesOn: boolean): PqError {
  const effect = goesOn ? 'Decisions may be missing' : 'The stream has to wait';
  const causes = errors.map(({ code, message }) => `${code}: ${message}`).join(' ');
  const message = `${effect}, because no second node confirms that none was left out: check the other nodes. ${causes}`;
  return new PqError('DECISIONS_UNCONFIRMED', message, { waits: !goesOn, codes: errors.map(({ code }) => code) });
}
