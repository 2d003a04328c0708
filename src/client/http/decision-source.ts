/** One node as `follow` and `list` see it. They use no socket and no real time themselves, so a simulator can run them. */

import { PqError } from '../../common/errors.ts';
import { parseCursor } from '../../protocol/cursor.ts';
import type { Heartbeat } from '../events.ts';
import type { FinalOutcome } from '../outcome.ts';

/** Codes after which the same node may deliver later. `API_ANSWER` may be the page of a proxy that has lost its route to the node. */
const TEMPORARY =
  /^(?:API_UNREACHABLE|API_ANSWER|NODE_|RATE_LIMITED|CLOCK_SKEW|HISTORY_|SIGNER_|OWN_|ARCHIVE_DAMAGED|PROOF_NONE)/;

/** A decision as a node has sent it. Nothing in it is checked yet. */
export interface Row {
  readonly cursor: string;
  readonly id?: string;
  readonly kind?: string;
}

export type SourceEvent = { readonly type: 'decision'; readonly outcome: Row } | Heartbeat;

/** The oldest decision comes first with `after`, and the newest with `before`. */
export type Direction = 'after' | 'before';

export interface PageRequest {
  readonly direction: Direction;
  /** The page begins beyond this cursor. Only `before` may have none, and then begins with the newest decision. */
  readonly from: string | undefined;
  readonly size: number;
  /** True if the rows will be given to {@link StreamSource.prove}. Otherwise only their cursors are read. */
  readonly isDetailed: boolean;
}

export interface RowPage {
  readonly rows: readonly Row[];
  readonly hasMore: boolean;
  /** The node says that it has left out no matching decision up to here. */
  readonly cursor?: string | undefined;
  readonly warning?: string | undefined;
}

/** The decisions of one node that match the caller's filter. Every promise must settle in bounded time, and fail with a `PqError`. */
export interface StreamSource {
  /** For messages, such as the URL. */
  readonly name: string;
  /** Opens the stream, which ends only with an error or with `signal`. Without a cursor, it begins with the next decision. */
  open(after: string | undefined, signal: AbortSignal): AsyncIterable<SourceEvent>;
  /** Checks a row of this source against its proof and the filter. */
  prove(row: Row): Promise<FinalOutcome>;
}

/** A source that can also list, and so be a witness. */
export interface DecisionSource extends StreamSource {
  page(request: PageRequest): Promise<RowPage>;
  /** The cursor of the node's newest decision, whatever the filter is; `'0'` if it has none. */
  newest(): Promise<string>;
}

export function isTemporary({ code }: PqError): boolean {
  return TEMPORARY.test(code);
}

/** The outcome of a row. Throws `PROOF_MISMATCH` unless it has the row's cursor. */
export async function proved(source: StreamSource, row: Row): Promise<FinalOutcome> {
  const outcome = await source.prove(row);
  if (outcome.cursor !== row.cursor) throw outOfOrder(source);
  return outcome;
}

/** A cursor that a node has sent. Throws `PROOF_MISMATCH` if it is none. */
export function cursorFrom(source: StreamSource, said: string): string {
  try {
    parseCursor(said);
    return said;
  } catch (cause) {
    throw new PqError('PROOF_MISMATCH', `${source.name} has sent an invalid cursor: use another node.`, {}, cause);
  }
}

export function outOfOrder({ name }: StreamSource): PqError {
  return new PqError('PROOF_MISMATCH', `${name} has sent a decision twice, or out of order: use another node.`);
}
