/** Joins the content of a library's file with its card. */

import { PqError } from '../../common/errors.ts';
import { isJsonObject } from '../../common/json.ts';
import { isTypoOf } from '../../common/spelling.ts';
import { withoutSpaces } from '../../records/spellings.ts';
import { isTransformation } from '../features/feature.ts';
import type { Card } from '../onnx/card.ts';
import { findMistakes } from '../onnx/card-mistakes.ts';
import { type Category, categoriesIn, type TrainedColumn, type TrainedTrees, type UseTrees } from './trained.ts';
import { isFilled, type TreeColumn, type TreePlan } from './tree-scorer.ts';

const LIST_THEM =
  'Write them into the card as "categories": {"COLUMN": […]}, with the list of frame["COLUMN"].cat.categories. Give null for a column that was no category in pandas.';

/** The entries of a card that only trees read. */
export const TREE_ENTRIES = ['categories', 'useTrees', 'absentAsEmpty', 'missingValue', 'singlePrecision'];

/** Throws `MODEL_CARD`. */
export function useTreesOf(card: Card | undefined): UseTrees | undefined {
  const value = card?.facts.useTrees;
  if (value === undefined || value === 'all' || value === 'best') return value;
  throw new PqError('MODEL_CARD', 'The card\'s "useTrees" must be "all" or "best".', { field: 'useTrees' });
}

/** Throws `MODEL_CARD` for a card that does not fit, and `MODEL_NO_CARD` if the file needs a card that says more. */
export function treePlanOf(trained: TrainedTrees, card: Card): TreePlan {
  const mistakes = [...findMistakes(card).mistakes, ...misspeltFacts(card)];
  if (mistakes.length > 0) throw new PqError('MODEL_CARD', mistakes.join(' '), { mistakes });
  return {
    ensemble: trained.ensemble,
    columns: withRounding(withEmptyTexts(columnsOf(trained, card), card), card),
    parameters: card.parameters,
    missing: missingOf(trained, card),
    takesUnknown: trained.library !== 'XGBoost',
    sign: signOf(card),
    calibration: card.calibration ?? { method: 'none' },
  };
}

function missingOf({ library, missing }: TrainedTrees, { facts: { missingValue } }: Card): number[] {
  const stated: unknown[] = [missingValue ?? []].flat();
  if (stated.every((value) => typeof value === 'number') && (library === 'XGBoost' || stated.length === 0))
    return [missing ?? [], stated].flat().map(Math.fround);
  const message = 'The card\'s "missingValue" must be a number, a list of numbers or null, and is only for XGBoost.';
  throw new PqError('MODEL_CARD', message, { field: 'missingValue' });
}

/** A name that is nearly one of the card's entries is a mistake. Other unknown names get only a warning. */
function misspeltFacts({ facts }: Card): string[] {
  return Object.keys(facts).flatMap((written) => {
    const letters = written.toLowerCase().replace(/[^a-z]/g, '');
    const isPair = /^(approvebelow|rejectabove)$/.test(letters);
    const meant = ['thresholds', 'reasons', 'reference', ...TREE_ENTRIES].find(
      (name) =>
        (isPair && name === 'thresholds') || letters === name.toLowerCase() || isTypoOf(letters, name.toLowerCase()),
    );
    if (meant === undefined || meant === written || written === 'references' || letters === 'missingvalues') return [];
    return [`The card's ${JSON.stringify(written)} is not read: write it ${isPair ? 'inside of' : 'as'} "${meant}".`];
  });
}

function signOf({ output: { rejectClasses = [1], ...others } = {} }: Card): 1 | -1 {
  const classes = rejectClasses.join();
  if (Object.keys(others).length === 0 && (classes === '0' || classes === '1')) return classes === '1' ? 1 : -1;
  const message =
    'The "output" of trees has only "rejectClasses", which is [1] or [0]: their file has no names of classes.';
  throw new PqError('MODEL_CARD', message, { rejectClasses });
}

function columnsOf({ columns }: TrainedTrees, card: Card): TreeColumn[] {
  const names = namesOf(
    columns.map(({ name }) => name),
    card.input,
  );
  const { categories: written = {} } = card.facts;
  // LightGBM has no spaces in its names, and the card may use those of the table.
  const entries = Object.entries(isJsonObject(written) ? written : {});
  const given = new Map(entries.map(([name, list]) => [names.includes(name) ? name : withoutSpaces(name), list]));
  const known = [...names, ...columns.map(({ name }) => name)];
  const isList = ([name, list]: [string, unknown]): boolean =>
    known.includes(name) && (list === null || categoriesIn(list) !== undefined);
  if (!isJsonObject(written) || ![...given].every(isList)) {
    const message =
      'The card\'s "categories" must name columns of the model, each with a list of texts or numbers, or with null.';
    throw new PqError('MODEL_CARD', message, { field: 'categories' });
  }
  const keyOf = (i: number): string | undefined =>
    [names[i], columns[i]!.name].find((name) => name !== undefined && given.has(name));
  const doubtful = [...columns.keys()].filter((i) => columns[i]!.doubt !== undefined && keyOf(i) === undefined);
  if (doubtful.length > 0) {
    const fields = doubtful.map((i) => names[i]!);
    const message = `The categories of ${fields.join(', ')} are not known: ${columns[doubtful[0]!]!.doubt}. ${LIST_THEM}`;
    throw new PqError('MODEL_NO_CARD', message, { fields });
  }
  const stated = columns.map((_, i) => categoriesIn(given.get(keyOf(i) ?? '')));
  for (const i of withoutList(columns, stated)) if (keyOf(i) === undefined) given.set(names[i]!, null);
  return names.map((name, i) => {
    const key = keyOf(i);
    const categories = key === undefined ? columns[i]!.categories : categoriesIn(given.get(key));
    const withGaps = card.input && /^default\(([^()`]+), *nan\)$/.exec(name)?.[1];
    if (withGaps && categories?.some((each) => typeof each === 'string'))
      return { name: withGaps.trim(), isFeature: false, categories, takesGaps: true };
    // A column of the file may have any name. In a card, a name with brackets is a function or a mistake.
    return { name, isFeature: isTransformation(name, card.input === undefined), categories };
  });
}

/** The uncertain columns for which no list is left, because the card gives all that they might have to others. */
function withoutList(
  columns: readonly TrainedColumn[],
  stated: readonly (readonly Category[] | undefined)[],
): number[] {
  const taken = stated.flatMap((list, i) => {
    const text = list?.join();
    // The file says nothing of a column that no split uses.
    const fits = columns[i]!.candidates?.some((each) => each.list.join() === text) ?? true;
    return text !== undefined && fits ? [text] : [];
  });
  const owners = Map.groupBy(taken, (text) => text);
  return [...columns.keys()].filter(
    (i) =>
      columns[i]!.isUncertain &&
      columns[i]!.candidates?.every(({ list, copies }) => (owners.get(list.join())?.length ?? 0) >= copies),
  );
}

/** An empty cell of a table reaches the model as an absent field. Only the card can say whether that means the category "". */
function withEmptyTexts(columns: TreeColumn[], { facts: { absentAsEmpty: written } }: Card): TreeColumn[] {
  if (written === undefined) return columns;
  const knowing = columns.filter(({ categories = [] }) => {
    const texts = categories.map(String);
    return texts.includes('') || (isFilled(texts) && texts.some((each) => each.trim() === ''));
  });
  const named = listedIn(written, columns);
  // A column that no split uses has no categories.
  if (named.some((column) => column === undefined || (column.categories && !knowing.includes(column)))) {
    const message = 'The card\'s "absentAsEmpty" must list columns that have the category "".';
    throw new PqError('MODEL_CARD', message, { field: 'absentAsEmpty' });
  }
  return columns.map((column) => ({ ...column, isAbsentEmpty: named.includes(column) }));
}

function withRounding(columns: TreeColumn[], { facts: { singlePrecision: written } }: Card): TreeColumn[] {
  if (written === undefined) return columns;
  const named = listedIn(written, columns);
  if (named.includes(undefined)) {
    const message = 'The card\'s "singlePrecision" must list columns of the model.';
    throw new PqError('MODEL_CARD', message, { field: 'singlePrecision' });
  }
  return columns.map((column) => ({ ...column, isRounded: named.includes(column) }));
}

/** The columns that an entry of a card lists. Undefined stands for anything else. */
function listedIn(written: unknown, columns: readonly TreeColumn[]): (TreeColumn | undefined)[] {
  const columnOf = (given: unknown): TreeColumn | undefined =>
    columns.find(({ name }) => typeof given === 'string' && (name === given || name === withoutSpaces(given)));
  return Array.isArray(written) ? written.map(columnOf) : [undefined];
}

function namesOf(written: readonly (string | undefined)[], input: Card['input']): readonly string[] {
  if (input === undefined && written.every((name) => name !== undefined)) return written;
  if (input === undefined) {
    const message = `The model was trained without names for its ${written.length} columns. List their fields in this card as "input", in the order of training.`;
    throw new PqError('MODEL_NO_CARD', message, { columns: written.length });
  }
  if (typeof input === 'string' || input.length !== written.length) {
    const message = `The card's "input" must list ${written.length} features, in the order of training.`;
    throw new PqError('MODEL_INPUT', message, { takes: written.length });
  }
  const moved = input.find((name, i) => name !== written[i] && written.includes(name));
  if (moved === undefined) return input;
  const message = `The card's "input" has ${moved} in place ${input.indexOf(moved) + 1}, and the model has it in place ${written.indexOf(moved) + 1}. List the features in the order of training.`;
  throw new PqError('MODEL_INPUT', message, { name: moved });
}
