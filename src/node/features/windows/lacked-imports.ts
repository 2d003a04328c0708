/** Tells the operator which windows lack imported rows, and from which times these rows are. */
import { reachMsOf } from '../../../agent/windows/series.ts';
import { newestLackOf, oldestLackOf } from './import-tally.ts';
import type { ImportedPeriods } from './imported-periods.ts';
import type { KindWindows } from './kind-windows.ts';
import type { TableSpan } from './unfinished-imports.ts';
import type { Progress } from './window-book.ts';

const ACCEPT = 'stop the validator, and run pq keys hand-over --accept-loss windows.';

type Times = Pick<TableSpan, 'fromMs' | 'toMs'>;

/** `stoppedFor`: the tables whose import has stopped half way, among those that a series reaches. */
export function lackedImportsOf(
  windows: KindWindows,
  periods: ImportedPeriods,
  stoppedFor: (progress: Progress) => readonly TableSpan[],
  nowMs: number,
): string[] {
  const { kind, windows: all } = windows.counter.set;
  const named = all.map(({ name }, i) => ({ name, progress: windows.progressOf(i) }));
  const namesOf = (some: typeof named): string => some.map(({ name }) => name).join(', ');
  const problems = [...new Set(windows.progress.flatMap(stoppedFor))].map((table) => {
    const names = namesOf(named.filter(({ progress }) => stoppedFor(progress).includes(table)));
    const what = table.rows === 0 ? 'tables with rows' : `a table with ${table.rows} rows`;
    return `These windows of ${kind} are unknown, because an import was not finished: ${names}. Run the same pq windows import again, with ${what} ${textOf([table])}. If the rows have changed or are gone, import those that you have, ${ACCEPT}`;
  });
  const lacking = named.filter(({ progress }) => windows.imports.areLacking(progress));
  if (lacking.length > 0) {
    const times = textOf(lacking.map(({ progress }) => lackedTimes(periods, progress, nowMs)));
    problems.push(
      `These windows of ${kind} are unknown while they lack your imported history: ${namesOf(lacking)}. Run pq windows import again, with each file that has rows ${times}. If some are gone for good, ${ACCEPT}`,
    );
  }
  const unsure = named.filter(({ progress }) => windows.imports.mayLack(progress));
  if (unsure.length > 0) {
    const times = textOf(
      unsure.map(({ progress }) => ({ ...reachedTimes(periods, progress, nowMs), toMs: periods.untalliedMs! })),
    );
    problems.push(
      `These windows of ${kind} may count too little: ${namesOf(unsure)}. Release 0.2.0 did not note which rows you imported, so nobody can tell whether they have all. Import every file with rows ${times} again. Then ${ACCEPT}`,
    );
  }
  return problems;
}

/** The times of all imported rows that a series reaches. */
function reachedTimes({ keyed, keyless }: ImportedPeriods, { series }: Progress, nowMs: number): Times {
  const { fromMs, toMs } = around([keyed, keyless].flatMap((period) => period ?? []));
  return { fromMs: Math.max(fromMs, nowMs - reachMsOf(series)), toMs };
}

/** Release 0.2.0 did not note which rows it imported, so its whole period is named. */
function lackedTimes(periods: ImportedPeriods, progress: Progress, nowMs: number): Times {
  const reached = reachedTimes(periods, progress, nowMs);
  const toMs = newestLackOf(periods.tally, progress);
  if (toMs < reached.fromMs || (periods.untalliedMs ?? -1) >= reached.fromMs) return reached;
  const oldestMs = Math.min(toMs, oldestLackOf(periods.tally, progress, nowMs));
  return { fromMs: Math.max(reached.fromMs, oldestMs), toMs };
}

function around(all: readonly Times[]): Times {
  return { fromMs: Math.min(...all.map(({ fromMs }) => fromMs)), toMs: Math.max(...all.map(({ toMs }) => toMs)) };
}

function textOf(all: readonly Times[]): string {
  const { fromMs, toMs } = around(all);
  return `from ${new Date(fromMs).toISOString()} to ${new Date(toMs).toISOString()}`;
}
