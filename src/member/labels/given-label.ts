/** A label on its way through a node: as it is given, as it is planned, and as the caller gets its result. */

import type { Source } from '../../app/learning/agreed-features.ts';
import type { Reported } from '../../client/learning.ts';
import type { PqError } from '../../common/errors.ts';
import type { DecidedVotes } from '../../node/archive/votes.ts';
import type { NodeApplication } from '../../node/drive/application.ts';
import type { Label } from './label-book.ts';

/** A label for a decided proposal, whose body may be deleted. */
export interface GivenLabel extends DecidedVotes {
  readonly reject: boolean;
  /** See {@link Label.keyHash}. */
  readonly keyHash: string | undefined;
  readonly kind?: string | undefined;
  /** False if another proposal under the same key is known to have another record. */
  readonly hasRecordOf: (id: string) => boolean;
}

export interface Labelling {
  /** The name of the client. */
  readonly by: string;
  readonly isFinding?: boolean;
  /** True if the labels are no fair sample of the decided records, as in a list of chargebacks. */
  readonly isSelected?: boolean;
  /** True if a label that is published as evidence has no problem when its record of labels is refused. The log names the refusal. */
  readonly isEvidenceEnough?: boolean;
  /** Signs the labels for all members. `stands`: true if the evidence with this id was approved, or may still be. */
  readonly publish?: { readonly stands: (id: string) => boolean } | undefined;
}

export interface Labelled extends Reported {
  readonly change: 'NEW' | 'SAME' | 'CORRECTED';
  /** True if the node had this label, and a shared model has got it only now. */
  readonly isTaughtAgain: boolean;
  /** True if every shared model that has got the label waits for the operator's consent. */
  readonly lacksConsent: boolean;
  /** True if the members still have the opposite label of this node. */
  readonly isPublishedWrong: boolean;
  /** Why the label is kept, but not published. */
  readonly problem?: PqError | undefined;
  /** The record of labels that publishes it. It may not be decided yet. */
  readonly recordId?: string | undefined;
}

export type Sources = Readonly<Record<string, Source>>;

/** A proposal's content, and the values that each shared model reads from it. `earlier`: those from the time of a payment. */
export interface Content {
  readonly item: ReturnType<NodeApplication['describe']>;
  /** Without windows. */
  readonly described: Content['item'];
  readonly sources: Sources;
  readonly earlier: Sources;
}

/** One given label on its way. `label` is its entry in the book. */
export interface Step {
  readonly given: GivenLabel;
  readonly content: Content | undefined;
  readonly change: Labelled['change'];
  readonly isTaught: boolean;
  label: Label;
  /** True if a shared model has got a new row. */
  hasNewRow?: boolean;
  /** The models that lacked a repeated label. */
  lacking?: readonly string[];
  problem?: PqError | undefined;
  recordId?: string | undefined;
}

export function replacing(label: Label): Label {
  return { ...label, was: { reject: label.reject, isFinding: label.isFinding } };
}
