/** The cells that say how the story of a record has ended. The tables of `pq propose` and `pq decisions` share them. */
import type { Outcome } from '../client/outcome.ts';

/** The columns that show a field of an outcome, where they have other names than the field. */
const COLUMNS_OF: Readonly<Record<string, readonly string[]>> = {
  review: ['review', 'ruling', 'case'],
  plainKey: ['key'],
  'review.case': ['case'],
};

export type AnswerCells = Readonly<Record<'act' | 'review' | 'ruling' | 'case' | 'verified' | 'unchecked', string>>;

/** `unchecked` names those of `columns` that are only the word of the node. It says `all` if no proof was checked. */
export function answerCells(outcome: Outcome, columns: readonly string[]): AnswerCells {
  const { act, review, verified, unchecked = [], commit } = outcome;
  const cells = { act, review: review?.state ?? '', ruling: review?.answer ?? '', case: review?.case ?? '' };
  const isShown = (column: string): boolean => columns.includes(column) && Reflect.get(cells, column) !== '';
  const names = unchecked.flatMap((field) => COLUMNS_OF[field] ?? field).filter(isShown);
  const hasProof = verified !== undefined && commit !== 0;
  return { ...cells, verified: String(verified === true), unchecked: hasProof ? names.join(' ') : 'all' };
}
