/** Reads the JSON or UBJSON that XGBoost's `save_model` writes. */

import { parseUserJson, RefusedJson } from '../../json.ts';
import { decodeText } from '../../text.ts';
import { MAX_CATEGORIES, MAX_TREE_COLUMNS, MAX_TREES } from '../limits.ts';
import { isRecord } from '../onnx/card.ts';
import { damaged, EnsembleBuilder, READING, requireAtMost, type TreeNode, unsupported } from './ensemble.ts';
import { type Category, categoriesIn, type TrainedColumn, type TrainedTrees } from './trained.ts';
import { parseUbjson } from './ubjson.ts';

/** A tree has fewer than 32 lists and objects. Each one costs memory, however short its text is. */
const MAX_CONTAINERS = 32 * MAX_TREES + 4 * MAX_TREE_COLUMNS;
/** The objectives that give a log-odds, and whether their `base_score` is a probability. */
const OBJECTIVES: Readonly<Record<string, boolean>> = {
  'binary:logistic': true,
  'reg:logistic': true,
  'binary:logitraw': false,
};
/** A text of JSON, or a number that XGBoost writes although JSON has none for it. */
const NOT_FINITE = /"[^"\\]*(?:\\.[^"\\]*)*"|NaN|Infinity/g;

/** Throws `MODEL_TREES_DAMAGED`, `MODEL_TREES_UNSUPPORTED`, `MODEL_TOO_BIG`, `FILE_TEXT`. */
export function readXgboost(bytes: Uint8Array, file: string, isBinary: boolean): TrainedTrees {
  const document = isBinary ? parseUbjson(bytes, MAX_CONTAINERS) : parseJson(decodeText(bytes, file));
  const [learner, version] = [at(document, 'learner'), at(document, 'version')];
  const [booster, parameters] = [at(learner, 'gradient_booster'), at(learner, 'learner_model_param')];
  if (Number(at(parameters, 'num_class')) > 1 || Number(at(parameters, 'num_target') ?? 1) !== 1)
    throw unsupported('has several classes or targets', 'train it with the objective binary:logistic');
  const type = textOf(at(booster, 'name'));
  if (type !== 'gbtree' && type !== 'dart')
    throw unsupported(`has the booster ${type}`, 'train it with gbtree or dart');
  const base = baseOf(learner);
  const width = Number(at(parameters, 'num_feature'));
  if (!Number.isInteger(width) || width < 1) throw damaged('it does not say how many columns it has');
  requireAtMost(width, MAX_TREE_COLUMNS, 'columns');
  const model = at(at(booster, 'gbtree') ?? booster, 'model');
  const trees = listAt(model, 'trees');
  if (trees.length !== Number(at(model, 'gbtree_model_param', 'num_trees')))
    throw damaged('it lacks some of its trees');
  const count = countedTrees(learner, model, trees.length);
  const weights = at(booster, 'weight_drop') === undefined ? undefined : numbersAt(booster, 'weight_drop');
  const builder = new EnsembleBuilder(width);
  for (const [i, tree] of trees.slice(0, count).entries()) addTree(builder, tree, Math.fround(weights?.(i) ?? 1));
  const ensemble = builder.finish(base, true);
  const isBefore = (minor: number): boolean =>
    !(Array.isArray(version) && 100 * version[0] + version[1] >= 300 + minor);
  const used = new Set(ensemble.inputColumns);
  const columns = Array.from({ length: width }, (_, i) => {
    const column = columnOf(learner, model, i, isBefore);
    return used.has(i) ? column : { name: column.name };
  });
  const notes = count < trees.length ? [`early stopping: the first ${count} of ${trees.length} trees count`] : [];
  return { library: 'XGBoost', ensemble, columns, notes };
}

function parseJson(text: string): unknown {
  let containers = 0;
  for (const _ of text.matchAll(/[[{]/g)) requireAtMost(++containers, MAX_CONTAINERS, 'lists');
  const isPlain = !text.includes('NaN') && !text.includes('Infinity');
  const numbers: Readonly<Record<string, string>> = { NaN: 'null', Infinity: '1e999' };
  try {
    return parseUserJson(isPlain ? text : text.replace(NOT_FINITE, (token) => numbers[token] ?? token));
  } catch (error) {
    throw damaged(error instanceof RefusedJson ? error.message : 'it is not whole JSON');
  }
}

function at(holder: unknown, ...steps: readonly string[]): unknown {
  return steps.reduce((value, step) => (isRecord(value) ? value[step] : undefined), holder);
}

function textOf(value: unknown): string {
  if (typeof value !== 'string') throw damaged('it lacks its booster, its objective or its base score');
  return value.slice(0, 64);
}

function listAt(holder: unknown, name: string): readonly unknown[] {
  const list = at(holder, name) ?? [];
  if (!Array.isArray(list)) throw damaged(`${name} is no list`);
  return list;
}

/** Older versions write `default_left` as booleans. */
function numbersAt(holder: unknown, name: string): (i: number) => number {
  const list = listAt(holder, name);
  return (i) => {
    const value = list[i];
    if (typeof value !== 'number' && typeof value !== 'boolean') throw damaged(`it lacks a number in ${name}`);
    return Number(value);
  };
}

function baseOf(learner: unknown): number {
  const objective = textOf(at(learner, 'objective', 'name'));
  if (!Object.hasOwn(OBJECTIVES, objective))
    throw unsupported(`has the objective ${objective}`, 'train it with binary:logistic');
  const written = textOf(at(learner, 'learner_model_param', 'base_score')).replace(/^\[|\]$/g, '');
  const score = Math.fround(Number(written || Number.NaN));
  return OBJECTIVES[objective] ? Math.fround(-Math.log(Math.fround(Math.fround(1 / score) - 1))) : score;
}

/** After early stopping, the file also has the trees beyond the best iteration. `predict_proba` leaves them out. */
function countedTrees(learner: unknown, model: unknown, all: number): number {
  const best = at(learner, 'attributes', 'best_iteration');
  if (best === undefined) return all;
  const iterations = Number(textOf(best)) + 1;
  const parallel = Number(at(model, 'gbtree_model_param', 'num_parallel_tree') ?? 1);
  const count = listAt(model, 'iteration_indptr')[iterations] ?? iterations * parallel;
  if (typeof count !== 'number' || !Number.isInteger(count) || count < 1 || count > all)
    throw damaged('its best iteration is not among its trees');
  return count;
}

function addTree(builder: EnsembleBuilder, tree: unknown, weight: number): void {
  if (Number(at(tree, 'tree_param', 'size_leaf_vector') ?? 1) > 1)
    throw unsupported('has several values in a leaf', 'train it without multi_strategy');
  const list = (name: string): ((i: number) => number) => numbersAt(tree, name);
  const [left, right, column] = [list('left_children'), list('right_children'), list('split_indices')];
  const [condition, isMissingLeft, cover] = [list('split_conditions'), list('default_left'), list('sum_hessian')];
  const [code, start, size] = [list('categories'), list('categories_segments'), list('categories_sizes')];
  const places = new Map(listAt(tree, 'categories_nodes').map((node, place) => [node, place]));
  const types = listAt(tree, 'split_type');
  builder.add(0, (id): TreeNode => {
    if (left(id) === -1) return { cover: cover(id), value: Math.fround(weight * Math.fround(condition(id))) };
    const branch = { cover: cover(id), column: column(id), left: left(id), right: right(id) };
    if ((types[id] ?? 0) === 0) {
      const reading = isMissingLeft(id) ? READING.MISSING_LEFT : READING.MISSING_RIGHT;
      return { ...branch, threshold: below(Math.fround(condition(id))), reading };
    }
    const [place, set] = [places.get(id) ?? -1, [] as number[]];
    for (let i = start(place); i < start(place) + size(place); i++) {
      if (!Number.isInteger(code(i)) || code(i) < 0) throw damaged('a split names a category that does not exist');
      requireAtMost(code(i), MAX_CATEGORIES, 'categories in a column');
      while (set.length <= code(i) >> 5) set.push(0);
      set[code(i) >> 5]! |= 1 << (code(i) & 31);
    }
    return { ...branch, set, isListedRight: true, isMissingRight: !isMissingLeft(id) };
  });
}

/** A number between a float32 and the next lower one. XGBoost sends a value that equals the condition right. */
function below(condition: number): number {
  return Number.isFinite(condition) ? condition - (Math.abs(condition) * 2 ** -30 || Number.MIN_VALUE) : condition;
}

/** `isBefore`: true if a version before 3.`minor` has written the file. */
function columnOf(learner: unknown, model: unknown, i: number, isBefore: (minor: number) => boolean): TrainedColumn {
  const written = listAt(learner, 'feature_names')[i];
  const name = typeof written === 'string' ? written : undefined;
  if (listAt(learner, 'feature_types')[i] !== 'c') return { name };
  const encoding = listAt(at(model, 'cats'), 'enc')[i];
  if (encoding === undefined) return isBefore(1) ? { name, doubt: 'XGBoost stores them only since 3.1' } : { name };
  const values = categoriesIn(listAt(encoding, 'values'));
  if (values === undefined) throw damaged('its categories are no numbers');
  requireAtMost(listAt(encoding, 'offsets').length, MAX_CATEGORIES, 'categories in a column');
  if (at(encoding, 'offsets') === undefined) return { name, categories: values };
  const bytes = Uint8Array.from(values, Number);
  // These versions count characters and store bytes, so the names after such a letter are shifted, and the last ones are cut.
  if (isBefore(4) && bytes.some((byte) => byte > 127))
    return { name, doubt: 'XGBoost before 3.4 damages the names of categories that have letters outside of ASCII' };
  return { name, categories: namesIn(bytes, numbersAt(encoding, 'offsets'), listAt(encoding, 'offsets').length - 1) };
}

function namesIn(bytes: Uint8Array, offset: (i: number) => number, count: number): Category[] {
  const decoder = new TextDecoder();
  return Array.from({ length: count }, (_, i) => {
    if (!(offset(i) >= 0 && offset(i) <= offset(i + 1) && offset(i + 1) <= bytes.length))
      throw damaged('the names of its categories overlap');
    return decoder.decode(bytes.subarray(offset(i), offset(i + 1)));
  });
}
