import type { SharedModel } from '../../app/learning/shared-model.ts';
import type { JsonRecord } from '../../app/record-format.ts';
import type { LearnedState, MemberVotes } from '../../client/learning.ts';
import { PqError } from '../../common/errors.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import type { NodeApplication } from '../../node/drive/application.ts';
import { recordData } from '../../node/drive/described.ts';
import type { Certificates } from '../../node/history/certificates.ts';
import { ModelProofs } from '../../node/history/model-proofs.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import { encodeModelProof } from '../../protocol/proofs/model-proof.ts';
import { learnableData } from '../../records/learnable.ts';
import { Labeller, type LabellerParts } from '../labels/labeller.ts';
import { isNotJudging } from '../labels/member-skill.ts';
import { PassedRecords } from '../labels/passed-records.ts';
import { Learner, type LearnerParts } from './learner.ts';
import type { PrivateLabels, TrainingItem } from './private-labels.ts';
import { ProgressLog } from './progress-log.ts';
import { RoundRecord } from './round-record.ts';
import { type Unadopted, unadoptedOf } from './unadopted.ts';
import { VoteBook } from './vote-book.ts';

export interface NodeLearningParts extends Omit<LearnerParts, 'models' | 'parameters'>, Omit<LabellerParts, 'clock'> {
  readonly application: Pick<NodeApplication, 'sharedModels' | 'modelRoots' | 'paymentSources' | 'describe'>;
  readonly certificates: Pick<Certificates, 'of' | 'newestIndex'>;
  readonly committee: () => Pick<Committee, 'validators' | 'parameters'>;
  /** The committee at this commit time; undefined if this node does not know it any more. */
  readonly committeeAt: (timeMs: number) => Pick<Committee, 'validators'> | undefined;
}

/** The node's part in the shared models: training, labels, proofs and statistics. */
export class NodeLearning {
  readonly learner: Learner;
  readonly labeller: Labeller;
  readonly #parts: NodeLearningParts;
  readonly #proofs: ModelProofs;
  readonly #rounds: RoundRecord;
  readonly #votes: VoteBook;
  readonly #passed: PassedRecords;
  readonly #progress: ProgressLog;
  /** Resolves when the member's table has been read for all models. */
  #table: Promise<unknown> | undefined;
  #onFirstTable: (() => void) | undefined;

  /** Called when an amendment or a snapshot may have changed {@link models}. */
  onModels: () => void = () => undefined;

  constructor(parts: NodeLearningParts) {
    this.#parts = parts;
    this.learner = new Learner({
      ...parts,
      models: () => this.models,
      parameters: () => parts.committee().parameters,
      awaitsTable: () => this.#onFirstTable !== undefined,
    });
    this.#proofs = new ModelProofs(parts.certificates);
    this.#rounds = new RoundRecord({
      store: parts.store,
      namesOf: (authors, timeMs) => {
        const committee = authors.length === 0 ? undefined : parts.committeeAt(timeMs);
        return authors.map((author) => nameIn(committee, author));
      },
      heldOut: (model, state) => this.learner.heldOut(model, state),
    });
    this.#votes = new VoteBook((author) => nameIn(parts.committee(), author));
    this.#passed = new PassedRecords(parts.store);
    this.labeller = new Labeller(parts, this.learner);
    this.#progress = new ProgressLog(parts.log, () => this.models);
    if (parts.options.hasTable) ({ promise: this.#table, resolve: this.#onFirstTable } = Promise.withResolvers<void>());
  }

  get models(): readonly SharedModel[] {
    return this.#parts.application.sharedModels();
  }

  /** Call it when the node has recovered its state, with the last executed commit. */
  start(index: number): void {
    this.#proofs.executed(index, this.#parts.application);
    this.#progress.skip();
  }

  /** Call it when a snapshot from peers has replaced the state, with its commit. */
  installed(index: number): void {
    this.#proofs.executed(index, this.#parts.application);
    this.learner.wake();
  }

  record(event: ConsensusEvent): void {
    if (event.type === 'committed' && !event.replayed) {
      const { validators, parameters } = this.#parts.committee();
      this.#votes.committed(event.blocks);
      this.#passed.committed(
        event.blocks,
        validators.map(({ name }) => name),
        event.timestampMs,
        parameters.openMs,
      );
    }
    if (event.type !== 'executed') return;
    this.#proofs.executed(event.commit.index, this.#parts.application);
    this.#rounds.look(this.models);
    if (event.replayed) return this.#progress.skip();
    this.#progress.executed(event.decisions);
    this.#votes.decided(event.decisions);
    this.learner.wake();
  }

  /** See {@link Learner.ruleOn}. */
  ruleOn(payload: Payload, position: number): number | undefined {
    if (isRecordKind(payload.kinds[position]!)) return undefined;
    const proposal = payload.at(position);
    this.#progress.proposed(proposal);
    return this.learner.ruleOn(proposal);
  }

  /** Returns the number of models that can use the item. `names` leaves out the other models. */
  teach(given: TrainingItem, names?: readonly string[]): number {
    // If these models have retired meanwhile, their successor must not take the item for a held-out one.
    if (names?.length && !this.models.some(({ spec }) => names.includes(spec.name))) return 0;
    // The terms fix the fields of a shared model, so a missing mask opens no further ones.
    const data = learnableData(given, this.#parts.agent.readers?.policy) ?? given.data;
    const item = { ...given, data };
    const { models, isHeldOut } = this.learner.teach(item, names);
    this.#parts.agent.noteLabel(recordData(item as JsonRecord), item.reject, isHeldOut);
    return models;
  }

  /** Makes {@link labelsOf} wait for a reading of the member's table, and returns that reading. */
  whileReading<Result>(reading: Promise<Result>): Promise<Result> {
    this.#table = Promise.allSettled([this.#table, reading]);
    // A vote may already wait for the first promise.
    const onRead = (): void => {
      this.#onFirstTable?.();
      this.#onFirstTable = undefined;
    };
    void reading.then(onRead, onRead);
    return reading;
  }

  /** The member's labels for a model. A node votes before it has read its table, and a private copy without it would guard nothing. */
  async labelsOf(model: SharedModel): Promise<PrivateLabels> {
    await this.#table;
    return this.learner.labelsOf(model);
  }

  /** See {@link Learner.teachSamples}. The agent does not get these labels, so they change no vote. */
  teachSamples(items: readonly TrainingItem[], lastRound: (headRound: number) => number): void {
    this.learner.teachSamples(items, lastRound);
  }

  /** Why the model of this name has no learned state in force; undefined if it has one. */
  unadopted(name: string): Unadopted | undefined {
    const model = this.models.find(({ spec }) => spec.name === name);
    return model && unadoptedOf(model, this.#progress.refusedRound(name), this.learner);
  }

  /** The states that the shared models have had, model by model, newest first. */
  hallucinations(): LearnedState[] {
    return this.#rounds.all(this.models);
  }

  /**
   * The encoded proof of a shared model's state after commit `index`; 0: after the newest certified commit. Empty if there is no proof.
   * `name`: empty for the first model. Throws `MODEL_UNKNOWN`.
   */
  modelProof(name: string, index: number): Uint8Array {
    const names = this.models.map(({ spec }) => spec.name);
    if (names.length === 0 || (name !== '' && !names.includes(name))) {
      const message = `This network trains no shared model${name && ` called ${name}`}: it trains ${names.join(', ') || 'none'}.`;
      throw new PqError('MODEL_UNKNOWN', message, { model: name });
    }
    const proof = this.#proofs.proof(name, index);
    return proof === undefined ? new Uint8Array(0) : encodeModelProof(proof);
  }

  memberVotes(): MemberVotes[] {
    return this.#parts.committee().validators.map(({ name }) => {
      const { skills, ...labelled } = this.labeller.book.tally.of(name);
      const failing = skills.filter((each) => isNotJudging(each, this.#passed.of(name, each.kind)));
      const flagged = {
        notJudging: failing.length > 0,
        ...(failing.length > 0 && { notJudgingKinds: failing.map(({ kind }) => kind) }),
      };
      return { validator: name, ...this.#votes.of(name), ...labelled, ...flagged };
    });
  }
}

function nameIn(committee: Pick<Committee, 'validators'> | undefined, author: number): string {
  return committee?.validators[author]?.name ?? `validator ${author}`;
}
