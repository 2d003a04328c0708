/**
 * Decisions by pooled score. Every vote says how sure its author is, and the middle of all votes decides. So one silent or stubborn member
 * cannot stop a proposal that all others approve. Where a quorum must approve, it could.
 * docs/protocol.md, section 5, has the rule and its reasons.
 */
import { BALLOT_CONFIDENCE_BITS, OPINION, TALLY } from '../../kernels/kernels.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { POOLED_MARGIN } from '../../protocol/constants.ts';

/** The byte of a vote that stands for a probability of one half. */
const ZERO = 128;
const MOST = 127;

/** The votes that are left when f of the stake is cut off at each end. Liars can move the result only within the range of honest votes. */
interface Middle {
  /** The mean score, weighted by stake and rounded towards 0. */
  readonly mean: number;
  readonly least: number;
  readonly greatest: number;
}

interface ScoredVote {
  /** Sixteenths of a logit: positive to reject. */
  readonly score: number;
  readonly stake: number;
}

export interface PooledScore {
  /** One of {@link TALLY}. */
  readonly verdict: number;
  /** 0 … 10 000: the probability that the decision is right, according to the pooled votes. */
  readonly confidence: number;
}

const OPEN: PooledScore = { verdict: TALLY.OPEN, confidence: 0 };

/**
 * Decides as soon as a quorum has voted and the missing votes cannot change the result. At the end of the voting window, the votes of a
 * quorum are enough. So a liar gains nothing by voting early. `ballots`: by author, with the vote's byte in place of a confidence; 0 for a
 * member that has not voted.
 */
export function poolScores(ballots: Uint16Array, committee: Committee, isWindowOver: boolean): PooledScore {
  const { stakes, faulty, total, quorum } = committee;
  const votes: ScoredVote[] = [];
  for (const [author, ballot] of ballots.entries()) {
    if (ballot >> BALLOT_CONFIDENCE_BITS === OPINION.NONE) continue;
    votes.push({ score: (ballot % 2 ** BALLOT_CONFIDENCE_BITS) - ZERO, stake: stakes[author]! });
  }
  const voted = votes.reduce((sum, { stake }) => sum + stake, 0);
  if (voted < quorum) return OPEN;
  if (isWindowOver) return decided(middleOf(votes, faulty));
  const missing = total - voted;
  const least = middleOf([...votes, { score: -MOST, stake: missing }], faulty);
  const greatest = middleOf([...votes, { score: MOST, stake: missing }], faulty);
  if (verdictOf(least) !== verdictOf(greatest)) return OPEN;
  return decided(Math.abs(least.mean) < Math.abs(greatest.mean) ? least : greatest);
}

function decided(middle: Middle): PooledScore {
  return { verdict: verdictOf(middle), confidence: CONFIDENCES[Math.abs(middle.mean)]! };
}

/**
 * If an objection is left in the middle, then more than f of the stake objects. Nothing is decided then, however sure the others are.
 * Otherwise liars and a few members that they have deceived could decide.
 */
function verdictOf({ mean, least, greatest }: Middle): number {
  if (mean <= -POOLED_MARGIN && greatest < POOLED_MARGIN) return TALLY.APPROVED;
  return mean >= POOLED_MARGIN && least > -POOLED_MARGIN ? TALLY.REJECTED : TALLY.SPLIT;
}

function middleOf(votes: readonly ScoredVote[], faulty: number): Middle {
  const sorted = votes.toSorted((a, b) => a.score - b.score);
  const kept = cut(cut(sorted, faulty).reverse(), faulty).filter((vote) => vote.stake > 0);
  const stake = kept.reduce((sum, vote) => sum + vote.stake, 0);
  // Stakes may be large: the sum of products needs more than 53 bits.
  const sum = kept.reduce((total, vote) => total + BigInt(vote.score) * BigInt(vote.stake), 0n);
  return { mean: Number(sum / BigInt(stake)), least: kept.at(-1)!.score, greatest: kept[0]!.score };
}

/** Removes `stake` from the votes at the beginning. */
function cut(votes: readonly ScoredVote[], stake: number): ScoredVote[] {
  let left = stake;
  return votes.map((vote) => {
    const taken = Math.min(vote.stake, left);
    left -= taken;
    return { ...vote, stake: vote.stake - taken };
  });
}

/**
 * The confidence of each distance from {@link ZERO}: 10 000 / (1 + e^(−steps / 16)), rounded. Engines compute exponentials a little
 * differently, so the numbers are written down.
 */
export const CONFIDENCES = [
  5000, 5156, 5312, 5467, 5622, 5775, 5927, 6077, 6225, 6370, 6514, 6654, 6792, 6926, 7058, 7186, 7311, 7432, 7549,
  7663, 7773, 7879, 7982, 8081, 8176, 8267, 8355, 8439, 8520, 8597, 8670, 8741, 8808, 8872, 8933, 8991, 9047, 9099,
  9149, 9196, 9241, 9284, 9325, 9363, 9399, 9433, 9466, 9497, 9526, 9553, 9579, 9604, 9627, 9649, 9669, 9689, 9707,
  9724, 9740, 9756, 9770, 9784, 9797, 9809, 9820, 9831, 9841, 9850, 9859, 9868, 9876, 9883, 9890, 9897, 9903, 9909,
  9914, 9919, 9924, 9929, 9933, 9937, 9941, 9944, 9948, 9951, 9954, 9957, 9959, 9962, 9964, 9966, 9968, 9970, 9972,
  9974, 9975, 9977, 9978, 9979, 9981, 9982, 9983, 9984, 9985, 9986, 9987, 9988, 9988, 9989, 9990, 9990, 9991, 9991,
  9992, 9992, 9993, 9993, 9994, 9994, 9994, 9995, 9995, 9995, 9996, 9996, 9996, 9996, 9997,
];
