/** Joins the scores of an agent's models and the verdicts of its modules to one opinion. Rules that approve count only where these are silent. */
import { type Assessment, GAP } from './assessment.ts';
import type { ForestOpinion } from './forest-panel.ts';
import { type ModuleSum, poolVerdicts } from './modules.ts';
import { meanConfidence, type Opinion, VERDICT, verdictOf } from './opinion.ts';
import { HIGHEST_ABSTENTION, SCALED_THRESHOLD, scaledToVote, type Thresholds } from './thresholds.ts';

/** The answers of models and modules on a list of proposals. */
export interface Answers {
  readonly assessment: Assessment;
  readonly sums: readonly ModuleSum[];
  /** Milliseconds that the models and modules worked. Infinite if the time of one of them is not known. */
  readonly workMs?: number;
  /** For each proposal of a kind that has forests. */
  readonly forests?: readonly (ForestOpinion | undefined)[] | undefined;
}

/** `thresholdsAt`: the thresholds for the models' score of one proposal. Without them, those of the models' files count, or else `confidenceThreshold`. */
export function voteOn(
  { assessment: { p: scores, gaps, thresholds: stated }, sums, forests }: Answers,
  confidenceThreshold: number,
  thresholdsAt: (place: number) => Thresholds | undefined,
): Opinion {
  const verdicts = new Uint8Array(scores.length).fill(VERDICT.ABSTAIN);
  const [p, scaled] = [new Float64Array(scores.length).fill(0.5), new Float64Array(scores.length).fill(0.5)];
  let failed: Uint8Array | undefined;
  let isScaled = false;
  for (let i = 0; i < scores.length; i++) {
    const [score, sum, forest] = [scores[i]!, sums[i]!, forests?.[i]];
    const ruled = sum.rules?.verdict;
    // No missing opinion could change this vote, so it also counts for a pooled score.
    if (ruled === 'reject' || ruled === 'veto') {
      [verdicts[i], p[i], scaled[i]] = [VERDICT.REJECT, 1, 1];
      continue;
    }
    const gap = sum.hasFailed ? GAP.FAILED : Math.max(gaps?.[i] ?? GAP.NONE, forest ? gapOf(forest, score) : GAP.NONE);
    if (gap === GAP.FAILED) {
      failed ??= new Uint8Array(scores.length);
      failed[i] = 1;
    }
    if (ruled === 'review') continue;
    const thresholds = Number.isNaN(score) ? undefined : (thresholdsAt(i) ?? stated?.[i]);
    const isComplete = gap === GAP.NONE || (gap === GAP.SILENT && !Number.isNaN(score));
    if (forest !== undefined && !Number.isNaN(forest.scaled)) {
      const usual = { approveBelow: 1 - confidenceThreshold, rejectAbove: confidenceThreshold };
      const own = Number.isNaN(score) ? 0 : scaledToVote(score, thresholds ?? usual);
      const all = withForests(own, forest, sum);
      const verdict = verdictOf(all, SCALED_THRESHOLD);
      if (!isComplete && all < SCALED_THRESHOLD) continue;
      [verdicts[i], p[i], scaled[i], isScaled] = [verdict, all === own ? score : all, all, true];
      continue;
    }
    if (ruled === 'approve' && gap === GAP.NONE && Number.isNaN(score) && sum.weight === 0) {
      [verdicts[i], p[i], scaled[i]] = [VERDICT.APPROVE, 0, 0];
      continue;
    }
    const all = poolVerdicts(thresholds === undefined ? score : scaledToVote(score, thresholds), sum);
    const verdict = verdictOf(all, thresholds === undefined ? confidenceThreshold : SCALED_THRESHOLD);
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

/** A validator that has neither a forest yet nor another score knows nothing, so its abstention must not count for a pooled score. */
function gapOf({ gap, scaled }: ForestOpinion, score: number): number {
  return gap === GAP.NONE && Number.isNaN(scaled) && Number.isNaN(score) ? GAP.FAILED : gap;
}

/** The higher of the models' and the forests' scaled scores, with the modules. A rejection must also hold by the firm score. */
function withForests(own: number, { scaled, firm }: ForestOpinion, sum: ModuleSum): number {
  const all = poolVerdicts(Math.max(own, scaled), sum);
  const isFirm = poolVerdicts(Math.max(own, firm), sum) >= SCALED_THRESHOLD;
  return isFirm ? all : Math.min(all, HIGHEST_ABSTENTION);
}
