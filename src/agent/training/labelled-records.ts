/** Training: records with known outcomes, and the fit of the models. The result depends only on the records and a seed. */
import { PqError } from '../../common/errors.ts';
import { sortedJson } from '../../records/json-hash.ts';
import { LazyData, type ProposalData } from '../../records/proposals.ts';
import { ReadRecord } from '../../records/reader.ts';
import type { LabelledItem } from '../model.ts';

/** The correct decision on an item. 1 stands for `approve`, −1 for `reject`. */
export type Label = 'approve' | 'reject' | 1 | -1;

/** True for `reject`. Throws `TRAINING_LABEL` for what is no label. */
export function isReject(label: Label): boolean {
  if (label === 'reject' || label === -1) return true;
  if (label === 'approve' || label === 1) return false;
  throw new PqError('TRAINING_LABEL', `A label is 'approve' or 1, 'reject' or -1, not ${String(label)}.`, { label });
}

/** A record with its correct decision. A payment is a record of kind `transaction`. */
export interface LabelledRecord {
  readonly input: Pick<ProposalData, 'kind' | 'data'>;
  readonly label: Label;
}

/** A {@link LabelledRecord} in another spelling. */
export interface FeedbackRecord<Input = LabelledRecord['input']> {
  readonly input: Input;
  /** 1 if the record should be approved, −1 if it should be rejected. */
  readonly feedback: 1 | -1;
}

/** True if the record should be rejected. Throws `TRAINING_LABEL`, also if its `label` and its `feedback` disagree. */
export function shouldReject({ label, feedback }: { readonly label?: Label; readonly feedback?: 1 | -1 }): boolean {
  if (feedback === undefined) return isReject(label as Label);
  if (label === undefined || isReject(label) === isReject(feedback)) return isReject(feedback);
  throw new PqError('TRAINING_LABEL', 'The label and the feedback of a record disagree: give only one.', {
    label,
    feedback,
  });
}

/** Throws `TRAINING_LABEL`. */
export function labelledItem(record: LabelledRecord): LabelledItem {
  if (record.input instanceof ReadRecord) return { item: record.input, reject: shouldReject(record) };
  const { kind, data } = record.input;
  const item = new LazyData(kind, data, () => sortedJson({ data, kind }));
  return { item, reject: shouldReject(record) };
}
