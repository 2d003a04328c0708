/**
 * A series is one set of buckets. Windows that differ only in their value share one, so a record changes few pages.
 *
 * A respelt id must get no new limit, and must inherit no trust. So a window that a rule, check or module may read has two series. The first
 * groups by the exact id, and the second by its loose form.
 */
import { isDeepStrictEqual } from 'node:util';
import { looseForm } from '../loose-form.ts';
import { BUCKETS, countsLabels, type Window, type WindowSet } from './window-set.ts';

/** Plain data, which a node stores as JSON. It never changes: a window that needs more gets a new series. */
export interface Series extends Pick<Window, 'only' | 'for' | 'computed' | 'readsLists'> {
  /** A part of the keys of its pages. No other series has ever had it. */
  readonly id: number;
  readonly kind: string;
  readonly time: string | null;
  readonly by: readonly string[];
  readonly overMs: number;
  readonly isOwn: boolean;
  readonly isLoose?: true;
  /** Release 0.12.0 counted a limit only by ids without capitals and blanks. */
  readonly isFolded?: true;
  /** The text of the condition. */
  readonly where?: string;
  /** See `buckets.ts`. */
  readonly type: 'sums' | 'distinct' | 'labels';
  readonly fields: readonly string[];
  /** Rows of sums end after so many numbers. Only a table cuts them, because its windows never change. */
  readonly cutWidth?: number;
}

/** For each form of ids: its entry in a series, the start of the text that names a group, and the conversion. */
export const ID_FORMS = {
  exact: { entry: {}, mark: '', of: (id: string): string => id },
  loose: { entry: { isLoose: true }, mark: '^', of: looseForm },
  folded: {
    entry: { isFolded: true },
    mark: '~',
    of: (id: string): string => id.toLowerCase().toUpperCase().replace(/\s/g, ''),
  },
} as const;

export type IdForm = keyof typeof ID_FORMS;

export function idFormOf({ isLoose, isFolded }: Series): IdForm {
  return isLoose ? 'loose' : isFolded ? 'folded' : 'exact';
}

export function bucketMsOf({ overMs }: Pick<Series, 'overMs'>): number {
  return Math.floor(overMs / BUCKETS);
}

/** The longest time for which a record stays in a window, milliseconds. */
export function reachMsOf(series: Pick<Series, 'overMs'>): number {
  return series.overMs + bucketMsOf(series);
}

/** The series of each window. It takes those of `known` that fit. `nextId` gives the id of a new one. */
export function seriesFor(
  set: WindowSet,
  known: readonly Series[],
  nextId: () => number,
  formOf = (_: Window): IdForm => 'exact',
): Series[] {
  const shapeOf = (window: Window): Omit<Series, 'id' | 'fields'> => {
    const { by, overMs, isOwn, measure } = window;
    const type = countsLabels(window) ? 'labels' : measure === 'distinct' ? 'distinct' : 'sums';
    return {
      kind: set.kind,
      time: set.time ?? null,
      by,
      overMs,
      isOwn,
      type,
      // Stored series must still match, so an entry that is not set stays absent.
      ...(window.where && { where: window.where.text }),
      ...(window.only && { only: window.only }),
      ...(window.for && { for: window.for }),
      ...(window.computed && { computed: window.computed }),
      ...(window.readsLists && { readsLists: true }),
      ...ID_FORMS[formOf(window)].entry,
    };
  };
  const among = (all: readonly Series[], window: Window): Series | undefined =>
    all.find(
      ({ id: _, fields, ...shape }) =>
        isDeepStrictEqual(shape, shapeOf(window)) && (window.field === undefined || fields.includes(window.field)),
    );
  const made: Series[] = [];
  return set.windows.map((window) => {
    const found = among(known, window) ?? among(made, window);
    if (found !== undefined) return found;
    const shape = shapeOf(window);
    const alike = set.windows.filter((other) => isDeepStrictEqual(shapeOf(other), shape) && !among(known, other));
    const fields = (shape.type === 'distinct' ? [window] : alike).flatMap(({ field }) => field ?? []);
    made.push({ id: nextId(), ...shape, fields: [...new Set(fields)] });
    return made.at(-1)!;
  });
}

/** As {@link seriesFor}, followed by the second series of each window. Only those in `guarded` may have one. */
export function bothSeriesFor(
  set: WindowSet,
  guarded: readonly string[],
  known: readonly Series[],
  nextId: () => number,
  formsOf = (_: Window): readonly [IdForm, IdForm] => ['exact', 'loose'],
): (Series | undefined)[] {
  const first = seriesFor(set, known, nextId, (window) => formsOf(window)[0]);
  const windows = set.windows.filter(({ name, match }) => guarded.includes(name) && match === undefined);
  const second = seriesFor({ ...set, windows }, known, nextId, (window) => formsOf(window)[1]);
  return windows.length === 0 ? first : [...first, ...set.windows.map((window) => second[windows.indexOf(window)])];
}
