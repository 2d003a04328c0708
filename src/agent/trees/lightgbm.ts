/** Reads the text that LightGBM's `save_model` writes. */

import { parseUserJson } from '../../json.ts';
import { MAX_TREE_COLUMNS, MAX_TREE_NODES } from '../limits.ts';
import { damaged, EnsembleBuilder, READING, requireAtMost, type TreeNode, unsupported } from './ensemble.ts';
import { type Category, categoriesIn, type TrainedColumn, type TrainedTrees } from './trained.ts';

/** The bits of a split's `decision_type`. The next two bits say which values are missing. */
const CATEGORICAL = 1;
const DEFAULT_LEFT = 2;
const MISSING = { NONE: 0, ZERO: 1, NAN: 2 } as const;
/** More lines than the header or one tree has. */
const MAX_SECTION_LINES = 64;
const PANDAS = '\npandas_categorical:';

type Section = ReadonlyMap<string, string>;

/** Throws `MODEL_TREES_DAMAGED`, `MODEL_TREES_UNSUPPORTED`, `MODEL_TOO_BIG`. */
export function readLightGbm(text: string): TrainedTrees {
  const end = text.indexOf('\nend of trees');
  if (end < 0) throw damaged('it ends before its last tree');
  const sections = sectionsOf(text.slice(0, end));
  const header = sections.next().value!;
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
  const used = new Set(ensemble.inputColumns);
  return { library: 'LightGBM', ensemble, columns: columnsOf(names, header, text.slice(end), used), notes: [] };
}

/** The header, and then each tree. */
function* sectionsOf(text: string): Generator<Section, undefined> {
  for (let from = 0; from >= 0; ) {
    const next = text.indexOf('\nTree=', from + 1);
    const lines = text.slice(from, next < 0 ? undefined : next).split('\n', MAX_SECTION_LINES);
    yield new Map(
      lines.map((line) => {
        const at = line.indexOf('=');
        return at < 0 ? [line.trim(), ''] : [line.slice(0, at), line.slice(at + 1).trim()];
      }),
    );
    from = next;
  }
}

/** The log-odds for a sum of 1. */
function slopeOf(header: Section): number {
  const [objective = 'custom', ...options] = header.get('objective')?.split(' ', MAX_SECTION_LINES) ?? [];
  if (header.get('num_class') !== '1' || header.get('num_tree_per_iteration') !== '1')
    throw unsupported('has several classes', 'train it with the objective binary');
  if (!/^v[2-4]$/.test(header.get('version') ?? ''))
    throw unsupported('has another format than LightGBM 2 to 4', 'save it with one of these versions');
  if (objective === 'cross_entropy') return 1;
  if (objective !== 'binary')
    throw unsupported(`has the objective ${objective.slice(0, 40)}`, 'train it with binary or cross_entropy');
  const slope = Number(options.find((option) => option.startsWith('sigmoid:'))?.slice('sigmoid:'.length));
  if (!(slope > 0)) throw damaged('its objective lacks the slope of the sigmoid');
  return slope;
}

function addTree(builder: EnsembleBuilder, tree: Section, scale: number): void {
  if ((tree.get('is_linear') ?? '0') !== '0') throw unsupported('has linear trees', 'train it without linear_tree');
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
  // Leaf i has the number ~i.
  builder.add(isStump ? ~0 : 0, (id): TreeNode => {
    if (id < 0) return { cover: isStump ? 1 : leafCount(-id - 1), value: scale * value(-id - 1) };
    const branch = { cover: count(id), column: column(id), left: left(id), right: right(id) };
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

function columnsOf(
  names: readonly string[],
  header: Section,
  tail: string,
  used: ReadonlySet<number>,
): TrainedColumn[] {
  const isNamed = names.some((name, i) => name !== `Column_${i}`);
  const infos = header.get('feature_infos')?.split(' ', MAX_TREE_COLUMNS) ?? [];
  if (infos.length !== names.length) throw damaged('it does not describe each column');
  const stated = /^\[categorical_feature: ([\d,]*)\]/m.exec(tail)?.[1]?.split(',', MAX_TREE_COLUMNS) ?? [];
  const isCategorical = (info: string, i: number): boolean => /^-?\d/.test(info) || stated.includes(String(i));
  const lists = pandasLists(tail);
  const owners = lists && ownersOf(lists, infos, infos.map(isCategorical));
  return names.map((written, i) => {
    const name = isNamed ? written : undefined;
    const possible = owners?.[i];
    if (possible === undefined) {
      const doubt = 'the file lacks its last line, pandas_categorical, which says whether they have codes';
      return { name, doubt: used.has(i) && isCategorical(infos[i]!, i) ? doubt : undefined };
    }
    if (possible.length === 1 || !used.has(i)) return { name, categories: lists![possible[0] ?? -1] };
    return {
      name,
      doubt: 'the file has lists of categories from pandas, and does not say which columns they belong to',
    };
  });
}

/** The categories of each column that pandas held as a category, without the columns' names. Undefined if the file does not say. */
function pandasLists(tail: string): Category[][] | undefined {
  const at = tail.lastIndexOf(PANDAS);
  if (at < 0) return undefined;
  try {
    const lists = ((parseUserJson(tail.slice(at + PANDAS.length)) ?? []) as unknown[]).map(categoriesIn);
    if (lists.length <= MAX_TREE_COLUMNS && lists.every((list) => list !== undefined)) return lists;
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error;
  }
  throw damaged('its last line, pandas_categorical, has no lists of texts and numbers');
}

/**
 * For each column, the lists that may be its own; −1 stands for none. The lists are in the order of their columns. Mostly these are the
 * categorical ones. But an ordered category is a number to LightGBM, and a column of integers may be categorical without a list.
 */
function ownersOf(
  lists: readonly (readonly Category[])[],
  infos: readonly string[],
  isCategorical: readonly boolean[],
): number[][] {
  const highest = infos.map(highestCode);
  const fits = (list: number, column: number): boolean => highest[column]! < lists[list]!.length;
  const categorical = [...infos.keys()].filter((i) => isCategorical[i]);
  if (categorical.length === lists.length && categorical.every((column, list) => fits(list, column)))
    return infos.map((_, i) => [categorical.indexOf(i)]);
  // Each list belongs to a column between the first and the last one that it can have.
  const [firsts, lasts] = [lists.map(() => 0), lists.map(() => 0)];
  for (let list = 0, column = 0; list < lists.length; firsts[list++] = column++)
    while (column < infos.length && !fits(list, column)) column++;
  for (let list = lists.length - 1, column = infos.length - 1; list >= 0; lasts[list--] = column--)
    while (column >= 0 && !fits(list, column)) column--;
  if (firsts.some((column) => column >= infos.length)) throw damaged('its categories do not fit its columns');
  return infos.map((_, column) => {
    const possible = [...lists.keys()].filter(
      (list) => firsts[list]! <= column && column <= lasts[list]! && fits(list, column),
    );
    const isCertain = possible.some((list) => firsts[list] === lasts[list]);
    return isCertain ? possible : [-1, ...possible];
  });
}

/** The highest value of a column in training; infinite if its values cannot be codes. `info`: `[least:most]`, a list of codes, or `none`. */
function highestCode(info: string): number {
  if (info === 'none') return -1;
  const values = info
    .replace(/^\[|\]$/g, '')
    .split(':', MAX_TREE_NODES)
    .map(Number);
  const least = info.startsWith('[') ? 0 : -1;
  const areCodes = values.every((value) => Number.isInteger(value) && value >= least);
  return areCodes ? values.reduce((a, b) => Math.max(a, b)) : Number.POSITIVE_INFINITY;
}
