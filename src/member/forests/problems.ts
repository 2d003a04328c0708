/** The problems of a validator's forests, as text for its operator. */

import { type Built, LEAST_BAD } from '../../agent/forest/builder.ts';
import { MAX_INPUTS } from '../../agent/forest/format.ts';
import { GUARD_RECORDS, GUARD_REJECTIONS } from '../../agent/forest/guard.ts';
import { advisedGoodFor, leastGoodFor } from '../../agent/pooling/rarity.ts';
import type { Alarm } from '../../node/log.ts';
import type { ForestSetting } from './setting.ts';

/** With a larger share of unreadable records, the operator is told. One unreadable report is enough, because it may be a rare fraud. */
const MAX_UNREAD_SHARE = 0.05;

interface Labels {
  readonly built: Built | undefined;
  readonly failure: string | undefined;
  /** The number of forests in use. */
  readonly forests: number;
  readonly withholds: boolean;
}

export function labelProblems(kind: string, setting: ForestSetting, labels: Labels): Alarm[] {
  const { built, failure, forests, withholds } = labels;
  const problems: Alarm[] = [];
  const add = (code: string, message: string, data = {}): void =>
    void problems.push({ code, message, data: { kind, ...data } });
  if (failure !== undefined)
    add(
      'FOREST_FAILED',
      `The forests for ${kind} stay as they are until a restart, because their training has failed: ${failure}`,
    );
  if (withholds)
    add(
      'FOREST_WITHHELD',
      `This validator keeps its forest for ${kind} to itself, because it has learned with the setting privacy. A forest can reveal the same records.`,
    );
  if (built === undefined) return problems;
  const { good, bad, unread, unreadReports, surplus, unknown, seats } = built;
  const advised = advisedGoodFor(setting, forests);
  if (seats === undefined)
    add(
      'FOREST_NO_LABELS',
      `The forests for ${kind} need ${leastGoodFor(setting)} good records, and this validator has ${good}. Until it has enough, ${forests === 0 ? 'they do not judge' : 'they stay as they are'}: give it a table with the setting learn.`,
    );
  else if (good < advised && forests > 1)
    add(
      'FOREST_FEW_LABELS',
      `This validator measures the forests for ${kind} on ${good} good records. With fewer than ${advised}, it misses bad records that only one member knows: give it more.`,
    );
  if (seats !== undefined && seats.own === undefined)
    add(
      'FOREST_UNTRAINED',
      `This validator has no forest of its own for ${kind}. That needs ${LEAST_BAD} bad records and a field that tells them from good ones, and it has ${bad}.`,
    );
  if (unreadReports > 0 || unread > MAX_UNREAD_SHARE * (good + bad + unread))
    add(
      'FOREST_UNREAD',
      `The forests for ${kind} leave out ${unread} labelled records, because a value has the wrong type or a window was unknown.`,
      { reports: unreadReports },
    );
  if (surplus.length > 0)
    add(
      'FOREST_MANY_FIELDS',
      `A forest reads ${MAX_INPUTS} fields at most, so those for ${kind} leave out ${surplus.length}, such as ${JSON.stringify(surplus[0])}. Choose them yourself with ignore.`,
    );
  for (const field of unknown)
    add(
      'FOREST_UNKNOWN_FIELD',
      `The setting forests.${kind}.ignore names ${JSON.stringify(field)}, which is no field of the table's good records, so it leaves out nothing. Check the spelling. The column of labels need not be ignored.`,
      { field },
    );
  return problems;
}

export function refusalProblem(kind: string, member: string, problem: string): Alarm {
  const message = `The newest forest of ${member} for ${kind} is refused. ${problem}`;
  return { code: 'FOREST_REFUSED', message, data: { kind, member } };
}

export function unknownMemberProblem(kind: string, member: string): Alarm {
  const message = `The setting forests.${kind}.without names ${JSON.stringify(member)}, but no other member has that name, so it leaves out no forest. Check the spelling.`;
  return { code: 'FOREST_UNKNOWN_MEMBER', message, data: { kind, member } };
}

export function deletedProblem(kind: string, reports: number): Alarm {
  const message = `The forests for ${kind} cannot learn from ${reports} labels that came since this validator started, because their records are deleted. Add these records to the table of the setting learn, or report each with --record.`;
  return { code: 'FOREST_RECORD_GONE', message, data: { kind, reports } };
}

export function guardProblem(kind: string, member: string, isPooled: boolean): Alarm {
  const effect = isPooled
    ? 'This validator goes on rejecting them, because by pooled score an abstention can help to approve'
    : 'This validator now abstains on such records';
  const message = `The forest of ${member} alone has rejected more than ${GUARD_REJECTIONS} of ${GUARD_RECORDS} recent records of kind ${kind}. ${effect}. Look at them: they may be a wave of fraud. If they are good, add this member to forests.${kind}.without, and run pq model reload.`;
  return { code: 'FOREST_GUARD', message, data: { kind, member } };
}
