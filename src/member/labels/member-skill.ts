/**
 * Decides whether a member is clearly no better than approving everything.
 *
 * Few catches alone do not show that. Chargebacks come only for approved records, on which honest members catch few too. So the member
 * must also have approved records that the others stopped. One other member is not enough for that, because it could reject everything.
 *
 * A member that has stopped none of the newest 50 bad records must have approved 20 records against most others since its last rejection.
 * Records that this node has labelled good do not count.
 *
 * The alert fires if a member stops bad records hardly more often than good ones, while most others clearly catch them. It also fires if a
 * member has stopped none of the newest 50 bad records, and keeps approving records against most others.
 */

/** One letter for each member: A approves, R rejects, U abstains. A dash, or no letter, is a vote that was not counted. */
export type Verdicts = string;

/** `none`: the labels show that it does not judge. `unseen`: it has stopped none of the newest bad records, which may be no fault. */
export type Skill = 'none' | 'unseen' | 'other';

/** The newest bad records, which show a sudden change. All kept ones show a member that votes at random. */
const NEWEST_BAD = 50;
/** Bad records that are needed for any judgement. */
const MIN_BAD = 20;
/** Standard errors by which the member must be worse than the others. It is tested again with every label, so this is strict. */
const Z = 3;
/** The member's skill may be this part of the others' catch rate, and still count as none. */
const TOLERANCE = 0.2;
/** Records that a member must have approved in a row against most others, if the labels alone cannot tell. */
const MIN_PASSED = 20;

/** `bad` and `good`: the votes on the records with each label, the oldest first. `place`: the member's letter. */
export function skillIn(bad: readonly Verdicts[], good: readonly Verdicts[], place: number): Skill {
  const votedOn = (records: readonly Verdicts[]): Verdicts[] => records.filter((each) => (each[place] ?? '-') !== '-');
  // An abstention does not help a record to its approval.
  const stopped = (records: readonly Verdicts[]): number => records.filter((each) => each[place] !== 'A').length;
  const [newest, all, ofGood] = [votedOn(bad.slice(-NEWEST_BAD)), votedOn(bad), votedOn(good)];
  const hasNone = (records: readonly Verdicts[]): boolean => {
    if (records.length < MIN_BAD) return false;
    const ofOthers = records.filter((each) => isCaughtByOthers(each, place)).length / records.length;
    // Youden's index: the share of bad records that it stops, minus that of good ones. Without good labels, the second counts as 0.
    const skill = stopped(records) / records.length - stopped(ofGood) / Math.max(1, ofGood.length);
    const most = wilson(stopped(records), records.length, Z) - wilson(stopped(ofGood), ofGood.length, -Z);
    return skill <= TOLERANCE * ofOthers && Math.max(0, most) < ofOthers;
  };
  if (hasNone(newest) || hasNone(all)) return 'none';
  return bad.length >= MIN_BAD && stopped(newest) === 0 ? 'unseen' : 'other';
}

/** The labels of one kind of records, for one member. */
export interface KindSkill {
  readonly kind: string;
  readonly skill: Skill;
  /** Good records that most others rejected. The member was right to approve them. */
  readonly excused: number;
}

export function excusedIn(good: readonly Verdicts[], place: number): number {
  return good.filter((verdicts) => verdicts[place] !== 'R' && isCaughtByOthers(verdicts, place)).length;
}

/** `passed`: see `PassedRecords`. */
export function isNotJudging({ skill, excused }: KindSkill, passed: number): boolean {
  return skill === 'none' || (skill === 'unseen' && passed - excused >= MIN_PASSED);
}

/** True if the rejections are at least two, and most of the votes of the other members. */
export function areMost(rejections: number, others: number): boolean {
  return rejections >= 2 && 2 * rejections > others;
}

function isCaughtByOthers(verdicts: Verdicts, place: number): boolean {
  let [others, rejections] = [0, 0];
  for (let i = 0; i < verdicts.length; i++) {
    if (i === place || verdicts[i] === '-') continue;
    others++;
    if (verdicts[i] === 'R') rejections++;
  }
  return areMost(rejections, others);
}

/** The bound of Wilson's score interval for a share: the upper one for a positive `z`. */
function wilson(hits: number, count: number, z: number): number {
  if (count === 0) return Number(z > 0);
  return (hits + z ** 2 / 2 + z * Math.sqrt((hits * (count - hits)) / count + z ** 2 / 4)) / (count + z ** 2);
}
