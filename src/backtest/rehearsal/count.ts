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
/** Every ballot is below this number. */
const BALLOTS = 4 << BALLOT_CONFIDENCE_BITS;
/** Some tables are decided row by row, so a tally is used again. */
const tallies = new WeakMap<Committee, ReturnType<Kernels['createTally']>>();

/**
 * `opinions`: by member; null for one that is down. As in a network, an incomplete opinion is no vote. Records with the same ballots are
 * counted only once.
 */
export function decide(rule: Rule, committee: Committee, opinions: readonly (Opinion | null)[]): Uint8Array {
  const count = opinions.find((opinion) => opinion !== null)?.verdicts.length ?? 0;
  const counted = opinions.map((opinion) => (opinion && isComplete(opinion, count) ? opinion : null));
  const groups = new Int32Array(count);
  let firsts = count === 0 ? [] : [0];
  for (const opinion of new Set(counted)) if (opinion !== null) firsts = splitGroups(groups, rule, opinion);
  const verdicts = (rule === 'quorum' ? byQuorum : byPooledScore)(committee, counted, firsts).map(verdictOf);
  const decisions = new Uint8Array(count);
  for (let i = 0; i < count; i++) decisions[i] = verdicts[groups[i]!]!;
  return decisions;
}

/** `groups` has the group of each record. This splits them by one member's ballots, and returns the first record of each new group. */
function splitGroups(groups: Int32Array, rule: Rule, opinion: Opinion): number[] {
  const firsts: number[] = [];
  const known = new Map<number, number>();
  for (let i = 0; i < groups.length; i++) {
    const key = groups[i]! * BALLOTS + (rule === 'quorum' ? opinion.verdicts[i]! : pooledBallotOn(i, opinion));
    if (!known.has(key)) known.set(key, firsts.push(i) - 1);
    groups[i] = known.get(key)!;
  }
  return firsts;
}

function verdictOf(tallied: number): Verdict {
  if (tallied === TALLY.APPROVED) return VERDICT.APPROVE;
  return tallied === TALLY.REJECTED ? VERDICT.REJECT : VERDICT.ABSTAIN;
}

function byQuorum(committee: Committee, opinions: readonly (Opinion | null)[], records: readonly number[]): Uint8Array {
  const { stakes, requiredVotes, validity } = committee;
  const tally =
    tallies.get(committee) ?? loadKernels().createTally({ stakes, requiredVotes, validity, maxOpen: SLOTS });
  tallies.set(committee, tally);
  const tallied = new Uint8Array(records.length);
  for (let from = 0; from < records.length; from += SLOTS) {
    const some = records.slice(from, from + SLOTS);
    const slots = Int32Array.from(some, () => tally.open());
    for (const [author, opinion] of opinions.entries()) {
      if (opinion === null) continue;
      const { verdicts, confidence } = opinion;
      const bits = (wanted: Verdict): Uint8Array => bitlistOf(some.map((i) => verdicts[i] === wanted)).bytes;
      tally.apply([{ author, confidence, slots, rejects: bits(VERDICT.REJECT), abstains: bits(VERDICT.ABSTAIN) }]);
    }
    tallied.set(tally.evaluate(slots), from);
    for (const slot of slots) tally.close(slot);
  }
  return tallied;
}

function pooledBallotOn(i: number, opinion: Opinion | null): number {
  // After a model failed on a pooled record, its validator's vote does not count.
  if (opinion === null || opinion.failed?.[i] === 1) return 0;
  return (opinion.verdicts[i]! << BALLOT_CONFIDENCE_BITS) | logitByte((opinion.scaled ?? opinion.p)[i]!);
}

function byPooledScore(
  committee: Committee,
  opinions: readonly (Opinion | null)[],
  records: readonly number[],
): Uint8Array {
  return Uint8Array.from(records, (i) => {
    const ballots = Uint16Array.from(opinions, (opinion) => pooledBallotOn(i, opinion));
    return poolScores(ballots, committee, true).verdict;
  });
}
