/** The quorum rule beside the pooled score, while f members are silent or lie. Each member votes by its own trees. */
import { sigmoid } from '../../src/agent/calibration.ts';
import { type Opinion, opinionOf, STEPS_PER_LOGIT, VERDICT } from '../../src/agent/opinion.ts';
import { decide, type Rule } from '../../src/backtest/rehearsal/count.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import { POOLED_MARGIN } from '../../src/protocol/constants.ts';
import { devnetGenesis } from '../../src/validator/devnet.ts';
import type { Figures, Split } from './split.ts';

/** The limit of the pooled score. Votes use it too, so that both rules have the same limits. */
const THRESHOLD = sigmoid(POOLED_MARGIN / STEPS_PER_LOGIT);

type Vote = Opinion | null;

/** The measurements by name. */
export function ruleMeasurements(python: string): Record<string, (split: Split) => Promise<Figures>> {
  return Object.fromEntries(
    [4, 10].flatMap((size) =>
      (['quorum', 'pooled'] as const).map((rule) => [
        `decision rules, ${size} members, ${rule}`,
        async (split: Split) => figuresOf(split, rule, split.logOdds(python, split.members('even', size))),
      ]),
    ),
  );
}

/** `logOdds`: by member and test row. The first f members are the faulty ones. */
function figuresOf({ test }: Split, rule: Rule, logOdds: readonly number[][]): Figures {
  const committee = committeeOf(loadKernels(), devnetGenesis(logOdds.length));
  const { faulty } = committee;
  const voteOf = (scores: readonly number[]): Opinion => opinionOf(Float64Array.from(scores, sigmoid), THRESHOLD);
  const approved = (isBad: boolean, votes: readonly Vote[]): number => {
    const decisions = decide(rule, committee, votes).filter((_, row) => test[row]!.reject === isBad);
    return decisions.filter((decision) => decision === VERDICT.APPROVE).length / decisions.length;
  };
  const all = logOdds.map(voteOf);
  const honest = logOdds.slice(faulty);
  const silent = new Array<Vote>(faulty).fill(null);
  const liars = new Array<Vote>(faulty).fill(voteOf(test.map(() => Number.NEGATIVE_INFINITY)));
  // On each row, the liars delay the f votes that are most against it. All stakes are equal, so the votes may change places.
  const sorted = test.map((_, row) => honest.map((scores) => scores[row]!).sort((a, b) => a - b));
  const mildest = honest.slice(faulty).map((_, place) => voteOf(sorted.map((scores) => scores[place]!)));
  return {
    goodStopped: 1 - approved(false, all),
    goodStoppedIfSilent: 1 - approved(false, [...silent, ...all.slice(faulty)]),
    badApproved: approved(true, all),
    badApprovedIfLying: approved(true, [...liars, ...all.slice(faulty)]),
    badApprovedIfDelaying: approved(true, [...liars, ...mildest, ...silent]),
  };
}
