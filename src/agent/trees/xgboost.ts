/** Reads the JSON or UBJSON that XGBoost's `save_model` writes. */

import { isJsonObject, parseUserJson, RefusedJson } from '../../common/json.ts';
import { decodeText } from '../../common/text.ts';
import { MAX_CATEGORIES, MAX_TREE_COLUMNS, MAX_TREE_LIST, MAX_TREE_NODES, MAX_TREES } from '../limits.ts';
import {
  damaged,
  EnsembleBuilder,
  READING,
  requireAtMost,
  TESTED,
  type TreeNode,
  unsupported,
  untested,
} from './ensemble.ts';
import type { Category, TrainedColumn, TrainedTrees, UseTrees } from './trained.ts';
import { parseUbjson } from './ubjson.ts';
import { isList, requireKnownKeys } from './xgboost-keys.ts';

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
/** Since 3.2, a base score keeps this distance from 0 and 1. */
const BASE_MARGIN = Math.fround(1e-6);
/** The bits of the unsigned types of categories. UBJSON stores their values as signed numbers. */
const UNSIGNED_BITS: ReadonlyMap<unknown, number> = new Map([
  [12, 16],
  [14, 32],
  [16, 64],
]);

/** True if a version before this one has written the file. */
type IsBefore = (...version: readonly number[]) => boolean;

/** Throws `MODEL_TREES_DAMAGED`, `MODEL_TREES_UNSUPPORTED`, `MODEL_TOO_BIG`, `FILE_TEXT`. */
export function readXgboost(bytes: Uint8Array, file: string, isBinary: boolean, useTrees?: UseTrees): TrainedTrees {
  const document = isBinary ? parseUbjson(bytes, MAX_CONTAINERS) : parseJson(decodeText(bytes, file));
  const [learner, version] = [at(document, 'learner'), listAt(document, 'version').slice(0, 3) as number[]];
  const isBefore: IsBefore = (...other) =>
    (other.map((part, i) => part - (version[i] ?? 0)).find((gap) => gap !== 0) ?? 0) > 0;
  const [booster, parameters] = [at(learner, 'gradient_booster'), at(learner, 'learner_model_param')];
  if (
    [at(parameters, 'num_class'), at(parameters, 'num_target')].some(
      (count) => typeof count === 'string' && Number(count) > 1,
    )
  )
    throw unsupported('has several classes or targets', 'train it with the objective binary:logistic');
  const type = textOf(at(booster, 'name'));
  if (type !== 'gbtree' && type !== 'dart')
    throw unsupported(`has the booster ${type}`, 'train it with gbtree or dart');
  const objective = textOf(at(learner, 'objective', 'name'));
  if (!Object.hasOwn(OBJECTIVES, objective))
    throw unsupported(`has the objective ${objective}`, 'train it with binary:logistic');
  requireKnownKeys(document);
  const width = Number(at(parameters, 'num_feature'));
  if (!Number.isInteger(width) || width < 1) throw damaged('it does not say how many columns it has');
  requireAtMost(width, MAX_TREE_COLUMNS, 'columns');
  const model = at(type === 'dart' ? at(booster, 'gbtree') : booster, 'model');
  const trees = listAt(model, 'trees');
  if (trees.length !== Number(at(model, 'gbtree_model_param', 'num_trees')))
    throw damaged('it lacks some of its trees');
  if (trees.some((tree, i) => (at(tree, 'id') ?? i) !== i)) throw damaged('its trees are out of order');
  const count = useTrees === 'all' ? trees.length : countedTrees(learner, model, trees.length);
  const weight = weightsOf(booster, model, trees.length);
  const builder = new EnsembleBuilder(width);
  for (const [i, tree] of trees.slice(0, count).entries()) addTree(builder, tree, weight(i));
  const ensemble = builder.finish(baseOf(parameters, objective, isBefore), true);
  const used = new Set(ensemble.inputColumns);
  const categorical = new Set(ensemble.inputColumns.filter((_, i) => ensemble.inputReadings[i] === READING.CATEGORY));
  const columns = Array.from({ length: width }, (_, i): TrainedColumn => {
    const name = listAt(learner, 'feature_names')[i] as string | undefined;
    const isCategorical = categorical.has(i) || listAt(learner, 'feature_types')[i] === 'c';
    return {
      name,
      ...(used.has(i) && categoriesOf(listAt(at(model, 'cats'), 'enc')[i], isCategorical, isBefore)),
    };
  });
  const notes = count < trees.length ? [`early stopping: the first ${count} of ${trees.length} trees count`] : [];
  const warnings: string[] = [];
  // Before 1.7.3, XGBoost took some categories as missing.
  if (!isBefore(TESTED.XGBoost[0], TESTED.XGBoost[1] + 1) || isBefore(1) || (isBefore(1, 7, 3) && categorical.size > 0))
    warnings.push(untested('XGBoost', `is of version ${version.join('.') || 'unknown'}, which may score differently`));
  const missing = missingOf(at(learner, 'attributes', 'scikit_learn'));
  return { library: 'XGBoost', ensemble, columns, notes, warnings, missing };
}

/** Before 2.0, the wrapper for scikit-learn stored its options as JSON. */
function missingOf(wrapper: unknown): number | undefined {
  const written = typeof wrapper === 'string' ? /"missing": *(-?\d[\d.e+-]*)/.exec(wrapper)?.[1] : undefined;
  return written === undefined ? undefined : Math.fround(Number(written));
}

/** The weights of DART. They are beside the model, or since 3.4 inside of it. A tree without a weight counts fully. */
function weightsOf(booster: unknown, model: unknown, trees: number): (tree: number) => number {
  const holder = at(booster, 'weight_drop') === undefined ? model : booster;
  if (holder === booster && at(model, 'weight_drop') !== undefined) throw damaged('it has weight_drop twice');
  const [{ length }, weight] = [listAt(holder, 'weight_drop'), numbersAt(holder, 'weight_drop')];
  if (length > trees) throw damaged('it has more weights than trees');
  if (length === 0 && at(booster, 'name') === 'dart') throw damaged('it lacks weight_drop');
  return (tree) => (tree < length ? Math.fround(weight(tree)) : 1);
}

function parseJson(text: string): unknown {
  for (let i = 0, containers = 0, values = 0; i < text.length; i++) {
    const letter = text[i];
    if (letter === ',') requireAtMost(++values, MAX_TREE_LIST, 'values in a list');
    if (letter !== '[' && letter !== '{') continue;
    requireAtMost(++containers, MAX_CONTAINERS, 'lists');
    values = 0;
  }
  const isPlain = !text.includes('NaN') && !text.includes('Infinity');
  const numbers: Readonly<Record<string, string>> = { NaN: 'null', Infinity: '1e999' };
  try {
    return parseUserJson(isPlain ? text : text.replace(NOT_FINITE, (token) => numbers[token] ?? token));
  } catch (error) {
    throw damaged(error instanceof RefusedJson ? error.message : 'it is not whole JSON');
  }
}

function at(holder: unknown, ...steps: readonly string[]): unknown {
  return steps.reduce((value, step) => (isJsonObject(value) ? value[step] : undefined), holder);
}

function textOf(value: unknown): string {
  if (typeof value !== 'string') throw damaged('it lacks its booster, its objective or its base score');
  return value.slice(0, 64);
}

function listAt(holder: unknown, name: string): readonly unknown[] {
  const list = at(holder, name) ?? [];
  if (!isList(list)) throw damaged(`${name} is no list`);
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

function baseOf(parameters: unknown, objective: string, isBefore: IsBefore): number {
  const written = textOf(at(parameters, 'base_score')).replace(/^\[|\]$/g, '');
  const score = Math.fround(Number(written || Number.NaN));
  // Before 1.3.1, it was a probability for every objective.
  if (!OBJECTIVES[objective] && !isBefore(1, 3, 1)) return score;
  if (score < 0 || score > 1) throw damaged('its base score is no probability');
  const p = isBefore(3, 2) ? score : Math.min(Math.max(score, BASE_MARGIN), Math.fround(1 - BASE_MARGIN));
  return Math.fround(-Math.log(Math.fround(Math.fround(1 / p) - 1)));
}

/** After early stopping, the file also has the trees beyond the best iteration. `predict_proba` leaves them out. */
function countedTrees(learner: unknown, model: unknown, all: number): number {
  const best = at(learner, 'attributes', 'best_iteration');
  if (best === undefined) return all;
  const iterations = Number(textOf(best)) + 1;
  const parallel = at(model, 'gbtree_model_param', 'num_parallel_tree');
  // Before 1.6, only this attribute tells that an iteration has several trees.
  const limit = parallel === undefined ? at(learner, 'attributes', 'best_ntree_limit') : undefined;
  const count =
    listAt(model, 'iteration_indptr')[iterations] ??
    (limit === undefined ? iterations * Number(parallel ?? 1) : Number(textOf(limit)));
  if (typeof count !== 'number' || !Number.isInteger(count) || count < 1 || count > all)
    throw damaged('its best iteration is not among its trees');
  return count;
}

function addTree(builder: EnsembleBuilder, tree: unknown, weight: number): void {
  requireAtMost(listAt(tree, 'categories_nodes').length, MAX_TREE_NODES, 'nodes');
  const list = (name: string): ((i: number) => number) => numbersAt(tree, name);
  const [left, right, column] = [list('left_children'), list('right_children'), list('split_indices')];
  const [condition, isMissingLeft, cover] = [list('split_conditions'), list('default_left'), list('sum_hessian')];
  const [code, start, size] = [list('categories'), list('categories_segments'), list('categories_sizes')];
  const places = new Map(Array.from(listAt(tree, 'categories_nodes'), (node, place) => [node, place]));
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

/** `encoding`: the column's entry in `cats`. It is empty for a column that was no category in its data frame. */
function categoriesOf(encoding: unknown, isCategorical: boolean, isBefore: IsBefore): Omit<TrainedColumn, 'name'> {
  if (encoding === undefined && isCategorical && isBefore(3, 1))
    return { doubt: 'XGBoost stores them only since 3.1, and saving the model again does not add them' };
  const values = listAt(encoding, at(encoding, 'utf8_bytes') === undefined ? 'values' : 'utf8_bytes');
  const offsets = listAt(encoding, 'offsets');
  if (values.length + offsets.length === 0) return {};
  requireAtMost(offsets.length || values.length, MAX_CATEGORIES, 'categories in a column');
  if (!values.every(Number.isFinite)) throw damaged('its categories are no numbers');
  const numbers = values as readonly number[];
  if (offsets.length === 0) {
    if (at(encoding, 'type') === undefined) throw damaged('its categories have no type');
    const bits = UNSIGNED_BITS.get(at(encoding, 'type'));
    return { categories: Array.from(numbers, (value) => (bits && value < 0 ? value + 2 ** bits : value)) };
  }
  const bytes = Uint8Array.from(numbers);
  // These versions count characters and store bytes, so the names after such a letter are shifted, and the last ones are cut.
  if (isBefore(3, 4) && bytes.some((byte) => byte > 127))
    return { doubt: 'XGBoost before 3.4 damages the names of categories that have letters outside of ASCII' };
  return { categories: namesIn(bytes, numbersAt(encoding, 'offsets'), offsets.length - 1) };
}

function namesIn(bytes: Uint8Array, offset: (i: number) => number, count: number): Category[] {
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  return Array.from({ length: count }, (_, i) => {
    if (!(offset(i) >= 0 && offset(i) <= offset(i + 1) && offset(i + 1) <= bytes.length))
      throw damaged('the names of its categories overlap');
    return decoder.decode(bytes.subarray(offset(i), offset(i + 1)));
  });
}
