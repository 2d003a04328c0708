/** Commits `first` … `last`. */
export interface Range {
  readonly first: number;
  readonly last: number;
}

/** The parts of `range` that lie outside the ranges of `others`, which must ascend. */
export function without(range: Range, others: Iterable<Range>): Range[] {
  const rest: Range[] = [];
  let next = range.first;
  for (const { first, last } of others) {
    if (first > range.last) break;
    if (first > next) rest.push({ first: next, last: first - 1 });
    next = Math.max(next, last + 1);
  }
  return next <= range.last ? [...rest, { first: next, last: range.last }] : rest;
}

/** Ascending ranges that cover the same commits and do not touch each other. */
export function joined(ranges: readonly Range[]): Range[] {
  const all: Range[] = [];
  for (const range of ranges.toSorted((a, b) => a.first - b.first)) {
    if (range.first > range.last) continue;
    const before = all.at(-1);
    if (before === undefined || range.first > before.last + 1) all.push({ first: range.first, last: range.last });
    else all[all.length - 1] = { first: before.first, last: Math.max(before.last, range.last) };
  }
  return all;
}

export function only(commit: number): Range {
  return { first: commit, last: commit };
}

export function countOf(ranges: readonly Range[]): number {
  return joined(ranges).reduce((sum, { first, last }) => sum + last - first + 1, 0);
}

/** A set of commits. */
export class RangeSet {
  #ranges: readonly Range[];

  constructor(ranges: readonly Range[] = []) {
    this.#ranges = joined(ranges);
  }

  /** They ascend, and do not touch each other. A change of the set makes a new array. */
  get ranges(): readonly Range[] {
    return this.#ranges;
  }

  get isEmpty(): boolean {
    return this.#ranges.length === 0;
  }

  add(...ranges: readonly Range[]): void {
    this.#ranges = joined([...this.#ranges, ...ranges]);
  }

  remove(range: Range): void {
    if (range.first <= range.last) this.#ranges = this.#ranges.flatMap((each) => without(each, [range]));
  }

  /** The whole range of the set that has this commit. */
  at(commit: number): Range | undefined {
    return this.#ranges.find(({ first, last }) => first <= commit && commit <= last);
  }

  /** The commits of the set that lie in a range. */
  within(range: Range): Range[] {
    return this.#ranges
      .map(({ first, last }) => ({ first: Math.max(first, range.first), last: Math.min(last, range.last) }))
      .filter(({ first, last }) => first <= last);
  }

  overlaps(range: Range): boolean {
    return this.#ranges.some(({ first, last }) => first <= range.last && last >= range.first);
  }

  /** The commits of these ranges that are not in the set. */
  outside(ranges: readonly Range[]): Range[] {
    return ranges.flatMap((range) => without(range, this.#ranges));
  }
}
