/**
 * Decides when the members' votes on a proposer's records need a warning, and puts it into words.
 *
 * Only records that the proposer's own policy approves count. All shares are of these records, and a missing vote is no objection: a slow
 * member votes only where the others disagree, so a liar could choose the records on which it votes.
 */
import type { Problem } from '../../node/problem.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { FLAG, type VoteRing } from './vote-ring.ts';

const MIN_WANTED = 20;
/** "Almost none" is at most this share. */
const FEW = 0.05;
/** Every honest model differs on some records. So a member is named for stopped records if it objects to more than this share of them. */
const SOME = 0.1;
const MAX_NAMED = 5;

/** True if a member objects to most wanted records, and approves almost none. */
export function isLacking(ring: VoteRing, member: number): boolean {
  const wanted = ring.flagged(member, FLAG.WANTED);
  return isMost(ring.flagged(member, FLAG.OBJECTS), wanted) && ring.approvedOfWanted(member) <= FEW * wanted;
}

function isMost(count: number, wanted: number): boolean {
  return wanted >= MIN_WANTED && 2 * count > wanted;
}

/** The members that the warning about this member's records names. `ring` has a column for each member. */
export function namedIn(ring: VoteRing): number[] {
  const members = Array.from({ length: ring.members }, (_, member) => member);
  const lacking = members.filter((member) => isLacking(ring, member));
  if (lacking.length > 0 || !areMostStopped(ring)) return lacking;
  const stoppedBy = (member: number): number => ring.flagged(member, FLAG.OBJECTS | FLAG.STOPPED);
  const stopped = ring.flagged(0, FLAG.STOPPED);
  const many = members.filter((member) => stoppedBy(member) > SOME * stopped);
  return many.length > 0 ? many : members.filter((member) => stoppedBy(member) > 0);
}

function areMostStopped(ring: VoteRing): boolean {
  return isMost(ring.flagged(0, FLAG.STOPPED), ring.flagged(0, FLAG.WANTED));
}

/** The warning about this member's records of a kind. */
export function ownProblem(kind: string, ring: VoteRing, { validators, total, requiredVotes }: Committee): Problem[] {
  const named = namedIn(ring);
  if (named.length === 0) return [];
  const shares = named
    .slice(0, MAX_NAMED)
    .map((member) => `${validators[member]!.name} approves ${ring.approvedOfWanted(member)}`);
  const more = named.length > MAX_NAMED ? `, and ${named.length - MAX_NAMED} more members approve few` : '';
  const others = validators.filter(({ index }) => !named.includes(index)).map(({ stake }) => stake);
  const spare = total - named.reduce((sum, member) => sum + validators[member]!.stake, 0) - requiredVotes;
  const effect = areMostStopped(ring)
    ? `The other members stop ${ring.flagged(0, FLAG.STOPPED)} of them.`
    : spare < Math.max(...others)
      ? 'The network has no spare member for them: one more failure can stop them.'
      : 'So fewer members may fail before they stop.';
  const message = `This member's policy approves ${ring.flagged(0, FLAG.WANTED)} of its clients' recent records of kind ${kind}. Of these, ${shares.join(', ')}${more}. ${effect} Ask the members that are named for the cause: pq explain shows it there.`;
  return [{ code: 'NO_SPARE_MEMBER', level: 'warn', about: 'members', message }];
}

/** The warning about another member's records of a kind. `ring` has only this member's column. */
export function othersProblem(
  kind: string,
  ring: VoteRing,
  { proposer, cause }: { readonly proposer: string; readonly cause: string | undefined },
): Problem {
  const why = cause === undefined ? '' : ` The usual cause is ${cause}.`;
  const message = `This member approves ${ring.approvedOfWanted(0)} of the ${ring.flagged(0, FLAG.WANTED)} recent records of kind ${kind} that ${proposer} has sent and approved.${why} If these records are sound, test your policy on such records, or agree with ${proposer} on their form.`;
  return { code: 'MEMBER_UNSUPPORTED', level: 'warn', about: 'members', message };
}
