/** Publishes labels to the other members: as evidence for shared models, and then in records of labels for their windows. */

import { sourceOf } from '../../app/learning/agreed-features.ts';
import { toHex } from '../../common/bytes.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import { ownData } from '../../node/drive/described.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import { fieldText } from '../../records/fields.ts';
import { ANY_KIND } from '../../records/proposals.ts';
import type { Learner } from '../learning/learner.ts';
import { fieldsOf } from '../learning/source-reader.ts';
import { type Labelling, replacing, type Step } from './given-label.ts';
import type { Label, LabelBook } from './label-book.ts';
import type { LabellerParts } from './labeller.ts';
import { sendLabels } from './outbox.ts';
import type { TaughtModels } from './taught-models.ts';

export class LabelPublishing {
  readonly #parts: LabellerParts;
  readonly #learner: Learner;
  readonly #book: LabelBook;
  readonly #taught: TaughtModels;

  constructor(parts: LabellerParts, learner: Learner, book: LabelBook, taught: TaughtModels) {
    this.#parts = parts;
    this.#learner = learner;
    this.#book = book;
    this.#taught = taught;
  }

  /** Notes the result in each step. `audit` gets the steps that were sent. */
  async publishAll(
    steps: readonly Step[],
    labelling: Labelling,
    stands: (id: string) => boolean,
    audit: (sent: readonly Step[]) => Promise<void>,
  ): Promise<void> {
    const newest = new Map(steps.map((step) => [step.label.id, step]));
    const addedFor = ({ content }: Step): string[] => this.#taught.addedAmong(Object.keys(content?.sources ?? {}));
    const due = [...newest.values()].filter((step) => {
      const { published, reject } = step.label;
      if (published?.reject !== reject || !published.ids.every(stands)) return true;
      // Evidence that a model gets again replaces the earlier one.
      return addedFor(step).some((name) => !published.added?.includes(name));
    });
    await Promise.all(
      due.map(async (step) => {
        try {
          const added = addedFor(step);
          const published = {
            reject: step.label.reject,
            ids: await this.#publish(step),
            ...(added.length > 0 && { added }),
          };
          step.label = { ...replacing(step.label), published };
        } catch (error) {
          if (!isPqError(error)) throw error;
          step.problem = error;
        }
      }),
    );
    const sent = due.filter(({ problem }) => problem === undefined);
    await this.#keep(sent.map(({ label }) => label));
    const records = [...newest.values()].filter(({ given }) => isRecordKind(given.proposal.proposal.kind));
    await audit([...new Set([...sent, ...(await this.#sendInRecords(records, labelling))])]);
    for (const step of steps) {
      const { label, problem, recordId } = newest.get(step.label.id)!;
      Object.assign(step, { label, problem, recordId });
    }
  }

  /** Publishes labels as records of labels, after their evidence. Returns the steps that were sent. */
  async #sendInRecords(steps: readonly Step[], { isEvidenceEnough }: Labelling): Promise<Step[]> {
    const outgoing = steps.map(({ given, label, content }) => ({ id: given.proposal.id, label, isDeleted: !content }));
    const results = await sendLabels(this.#parts.publisher, outgoing, (labels) => this.#keep(labels.map(replacing)));
    let ignored: PqError | undefined;
    for (const [i, { label, recordId, problem }] of results.entries()) {
      const step = steps[i]!;
      const isNoEvidence = isPqError(step.problem, 'REPORT_UNUSED') || isPqError(step.problem, 'REPORT_PRIVATE');
      const isEnough = step.problem === undefined && isEvidenceEnough;
      if (isEnough) ignored ??= problem;
      if (problem !== undefined && !isEnough) step.problem = problem;
      else if (recordId !== undefined && isNoEvidence) step.problem = undefined;
      Object.assign(step, { label, recordId });
    }
    if (ignored !== undefined) {
      const message = `Labels are published for shared models, but not for windows: report them again. ${ignored.message}`;
      this.#parts.log({ level: 'warn', code: 'LABELS_UNPUBLISHED', message });
    }
    return steps.filter((_, i) => results[i]!.isNew);
  }

  async #keep(labels: Label[]): Promise<Label[]> {
    await this.#book.add(labels);
    await this.#parts.store.sync();
    return labels;
  }

  /** Throws `REPORT_PRIVATE`, `REPORT_UNUSED` and the codes of submitting a proposal. */
  async #publish({ given: { proposal }, content, label: { reject } }: Step): Promise<string[]> {
    const id = toHex(proposal.id);
    if (content === undefined) throw unpublishable(id);
    const { item, sources, earlier } = content;
    const { kind } = item;
    if (Object.keys(sources).length === 0) throw unusedLabel(this.#parts.application, id, kind);
    const data = ownData(content.described);
    const local = this.#learner.sourcesOf({ kind, data });
    // Members check the values with the agreed `sourceOf`. If that takes a value as absent, the published example would be wrong.
    const checkable = this.#parts.application
      .sharedModels()
      .filter(({ spec }) => JSON.stringify(local[spec.name]) === JSON.stringify(sourceOf(spec.features, data)));
    const agreed = { ...Object.fromEntries(checkable.map(({ spec }) => [spec.name, local[spec.name]!])), ...earlier };
    if (Object.keys(agreed).length === 0 && Object.keys(local).length > 0) {
      const message =
        'This node learns from the label, but cannot publish it: other members cannot check the values of this proposal. Report it without publishing.';
      throw new PqError('REPORT_UNUSED', message, { id, kind });
    }
    return this.#learner.publish(proposal.id, agreed, reject);
  }
}

/** The error for a label from which no shared model can learn. */
export function unusedLabel(application: LabellerParts['application'], id: string, kind: string): PqError {
  const needs = application.sharedModels().map(({ spec }) => {
    const fields = fieldsOf(spec.features).map(fieldText).join(', ');
    return ` The model ${spec.name} needs ${fields}${spec.kind === ANY_KIND ? '' : ` in a record of kind ${spec.kind}`}.`;
  });
  const message = `No shared model of this network can learn from this ${kind}.${needs.join('')}`;
  return new PqError('REPORT_UNUSED', message, { id, kind });
}

/** The error for a label that is to be published although the record is deleted. */
export function unpublishable(id: string): PqError {
  const message =
    'The members have deleted this record, so they cannot check a published label: report it without publishing.';
  return new PqError('REPORT_PRIVATE', message, { id });
}
