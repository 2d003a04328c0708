/**
 * Finds the categories of LightGBM's columns. The file has the lists of pandas in the order of their columns, but without names. Mostly
 * these are the categorical columns. But an ordered category is a number to LightGBM, and integers may be categorical without a list.
 */
import { parseUserJson } from '../../common/json.ts';
import { MAX_TREE_COLUMNS, MAX_TREE_NODES } from '../limits.ts';
import { damaged, type Ensemble } from './ensemble.ts';
import type { Section } from './lightgbm-lines.ts';
import { type Category, categoriesIn, type TrainedColumn } from './trained.ts';

const PANDAS = '\npandas_categorical:';
const NO_LISTS = 'the file lacks its last line, pandas_categorical, which says whether they have codes';
const NO_OWNERS = 'the file has lists of categories from pandas, and does not say which columns they belong to';

/** `tail`: the text after the trees. Throws `MODEL_TREES_DAMAGED`. */
export function columnsOf(
  names: readonly string[],
  header: Section,
  tail: string,
  ensemble: Ensemble,
): TrainedColumn[] {
  const used = new Set(ensemble.inputColumns);
  const isNamed = names.some((name, i) => name !== `Column_${i}`);
  const infos = header.get('feature_infos')?.split(' ', MAX_TREE_COLUMNS) ?? [];
  if (infos.length !== names.length) throw damaged('it does not describe each column');
  const stated = /^\[categorical_feature: ([\d,]*)\]/m.exec(tail)?.[1]?.split(',', MAX_TREE_COLUMNS) ?? [];
  const isCategorical = infos.map((info, i) => /^-?\d/.test(info) || stated.includes(String(i)));
  const lists = pandasLists(tail);
  const found = lists
    ? assign(lists, infos.map(highestCode), isCategorical)
    : isCategorical.map((is) => (is ? { doubt: NO_LISTS } : {}));
  return names.map((name, i) => ({ name: isNamed ? name : undefined, ...(used.has(i) && found[i]) }));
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

/** `highest`: see {@link highestCode}. */
function assign(
  lists: readonly (readonly Category[])[],
  highest: readonly number[],
  isCategorical: readonly boolean[],
): Omit<TrainedColumn, 'name'>[] {
  const fits = (list: number, column: number): boolean => highest[column]! < lists[list]!.length;
  const owners = ownersOf(lists, highest.length, fits);
  // By default, LightGBM makes exactly the columns with lists categorical.
  const usual = [...highest.keys()].filter((column) => isCategorical[column]);
  if (usual.length !== lists.length || !usual.every((column, list) => fits(list, column)))
    return owners.map((possible) =>
      possible.length === 1 ? { categories: lists[possible[0]!] } : { doubt: NO_OWNERS },
    );
  const isOpen = lists.map(resemblesCodes);
  const alike = Map.groupBy(lists, String);
  const candidates = lists.map((list) => ({ list, copies: alike.get(String(list))!.length }));
  return owners.map((possible, column) => ({
    categories: lists[usual.indexOf(column)],
    isUncertain: possible.length > 1 && possible.some((list) => isOpen[list]),
    candidates: possible.flatMap((list) => candidates[list] ?? []),
  }));
}

/** True if a category would pass in a column of plain codes: as another code, or as an absent field. */
function resemblesCodes(list: readonly Category[]): boolean {
  const passes = (each: Category): boolean => /^(?:\d+|\s*)$/.test(String(each)) && Number(each) < list.length;
  return list.some(passes) && list.some((each, code) => each !== code);
}

/** For each of `width` columns, the lists that may be its own; −1 stands for none. */
function ownersOf(
  lists: readonly unknown[],
  width: number,
  fits: (list: number, column: number) => boolean,
): number[][] {
  // Each list belongs to a column between the first and the last one that it can have.
  const [firsts, lasts] = [lists.map(() => 0), lists.map(() => 0)];
  for (let list = 0, column = 0; list < lists.length; firsts[list++] = column++)
    while (column < width && !fits(list, column)) column++;
  for (let list = lists.length - 1, column = width - 1; list >= 0; lasts[list--] = column--)
    while (column >= 0 && !fits(list, column)) column--;
  if (firsts.some((column) => column >= width)) throw damaged('its categories do not fit its columns');
  return Array.from({ length: width }, (_, column) => {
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
