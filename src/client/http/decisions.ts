/**
 * This folder calls nodes over HTTP, and checks their answers. It imports nothing of a node or its models, so that `connect` runs in a
 * browser. This file has the calls that a client shares with a validator in the program's own process.
 */
import type { JsonRecord } from '../../app/record-format.ts';
import { PqError } from '../../common/errors.ts';
import type { NodeEvent } from '../events.ts';
import { LAST_TIME_MS } from '../limits.ts';
import type { Topic } from '../messages.ts';
import type { DecisionQuery, FinalOutcome, NetworkStatus, Outcome, RecordName } from '../outcome.ts';
import type { ProvenMemory, SyncOptions } from './hallucinations.ts';

/** Milliseconds that {@link Decisions.propose} waits. A record expires before. */
export const DEFAULT_TIMEOUT_MS = 30_000;
/** Topics of {@link Decisions.watch}: decisions, certificates, alarms. */
export const DEFAULT_TOPICS = ['prism', 'horizon', 'alarm'] as const satisfies readonly Topic[];

/** Options of {@link Decisions.submit}. */
export interface SubmitOptions {
  /** Milliseconds since 1970 after which nobody decides on the record any more. At most 30 s ahead; default: in 25 s. */
  readonly expiryMs?: number;
  /** 16 random bytes. The same record with the same salt and expiry is the same proposal, at every node. Default: made for you. */
  readonly salt?: Uint8Array;
  /** Has a record judged anew that was rejected under its key. Otherwise it gets that rejection again. */
  readonly reconsider?: boolean;
  /** Ends the call early. */
  readonly signal?: AbortSignal;
}

/** Options of {@link Decisions.propose}. */
export interface ProposeOptions extends SubmitOptions {
  /** How long to wait for the final decision, in milliseconds. Default: 30 000. */
  readonly timeout?: number;
}

/** Options of {@link Decisions.get}. */
export interface GetOptions {
  /** How long to wait for the final decision, in milliseconds. Default: 0, the outcome as it is now. */
  readonly timeout?: number;
  /** Adds each validator's vote, and the record. */
  readonly votes?: boolean;
  /** Adds the proof, for `Verifier.verifyProof` and `pq verify`. */
  readonly proof?: boolean;
  /** As `proof`, but prefers an archive proof, which covers the votes too. There is one once the decision's segment is sealed. */
  readonly sealed?: boolean;
  /** Adds the proof, and the votes as the members have signed them. The client needs the role `read` for all records. */
  readonly signedVotes?: boolean;
  /** The `range` of a checkpoint. Adds the proof that a verifier with this checkpoint needs. */
  readonly checkpoint?: string;
  readonly signal?: AbortSignal;
}

/** Options of {@link Decisions.list}. */
export interface ListOptions extends DecisionQuery {
  /** Is told if decisions may be missing: a node has deleted them or is cut off from the others, or no second node confirms a list. */
  readonly onWarning?: ((message: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Options of {@link Decisions.follow}. */
export interface FollowOptions extends Omit<ListOptions, 'endMs'> {
  /** Is told why a node was lost, before the next one is tried. `DECISIONS_UNCONFIRMED` means that no second node answers. */
  readonly onRetry?: ((error: PqError) => void) | undefined;
  /**
   * Is told when the stream has come further without a decision that matches. Store the cursor, and give it as `after` later. All earlier
   * decisions were handed on before the call. The stream waits for a returned promise.
   */
  readonly onProgress?: ((cursor: string) => unknown) | undefined;
}

/** Options of {@link OwnNode.lapsed}. */
export interface LapsedOptions extends Pick<FollowOptions, 'onRetry' | 'signal'> {
  /** The `cursor` of the last lapsed proposal that you have handled. Default: all that are kept. */
  readonly after?: string | undefined;
  /** Waits for further ones until `signal` aborts, also while a node is down. */
  readonly follow?: boolean | undefined;
}

/**
 * The calls of a program to a network. A node in the program's own process (`startNode`), a client of nodes elsewhere (`connect`), and a
 * network for tests (`startTestNetwork`) all have it, so a program can use one in place of another.
 */
export interface Decisions {
  /**
   * Submits a record. Resolves with the id of its proposal when a node has written it to its disk. Then it will be decided, or expire.
   *
   * Throws `RECORD_…` for an invalid record, `KIND_UNJUDGED`, `KEY_TAKEN` when another record was approved under its key
   * (`data.winner` is the id), and `RATE_LIMITED`, `MEMPOOL_FULL` or `NODE_BUSY` when a node has too much to do. The call is then repeated first, for its timeout and at least 10 s.
   * So is a call that gets a temporary `VETO_UNKNOWN`.
   */
  submit(record: JsonRecord, options?: SubmitOptions): Promise<string>;
  /**
   * Submits a record and waits for its certified decision. Test `act`. If the timeout ends first, `state` is `PENDING` or `DECIDED`:
   * ask again with {@link get}. Throws the codes of {@link submit}.
   */
  propose(record: JsonRecord, options?: ProposeOptions): Promise<Outcome>;
  /**
   * The outcome of a proposal, by its id. By kind and key, it is the approved proposal, or else the newest. Throws `PROPOSAL_ID`, and
   * `PROPOSAL_UNKNOWN` if the node does not know it: another node may have accepted it.
   */
  get(id: string | RecordName, options?: GetOptions): Promise<Outcome>;
  /** The final decisions that match, the newest first, or with `after` the oldest. Throws `CURSOR_INVALID`, `CURSOR_PRUNED`, `LIST_FILTER`. */
  list(options?: ListOptions): AsyncIterable<FinalOutcome>;
  /**
   * The final decisions that match, each once and in order, until `signal` aborts. It begins with the next decision, unless `after` or
   * `startMs` is given. When a node is lost, it continues at another one, and waits if all are down. Throws as {@link list}.
   */
  follow(options?: FollowOptions): AsyncIterable<FinalOutcome>;
  /** Events of these topics as they happen; default: decisions (`prism`), certificates (`horizon`) and alarms. */
  watch(topics?: readonly Topic[], options?: { readonly signal?: AbortSignal }): AsyncIterable<NodeEvent>;
  /** Tells whether the network can decide on records now, and why not. */
  status(): Promise<NetworkStatus>;
  /**
   * The model that the members train together, after a certified commit. Its proof is checked, so it is what every honest validator holds.
   * Throws `MODEL_UNKNOWN`, and `MODEL_UNPROVEN` when the time is over.
   */
  syncSharedMemory(options?: SyncOptions): Promise<ProvenMemory>;
}

/** Returns the timeout. Throws `TIMEOUT_INVALID` if it is no number of milliseconds, such as the text "10s". */
export function requireTimeout(timeout: number): number {
  if (typeof timeout === 'number' && timeout >= 0) return timeout;
  throw new PqError('TIMEOUT_INVALID', 'A timeout is a number of milliseconds, such as 10000.', { timeout });
}

/** Throws `PROPOSAL_EXPIRED` before 1970, `PROPOSAL_EXPIRY_FAR` after the year 9999, and `SSZ_NUMBER` for anything but a whole number. */
export function requireExpiry(expiryMs: number | undefined): void {
  if (expiryMs === undefined || (Number.isInteger(expiryMs) && expiryMs >= 0 && expiryMs <= LAST_TIME_MS)) return;
  const code = expiryMs < 0 ? 'PROPOSAL_EXPIRED' : expiryMs > LAST_TIME_MS ? 'PROPOSAL_EXPIRY_FAR' : 'SSZ_NUMBER';
  const message = 'An expiry is a whole number of milliseconds since 1970, such as Date.now() + 20000.';
  throw new PqError(code, message, { expiryMs });
}
