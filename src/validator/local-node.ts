import { setTimeout as delay, setImmediate as nextTurn } from 'node:timers/promises';
import { type FeedbackRecord, isReject, type Label, shouldReject } from '../agent/training/labelled-records.ts';
import { eventFeed } from '../api/event-feed.ts';
import { type JsonRecord, SALT_BYTES } from '../app/record-format.ts';
import { recordBytesIn } from '../app/terms.ts';
import type { NodeEvent } from '../client/events.ts';
import { requireOptions, requireProposeOptions } from '../client/http/call-options.ts';
import type { StreamSource } from '../client/http/decision-source.ts';
import { followNodes } from '../client/http/decision-stream.ts';
import {
  DEFAULT_TIMEOUT_MS,
  DEFAULT_TOPICS,
  type FollowOptions,
  type GetOptions,
  type LapsedOptions,
  type ListOptions,
  type ProposeOptions,
  requireExpiry,
  requireTimeout,
  type SubmitOptions,
} from '../client/http/decisions.ts';
import { FollowingVerifier } from '../client/http/following-verifier.ts';
import {
  memoryOf,
  type ProvenMemory,
  type SharedMemory,
  type SyncOptions,
  syncMemory,
} from '../client/http/hallucinations.ts';
import { lapsedOf } from '../client/http/lapsed.ts';
import { despiteOverload, despiteRivals } from '../client/http/overload.ts';
import type { LearnedState, Reported } from '../client/learning.ts';
import { MAX_PAGE_SIZE } from '../client/limits.ts';
import type { Topic } from '../client/messages.ts';
import { isInConsensus } from '../client/node-problems.ts';
import type { FinalOutcome, NetworkStatus, Outcome, RecordName } from '../client/outcome.ts';
import type {
  AnswerReviewOptions,
  ListReviewsOptions,
  ReviewAnswer,
  ReviewCase,
  ReviewPage,
} from '../client/review.ts';
import { vetoedOutcome } from '../client/vetoed.ts';
import { fromHex } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { loadKernels } from '../kernels/load.ts';
import { SourceReader } from '../member/learning/source-reader.ts';
import { type Log, stderrLog } from '../node/log.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { Verifier } from '../protocol/proofs/verifier.ts';
import { cannotJudgeText, type Unread } from '../records/fields.ts';
import type { NodeService } from '../service/service.ts';
import type { OwnNode, ReportOptions, TrainingData } from './own-node.ts';
import type { Validator } from './start.ts';

const POLL_MS = 50;

/** {@link OwnNode} by a validator of this process. */
export class LocalNode implements OwnNode {
  readonly genesis: Genesis;
  readonly api: string | null;
  readonly #validator: Validator;
  readonly #service: NodeService;
  readonly #stopping = new AbortController();
  #verifier: FollowingVerifier | undefined;
  readonly #log: Log;
  #unusedCount = 0;

  constructor(validator: Validator, genesis: Genesis, log: Log = stderrLog) {
    this.#log = log;
    const { node, api } = validator;
    this.genesis = genesis;
    this.api = api?.url ?? null;
    this.#validator = validator;
    this.#service = node.service;
    void node.stopping.then(() => this.#stopping.abort());
  }

  get address(): string {
    return this.#validator.node.address;
  }

  get exited(): Promise<0 | 1> {
    return this.#validator.exited;
  }

  async submit(record: JsonRecord, options: SubmitOptions = {}): Promise<string> {
    requireProposeOptions(options);
    return despiteOverload(0, options.signal, () => this.#service.records.submit(record, options));
  }

  async propose(record: JsonRecord, options: ProposeOptions = {}): Promise<Outcome> {
    const { timeout = DEFAULT_TIMEOUT_MS } = options;
    requireProposeOptions(options);
    requireExpiry(options.expiryMs);
    const send = (leftMs: number): Promise<Outcome> =>
      this.#service.records.propose(record, { ...options, timeout: leftMs });
    return despiteRivals(requireTimeout(timeout), options, (leftMs) =>
      despiteOverload(leftMs, options.signal, send),
    ).catch((error: unknown) => vetoedOutcome(error, record));
  }

  async get(id: string | RecordName, options: GetOptions = {}): Promise<Outcome> {
    requireOptions('get', options);
    return this.#service.records.get(id, { ...options, timeout: requireTimeout(options.timeout ?? 0) });
  }

  async *list(options: ListOptions = {}): AsyncGenerator<FinalOutcome, void> {
    requireOptions('list', options);
    let pageToken = '';
    do {
      await nextTurn();
      options.signal?.throwIfAborted();
      if (this.#stopping.signal.aborted) throw stopped();
      const page = await this.#service.list(options, MAX_PAGE_SIZE, pageToken);
      if (page.warning !== undefined) options.onWarning?.(page.warning);
      yield* page.outcomes;
      pageToken = page.nextPageToken;
    } while (pageToken !== '');
  }

  /** See {@link OwnNode.follow}. It ends when this node stops. */
  follow(options: FollowOptions = {}): AsyncGenerator<FinalOutcome, void> {
    requireOptions('follow', options);
    const signal = AbortSignal.any([this.#stopping.signal, ...(options.signal ? [options.signal] : [])]);
    return followNodes([this.decisionSource(options)], { ...options, signal });
  }

  lapsed(options: LapsedOptions = {}): AsyncGenerator<FinalOutcome, void> {
    requireOptions('lapsed', options);
    const signal = AbortSignal.any([this.#stopping.signal, ...(options.signal ? [options.signal] : [])]);
    return lapsedOf([(after) => this.#service.lapsed.list(after)], { ...options, signal });
  }

  /** The limit for records in today's terms. @internal */
  get recordLimit(): number {
    return recordBytesIn(this.#service.terms);
  }

  /** The bytes of a decided record's text, also after its deletion. Undefined if this node has never held it. @internal */
  recordBytesOf(id: string): number | undefined {
    const bodyBytes = this.#service.archive.byId(fromHex(id))?.bodyBytes;
    return bodyBytes ? bodyBytes - SALT_BYTES : undefined;
  }

  /** This node as one of several sources of decisions. @internal */
  decisionSource(options: FollowOptions): StreamSource {
    const service = this.#service;
    const stopping = this.#stopping.signal;
    return {
      name: 'This node',
      async *open(after, signal) {
        for await (const event of eventFeed(service, [], AbortSignal.any([stopping, signal]), { ...options, after })) {
          if (event.type === 'decision' || event.type === 'heartbeat') yield event;
        }
        throw stopped();
      },
      prove: async (row) => row as FinalOutcome,
    };
  }

  async *watch(
    topics: readonly Topic[] = DEFAULT_TOPICS,
    { signal }: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<NodeEvent, void> {
    const until = AbortSignal.any(signal === undefined ? [this.#stopping.signal] : [this.#stopping.signal, signal]);
    for await (const event of eventFeed(this.#service, topics, until)) {
      if (event.type !== 'heartbeat' && event.type !== 'decision') yield event;
    }
  }

  async status(): Promise<NetworkStatus> {
    return this.#service.networkStatus();
  }

  async ready({ timeout = DEFAULT_TIMEOUT_MS }: { readonly timeout?: number } = {}): Promise<void> {
    const untilMs = performance.now() + timeout;
    for (;;) {
      const { problem, connected, validators } = await this.status();
      if (problem === null || isInConsensus(problem)) return;
      if (problem === 'NODE_STOPPED' || performance.now() > untilMs) {
        const message = `This node cannot decide yet (${problem}): ${connected} of ${validators} validators are connected.`;
        throw new PqError(problem, message, { connected, validators });
      }
      await delay(POLL_MS);
    }
  }

  addTrainingData(record: TrainingData | FeedbackRecord<JsonRecord>): boolean {
    const { kind, data } = record.input;
    const item = { kind, data, reject: shouldReject(record) };
    const isForForests = this.#service.forests?.teach(item) === true;
    const isUsed = this.#service.learning.teach(item) > 0 || isForForests;
    if (!isUsed) this.#noteUnused(item);
    return isUsed;
  }

  /** Warns once. The warning waits for the end of the program's loop, so that it can count the records. */
  #noteUnused({ kind, data }: JsonRecord): void {
    this.#unusedCount += 1;
    if (this.#unusedCount > 1) return;
    const model = this.#service.learning.models.find(({ spec }) => spec.kind === kind);
    const unread = model && new SourceReader(model.spec.features).reader.missing({ kind, data, text: '' });
    queueMicrotask(() => {
      const message = unusedMessage(this.#unusedCount, kind, unread);
      this.#log({ level: 'warn', code: 'TRAINING_UNUSED', message, data: { kind } });
    });
  }

  async report(id: string, label: Label, { publish = false, proposed }: ReportOptions = {}): Promise<Reported> {
    return this.#service.report(id, isReject(label), publish, proposed);
  }

  async listReviews(options?: ListReviewsOptions): Promise<ReviewPage> {
    return this.#service.reviews.listInTurns(options);
  }

  async getReview(id: string): Promise<ReviewCase> {
    return this.#service.reviews.show(id, true);
  }

  answerReview(id: string, answer: ReviewAnswer, options: AnswerReviewOptions = {}): Promise<ReviewCase> {
    return this.#service.reviews.answer(id, answer, '', options);
  }

  syncSharedMemory(options: SyncOptions = {}): Promise<ProvenMemory> {
    this.#verifier ??= new FollowingVerifier(new Verifier(loadKernels(), this.genesis));
    const trusted = this.#verifier;
    const epochsFrom = async (epoch: number) => this.#service.epochs.chainFrom(epoch);
    return syncMemory(options, async (model, commit, check) =>
      check(this.#service.learning.modelProof(model, commit), (proof) =>
        trusted.check((verifier) => verifier.verifyModel(proof), epochsFrom),
      ),
    );
  }

  hallucinations(): readonly LearnedState[] {
    return this.#service.learning.hallucinations();
  }

  sharedMemory(): ReadonlyMap<string, SharedMemory> {
    return new Map(this.#service.learning.models.map((model) => [model.spec.name, memoryOf(model)]));
  }

  stop(options?: { readonly drain?: boolean }): Promise<void> {
    return this.#validator.stop(options);
  }
}

function stopped(): PqError {
  return new PqError('NODE_STOPPED', 'This node is stopping: repeat the call after its start.');
}

function unusedMessage(count: number, kind: string, unread: readonly Unread[] | undefined): string {
  const advice = unread
    ? `For the first one, the model of ${kind} ${cannotJudgeText(unread)}.`
    : `To learn the kind ${kind}, give the network SimpleModel.untrained({ kind, input }) in sharedModels.`;
  return `${count} of the agent's training data are left out: no shared model or forest of this network reads them. ${advice} Further ones get no warning.`;
}
