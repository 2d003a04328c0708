/** Divides the records by time, so that thresholds are measured on records that came after those they were chosen on. */

import { answersAt } from '../../agent/vote/answers.ts';
import { UsageError } from '../../common/errors.ts';
import { indexesWhere } from '../../common/indexes.ts';
import { dateText } from '../../tables/grid.ts';
import type { Judged } from './answers.ts';

export interface Periods {
  readonly earlier: Judged;
  readonly later: Judged;
  /** The first time of the later records: a date in UTC, or a number. */
  readonly from: string | number;
}

/** Cuts as near to the middle as it can without parting equal times. Leaves out unknown times. Throws `RECORD_TIME` and `MODEL_LABELS`. */
export function periodsOf(judged: Judged, { values, areDates }: NonNullable<Judged['times']>): Periods {
  const sorted = values.filter(Number.isFinite).sort();
  const middle = sorted[sorted.length >> 1]!;
  const [cut] = [sorted.indexOf(middle), sorted.lastIndexOf(middle) + 1]
    .filter((index) => index > 0 && index < sorted.length)
    .sort((a, b) => Math.abs(2 * a - sorted.length) - Math.abs(2 * b - sorted.length));
  if (cut === undefined)
    throw new UsageError('RECORD_TIME', 'All records have the same time: name another column, or leave out --time.');
  const first = sorted[cut]!;
  const from = areDates ? dateText(new Date(first)) : first;
  const [earlier, later] = [partOf(judged, (i) => values[i]! < first), partOf(judged, (i) => values[i]! >= first)];
  const lack = !earlier.isBad.includes(false)
    ? `no good record before ${from}`
    : new Set(later.isBad).size < 2 && `no ${later.isBad[0] ? 'good' : 'bad'} record from ${from} on`;
  if (lack) throw new UsageError('MODEL_LABELS', `There is ${lack}: give more records, or leave out --time.`, { from });
  return { earlier, later, from };
}

function partOf(judged: Judged, isIn: (index: number) => boolean): Judged {
  const { kind, isAnyKind, notes, lines, isBad, hasLabels, amounts } = judged;
  const keeps = (_: unknown, i: number): boolean => isIn(i);
  const answers = Array.from(
    judged.answers,
    ([agent, all]) => [agent, answersAt(all, indexesWhere(lines.length, isIn))] as const,
  );
  return {
    ...{ kind, isAnyKind, notes, lines: lines.filter(keeps), isBad: isBad.filter(keeps), answers: new Map(answers) },
    hasLabels,
    ...(amounts && { amounts: amounts.filter(keeps) }),
  };
}
