/** Submits records at a given rate and follows each to its certified decision. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '../client/client.ts';
import { type Certified, RefusedError } from '../client/followed-proposal.ts';
import { toHex } from '../common/bytes.ts';
import { isRetried } from '../common/codes.ts';
import { isPqError } from '../common/errors.ts';
import { loadKernels } from '../kernels/load.ts';
import { identifyProposal } from '../protocol/blocks/proposal.ts';
import type { PaymentRecord } from './records.ts';

/** Maximum number of proposals that wait for a decision at the same time. */
export const MAX_UNDER_WAY = 2000;
/** Pause before a proposal is submitted again to a node that was busy. Milliseconds. */
const RETRY_MS = 200;
const CLIENT_LOAD = ['CLIENT_BUSY', 'CLIENT_FULL', 'CLIENT_FOLLOWS_TOO_MANY'];

/** The result of one record. Times are milliseconds of the client's monotonic clock. */
export interface Outcome {
  readonly record: PaymentRecord;
  /** Id of the record's proposal, in hex. Any node of the network can be asked for its decision. */
  readonly id: string;
  /** Time of the first submission. A retry does not change it. */
  readonly submittedMs: number;
  readonly certified: Certified | null;
  /** The confidence in this record alone, 0 … 1, if the node has told it. */
  readonly recordConfidence?: number | undefined;
  /** The reason why this client knows no certified decision. */
  readonly error: OutcomeError | null;
}

export interface OutcomeError {
  readonly code: string;
  readonly message: string;
  /** True if the node refused the proposal. False if the node may have accepted it, so that there can still be a decision. */
  readonly isRefusal: boolean;
}

export interface ReplayOptions {
  /** Records a second; 0: as fast as the node takes them. */
  readonly rate: number;
  /** The signed proposal of a record, in its canonical encoding. */
  readonly build: (record: PaymentRecord) => Promise<Uint8Array>;
  readonly confidenceOf?: (id: string) => number | undefined;
  readonly onOutcome: (outcome: Outcome) => void;
  /** Ends the replay early: nothing more is submitted. */
  readonly signal: AbortSignal;
}

/** Submits the records in order, to the clients in turn. Resolves with an outcome for each that was submitted, in order. */
export async function replay(
  clients: readonly Client[],
  records: readonly PaymentRecord[],
  options: ReplayOptions,
): Promise<Outcome[]> {
  const outcomes: Promise<Outcome>[] = [];
  const beginMs = performance.now();
  let underWay = 0;
  for (const [i, record] of records.entries()) {
    if (options.rate > 0) await waitUntil(beginMs + (1000 * i) / options.rate, options.signal);
    while (underWay >= MAX_UNDER_WAY && !options.signal.aborted) await delay(5);
    if (options.signal.aborted) break;
    const bytes = await options.build(record);
    underWay += 1;
    const outcome = follow(clients[i % clients.length]!, record, bytes, options.signal).then((followed) => {
      const result = { ...followed, recordConfidence: options.confidenceOf?.(followed.id) };
      underWay -= 1;
      options.onOutcome(result);
      return result;
    });
    outcomes.push(outcome);
  }
  return Promise.all(outcomes);
}

/** Ends at once when `signal` is aborted. */
async function waitUntil(atMs: number, signal: AbortSignal): Promise<void> {
  const leftMs = atMs - performance.now();
  if (leftMs > 1) await delay(leftMs, undefined, { signal }).catch(() => undefined);
}

async function follow(client: Client, record: PaymentRecord, bytes: Uint8Array, signal: AbortSignal): Promise<Outcome> {
  const submittedMs = performance.now();
  const id = toHex(identifyProposal(loadKernels(), bytes).id);
  for (;;) {
    try {
      const [followed] = client.submit([bytes]);
      return { record, id, submittedMs, certified: await followed!.certified, error: null };
    } catch (error) {
      if (!isPqError(error)) throw error;
      const { code, message } = error;
      if (!(isRetried(code, 'load') || CLIENT_LOAD.includes(code)) || signal.aborted) {
        const isRefusal = error instanceof RefusedError;
        return { record, id, submittedMs, certified: null, error: { code, message, isRefusal } };
      }
      await delay(RETRY_MS);
    }
  }
}
