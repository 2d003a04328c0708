/** This folder runs a user's state machine on the accepted records of one kind. It reads them from its node, and stores nothing. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Module } from '../../agent/modules.ts';
import { MASKED_PREFIX, recordText } from '../../app/record-format.ts';
import { DEFAULT_TIMEOUT_MS } from '../../client/http/decisions.ts';
import type { Outcome } from '../../client/outcome.ts';
import { PqError } from '../../common/errors.ts';
import { RECORD_KIND_NAME } from '../../protocol/constants.ts';
import { BEGINNING, parseCursor } from '../../protocol/cursor.ts';
import type { Agent } from '../agent.ts';
import { LocalNode } from '../local-node.ts';
import type { OwnNode } from '../own-node.ts';
import type { Application, ApplicationBlock, ApplicationState } from './application.ts';
import * as blocks from './block-reader.ts';
import { MAX_HASH_LENGTH, sharedAttemptOf, stateKindOf, stateRecordOf } from './state-record.ts';

const DEFAULT_IDLE_MS = 3_600_000;
const MAX_TIMER_MS = 2 ** 31 - 1;
const FIRST_RETRY_MS = 100;
const MAX_RETRY_MS = 5000;
const WARN_AFTER_MS = 15_000;

/** Options of {@link Replica}. */
export interface ReplicaOptions {
  /** Its node must not have started yet. */
  readonly agent: Agent;
  /** The kind of the application's records: at most 26 characters, and not masked. */
  readonly kind: string;
  readonly application: Application;
  /** The application begins after this cursor, and gets no earlier record. All members give the same one at every start. Default: `'0'`, for all records. */
  readonly after?: string;
  /** Milliseconds until a block is made without records. At most half of the time for which records are kept. Default: an hour. */
  readonly idleMs?: number;
  /** It is called once if a block's execution, or the confirmation of its hash, takes 15 seconds. Default: `console.warn`. */
  readonly onWarning?: (message: string) => void;
}

/** Gives an application its blocks, and has each of its hashes certified. Every member runs one: see docs/applications.md. */
export class Replica {
  readonly #options: Required<ReplicaOptions>;
  readonly #ended = new AbortController();
  readonly #waiting = new Set<() => void>();
  #hasRun = false;
  #failure: { readonly error: unknown } | undefined;
  #own: ApplicationState | undefined;
  #certified: ApplicationState | undefined;

  /** Throws `APP_INVALID` and `CURSOR_INVALID`. */
  constructor(options: ReplicaOptions) {
    const { agent, kind, application, after = BEGINNING, idleMs = DEFAULT_IDLE_MS, onWarning = console.warn } = options;
    parseCursor(after);
    if (typeof kind !== 'string' || !RECORD_KIND_NAME.test(stateKindOf(kind)) || `${kind}.`.startsWith(MASKED_PREFIX))
      refuse('Give a replica a kind of at most 26 characters that is not masked, such as transfer.');
    if (![application?.info, application?.execute, onWarning].every((each) => typeof each === 'function'))
      refuse('Give functions as application.info, application.execute and onWarning.');
    if (!(Number.isFinite(idleMs) && idleMs > 0)) refuse('Give idleMs as a positive number of milliseconds.');
    if (agent?.started !== null || agent.readers.policy.reserved?.has(stateKindOf(kind)))
      refuse(`Give the replica an agent whose node has not started, and that has no other replica of ${kind}.`);
    this.#options = { agent, kind, application, after, idleMs: Math.min(idleMs, MAX_TIMER_MS), onWarning };
    agent.reserveKind(stateKindOf(kind), this.#judge);
  }

  /** Executes blocks until the node stops. Throws the application's error, `APP_DIVERGED`, `APP_HISTORY`, `APP_AHEAD`, `APP_INVALID`. */
  async run(node: OwnNode): Promise<void> {
    if (this.#hasRun) refuse('A replica runs only once: make a new agent and a new replica for each start.');
    this.#hasRun = true;
    await this.#executeBlocks(node).catch(this.#fail);
    this.#ended.abort();
    for (const check of this.#waiting) check();
    if (this.#failure) throw this.#failure.error;
  }

  /**
   * Waits until a certified state contains an accepted record, and this replica has reached that state. `timeout`: milliseconds, default
   * 30 000. Throws `APP_BEHIND` after that time, `APP_INVALID`, `NODE_STOPPED`, and the error of {@link run}.
   */
  async executed(outcome: Outcome, { timeout = DEFAULT_TIMEOUT_MS } = {}): Promise<ApplicationState> {
    if (!outcome?.accepted || outcome.kind !== this.#options.kind || (outcome.cursor ?? '') <= this.#options.after)
      refuse(
        `Only accepted records of ${this.#options.kind} since the application began are executed: test the outcome.`,
      );
    if (!(timeout >= 0)) refuse('Give the timeout in milliseconds, from 0 on.');
    const isCertified = (): boolean => (this.#certified?.through ?? '') >= outcome.cursor!;
    await this.#until(isCertified, timeout);
    if (this.#failure) throw this.#failure.error;
    if (isCertified()) return this.#certified!;
    if (this.#ended.signal.aborted) throw new PqError('NODE_STOPPED', 'This node stopped: ask again after its start.');
    throw new PqError('APP_BEHIND', 'The record is accepted, but no certified state here contains it yet: ask again.');
  }

  readonly #judge: Module = async ({ text, data: { height } }, { deadlineMs }) => {
    if (this.#own && (height === this.#own.height + 1 || height === this.#own.height + 2))
      await this.#until(() => this.#own!.height >= height, deadlineMs / 2);
    const isOwn = this.#own && !this.#failure && text === recordText(stateRecordOf(this.#options.kind, this.#own));
    return { verdict: isOwn ? 'approve' : 'reject', weight: 10 };
  };

  readonly #fail = (error: unknown): void => {
    const isStop = this.#ended.signal.aborted && (error as Error | undefined)?.name === 'AbortError';
    if (!isStop) this.#failure ??= { error };
    this.#ended.abort();
  };

  async #executeBlocks(node: OwnNode): Promise<void> {
    const { agent, kind, application, idleMs } = this.#options;
    if (!(node instanceof LocalNode) || agent.started?.node !== node) refuse('Give run the node of the same agent.');
    const { keepMs } = agent.started;
    if (idleMs > keepMs / 2) refuse(`Lower idleMs to ${keepMs / 2}, half of the time for which records are kept.`);
    if (node.genesis.application.decide?.[stateKindOf(kind)] === 'pooled')
      refuse(`A quorum must decide on ${stateKindOf(kind)}, but it is pooled in this network: choose another kind.`);
    void node.exited.then(() => this.#ended.abort());
    const source = { node, kind, signal: this.#ended.signal };
    const { height, hash } = (await application.info()) ?? {};
    if (!Number.isSafeInteger(height) || height < 0) refuse('info must return { height, hash }, with 0 at first.');
    const { after, through } = await blocks.placeAfter(source, height, this.#options.after);
    let proposing = this.#enter(source, { height, hash, through }, 0);
    for await (const end of blocks.acceptedAfter({ ...source, kind: stateKindOf(kind) }, after)) {
      proposing.abort();
      const own = this.#own!;
      const agreed = blocks.dataOf(end);
      if (own.height === 0 && end.key !== '0') throw blocks.historyLost("the application's first blocks");
      if (recordText(end.record!) !== recordText(stateRecordOf(kind, own))) throw diverged(own, agreed);
      this.#certified = own;
      for (const check of this.#waiting) check();
      const { rows, through } = await blocks.blockBetween(source, own.through, end);
      const records = rows.map((row) => ({ id: row.id, ...(row.key && { key: row.key }), data: blocks.dataOf(row) }));
      const hash = await this.#execute({ height: own.height + 1, timeMs: end.decidedMs, records });
      proposing = this.#enter(source, { height: own.height + 1, hash, through }, rows.length > 0 ? 0 : idleMs);
    }
  }

  async #execute(block: ApplicationBlock): Promise<string> {
    const { application, onWarning } = this.#options;
    const timer = setTimeout(onWarning, WARN_AFTER_MS, `The application is still executing block ${block.height}.`);
    try {
      return await application.execute(block);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Votes for this state from now on, and proposes it until the returned controller is aborted. */
  #enter(source: blocks.BlockSource, state: ApplicationState, waitMs: number): AbortController {
    if (typeof state.hash !== 'string' || state.hash.length > MAX_HASH_LENGTH || !state.hash.isWellFormed())
      refuse(`The application must return its hash as a text of at most ${MAX_HASH_LENGTH} characters.`);
    this.#own = state;
    for (const check of this.#waiting) check();
    const proposing = new AbortController();
    const signal = AbortSignal.any([source.signal, proposing.signal]);
    this.#propose({ ...source, signal }, state, waitMs).catch((error) => signal.aborted || this.#fail(error));
    return proposing;
  }

  /** Begins after `waitMs`, or as soon as a new record needs a block. */
  async #propose(source: blocks.BlockSource, state: ApplicationState, waitMs: number): Promise<void> {
    const { node, kind, signal } = source;
    if (waitMs > 0) {
      const records = blocks.acceptedAfter(source, state.through);
      await Promise.race([records.next().then(() => records.return(null)), delay(waitMs, null, { signal })]);
    }
    const record = stateRecordOf(kind, state);
    let warnAtMs = performance.now() + WARN_AFTER_MS;
    for (let attempt = 0; !signal.aborted; attempt++) {
      // Only the first attempt is shared, because a liar can foresee its id and have it rejected.
      const options = { reconsider: true, signal, ...(attempt === 0 && sharedAttemptOf(record, Date.now())) };
      const result = await node.propose(record, options).then((it) => it.decision ?? it.problem ?? it.state, String);
      await delay(Math.min(FIRST_RETRY_MS * 2 ** attempt, MAX_RETRY_MS), null, { signal });
      if (result === 'APPROVED' || performance.now() < warnAtMs) continue;
      warnAtMs = Number.POSITIVE_INFINITY;
      this.#options.onWarning(`No quorum confirms the hash ${state.hash} of block ${state.height}: ${result}`);
    }
  }

  /** It also resolves when the time is over, or the replica has ended. */
  async #until(isDone: () => boolean, limitMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, Math.min(limitMs, MAX_TIMER_MS));
    const check = (): void => (isDone() || this.#ended.signal.aborted ? resolve() : undefined);
    this.#waiting.add(check);
    check();
    await promise;
    this.#waiting.delete(check);
    clearTimeout(timer);
  }
}

function refuse(message: string): never {
  throw new PqError('APP_INVALID', message);
}

function diverged(own: ApplicationState, agreed: unknown): PqError {
  const message = `The members have certified another state after block ${own.height}. If they have the same option "after", mend this application, and start it from a copy of another member's data.`;
  return new PqError('APP_DIVERGED', message, { height: own.height, own, agreed });
}
