/** Words the problems of the windows for the operator. */

import type { Coverage } from './coverage.ts';
import type { KindWindows } from './kind-windows.ts';
import { lackedImportsOf } from './lacked-imports.ts';
import type { Tracker } from './tracker.ts';
import type { Progress } from './window-book.ts';
import type { WindowParts } from './window-parts.ts';

export interface WindowView {
  readonly parts: WindowParts;
  readonly tracker: Tracker;
  readonly coverage: Coverage;
}

/** Says which windows are unknown, and until when. `details` follow, unless one cause makes all windows unknown. */
export function problemsOf(view: WindowView, details: () => string[]): string[] {
  const { parts, tracker, coverage } = view;
  if (tracker.sets.size === 0) return [];
  if (tracker.life.failure !== undefined) return [tracker.life.failure];
  if (parts.handOver?.lacks('windows'))
    return [
      'All windows are unknown, because this home may lack imported history: see pq doctor. Models and rules that read them cannot approve.',
    ];
  if (coverage.isTimeUnknown)
    return [
      "All windows are unknown while commit time is ahead of this machine's clock. Models and rules that read them cannot approve.",
    ];
  const unfilled = [...tracker.kinds.values()].flatMap((windows) => unfilledIn(view, windows));
  const ofDisk = [tracker.life.flusher.problem, tracker.life.database?.upkeep.problem].flatMap(
    (problem) => problem ?? [],
  );
  return [...ofDisk, ...unfilled, ...details()];
}

export function unfilledIn(view: WindowView, windows: KindWindows): string[] {
  const { kind } = windows.counter.set;
  const untilOf = (_: unknown, i: number): string | undefined => {
    const loose = windows.looseProgressOf(i);
    return untilText(view, windows, view.coverage.isFilling(windows, loose) ? loose! : windows.progressOf(i));
  };
  return Array.from(Map.groupBy(windows.counter.set.windows, untilOf)).flatMap(([until, some]) => {
    if (until === undefined) return [];
    const names = some.map(({ name }) => name).join(', ');
    return `These windows of ${kind} are unknown ${until}: ${names}. Models and rules that read them cannot approve.`;
  });
}

/** Says which windows lack imported history, or may lack it. */
export function lackedImportsIn({ tracker, coverage }: WindowView): string[] {
  return [...tracker.kinds.values()].flatMap((windows) =>
    lackedImportsOf(windows, (each) => coverage.stoppedFor(each)),
  );
}

/** Says until when a series is unknown, and why. Undefined if it is known. */
function untilText(
  { parts, tracker, coverage }: WindowView,
  windows: KindWindows,
  progress: Progress,
): string | undefined {
  const { archive, name } = parts;
  const standing = coverage.standingOf(progress);
  const { logged } = tracker.life.database!.book.head.imports.find(({ kind }) => kind === progress.series.kind) ?? {};
  const ofImports = `until they have read the kept imports (now at part ${progress.importsRead ?? 0} of ${logged})`;
  if (standing.state === 'known') return windows.imports.isBehind(progress) ? ofImports : undefined;
  if (standing.state === 'lacking')
    return `until ${new Date(standing.untilMs).toISOString()}, because records that may belong to their time are deleted`;
  if (progress.series.isOwn && name() === undefined) return 'until this validator is a member';
  if (tracker.life.database!.follower.isWaiting(progress)) return 'until the archive has got the history that it lacks';
  const commit = Math.min(...windows.progress.map(({ cursor }) => cursor?.commit ?? 0));
  const total = archive.finalCommit < commit ? '' : ` of ${archive.finalCommit}`;
  return `until this validator has read its archive (now at commit ${commit}${total})`;
}
