/** A list of final decisions that outlives the nodes that it comes from, and one node that lies. It runs in a browser too. */

import { isPqError, PqError } from '../../common/errors.ts';
import { parseCursor } from '../../protocol/cursor.ts';
import type { FinalOutcome } from '../outcome.ts';
import { type DecisionSource, isTemporary, proved } from './decision-source.ts';
import type { ReadingParts } from './decision-stream.ts';
import type { ListOptions } from './decisions.ts';
import { Listing } from './listing.ts';
import { TRY_MS } from './overload.ts';
import { backOff, REAL_CLOCK } from './reader-clock.ts';
import { BEHIND_MS, unconfirmed, Witness } from './witness.ts';

/** With a witness, the next node takes its turn after so many pages without a decision. */
const PAGES_PER_TURN = 20;
/** All nodes may fail so many times between two decisions. */
const MAX_FAILED_ROUNDS = 12;

/**
 * The decisions of one source after another. With witnesses, the list ends only when two nodes have no more. Throws when all sources
 * have failed for good, or for {@link TRY_MS}.
 */
export async function* listNodes(
  sources: readonly DecisionSource[],
  { after, signal, onWarning }: ListOptions,
  { witnesses = [], clock = REAL_CLOCK }: ReadingParts = {},
): AsyncGenerator<FinalOutcome, void> {
  if (after !== undefined) parseCursor(after);
  const direction = after === undefined ? 'before' : 'after';
  const onFailed = ({ message }: PqError): void => onWarning?.(message);
  const parts = { sources: witnesses, direction, clock, signal, waits: false, onFailed, onWarning } as const;
  const witness = witnesses.length > 1 ? new Witness(parts) : undefined;
  const listings = new Map<DecisionSource, Listing>();
  const failures = new Map<DecisionSource, PqError>();
  /** The first node that had no more decisions. */
  let ended: DecisionSource | undefined;
  let [cursor, answeredMs, rounds] = [after, clock.now(), 0];

  /** The decisions of one node's turn. Returns true if the node has no more. */
  async function* turnOf(source: DecisionSource): AsyncGenerator<FinalOutcome, boolean> {
    for (let pages = 0; witness === undefined || pages <= PAGES_PER_TURN;) {
      signal?.throwIfAborted();
      const listing = listings.get(source) ?? new Listing(source, direction, true);
      listings.set(source, listing);
      const [row] = listing.pass(cursor).rows;
      if (row === undefined && !listing.hasMore) return endOf(source, listing, ended !== undefined);
      if (row === undefined) {
        await readPage(listing, ended !== undefined, onWarning);
        pages += 1;
        answeredMs = clock.now();
        continue;
      }
      const outcome = await proved(source, row);
      const missed = await witness?.missedBefore(source, cursor, outcome, row.kind);
      if (cursor === undefined && witness !== undefined) {
        // Each node began with its own newest decision. From now on, a node must have reached this one.
        listings.clear();
        witness.reset();
      }
      cursor = (missed ?? outcome).cursor;
      yield missed ?? outcome;
      [pages, answeredMs, rounds] = [0, clock.now(), 0];
      failures.clear();
      if (missed !== undefined) break;
    }
    return false;
  }

  for (let turn = 0; ; turn++) {
    const source = sources[turn % sources.length]!;
    if (source === ended) continue;
    try {
      failures.delete(source);
      const hasEnded = yield* turnOf(source);
      if (!hasEnded) continue;
      if (witness === undefined || ended !== undefined) return;
      ended = source;
      failures.clear();
    } catch (error) {
      signal?.throwIfAborted();
      if (!isPqError(error)) throw error;
      failures.set(source, error);
      if (!isTemporary(error)) listings.delete(source);
    }
    const errors = [...failures.values()];
    const isConfirming = ended !== undefined;
    if (errors.length < sources.length - Number(isConfirming)) continue;
    if (rounds >= MAX_FAILED_ROUNDS || !mayRetry(errors, isConfirming, clock.now() - answeredMs))
      return onFailed(giveUp(errors, isConfirming));
    failures.clear();
    await backOff(clock, rounds++, signal);
  }
}

/** `isConfirming`: another node has no more decisions, and this one is asked whether that is true. */
async function readPage(listing: Listing, isConfirming: boolean, onWarning: ListOptions['onWarning']): Promise<void> {
  await listing.read();
  if (listing.warning && !isConfirming) onWarning?.(listing.warning);
}

/** A node with a warning cannot confirm the end, but the next one may. Throws `NODE_BEHIND`. */
function endOf({ name }: DecisionSource, { warning }: Listing, isConfirming: boolean): true {
  if (isConfirming && warning) throw new PqError('NODE_BEHIND', `${name}: ${warning}`);
  return true;
}

/** `errors`: one of each node that is still asked. `silentMs`: the time since the last answer. */
function mayRetry(errors: readonly PqError[], isConfirming: boolean, silentMs: number): boolean {
  if (isConfirming) return silentMs < BEHIND_MS && errors.some(({ code }) => code === 'NODE_STARTING');
  return silentMs < TRY_MS && errors.some(isTemporary);
}

/** Returns a warning if only the confirmation of the end is missing. Otherwise the list is incomplete, so it throws. */
function giveUp(errors: PqError[], isConfirming: boolean): PqError {
  if (isConfirming) return unconfirmed(errors, true);
  throw errors.find((error) => !isTemporary(error)) ?? errors.at(-1);
}
