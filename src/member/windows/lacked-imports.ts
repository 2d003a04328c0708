/** Tells the operator which windows lack imported rows, and from which times these rows are. */
import { GAP_ADVICE } from '../../records/windows/computed-fields.ts';
import type { KindWindows } from './kind-windows.ts';
import type { TableSpan } from './unfinished-imports.ts';
import type { Progress } from './window-book.ts';

const ACCEPT = 'stop the validator, and run pq keys hand-over --accept-loss windows.';

type Times = Pick<TableSpan, 'fromMs' | 'toMs'>;

/** `stoppedFor`: the tables whose import has stopped half way, among those that a series reaches. */
export function lackedImportsOf(
  windows: KindWindows,
  stoppedFor: (progress: Progress) => readonly TableSpan[],
): string[] {
  const { kind, windows: all, fields = [], ofLimits } = windows.counter.set;
  const ifComputed = fields.some(({ name }) => !ofLimits?.includes(name)) ? ` ${GAP_ADVICE} Otherwise, run` : ' Run';
  const named = all.map(({ name }, i) => ({ name, progress: windows.progressOf(i) }));
  const namesOf = (some: typeof named): string => some.map(({ name }) => name).join(', ');
  const problems = [...new Set(windows.progress.flatMap(stoppedFor))].map((table) => {
    const names = namesOf(named.filter(({ progress }) => stoppedFor(progress).includes(table)));
    const what = table.rows === 0 ? 'tables with rows' : `a table with ${table.rows} rows`;
    return `These windows of ${kind} are unknown, because an import was not finished: ${names}. Run the same pq windows import again, with ${what} ${textOf([table])}. If the rows have changed or are gone, import those that you have, ${ACCEPT}`;
  });
  const lacking = named.flatMap((window) => {
    const lack = windows.imports.isBehind(window.progress) ? undefined : windows.imports.lackOf(window.progress);
    return lack === undefined ? [] : { ...window, ...lack };
  });
  for (const [isRepeated, some] of Map.groupBy(lacking, (lack) => lack.isRepeated))
    problems.push(
      isRepeated
        ? `These windows of ${kind} may count too little: ${namesOf(some)}. Some imported rows were not kept, so nobody can tell whether all have come again. When you have imported every file with rows ${textOf(some)} again, ${ACCEPT}`
        : `These windows of ${kind} are unknown while they lack your imported history: ${namesOf(some)}. Some rows are not kept, or have values that these windows cannot use.${ifComputed} pq windows import again, with each file that has rows ${textOf(some)}. If some are gone for good, ${ACCEPT}`,
    );
  return problems;
}

function around(all: readonly Times[]): Times {
  return { fromMs: Math.min(...all.map(({ fromMs }) => fromMs)), toMs: Math.max(...all.map(({ toMs }) => toMs)) };
}

function textOf(all: readonly Times[]): string {
  const { fromMs, toMs } = around(all);
  return `from ${new Date(fromMs).toISOString()} to ${new Date(toMs).toISOString()}`;
}
