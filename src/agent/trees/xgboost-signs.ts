/** Finds traces of two kinds of training that a file of XGBoost does not state. A file without them proves nothing. */

/** One of a tree's lists of numbers, by its key. */
type TreeLists = (key: string) => readonly number[];

/** A tree is compared with this many trees before it. */
const RECENT_TREES = 10;
/** Within one training, these figures seldom rise by such a factor. */
const LEAPS = { cover: 1.5, gain: 3, rate: 1.5 } as const;
/** A lower gain for each unit of cover is noise. */
const MIN_GAIN = 0.01;

/** True if a tree after the first `best` ones had many more rows, much more to learn, or a higher learning rate. */
export function seemsContinued(trees: readonly TreeLists[], best: number): boolean {
  const figures = trees.map(figuresOf);
  return figures.some((tree, i) => {
    const recent = figures.slice(Math.max(0, i - RECENT_TREES), i);
    const leaps = (name: keyof typeof LEAPS): boolean => recent.every((each) => tree[name] > LEAPS[name] * each[name]);
    return i >= best && (leaps('cover') || leaps('gain') || leaps('rate'));
  });
}

function figuresOf(tree: TreeLists): Record<keyof typeof LEAPS, number> {
  const [covers, values, gains] = [tree('sum_hessian'), tree('split_conditions'), tree('loss_changes')];
  const cover = covers[0]!;
  let [gain, step] = [tree('base_weights')[0]! ** 2 * (cover + 1), 0];
  for (const [node, left] of tree('left_children').entries()) {
    if (left === -1) step += values[node]! ** 2 * (covers[node]! + 1);
    else gain += gains[node]!;
  }
  // With the default regularisation, the two sums differ by the square of the learning rate.
  return {
    cover,
    gain: Math.max(MIN_GAIN, gain / cover),
    rate: covers.length > 1 ? Math.sqrt(step / gain) : Number.NaN,
  };
}

/**
 * The columns that had only ones and gaps, as a sparse one-hot column has. To part these, XGBoost puts the condition just
 * above 2 or below 0.
 */
export function sparseColumns(trees: readonly TreeLists[]): number[] {
  const columns = new Map<number, boolean>();
  for (const tree of trees) {
    const [indices, conditions] = [tree('split_indices'), tree('split_conditions')];
    for (const [node, left] of tree('left_children').entries()) {
      const beyond = Math.abs(conditions[node]! - 1) - 1;
      if (left !== -1 && columns.get(indices[node]!) !== false)
        columns.set(indices[node]!, beyond > 5e-7 && beyond < 2e-5);
    }
  }
  return [...columns.keys()].filter((column) => columns.get(column));
}
