/** Counts the members' votes as the consensus does. An undecided record gets the verdict `ABSTAIN`. */
import { logitByte, type Opinion, VERDICT, type Verdict } from '../../agent/opinion.ts';
import { poolScores } from '../../consensus/focus/pooled-score.ts';
import { isComplete } from '../../consensus/wave.ts';
import { BALLOT_CONFIDENCE_BITS, type Kernels, TALLY } from '../../kernels/kernels.ts';
import { loadKernels } from '../../kernels/load.ts';
import { bitlistOf } from '../../protocol/blocks/block.ts';
import type { Committee } from '../../protocol/committee/committee.ts';

export type Rule = 'quorum' | 'pooled';

/** Number of records that are open at once in the tally. */
const SLOTS = 1024;
/** Some tables are decided row by row, so a tally is used again. */
const tallies = new WeakMap<Committee, ReturnType<Kernels['createTally']>>();

/** `opinions`: by member; null for one that is down. As in a network, an incomplete opinion is no vote. */
export function decide(rule: Rule, committee: Committee, opinions: readonly (Opinion | null)[]): Uint8Array {
  const count = opinions.find((opinion) => opinion !== null)?.verdicts.length ?? 0;
  const counted = opinions.map((opinion) => (opinion && isComplete(opinion, count) ? opinion : null));
  return (rule === 'quorum' ? byQuorum : byPooledScore)(committee, counted, count).map(verdictOf);
}

function verdictOf(tallied: number): Verdict {
  if (tallied === TALLY.APPROVED) return VERDICT.APPROVE;
  return tallied === TALLY.REJECTED ? VERDICT.REJECT : VERDICT.ABSTAIN;
}

function byQuorum(committee: Committee, opinions: readonly (Opinion | null)[], count: number): Uint8Array {
  const { stakes, requiredVotes, validity } = committee;
  const tally =
    tallies.get(committee) ?? loadKernels().createTally({ stakes, requiredVotes, validity, maxOpen: SLOTS });
  tallies.set(committee, tally);
  const tallied = new Uint8Array(count);
  for (let from = 0; from < count; from += SLOTS) {
    const slots = Int32Array.from({ length: Math.min(SLOTS, count - from) }, () => tally.open());
    for (const [author, opinion] of opinions.entries()) {
      if (opinion === null) continue;
      const verdicts = opinion.verdicts.subarray(from, from + SLOTS);
      const bits = (wanted: Verdict): Uint8Array => bitlistOf(verdicts.map((one) => Number(one === wanted))).bytes;
      const { confidence } = opinion;
      tally.apply([{ author, confidence, slots, rejects: bits(VERDICT.REJECT), abstains: bits(VERDICT.ABSTAIN) }]);
    }
    tallied.set(tally.evaluate(slots), from);
    for (const slot of slots) tally.close(slot);
  }
  return tallied;
}

function byPooledScore(committee: Committee, opinions: readonly (Opinion | null)[], count: number): Uint8Array {
  const ballotOn = (i: number, opinion: Opinion | null): number => {
    // After a model failed on a pooled record, its validator's vote does not count.
    if (opinion === null || opinion.failed?.[i] === 1) return 0;
    return (opinion.verdicts[i]! << BALLOT_CONFIDENCE_BITS) | logitByte((opinion.scaled ?? opinion.p)[i]!);
  };
  return Uint8Array.from({ length: count }, (_, i) => {
    const ballots = Uint16Array.from(opinions, (opinion) => ballotOn(i, opinion));
    return poolScores(ballots, committee, true).verdict;
  });
}
