/** Every key that `SaveModel` of XGBoost 1.0 to 3.5 writes for a binary classifier. Any other key might change the scores. */
import { isJsonObject } from '../../common/json.ts';
import { damaged, unknownPart } from './ensemble.ts';

/** A check of a value, the shape of a list's entries, or the keys of an object. A key may be absent. */
type Shape = ((value: unknown) => boolean) | [Shape] | { readonly [key: string]: Shape };

/** UBJSON gives typed arrays. */
export function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value) || ArrayBuffer.isView(value);
}

const isText = (value: unknown): boolean => typeof value === 'string';
const isCount = (value: unknown): boolean => typeof value === 'string' && /^\d+$/.test(value);

function oneOf(...known: readonly unknown[]): Shape {
  return (value) => known.includes(value);
}

const TREE: Shape = {
  id: Number.isInteger,
  tree_param: { num_deleted: isCount, num_feature: isCount, num_nodes: isCount, size_leaf_vector: oneOf('0', '1') },
  left_children: isList,
  right_children: isList,
  split_indices: isList,
  split_conditions: isList,
  // A split compares a number (0) or a category (1).
  split_type: [oneOf(0, 1)],
  default_left: [oneOf(0, 1, false, true)],
  categories: isList,
  categories_nodes: isList,
  categories_segments: isList,
  categories_sizes: isList,
  sum_hessian: isList,
  // Only training reads these.
  base_weights: isList,
  leaf_child_counts: isList,
  loss_changes: isList,
  parents: isList,
};

const MODEL: Shape = {
  gbtree_model_param: { num_parallel_tree: isCount, num_trees: isCount, size_leaf_vector: oneOf('0', '1') },
  trees: [TREE],
  // The output that each tree adds to.
  tree_info: [oneOf(0)],
  iteration_indptr: isList,
  weight_drop: isList,
  cats: {
    // The types are those of `CatIndexType`, from float32 to uint64. Since 3.5, texts are in `utf8_bytes`.
    enc: [{ offsets: isList, values: isList, utf8_bytes: isList, type: oneOf(7, 8, 9, 10, 11, 12, 13, 14, 15, 16) }],
    // An index for searching in `enc`.
    feature_segments: isList,
    sorted_idx: isList,
  },
};

const FILE: Shape = {
  version: [Number.isInteger],
  learner: {
    // Users may store any text here with `set_attr`.
    attributes: isJsonObject,
    feature_names: [isText],
    feature_types: [oneOf('int', 'float', 'i', 'q', 'c')],
    gradient_booster: {
      name: isText,
      model: MODEL,
      // The layout of DART before 3.3.
      gbtree: { name: oneOf('gbtree'), model: MODEL },
      weight_drop: isList,
    },
    learner_model_param: {
      base_score: isText,
      // Says whether training has estimated `base_score`.
      boost_from_average: oneOf('0', '1'),
      num_class: oneOf('0', '1'),
      num_feature: isCount,
      num_target: oneOf('1'),
    },
    // The weight changes only the gradients.
    objective: { name: isText, reg_loss_param: { scale_pos_weight: isText } },
  },
};

/** Throws `MODEL_TREES_UNSUPPORTED` with the path of the first unknown key or value, and `MODEL_TREES_DAMAGED`. */
export function requireKnownKeys(document: unknown): void {
  check(document, FILE, '');
}

/** The recursion follows the shape, so the file cannot deepen it. */
function check(value: unknown, shape: Shape, path: string): void {
  if (typeof shape === 'function') {
    if (shape(value)) return;
    throw unknownPart('XGBoost', 'value', typeof value === 'object' ? `of ${path}` : `${path}=${value}`);
  }
  if (Array.isArray(shape)) {
    if (!isList(value)) throw damaged(`${path} is no list`);
    for (const entry of value) check(entry, shape[0], path);
    return;
  }
  if (!isJsonObject(value) || isList(value)) throw damaged(`${path} is no object`);
  for (const key of Object.keys(value)) {
    const inner = path === '' ? key : `${path}.${key}`;
    if (!Object.hasOwn(shape, key)) throw unknownPart('XGBoost', 'key', inner);
    check(value[key], shape[key]!, inner);
  }
}
