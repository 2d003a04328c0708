import type { Agent } from '../../agent/agent.ts';
import { fieldText } from '../../agent/features/fields.ts';
import { ANY_KIND } from '../../agent/proposals.ts';
import { type Source, sourceOf } from '../../app/learning/agreed-features.ts';
import type { SharedModel } from '../../app/learning/shared-model.ts';
import type { JsonRecord } from '../../app/record-format.ts';
import { BoundedMap } from '../../bounded-map.ts';
import { toHex } from '../../bytes.ts';
import type { LearnedState, MemberVotes } from '../../client/learning.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import { PqError } from '../../errors.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { encodeModelProof } from '../../protocol/proofs/model-proof.ts';
import type { IdentifiedProposal } from '../../protocol/types.ts';
import type { DecidedVotes } from '../archive/votes.ts';
import type { NodeApplication } from '../drive/application.ts';
import { ownData, recordData } from '../drive/described.ts';
import type { Certificates } from '../history/certificates.ts';
import { ModelProofs } from '../history/model-proofs.ts';
import { Learner, type LearnerParts } from './learner.ts';
import { MAX_ROWS, type Reported, type TrainingItem } from './private-labels.ts';
import { ProgressLog } from './progress-log.ts';
import { Reports } from './reports.ts';
import { RoundRecord } from './round-record.ts';
import { fieldsOf } from './source-reader.ts';
import { VoteBook } from './vote-book.ts';

export interface NodeLearningParts extends Omit<LearnerParts, 'models' | 'parameters'> {
  readonly application: Pick<NodeApplication, 'sharedModels' | 'modelRoots' | 'paymentSources' | 'describe'>;
  readonly agent: Pick<Agent, 'noteLabel'> & Partial<Pick<Agent, 'canScore'>>;
  readonly certificates: Pick<Certificates, 'of' | 'newestIndex'>;
  readonly committee: () => Pick<Committee, 'validators' | 'parameters'>;
  /** The committee at this commit time; undefined if this node does not know it any more. */
  readonly committeeAt: (timeMs: number) => Pick<Committee, 'validators'> | undefined;
}

/** The node's part in the shared models: training, labels, proofs and statistics. */
export class NodeLearning {
  readonly learner: Learner;
  readonly #parts: NodeLearningParts;
  readonly #proofs: ModelProofs;
  readonly #rounds: RoundRecord;
  readonly #votes: VoteBook;
  readonly #reports: Reports;
  readonly #progress: ProgressLog;
  /** Ids of the labelled proposals that no shared model reads. */
  readonly #ownLabels = new BoundedMap<string, true>(MAX_ROWS);

  constructor(parts: NodeLearningParts) {
    this.#parts = parts;
    this.learner = new Learner({ ...parts, models: () => this.models, parameters: () => parts.committee().parameters });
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
    this.#reports = new Reports(parts.store);
    this.#progress = new ProgressLog(parts.log, () => this.models);
  }

  get models(): readonly SharedModel[] {
    return this.#parts.application.sharedModels();
  }

  /** Call it when the node has recovered its state, with the last executed commit. */
  start(index: number): void {
    this.#proofs.executed(index, this.#parts.application);
    this.#progress.skip();
    for (const { id, reject, sources } of this.#reports.all()) this.learner.report(id, sources, reject);
  }

  /** Call it when a snapshot from peers has replaced the state, with its commit. */
  installed(index: number): void {
    this.#proofs.executed(index, this.#parts.application);
    this.learner.wake();
  }

  record(event: ConsensusEvent): void {
    if (event.type === 'committed' && !event.replayed) this.#votes.committed(event.blocks);
    if (event.type !== 'executed') return;
    this.#proofs.executed(event.commit.index, this.#parts.application);
    this.#rounds.look(this.models);
    if (event.replayed) return this.#progress.skip();
    this.#progress.executed(event.decisions);
    this.#votes.decided(event.decisions);
    this.learner.wake();
  }

  /** See {@link Learner.ruleOn}. */
  ruleOn(proposal: IdentifiedProposal): number | undefined {
    this.#progress.proposed(proposal);
    return this.learner.ruleOn(proposal);
  }

  teach(item: TrainingItem): number {
    const { models, isHeldOut } = this.learner.teach(item);
    this.#parts.agent.noteLabel(recordData(item as JsonRecord), item.reject, isHeldOut);
    return models;
  }

  /**
   * Keeps a person's label for a decided proposal: whether it should have been rejected. With `publish`, also signs the label as evidence
   * for all members. `isFinding`: the label is a finding in a review. Throws `REPORT_UNUSED` and the codes of submitting a proposal.
   */
  async report(decided: DecidedVotes, reject: boolean, publish: boolean, isFinding = false): Promise<Reported> {
    const { id } = decided.proposal;
    const item = this.#parts.application.describe(decided.proposal);
    const { kind, data } = item;
    // Models that read how accounts behave learn from the time of the payment.
    const earlier = this.#parts.application.paymentSources(id);
    const sources = { ...this.learner.sourcesOf({ kind, data }), ...earlier };
    const models = Object.keys(sources);
    const name = toHex(id);
    if (models.length === 0 && !publish && (isFinding || this.#parts.agent.canScore?.(item) === true)) {
      // The label still measures the node's own models, its shadow models, and the members' votes.
      if (!this.#ownLabels.has(name)) {
        this.#votes.labelled(decided.votes, reject);
        this.#parts.agent.noteLabel(item, reject, true, isFinding);
      }
      this.#ownLabels.set(name, true);
      return { models, published: [] };
    }
    if (models.length === 0) {
      const needs = this.models.map(({ spec }) => {
        const fields = fieldsOf(spec.features).map(fieldText).join(', ');
        return ` The model ${spec.name} needs ${fields}${spec.kind === ANY_KIND ? '' : ` in a record of kind ${spec.kind}`}.`;
      });
      const message = `No shared model of this network can learn from this ${kind}.${needs.join('')}`;
      throw new PqError('REPORT_UNUSED', message, { id: name, kind });
    }
    const taught = this.learner.report(name, sources, reject);
    if (taught.models > 0) {
      this.#votes.labelled(decided.votes, reject);
      this.#parts.agent.noteLabel(item, reject, taught.isHeldOut, isFinding);
    }
    await this.#reports.add({ id: name, reject, sources });
    if (!publish) return { models, published: [] };
    const own = { kind, data: ownData(item) };
    const local = this.learner.sourcesOf(own);
    const agreed = { ...this.#agreedOf(local, own.data), ...earlier };
    if (Object.keys(agreed).length === 0 && Object.keys(local).length > 0) {
      const message =
        'This node learns from the label, but cannot publish it: other members cannot check the values of this record. Published values need the agreed type and decimals, and no dots in their names. Report it without publishing.';
      throw new PqError('REPORT_UNUSED', message, { id: name, kind });
    }
    return { models, published: await this.learner.publish(id, agreed, reject) };
  }

  /**
   * The sources that can be published, by the name of the model. Members check them with the agreed `sourceOf`. If that takes a value
   * as absent, the published example would be wrong.
   */
  #agreedOf(local: Readonly<Record<string, Source>>, data: TrainingItem['data']): Record<string, Source> {
    const agreed = this.models.filter(
      ({ spec }) => JSON.stringify(local[spec.name]) === JSON.stringify(sourceOf(spec.features, data)),
    );
    return Object.fromEntries(agreed.map(({ spec }) => [spec.name, local[spec.name]!]));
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
    return this.#votes.figures(this.#parts.committee().validators);
  }
}

function nameIn(committee: Pick<Committee, 'validators'> | undefined, author: number): string {
  return committee?.validators[author]?.name ?? `validator ${author}`;
}
