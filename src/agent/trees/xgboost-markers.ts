/** XGBoost does not save which number stood for a missing value in training. This file finds the numbers that the trees suggest. */
import type { Marker } from './trained.ts';
import type { TreeLists } from './xgboost-signs.ts';

/** The usual values of the option `missing`. The list leaves out −1, 0 and 1, which are ordinary values in most models. */
const SENTINELS = [-99, -999, -9999, -99_999];
/** If so many splits all send a missing value to the same side, their column or their model had no gaps in training. */
const MIN_ALIKE_SPLITS = 32;

/** The numeric splits on one column. */
interface Splits {
  readonly conditions: number[];
  /** The number of splits that send a missing value to the left. */
  missingLeft: number;
}

/** `isNamed`: true if the columns have names, as those of a dense frame do. */
export function openMarkers(trees: readonly TreeLists[], isNamed: boolean): Marker[] {
  const columns = splitsByColumn(trees);
  const all = [...columns.values()];
  const where = (holds: (splits: Splits) => boolean): number[] =>
    [...columns.keys()].filter((column) => holds(columns.get(column)!));
  const flags = [0, 1].map((value) => {
    const lacking = where(({ conditions }) => conditions.length > 0 && conditions.every(partsFromGaps(1 - value)));
    return { value, columns: isNamed || lacking.length === 0 ? lacking : [...columns.keys()] };
  });
  const hasGaps = flags.some((flag) => flag.columns.length > 0) || !lacksGaps(all);
  // A condition is a value of the training, so a number that is one was no marker.
  const sentinels = SENTINELS.filter((value) => hasGaps && !all.some(({ conditions }) => conditions.includes(value)));
  const isBeyond = (splits: Splits, value: number): boolean =>
    !lacksGaps([splits]) && splits.conditions.every((condition) => condition > value);
  const markers = sentinels.map((value) => ({ value, columns: where((splits) => isBeyond(splits, value)) }));
  return [...flags, ...markers].filter((marker) => marker.columns.length > 0);
}

function splitsByColumn(trees: readonly TreeLists[]): Map<number, Splits> {
  const columns = new Map<number, Splits>();
  for (const tree of trees) {
    const [indices, conditions, isMissingLeft] = [
      tree('split_indices'),
      tree('split_conditions'),
      tree('default_left'),
    ];
    const categorical = new Set(tree('categories_nodes'));
    for (const [node, left] of tree('left_children').entries()) {
      if (left === -1) continue;
      const column = indices[node]!;
      if (!columns.has(column)) columns.set(column, { conditions: [], missingLeft: 0 });
      if (categorical.has(node)) continue;
      const splits = columns.get(column)!;
      splits.conditions.push(conditions[node]!);
      splits.missingLeft += isMissingLeft[node]!;
    }
  }
  return columns;
}

/** XGBoost learns the side of a missing value only where the training has one. */
function lacksGaps(columns: readonly Splits[]): boolean {
  const count = columns.reduce((sum, { conditions }) => sum + conditions.length, 0);
  const left = columns.reduce((sum, { missingLeft }) => sum + missingLeft, 0);
  return count >= MIN_ALIKE_SPLITS && (left === 0 || left === count);
}

/** If one value of a flag was missing, its column had only the other value and gaps. XGBoost parts these just above twice that value, or just below 0. */
function partsFromGaps(value: number): (condition: number) => boolean {
  return (condition) => {
    const beyond = Math.abs(condition - value) - value;
    return beyond > 5e-7 && beyond < 2e-5;
  };
}
