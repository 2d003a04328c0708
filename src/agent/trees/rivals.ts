/** A file may allow rival readings beside the usual one. This file finds the rival codes of a record's categories. */
import { scalarOf } from '../records/values.ts';
import { type ListOwners, looksLikeCode } from './trained.ts';

/** A record with more partial readings than this is not judged. */
const MAX_READINGS = 256;

/** The columns whose numbers differ from the usual reading, each with its number. */
type Changes = readonly (readonly [column: number, value: number])[];

/**
 * Returns a function that lists the rival readings which a record does not contradict, or null if there are too many.
 * `cells`: the record's value for each column that is in question. `usual`: its numbers in the usual reading.
 */
export function rivalCodes({
  lists,
  columns,
}: ListOwners): (cells: readonly unknown[], usual: Float64Array) => Changes[] | null {
  const spelling = (value: unknown): unknown => {
    const scalar = scalarOf(String(value));
    return scalar === undefined ? value : Number(scalar);
  };
  const codes = lists.map((list) => new Map(list.map((each, code) => [spelling(each), code])));
  return (cells, usual) => {
    const choices = columns.map(({ own, possible }, column) =>
      possible.flatMap((list): { list: number; changes: Changes }[] => {
        if (list === own || cells[column] === undefined) return [{ list, changes: [] }];
        const cell = spelling(cells[column]);
        const isCode = list < 0 && looksLikeCode(cell, lists[own]!);
        const value = isCode ? Number(cell) : codes[list]?.get(cell);
        return value === undefined ? [] : [{ list, changes: value === usual[column] ? [] : [[column, value]] }];
      }),
    );
    if (choices.every((each) => each.every(({ changes }) => changes.length === 0))) return [];
    // The lists are given out in order. `given` counts them.
    let readings = [{ given: 0, changes: [] as Changes }];
    for (const choice of choices) {
      const longer = readings.flatMap(({ given, changes }) =>
        choice
          .filter(({ list }) => list < 0 || list === given)
          .map((next) => ({ given: given + Number(next.list >= 0), changes: [...changes, ...next.changes] })),
      );
      readings = [...new Map(longer.map((each) => [`${each.given} ${each.changes}`, each])).values()];
      if (readings.length > MAX_READINGS) return null;
    }
    return readings.flatMap(({ given, changes }) => (given === lists.length && changes.length > 0 ? [changes] : []));
  };
}
