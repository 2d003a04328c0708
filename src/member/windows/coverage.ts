/** Tells which windows have counted all that they should. The values of the others are unknown. */
import { MAX_AHEAD_MS } from '../../records/time.ts';
import { reachMsOf } from '../../records/windows/series.ts';
import type { WindowSet } from '../../records/windows/window-set.ts';
import type { KindWindows, Moment } from './kind-windows.ts';
import type { Tracker } from './tracker.ts';
import type { TableSpan } from './unfinished-imports.ts';
import type { Progress } from './window-book.ts';
import type { WindowParts } from './window-parts.ts';

/** `unread`: nobody can say when the series will be known. `lacking`: records of its time may be deleted. */
type Standing = { readonly state: 'known' | 'unread' } | { readonly state: 'lacking'; readonly untilMs: number };

export class Coverage {
  readonly #parts: WindowParts;
  readonly #tracker: Tracker;

  constructor(parts: WindowParts, tracker: Tracker) {
    this.#parts = parts;
    this.#tracker = tracker;
  }

  /** The names of the windows that are unknown for every record. */
  unknownIn({ kind, windows: all }: WindowSet): string[] {
    // Readiness asks here. A node that says it is ready must have noticed that it is no longer behind.
    this.#tracker.catchUp.look();
    const windows = this.#tracker.kinds.get(kind);
    const unknown = windows ? this.unknownOf(windows) : all.map(() => true);
    return all.filter((_, i) => unknown?.[i]).map(({ name }) => name);
  }

  /** True while nobody can say where a window ends, because commit time and this node's clock disagree. */
  get isTimeUnknown(): boolean {
    const { time } = this.#parts;
    if (time.commitAheadMs <= MAX_AHEAD_MS) return false;
    return (
      !time.followsCommits ||
      (this.#tracker.life.database?.book.head.reachedMs ?? 0) > this.#parts.clock.systemMs() + MAX_AHEAD_MS
    );
  }

  standingOf(progress: Progress): Standing {
    const { failure, database } = this.#tracker.life;
    if (failure !== undefined || !database!.follower.isCurrent(progress)) return { state: 'unread' };
    if (progress.lackingMs === undefined) return { state: 'known' };
    const untilMs = progress.lackingMs + reachMsOf(progress.series);
    return untilMs < this.#parts.clock.systemMs() ? { state: 'known' } : { state: 'lacking', untilMs };
  }

  /** True while a series has decisions or imported rows to read. */
  isFilling({ imports }: KindWindows, progress: Progress | undefined): boolean {
    return progress !== undefined && (this.standingOf(progress).state === 'unread' || imports.isBehind(progress));
  }

  momentOf(windows: KindWindows): Moment {
    const { clock, time } = this.#parts;
    const unknown = this.unknownOf(windows, (progress) => this.#tracker.catchUp.isReachedBy(progress));
    return { nowMs: clock.systemMs(), seenMs: clock.now(), stop: time.doubtedStop, unknown };
  }

  unknownOf(windows: KindWindows, isUsable?: (progress: Progress) => boolean): Moment['unknown'] {
    const all = windows.counter.set.windows;
    if (this.isTimeUnknown || this.#parts.handOver?.lacks('windows')) return all.map(() => true);
    const hasImports = this.#tracker.life.database!.book.head.imports.length > 0;
    const lacksImports = (progress: Progress): boolean =>
      windows.imports.isBehind(progress) ||
      windows.imports.lackOf(progress)?.isRepeated === false ||
      this.stoppedFor(progress).length > 0;
    const isKnown = (progress: Progress): boolean =>
      this.standingOf(progress).state === 'known' &&
      isUsable?.(progress) !== false &&
      !(hasImports && lacksImports(progress));
    if (windows.progress.every(isKnown)) return undefined;
    // The second series can only stop further records. So it serves even if some of its records are gone.
    const isAwaited = (loose?: Progress): boolean =>
      loose !== undefined && (this.isFilling(windows, loose) || isUsable?.(loose) === false);
    const unknown = all.map((_, i) => !isKnown(windows.progressOf(i)) || isAwaited(windows.looseProgressOf(i)));
    return unknown.includes(true) ? unknown : undefined;
  }

  /** The tables whose import has stopped, and whose rows a series would still count. */
  stoppedFor({ series }: Progress): TableSpan[] {
    const periods = this.#tracker.life.database!.book.head.imports.find(({ kind }) => kind === series.kind);
    if (periods?.unfinished === undefined) return [];
    const stopped = this.#tracker.life.database!.importer.runs.stoppedIn(periods, this.#parts.clock.now());
    const { late = 0 } = this.#tracker.sets.get(series.kind) ?? {};
    return stopped.filter(
      ({ toMs }) => late === 'any' || toMs + late + reachMsOf(series) >= this.#parts.clock.systemMs(),
    );
  }
}
