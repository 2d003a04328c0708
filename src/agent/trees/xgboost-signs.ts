/** Finds traces of further training after early stopping, which a file of XGBoost does not state. A file without them proves nothing. */

/** One of a tree's lists of numbers, by its key. */
export type TreeLists = (key: string) => readonly number[];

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
