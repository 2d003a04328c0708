/** Whether to act on a record, and the review or the winner that this rests on, for people. */
import type { Outcome } from '../../client/outcome.ts';
import type { Review, ReviewAnswer } from '../../client/review.ts';

/** The fields that these lines show. */
const SHOWN = /^(?:act|winner|copyOf|review(?:\..*)?)$/;
/** Follows the `NO` of a copy, which would otherwise seem to contradict an approving ruling. */
export const ONLY_THIS_ID = ': for this id only, because the record is approved under another one';
const CAUSES = { DEADLINE: ' because the deadline had passed', OVERFLOW: ' because the queue was full' } as const;

/** Lines of a name and a text. The texts may come from a node, so make them harmless. */
export function answerLines(outcome: Outcome): [name: string, text: string][] {
  const { act, verified, review, winner, copyOf } = outcome;
  const unchecked = uncheckedOf(outcome);
  // This text follows the word "verified", so the node's word is not enough for it.
  const scope = act === 'NO' && copyOf !== undefined && !unchecked.includes('copyOf') ? ONLY_THIS_ID : '';
  const lines: [string, string][] = [['act', `${act}, ${checkOf(verified)}${scope}`]];
  if (copyOf !== undefined) lines.push(['copy of', `${copyOf}: the same record has its YES under that id`]);
  else if (winner !== undefined) lines.push(['winner', `${winner} has the key`]);
  if (review !== undefined) lines.push(['review', reviewText(review)]);
  if (review?.state === 'CLOSED' && review.retryMs === undefined)
    lines.push(['ruling', 'none: see the other records under its key']);
  if (review?.state === 'RULED') {
    const { answer = 'deleted', cause, ruling, ruledMs } = review;
    const isNeedless = act === 'YES' && verified === true && review.verified !== true;
    const check = isNeedless ? 'not checked, because the YES has its own proof' : checkOf(review.verified);
    lines.push(['ruling', `${answer}${cause === undefined ? '' : CAUSES[cause]}, ${check}: ${ruling}`]);
    if (ruledMs !== undefined) lines.push(['ruled', timeOf(ruledMs)]);
  }
  if (review?.earlier !== undefined)
    lines.push(['earlier', `rejected by the ruling ${review.earlier}, and then reconsidered`]);
  if (unchecked.length > 0) lines.push(['unchecked', `${unchecked.join(', ')}: only the word of the node`]);
  return lines;
}

/** Follows the decision `EXPIRED` of a record that a proved ruling has rejected, because `pq propose` counts it as `REJECTED`. */
export function laterRuling(decision: string | undefined, provedAnswer: ReviewAnswer | undefined): string {
  return decision === 'EXPIRED' && provedAnswer === 'REJECT' ? '; a review then REJECTED the record' : '';
}

/** The fields in {@link answerLines} that the checked proofs do not cover. */
export function uncheckedOf({ unchecked = [] }: Outcome): string[] {
  return unchecked.filter((field) => SHOWN.test(field));
}

export function timeOf(ms: number | undefined): string {
  return ms === undefined || Number.isNaN(ms) ? 'unknown' : new Date(ms).toISOString().replace(/\.\d+/, '');
}

function reviewText({ state, case: id, deadlineMs, retryMs }: Review): string {
  if (state === 'QUEUE_FULL') return `QUEUE_FULL: the record got no case. Send it again at ${timeOf(retryMs)}`;
  if (retryMs !== undefined) return `${state}: the record gets no answer unless you send it again`;
  const due = state === 'OPEN' ? `, due ${timeOf(deadlineMs)}` : '';
  return `${state}${due}${id === undefined ? '' : `, case ${id}`}`;
}

function checkOf(verified: boolean | undefined): string {
  return verified === true ? 'verified' : 'not verified';
}
