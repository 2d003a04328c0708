/** Joins the scores of an agent's models and the verdicts of its modules to one opinion. Rules that approve count only where these are silent. */
import { type Assessment, GAP } from './assessment.ts';
import { type ModuleSum, poolVerdicts } from './modules.ts';
import { meanConfidence, type Opinion, VERDICT, verdictOf } from './opinion.ts';
import { SCALED_THRESHOLD, scaledToVote, type Thresholds } from './thresholds.ts';

/** The answers of models and modules on a list of proposals. */
export interface Answers {
  readonly assessment: Assessment;
  readonly sums: readonly ModuleSum[];
  /** The processor time that they took, in milliseconds. Infinite if that of any is not known. */
  readonly workMs?: number;
}

/** `thresholdsAt`: the thresholds for the models' score of one proposal. Without them, those of the models' files count, or else `confidenceThreshold`. */
export function voteOn(
  { assessment: { p: scores, gaps, thresholds: stated }, sums }: Answers,
  confidenceThreshold: number,
  thresholdsAt: (place: number) => Thresholds | undefined,
): Opinion {
  const verdicts = new Uint8Array(scores.length).fill(VERDICT.ABSTAIN);
  const [p, scaled] = [new Float64Array(scores.length).fill(0.5), new Float64Array(scores.length).fill(0.5)];
  let failed: Uint8Array | undefined;
  let isScaled = false;
  for (let i = 0; i < scores.length; i++) {
    const [score, sum] = [scores[i]!, sums[i]!];
    const ruled = sum.rules?.verdict;
    // No missing opinion could change this vote, so it also counts for a pooled score.
    if (ruled === 'reject') {
      [verdicts[i], p[i], scaled[i]] = [VERDICT.REJECT, 1, 1];
      continue;
    }
    const gap = sum.hasFailed ? GAP.FAILED : (gaps?.[i] ?? GAP.NONE);
    if (gap === GAP.FAILED) {
      failed ??= new Uint8Array(scores.length);
      failed[i] = 1;
    }
    if (ruled === 'review') continue;
    if (ruled === 'approve' && gap === GAP.NONE && Number.isNaN(score) && sum.weight === 0) {
      [verdicts[i], p[i], scaled[i]] = [VERDICT.APPROVE, 0, 0];
      continue;
    }
    const thresholds = Number.isNaN(score) ? undefined : (thresholdsAt(i) ?? stated?.[i]);
    const all = poolVerdicts(thresholds === undefined ? score : scaledToVote(score, thresholds), sum);
    const verdict = verdictOf(all, thresholds === undefined ? confidenceThreshold : SCALED_THRESHOLD);
    const isComplete = gap === GAP.NONE || (gap === GAP.SILENT && !Number.isNaN(score));
    // A missing opinion might have been a rejection, so the others may only reject.
    if (Number.isNaN(all) || (!isComplete && verdict !== VERDICT.REJECT)) continue;
    verdicts[i] = verdict;
    p[i] = sum.weight === 0 ? score : all;
    scaled[i] = all;
    isScaled ||= thresholds !== undefined;
  }
  return {
    confidence: meanConfidence(verdicts, p),
    verdicts,
    p,
    ...(isScaled && { scaled }),
    ...(failed && { failed }),
  };
}
