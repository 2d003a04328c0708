/** The messages about reviews in their JSON form, which leaves out zeros and empty lists. */
import type { ReviewCase, ReviewPage } from '../api/review.ts';
import { type JsonProposal, outcomeOf } from './json-outcome.ts';

export interface JsonCase {
  readonly proposal: JsonProposal;
  readonly finding?: Omit<NonNullable<ReviewCase['finding']>, 'by'> & { readonly by?: string };
}

export interface JsonReviewPage extends Partial<Omit<ReviewPage, 'cases'>> {
  readonly cases?: readonly JsonCase[];
}

/** `outcome`: that of the case's proposal, if the caller has checked it. */
export function caseOf({ proposal, finding }: JsonCase, outcome = outcomeOf(proposal)): ReviewCase {
  return { ...outcome, ...(finding && { finding: { by: '', ...finding } }) } as ReviewCase;
}

export function reviewPageOf({ cases = [], ...page }: JsonReviewPage): ReviewPage {
  return { open: 0, unanswered: 0, kinds: [], waitingKinds: [], ...page, cases: cases.map((each) => caseOf(each)) };
}
