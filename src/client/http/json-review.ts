/** The messages about reviews in their JSON form, which leaves out zeros and empty lists. */
import type { GivenFinding, ReviewCase, ReviewPage } from '../review.ts';
import { type JsonProposal, outcomeOf } from './json-outcome.ts';

export interface JsonCase extends Pick<ReviewCase, 'causes' | 'sender' | 'needsSender'> {
  readonly proposal: JsonProposal;
  readonly finding?: JsonFinding;
  readonly findings?: readonly (JsonFinding & Pick<GivenFinding, 'case'>)[];
}

interface JsonFinding extends Omit<NonNullable<ReviewCase['finding']>, 'by' | 'atMs'> {
  readonly by?: string;
  readonly time?: string;
}

export interface JsonReviewPage extends Partial<Omit<ReviewPage, 'cases'>> {
  readonly cases?: readonly JsonCase[];
}

/** `outcome`: that of the case's proposal, if the caller has checked it. */
export function caseOf(said: JsonCase, outcome = outcomeOf(said.proposal)): ReviewCase {
  const { finding, findings, causes, sender, needsSender } = said;
  return {
    ...outcome,
    ...(causes && { causes, sender }),
    ...(needsSender && { needsSender }),
    ...(finding && { finding: { ...findingOf(finding), source: finding.source } }),
    ...(findings && { findings: findings.map((each) => ({ ...findingOf(each), case: each.case })) }),
  } as ReviewCase;
}

function findingOf({ answer, by = '', time, note, overruled }: JsonFinding): Omit<GivenFinding, 'case'> {
  return {
    answer,
    by,
    ...(time && { atMs: Date.parse(time) }),
    ...(note && { note }),
    ...(overruled && { overruled }),
  };
}

export function reviewPageOf({ cases = [], ...page }: JsonReviewPage): ReviewPage {
  return { open: 0, unanswered: 0, kinds: [], waitingKinds: [], ...page, cases: cases.map((each) => caseOf(each)) };
}
