/** Reads the text that LightGBM's `save_model` writes. */

import { MAX_TREE_COLUMNS, MAX_TREE_NODES } from '../limits.ts';
import {
  damaged,
  EnsembleBuilder,
  READING,
  requireAtMost,
  type TreeNode,
  unknownPart,
  unsupported,
  untested,
} from './ensemble.ts';
import { columnsOf } from './lightgbm-columns.ts';
import { checkTail, type Section, sectionsOf } from './lightgbm-lines.ts';
import type { TrainedTrees } from './trained.ts';

/** The bits of a split's `decision_type`. The next two bits say which values are missing. */
const CATEGORICAL = 1;
const DEFAULT_LEFT = 2;
const MISSING = { NONE: 0, ZERO: 1, NAN: 2 } as const;
const MAX_DECISION_TYPE = (MISSING.NAN << 2) | DEFAULT_LEFT | CATEGORICAL;
const FORMATS = { OLDEST: 2, NEWEST: 4 } as const;

/** Throws `MODEL_TREES_DAMAGED`, `MODEL_TREES_UNSUPPORTED`, `MODEL_TOO_BIG`. */
export function readLightGbm(text: string): TrainedTrees {
  const end = text.indexOf('\nend of trees');
  if (end < 0) throw damaged('it ends before its last tree');
  const sections = sectionsOf(text.slice(0, end));
  const header = sections.next().value!;
  const format = Number(/^v(\d{1,3})$/.exec(header.get('version') ?? '')?.[1]);
  if (!(format >= FORMATS.OLDEST)) throw unknownPart('LightGBM', 'value', `version=${header.get('version') ?? ''}`);
  const names = header.get('feature_names')?.split(' ', MAX_TREE_COLUMNS + 1) ?? [];
  requireAtMost(names.length, MAX_TREE_COLUMNS, 'columns');
  if (names.length !== Number(header.get('max_feature_idx')) + 1) throw damaged('it does not name each column');
  const count = text.slice(0, end).split('\nTree=', MAX_TREE_NODES).length - 1;
  const sizes = header.get('tree_sizes')?.split(' ', MAX_TREE_NODES);
  if (sizes !== undefined && sizes.length !== count) throw damaged('it lacks some of its trees');
  // A random forest takes the mean of its trees.
  const scale = slopeOf(header) / (header.has('average_output') ? count : 1);
  const builder = new EnsembleBuilder(names.length);
  for (const tree of sections) addTree(builder, tree, scale);
  const ensemble = builder.finish(0, false);
  const tail = text.slice(end);
  const [option] = checkTail(tail);
  const sign = format > FORMATS.NEWEST ? `the format v${format}` : option && `the option ${option}`;
  const warnings = sign ? [untested('LightGBM', `has ${sign}, so a newer version has written it`)] : [];
  return { library: 'LightGBM', ensemble, columns: columnsOf(names, header, tail, ensemble), notes: [], warnings };
}

/** The log-odds for a sum of 1. */
function slopeOf(header: Section): number {
  const [objective = 'custom', ...options] = header.get('objective')?.split(' ', 3) ?? [];
  if (header.get('num_class') !== '1' || header.get('num_tree_per_iteration') !== '1')
    throw unsupported('has several classes', 'train it with the objective binary');
  if (objective !== 'binary' && objective !== 'cross_entropy')
    throw unsupported(`has the objective ${objective.slice(0, 40)}`, 'train it with binary or cross_entropy');
  const other = options.find((option, i) => i > 0 || objective !== 'binary' || !option.startsWith('sigmoid:'));
  if (other !== undefined) throw unknownPart('LightGBM', 'value', `objective=${objective} ${other}`);
  const slope = objective === 'binary' ? Number(options[0]?.slice('sigmoid:'.length)) : 1;
  if (!(slope > 0)) throw damaged('its objective lacks the slope of the sigmoid');
  return slope;
}

function addTree(builder: EnsembleBuilder, tree: Section, scale: number): void {
  const list = (name: string): ((i: number) => number) => {
    const texts = tree.get(name)?.split(' ', MAX_TREE_NODES) ?? [];
    return (i) => {
      const value = texts[i] ? Number(texts[i].replace(/^(-?)inf$/, '$1Infinity')) : Number.NaN;
      if (Number.isNaN(value)) throw damaged(`a tree lacks a number in ${name}`);
      return value;
    };
  };
  const [column, threshold, type] = [list('split_feature'), list('threshold'), list('decision_type')];
  const [left, right, value] = [list('left_child'), list('right_child'), list('leaf_value')];
  const [leafCount, count] = [list('leaf_count'), list('internal_count')];
  const [boundary, word] = [list('cat_boundaries'), list('cat_threshold')];
  const isStump = tree.get('num_leaves') === '1';
  if (tree.get('leaf_value')?.split(' ', MAX_TREE_NODES).length !== Number(tree.get('num_leaves')))
    throw damaged('a tree does not have one leaf_value for each leaf');
  // Leaf i has the number ~i.
  builder.add(isStump ? ~0 : 0, (id): TreeNode => {
    if (id < 0) return { cover: isStump ? 1 : leafCount(-id - 1), value: scale * value(-id - 1) };
    const branch = { cover: count(id), column: column(id), left: left(id), right: right(id) };
    if (!Number.isInteger(type(id)) || type(id) < 0 || type(id) > MAX_DECISION_TYPE)
      throw unknownPart('LightGBM', 'value', `decision_type=${type(id)}`);
    if (type(id) & CATEGORICAL) {
      const set: number[] = [];
      for (let i = boundary(threshold(id)); i < boundary(threshold(id) + 1); i++) set.push(word(i));
      return { ...branch, set, isListedRight: false, isMissingRight: true };
    }
    const missing = (type(id) >> 2) & 3;
    // If the column had no gaps in training, a missing value counts as 0.
    const isLeft = missing === MISSING.NONE ? threshold(id) >= 0 : (type(id) & DEFAULT_LEFT) !== 0;
    const [ifLeft, ifRight] =
      missing === MISSING.ZERO
        ? [READING.ZERO_LEFT, READING.ZERO_RIGHT]
        : [READING.MISSING_LEFT, READING.MISSING_RIGHT];
    return { ...branch, threshold: threshold(id), reading: isLeft ? ifLeft : ifRight };
  });
}
