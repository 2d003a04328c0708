/**
 * Joins the answers of an agent's models, forests, modules, checks and rules to one opinion. The numbers in the comments are those of the
 * laws in docs/reference/voting.md, which test/laws checks on generated policies.
 */
import { type Assessment, GAP, type Guards, type Mean, type Scored } from './assessment.ts';
import type { ForestOpinion } from './forest-panel.ts';
import { type ModuleSum, NO_MODULES, poolVerdicts } from './modules.ts';
import { meanConfidence, type Opinion, VERDICT, type Verdict, verdictOf } from './opinion.ts';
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

export interface Vote extends Opinion {
  /** The score that has counted, for each proposal that has guards. */
  readonly deciding?: readonly (Mean | undefined)[];
}

/** All that counts for one proposal beside the models. */
interface Context {
  readonly sum: ModuleSum;
  readonly forest: ForestOpinion | undefined;
  /** The thresholds of the settings, which replace those of the models' files. */
  readonly configured: Thresholds | undefined;
  readonly confidenceThreshold: number;
}

/** The vote on one proposal. {@link Opinion} explains the fields. */
interface Ballot {
  readonly verdict: Verdict;
  readonly p: number;
  readonly scaled?: number;
  readonly by?: Mean;
}

const APPROVAL: Ballot = { verdict: VERDICT.APPROVE, p: 0 };
const ABSTENTION: Ballot = { verdict: VERDICT.ABSTAIN, p: 0.5 };
const REJECTION: Ballot = { verdict: VERDICT.REJECT, p: 1 };
const SEVERITY = { [VERDICT.APPROVE]: 0, [VERDICT.ABSTAIN]: 1, [VERDICT.REJECT]: 2 } as const;

/** `thresholdsAt`: the thresholds for the models' score of one proposal. Without them, those of the models' files count, or else `confidenceThreshold`. */
export function voteOn(
  { assessment, sums, forests }: Answers,
  confidenceThreshold: number,
  thresholdsAt: (place: number) => Thresholds | undefined,
): Vote {
  const { length } = assessment.p;
  const verdicts = new Uint8Array(length);
  const p = new Float64Array(length);
  const scaled = new Float64Array(length);
  const deciding: (Mean | undefined)[] | undefined = assessment.guards && [];
  let failed: Uint8Array | undefined;
  let isScaled = false;
  for (let i = 0; i < length; i++) {
    const context = { sum: sums[i]!, forest: forests?.[i], configured: thresholdsAt(i), confidenceThreshold };
    const guards = assessment.guards?.[i];
    const weighed = guards?.scores.length
      ? worstOf(guards, context)
      : weigh({ score: assessment.p[i]!, thresholds: assessment.thresholds?.[i] }, context);
    const gap = gapAt(assessment, i, context);
    const ballot = ruledBy(context.sum) ?? unlessIncomplete(weighed, gap);
    verdicts[i] = ballot.verdict;
    p[i] = ballot.p;
    scaled[i] = ballot.scaled ?? ballot.p;
    isScaled ||= ballot.scaled !== undefined;
    deciding?.push(weighed.by);
    // No missing opinion could change the rejection of a rule, so it also counts for a pooled score.
    if (gap !== GAP.FAILED || ballot === REJECTION) continue;
    failed ??= new Uint8Array(length);
    failed[i] = 1;
  }
  return {
    confidence: meanConfidence(verdicts, p),
    verdicts,
    p,
    ...(isScaled && { scaled }),
    ...(failed && { failed }),
    ...(deciding && { deciding }),
  };
}

/** Law 4: a rule or check that stops a record goes before all scores. */
function ruledBy({ rules }: ModuleSum): Ballot | undefined {
  if (rules?.verdict === 'reject' || rules?.verdict === 'veto') return REJECTION;
  return rules?.verdict === 'review' ? ABSTENTION : undefined;
}

/** Laws 1 to 3: a missing opinion might have been a rejection, so the others may only reject. */
function unlessIncomplete(ballot: Ballot, gap: number): Ballot {
  return gap === GAP.NONE || ballot.verdict === VERDICT.REJECT ? ballot : ABSTENTION;
}

/** The gravest cause of a missing opinion. With `combine: mean`, other models stand in for a silent one. */
function gapAt({ p, gaps, guards }: Assessment, i: number, { sum, forest }: Context): number {
  const hasScore = !Number.isNaN(p[i]);
  // A validator that has neither a forest yet nor another score knows nothing, so its abstention must not count for a pooled score.
  const knowsNothing = forest?.gap === GAP.NONE && Number.isNaN(forest.scaled) && !hasScore;
  if (sum.hasFailed || knowsNothing) return GAP.FAILED;
  const ofGuards = guards?.[i]?.lacking.length ? GAP.UNREADABLE : GAP.NONE;
  const gap = Math.max(gaps?.[i] ?? GAP.NONE, forest?.gap ?? GAP.NONE, ofGuards);
  return gap === GAP.SILENT && hasScore ? GAP.NONE : gap;
}

/** Law 8: the worst guard counts. With `combine: worst`, modules can make its verdict only worse. */
function worstOf({ scores, isWorst }: Guards, context: Context): Ballot {
  const contexts = isWorst && context.sum.weight > 0 ? [context, { ...context, sum: NO_MODULES }] : [context];
  const ballots = contexts.flatMap((each) => scores.map((mean) => withinItsModels(mean, each)));
  return ballots.sort(bySeverity).at(-1)!;
}

/** Law 5: the verdict of a mean lies between those of its models. Without this, different thresholds could move it beyond all of them. */
function withinItsModels(mean: Mean, context: Context): Ballot {
  const together = { ...weigh(mean, context), by: mean };
  if (mean.singles.length < 2) return together;
  const alone = mean.singles.map((single) => ({ ...weigh(single, context), by: { ...single, singles: [single] } }));
  const mildest = alone.sort(bySeverity)[0]!;
  const harshest = alone.at(-1)!;
  if (SEVERITY[together.verdict] < SEVERITY[mildest.verdict]) return mildest;
  return SEVERITY[together.verdict] > SEVERITY[harshest.verdict] ? harshest : together;
}

/** If two guards give the same ballot, the reasons name the one with the higher score. */
function bySeverity(a: Ballot, b: Ballot): number {
  return (
    SEVERITY[a.verdict] - SEVERITY[b.verdict] || (a.scaled ?? a.p) - (b.scaled ?? b.p) || a.by!.score - b.by!.score
  );
}

/** Weighs one score, or NaN, with the forests and the modules. A rule that approves counts only where all these are silent. */
function weigh(
  { score, thresholds: stated }: Scored,
  { sum, forest, configured, confidenceThreshold }: Context,
): Ballot {
  const hasScore = !Number.isNaN(score);
  const thresholds = hasScore ? (configured ?? stated) : undefined;
  if (forest !== undefined && !Number.isNaN(forest.scaled)) {
    const usual = { approveBelow: 1 - confidenceThreshold, rejectAbove: confidenceThreshold };
    const own = hasScore ? scaledToVote(score, thresholds ?? usual) : 0;
    const scaled = withForests(own, forest, sum);
    return { verdict: verdictOf(scaled, SCALED_THRESHOLD), p: scaled === own ? score : scaled, scaled };
  }
  if (!hasScore && sum.weight === 0) return sum.rules?.verdict === 'approve' ? APPROVAL : ABSTENTION;
  if (thresholds === undefined) {
    const p = poolVerdicts(score, sum);
    return { verdict: verdictOf(p, confidenceThreshold), p };
  }
  const scaled = poolVerdicts(scaledToVote(score, thresholds), sum);
  return { verdict: verdictOf(scaled, SCALED_THRESHOLD), p: sum.weight === 0 ? score : scaled, scaled };
}

/** The higher of the models' and the forests' scaled scores, with the modules. A rejection must also hold by the firm score. */
function withForests(own: number, { scaled, firm }: ForestOpinion, sum: ModuleSum): number {
  const all = poolVerdicts(Math.max(own, scaled), sum);
  const isFirm = poolVerdicts(Math.max(own, firm), sum) >= SCALED_THRESHOLD;
  return isFirm ? all : Math.min(all, HIGHEST_ABSTENTION);
}
