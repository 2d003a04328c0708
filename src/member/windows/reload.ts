/**
 * Prepares the windows for a reload of the policy.
 *
 * A reload gives up after four minutes, but the filling goes on, so a later reload can succeed.
 *
 * A start or reload fails if a window or computed field is gone that the policy still reads, because a client could then set that field.
 * `pq model reload --force ID` allows it.
 */
import { PqError } from '../../common/errors.ts';
import { guardedIn, judgedFieldsOf, type KindReaders } from '../../records/kind-readers.ts';
import { KindWindows } from './kind-windows.ts';
import { lackedImportsOf } from './lacked-imports.ts';
import { unfilledIn, type WindowView } from './problems.ts';
import { AWAITED_TICK_MS } from './tracker.ts';

/** A reload waits this long for new windows. `pq model reload` waits a little longer for its answer. Milliseconds. */
const MAX_FILLING_MS = 240_000;

/** True if a model, rule, check or module reads this window. */
export function isReadBy({ policy }: KindReaders, kind: string, name: string): boolean {
  const set = policy.windows.find((each) => each.kind === kind);
  return judgedFieldsOf(policy, kind).some(({ path }) => path === name) || guardedIn(policy, set).includes(name);
}

/**
 * Fills the new windows that a policy reads, while the present policy goes on voting. If that one lacks windows of a kind too, nothing is
 * gained by waiting. Throws `WINDOWS_UNFILLED`.
 */
export async function prepareReload(view: WindowView, readers: KindReaders): Promise<void> {
  const { parts, tracker, coverage } = view;
  const { clock } = parts;
  const working = readers.policy.windows.filter((set) => {
    if (set.windows.length === 0) return false;
    const present = tracker.sets.get(set.kind);
    const isRead = (name: string): boolean => isReadBy(parts.readers(), set.kind, name);
    return present === undefined || !coverage.unknownIn(present).some(isRead);
  });
  const begun = new Map(
    tracker.prepared.map((windows) => [JSON.stringify([windows.counter.set, windows.guarded]), windows]),
  );
  tracker.prepared = [];
  if (working.length === 0) return;
  tracker.life.open();
  await tracker.life.opened;
  const refuse = (cause = 'An import or a stop came in between: reload again after it.'): never => {
    throw new PqError('WINDOWS_UNFILLED', `The new policy reads windows that are not filled. ${cause}`);
  };
  const state = tracker.life.database ?? refuse(tracker.life.failure);
  const { head } = state.book;
  const { nextId } = head;
  const prepared = working.map(
    (set) =>
      begun.get(JSON.stringify([set, guardedIn(readers.policy, set)])) ??
      new KindWindows({ ...state, readers: () => readers }, set),
  );
  tracker.prepared = prepared;
  tracker.arrange();
  const untilMs = clock.now() + MAX_FILLING_MS;
  for (const windows of prepared) {
    const { kind, windows: all } = windows.counter.set;
    const read = [...all.keys()].filter((i) => isReadBy(readers, kind, all[i]!.name));
    const needed = read.flatMap((i) => [windows.progressOf(i), windows.looseProgressOf(i)]);
    while (needed.some((each) => coverage.isFilling(windows, each))) {
      if (tracker.prepared !== prepared || tracker.life.failure !== undefined) refuse(tracker.life.failure);
      if (clock.now() > untilMs)
        refuse(`${unfilledIn(view, windows).join(' ')} The filling goes on: reload again later.`);
      await new Promise<void>((resolve) => clock.after(AWAITED_TICK_MS, resolve));
    }
    if (!read.some((i) => coverage.unknownOf(windows)?.[i])) continue;
    tracker.prepared = [];
    // The next try may read the rows with another schema.
    head.progress = head.progress.filter(({ series }) => series.id < nextId);
    const causes = [...unfilledIn(view, windows), ...lackedImportsOf(windows, (each) => coverage.stoppedFor(each))];
    refuse(
      `${causes.join(' ')} You can add a window first, and its rules when pq status no longer names it. Undo the change before any restart, which would take it at once.`,
    );
  }
  tracker.prepared = [];
}
