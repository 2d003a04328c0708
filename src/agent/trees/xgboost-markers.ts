/** XGBoost does not save which number stood for a missing value in training. This file finds the numbers that the trees rule out. */
import type { Marker } from './trained.ts';
import type { TreeLists } from './xgboost-signs.ts';

/** A sparse matrix has 0. The option `missing` may have any number, and these are the usual ones. */
const MARKERS = [0, 1, -1, -99, -999, -9999, -99_999];
/** If so many splits all send a missing value to the same side, their column or their model had no gaps in training. */
const MIN_ALIKE_SPLITS = 32;

/** The splits on one column. */
interface Splits {
  /** The conditions of numeric splits. */
  readonly conditions: number[];
  /** The number of numeric splits that send a missing value to the left. */
  missingLeft: number;
  /** The codes of categories that have a branch to themselves, so the training had them. */
  readonly codes: Set<number>;
}

/** The usual markers that the trees do not rule out. `isNamed`: true if the columns have names, as those of a dense frame do. */
export function openMarkers(trees: readonly TreeLists[], isNamed: boolean): Marker[] {
  const columns = splitsByColumn(trees);
  const all = [...columns.values()];
  const where = (holds: (splits: Splits) => boolean): number[] =>
    [...columns.keys()].filter((column) => holds(columns.get(column)!));
  const sparse = where(({ conditions }) => conditions.length > 0 && conditions.every(partsOnesFromGaps));
  const isWhole = sparse.length === 0 && lacksGaps(all);
  const gappy = where((splits) => !isWhole && !lacksGaps([splits]));
  return MARKERS.flatMap((value) => {
    const open = showAsNumber(all, value) ? [] : gappy;
    // A 0 in a column that had only ones and gaps outweighs all other signs.
    const telling = value !== 0 || sparse.length === 0 ? [] : isNamed ? sparse : [...columns.keys()];
    return open.length + telling.length > 0 ? [{ value, columns: [...new Set([...open, ...telling])] }] : [];
  });
}

function splitsByColumn(trees: readonly TreeLists[]): Map<number, Splits> {
  const columns = new Map<number, Splits>();
  for (const tree of trees) {
    const [indices, conditions, isMissingLeft] = [
      tree('split_indices'),
      tree('split_conditions'),
      tree('default_left'),
    ];
    const [codes, starts, sizes] = [tree('categories'), tree('categories_segments'), tree('categories_sizes')];
    const places = new Map(tree('categories_nodes').map((node, place) => [node, place]));
    for (const [node, left] of tree('left_children').entries()) {
      if (left === -1) continue;
      const [column, place] = [indices[node]!, places.get(node)];
      if (!columns.has(column)) columns.set(column, { conditions: [], missingLeft: 0, codes: new Set() });
      const splits = columns.get(column)!;
      if (place === undefined) {
        splits.conditions.push(conditions[node]!);
        splits.missingLeft += isMissingLeft[node]!;
      } else if (sizes[place] === 1 && isMissingLeft[node] === 1) splits.codes.add(codes[starts[place]!]!);
    }
  }
  return columns;
}

/** XGBoost learns the side of a missing value only where the training has one. */
function lacksGaps(columns: readonly Splits[], minSplits = MIN_ALIKE_SPLITS): boolean {
  const count = columns.reduce((sum, { conditions }) => sum + conditions.length, 0);
  const left = columns.reduce((sum, { missingLeft }) => sum + missingLeft, 0);
  return count >= minSplits && (left === 0 || left === count);
}

/** A sparse one-hot column has only ones and gaps. To part these, XGBoost puts the condition just above 2 or below 0. */
function partsOnesFromGaps(condition: number): boolean {
  const beyond = Math.abs(condition - 1) - 1;
  return beyond > 5e-7 && beyond < 2e-5;
}

/** True if the training had this value as a number. A condition is a value of the training, or with the method `exact` the middle between two. */
function showAsNumber(columns: readonly Splits[], value: number): boolean {
  if (columns.some(({ codes, conditions }) => codes.has(value) || (value !== 0 && conditions.includes(value))))
    return true;
  const counts = value === 0 || value === 1 ? columns.filter(startsAtZero) : [];
  // One column with gaps is no proof: it may have −1 and 1, and its gaps may be the zeros.
  return counts.length > 1 || counts.some((splits) => lacksGaps([splits], 1));
}

/** A flag or a count parts 0 from 1 by its lowest condition, which is 1 or 0.5. */
function startsAtZero({ conditions }: Splits): boolean {
  const inner = conditions.filter((condition) => !partsOnesFromGaps(condition));
  const lowest = inner.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  return lowest === 1 || lowest === 0.5;
}
