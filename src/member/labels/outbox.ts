/** Brings the members' copy of some labels up to the label book. A label whose record of labels stands is not published again. */
import { isPqError, type PqError } from '../../common/errors.ts';
import type { Label } from './label-book.ts';
import type { LabelPublisher } from './publisher.ts';

export interface OutgoingLabel {
  /** The id of the labelled proposal. */
  readonly id: Uint8Array;
  readonly label: Label;
  /** True once the labelled record is deleted. Its label is then not sent. */
  readonly isDeleted: boolean;
}

/** `recordId`: the record of labels that has the label, and that is approved or may still be. Absent with a problem, and if it is not sent. */
export interface SentLabel {
  readonly label: Label;
  readonly recordId?: string | undefined;
  readonly isNew?: boolean;
  readonly problem?: PqError | undefined;
}

/** Returns one result for each label. `keep` puts labels into the book, and resolves when they are on disk. Throws the codes of disk and archive. */
export async function sendLabels(
  publisher: Pick<LabelPublisher, 'sign' | 'submit' | 'stateOf'>,
  outgoing: readonly OutgoingLabel[],
  keep: (labels: readonly Label[]) => Promise<Label[]>,
): Promise<SentLabel[]> {
  const ids = new Set(outgoing.flatMap(({ label }) => label.inRecord?.id ?? []));
  const standing = new Set(ids.values().filter((id) => publisher.stateOf(id) !== 'lost'));
  const results = outgoing.map(({ label }): SentLabel => {
    const { inRecord, reject } = label;
    return { label, recordId: inRecord?.reject === reject && standing.has(inRecord.id) ? inRecord.id : undefined };
  });
  const due = outgoing.flatMap(({ id, label, isDeleted }, place) =>
    isDeleted || results[place]!.recordId !== undefined ? [] : { id, reject: label.reject, label, place },
  );
  if (due.length === 0) return results;
  const formerOrder = Math.max(...due.map(({ label }) => label.inRecord?.order ?? 0));
  const records = await publisher.sign(due, formerOrder).catch((problem: unknown) => {
    if (!isPqError(problem)) throw problem;
    for (const { label, place } of due) results[place] = { label, problem };
    return [];
  });
  if (records.length === 0) return results;
  // The book comes first. Otherwise a crash could hide that the members have a label, and a return to the former one would not be sent.
  const noted = records.flatMap(({ id, order, labels }) =>
    labels.map(({ label, reject }) => ({ ...label, inRecord: { reject, id, order } })),
  );
  const kept = (await keep(noted)).values();
  for (const [i, problem] of (await publisher.submit(records)).entries()) {
    const { id, labels } = records[i]!;
    const outcome = problem === undefined ? { recordId: id, isNew: true } : { problem };
    for (const { place } of labels) results[place] = { label: kept.next().value!, ...outcome };
  }
  return results;
}
