import { type AgentStats, Agent as BaseAgent, type OwnVerdict } from '../agent/agent.ts';
import { exampleOr } from '../agent/example-file.ts';
import type { Model } from '../agent/model.ts';
import type { OpenModelOptions } from '../agent/model-file.ts';
import type { Explanation } from '../agent/reasons/explanation.ts';
import { REFERENCE_RECORDS, type Reference, References } from '../agent/reasons/reference.ts';
import { type FeedbackRecord, shouldReject } from '../agent/training/labelled-records.ts';
import { UntrainedModel } from '../agent/untrained-model.ts';
import type { JsonRecord } from '../app/record-format.ts';
import type { Decisions, ProposeOptions } from '../client/http/decisions.ts';
import type { ProvenMemory, SyncOptions } from '../client/http/hallucinations.ts';
import type { Outcome } from '../client/outcome.ts';
import { BoundedMap } from '../common/bounded-map.ts';
import { PqError } from '../common/errors.ts';
import { isJsonObject } from '../common/json.ts';
import { openModelFile } from '../member/learning/learned-model.ts';
import { MAX_ROWS } from '../member/learning/private-labels.ts';
import { explainedOf, recordData } from '../node/drive/described.ts';
import type { Hallucination } from '../protocol/proofs/model-state.ts';
import type { ProposalData } from '../records/proposals.ts';
import type { OwnNode, TrainingData } from './own-node.ts';

type MemorySource = Pick<Decisions, 'syncSharedMemory'>;
/** The class in `shared-models.ts` is not imported, because its types would bring those of Node.js into every user's program. */
interface Adoptions {
  readonly firstModel: string | undefined;
  wait(node: MemorySource, model: string, options: SyncOptions): Promise<ProvenMemory>;
  problem(model: string): string | undefined;
}
type AgentNode = Pick<OwnNode, 'propose' | 'addTrainingData' | 'syncSharedMemory'>;

/** Number of kinds for which an agent without a node keeps approved records. */
const MAX_REMEMBERED_KINDS = 64;
const MAX_REFERENCES = 1024;

/**
 * The AI half of a validator: its models and modules, and the way to have the whole network decide.
 *
 * @example
 * const agent = new Agent();
 * agent.addModel(SimpleModel.of({ kind: 'order', input: ['log1p(amount)'], weights: [2], bias: -15 }));
 * agent.addCheck('limit', ({ data }) => typeof data.amount === 'number' && data.amount <= 10_000, ['order']);
 * const node = await startNode({ agent });
 * const { accepted } = await agent.proposeDecision({ kind: 'order', data: { amount: 50 } });
 * await node.stop();
 */
export class Agent extends BaseAgent {
  #node: AgentNode | null = null;
  /** Training data for the node that will be started. */
  #waiting: (TrainingData | FeedbackRecord<JsonRecord>)[] = [];
  #memory: ProvenMemory | null = null;
  #adoptions: Adoptions | undefined;
  #isClaimed = false;
  #keepMs = 0;
  /** The newest records that {@link validateProposal} approved, by kind. */
  readonly #approved = new BoundedMap<string, readonly JsonRecord[]>(MAX_REMEMBERED_KINDS);
  #references = new References(new BoundedMap<string, Reference>(MAX_REFERENCES), (kind) =>
    (this.#approved.get(kind) ?? []).map(({ data }) => data),
  );

  /** For `startNode`: throws `AGENT_IN_USE` the second time. @internal */
  claim(): void {
    if (this.#isClaimed) {
      throw new PqError('AGENT_IN_USE', 'A node was started with this agent before: make an agent for each start.');
    }
    this.#isClaimed = true;
  }

  /** For `startNode`: the node that this agent belongs to. @internal */
  attach(node: AgentNode, references: References, adoptions: Adoptions, keepMs: number): void {
    this.#keepMs = keepMs;
    this.#adoptions = adoptions;
    this.#node = node;
    this.#references = references;
    for (const data of this.#waiting) node.addTrainingData(data);
    this.#waiting = [];
  }

  /** Null until a node is started with this agent. `keepMs`: the time for which that node keeps records. @internal */
  get started(): { readonly node: AgentNode | null; readonly keepMs: number } | null {
    return this.#isClaimed ? { node: this.#node, keepMs: this.#keepMs } : null;
  }

  /** @internal */
  untrainedModels(): UntrainedModel[] {
    return this.models().filter((model) => model instanceof UntrainedModel);
  }

  /** The file may also hold a model that members have learned together. @internal */
  protected override openFile(file: string, options: OpenModelOptions): Promise<Model> {
    return openModelFile(exampleOr(file), options);
  }

  /**
   * The reasons for this agent's verdict on a record: scores, thresholds, the modules that fired, and the three strongest fields. Trees
   * of LightGBM and XGBoost give these exactly. Other models compare the record with the `approved` ones. The default is the `reference` of
   * the card, or a fixed one that is made at the first call from the approvals of the agent's node, or else of {@link validateProposal}.
   * Throws `MODEL_LATE`.
   */
  async explain(record: JsonRecord, approved?: readonly JsonRecord[]): Promise<Explanation> {
    return this.explainItem(explainedOf(record, approved?.map(({ data }) => data) ?? this.#references));
  }

  /**
   * Lets the network decide on a record, and returns the certified decision. It is `propose` of the node that was started with this agent.
   * Throws `AGENT_NO_NODE` if there is no such node yet.
   */
  proposeDecision(record: JsonRecord, options?: ProposeOptions): Promise<Outcome> {
    if (this.#node !== null) return this.#node.propose(record, options);
    return Promise.reject(new PqError('AGENT_NO_NODE', 'Start a node with this agent first: startNode({ agent }).'));
  }

  /**
   * Gives the agent a record with its correct decision, to learn from. The node sends gradients instead of records, but gradients
   * can reveal records and their labels to the other members. So a node with secret keys sends them only with `privacy` or
   * `plainGradients`. Before the node starts, the agent keeps the newest 50 000 records for it. Throws `TRAINING_LABEL`.
   */
  addTrainingData(data: TrainingData | FeedbackRecord<JsonRecord>): void {
    requireTrainingData(data);
    if (this.#node !== null) this.#node.addTrainingData(data);
    else if (this.#waiting.push(data) > MAX_ROWS) this.#waiting.shift();
  }

  /**
   * Gets the model that the members train together, and checks its proof. An agent without a node gets it through a connection:
   * `syncSharedMemory({ from: await connect(url, { genesis }) })`.
   *
   * If the agent has added this model as an untrained one, `round` also waits until the members have decided whether to adopt a state of at
   * least so many rounds. They decide every 100 rounds, and the agent votes only with an adopted state: `inForce.round` names it. If they
   * have adopted none, `problem` says why and what to try. Throws `AGENT_NO_NODE`, `MODEL_UNKNOWN`, `MODEL_UNPROVEN`.
   */
  async syncSharedMemory({
    from,
    ...options
  }: SyncOptions & { readonly from?: MemorySource } = {}): Promise<ProvenMemory> {
    const source = from ?? this.#node;
    if (source === null) {
      const message =
        'Start a node with this agent first, or name a connection: syncSharedMemory({ from: connection }).';
      throw new PqError('AGENT_NO_NODE', message);
    }
    const adoptions = source === this.#node && options.commit === undefined ? this.#adoptions : undefined;
    const voting = this.untrainedModels().find(({ name }) => name === (options.model || adoptions?.firstModel));
    this.#memory = await (adoptions && voting
      ? adoptions.wait(source, voting.name, options)
      : source.syncSharedMemory(options));
    return this.#memory;
  }

  /** Counters, problems, and the standing of each model. */
  override stats(): AgentStats {
    const stats = super.stats();
    const unadopted = this.untrainedModels().flatMap(({ name }) => this.#adoptions?.problem(name) ?? []);
    return { ...stats, problems: [...stats.problems, ...unadopted] };
  }

  /** The newest state that the last {@link syncSharedMemory} brought; null before that. */
  getSharedHallucination(): Hallucination | null {
    return this.#memory?.head ?? null;
  }

  /**
   * The verdict of this agent alone on a record. Casts no vote, and works without a node. Returns null if the agent has neither models nor
   * modules, or if they failed or were late: `stats()` says why.
   */
  override async validateProposal(record: JsonRecord | ProposalData, deadlineMs?: number): Promise<OwnVerdict | null> {
    const own = await super.validateProposal('text' in record ? record : recordData(record), deadlineMs);
    if (own?.verdict === 'approve' && this.#node === null && !('text' in record))
      this.#approved.set(record.kind, [record, ...(this.#approved.get(record.kind) ?? [])].slice(0, REFERENCE_RECORDS));
    return own;
  }
}

/** Throws `TRAINING_LABEL`, and `RECORD_KIND` if `input` is no record. */
function requireTrainingData(data: TrainingData | FeedbackRecord<JsonRecord>): void {
  if (typeof data?.input?.kind !== 'string' || !isJsonObject(data.input.data)) {
    const message = "Training data look like { input: { kind: 'block', data: { total: 9000 } }, feedback: -1 }.";
    throw new PqError('RECORD_KIND', message);
  }
  shouldReject(data);
}
