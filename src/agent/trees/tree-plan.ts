/** Joins the content of a library's file with its card. */
import { PqError } from '../../errors.ts';
import { isTransformation } from '../features/transformations.ts';
import { type Card, isRecord } from '../onnx/card.ts';
import { findMistakes, isTypoOf } from '../onnx/card-mistakes.ts';
import { withoutSpaces } from '../records/spellings.ts';
import { thresholdsOfFile } from '../thresholds.ts';
import { categoriesIn, type ListOwners, type TrainedTrees, type UseTrees } from './trained.ts';
import type { TreeColumn, TreePlan } from './tree-scorer.ts';

const LIST_THEM =
  'Write them into the card as "categories": {"COLUMN": […]}, with the list of frame["COLUMN"].cat.categories. Give null for a column that was no category in pandas.';
const STATE_MISSING =
  'If XGBoost was trained on a sparse matrix, write "missingValue": 0 into the card. Otherwise write "missingValue": null.';

/** Throws `MODEL_CARD`. */
export function useTreesOf(card: Card | undefined): UseTrees | undefined {
  const value = card?.facts.useTrees;
  if (value === undefined || value === 'all' || value === 'best') return value;
  throw new PqError('MODEL_CARD', 'The card\'s "useTrees" must be "all" or "best".', { field: 'useTrees' });
}

/**
 * Adds the questions that the card leaves open to `warnings`.
 * Throws `MODEL_CARD` for a card that does not fit, and `MODEL_NO_CARD` if the file needs a card that says more.
 */
export function treePlanOf(trained: TrainedTrees, card: Card, warnings: string[] = []): TreePlan {
  const mistakes = [...findMistakes(card).mistakes, ...misspeltFacts(card)];
  if (mistakes.length > 0) throw new PqError('MODEL_CARD', mistakes.join(' '), { mistakes });
  const columns = withEmptyTexts(columnsOf(trained, card, warnings), card, warnings);
  const { categories, useTrees, missingValue } = trained.rivals ?? {};
  const maySkipZeros = missingValue !== undefined && card.facts.missingValue === undefined;
  if (maySkipZeros) warnings.push(`A column seems to have had only ones and missing values. ${STATE_MISSING}`);
  else if (assumesNaN(trained, card) && trained.columns.every(({ name }) => name === undefined))
    warnings.push(
      `The columns have no names, and the file does not say whether zeros were missing values. ${STATE_MISSING}`,
    );
  return {
    ensemble: trained.ensemble,
    columns,
    missing: missingOf(trained, card),
    rivals: {
      categories: categories && narrowed(categories, columns),
      useTrees,
      missingValue: maySkipZeros ? missingValue : undefined,
    },
    thresholds: thresholdsOfFile(card.facts),
    takesUnknown: trained.library !== 'XGBoost',
    sign: signOf(card),
    calibration: card.calibration ?? { method: 'none' },
  };
}

/** True if neither the file nor the card says which value was missing in training. */
export function assumesNaN({ library, missing }: TrainedTrees, card: Card): boolean {
  return library === 'XGBoost' && missing === undefined && card.facts.missingValue === undefined;
}

function missingOf({ library, missing }: TrainedTrees, { facts: { missingValue } }: Card): number | undefined {
  if (missingValue === undefined || missingValue === null) return missing;
  if (library === 'XGBoost' && typeof missingValue === 'number') return Math.fround(missingValue);
  const message = 'The card\'s "missingValue" must be a number or null, and is only for XGBoost.';
  throw new PqError('MODEL_CARD', message, { field: 'missingValue' });
}

/** Leaves out the owners that the card contradicts. */
function narrowed({ lists, columns }: ListOwners, stated: readonly TreeColumn[]): ListOwners {
  const texts = lists.map(String);
  const left = columns.map(({ own, possible }, i) => {
    const text = stated[i]!.categories?.join();
    const agreeing = stated[i]!.isStated ? possible.filter((list) => texts[list] === text) : [];
    return { own, possible: agreeing.length > 0 ? agreeing : possible };
  });
  return { lists, columns: left };
}

/** A card may have fields for people, so only a name that is nearly one of these is a mistake. */
function misspeltFacts({ facts }: Card): string[] {
  return Object.keys(facts).flatMap((written) => {
    const letters = written.toLowerCase().replace(/[^a-z]/g, '');
    const isPair = /^(approvebelow|rejectabove)$/.test(letters);
    const meant = [
      'thresholds',
      'reasons',
      'reference',
      'categories',
      'useTrees',
      'absentAsEmpty',
      'missingValue',
    ].find(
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

function columnsOf({ columns, library }: TrainedTrees, card: Card, warnings: string[]): TreeColumn[] {
  const names = namesOf(
    columns.map(({ name }) => name),
    card.input,
    library === 'XGBoost' ? ` ${STATE_MISSING}` : '',
  );
  const { categories: written = {} } = card.facts;
  // LightGBM has no spaces in its names, and the card may use those of the table.
  const entries = Object.entries(isRecord(written) ? written : {});
  const given = new Map(entries.map(([name, list]) => [names.includes(name) ? name : withoutSpaces(name), list]));
  const known = [...names, ...columns.map(({ name }) => name)];
  const isList = ([name, list]: [string, unknown]): boolean =>
    known.includes(name) && (list === null || categoriesIn(list) !== undefined);
  if (!isRecord(written) || ![...given].every(isList)) {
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
  const likely = [...columns.keys()].filter((i) => columns[i]!.warning !== undefined && keyOf(i) === undefined);
  if (likely.length > 0)
    warnings.push(
      `The categories of ${likely.map((i) => names[i]).join(', ')} are not certain: ${columns[likely[0]!]!.warning}. ${LIST_THEM}`,
    );
  return names.map((name, i) => {
    const key = keyOf(i);
    const categories = key === undefined ? columns[i]!.categories : categoriesIn(given.get(key));
    const mayBeCodes = key === undefined && columns[i]!.mayBeCodes === true;
    const lacksCodes = key === undefined && columns[i]!.lacksCodes === true;
    // A column of the file may have any name. In a card, a name with brackets is a function or a mistake.
    return {
      name,
      isFeature: isTransformation(name, card.input === undefined),
      categories,
      mayBeCodes,
      lacksCodes,
      isStated: key !== undefined,
    };
  });
}

/** An empty cell of a table reaches the model as an absent field. Only the card can say whether that means the category "". */
function withEmptyTexts(columns: TreeColumn[], { facts }: Card, warnings: string[]): TreeColumn[] {
  const knowing = columns.filter(({ categories }) => categories?.some((each) => String(each).trim() === ''));
  const { absentAsEmpty: written } = facts;
  if (written === undefined) {
    const names = knowing.map(({ name }) => name);
    if (names.length > 0)
      warnings.push(
        `The model knows the category "" in ${names.join(', ')}, but an empty cell of a table is a missing value. If an absent field means "", write "absentAsEmpty": ${JSON.stringify(names)} into the card. Otherwise write "absentAsEmpty": [].`,
      );
    return columns;
  }
  const columnOf = (given: unknown): TreeColumn | undefined =>
    columns.find(({ name }) => typeof given === 'string' && (name === given || name === withoutSpaces(given)));
  const named = Array.isArray(written) ? written.map(columnOf) : [undefined];
  // A column that no split uses has no categories.
  if (named.some((column) => column === undefined || (column.categories && !knowing.includes(column)))) {
    const message = 'The card\'s "absentAsEmpty" must list columns that have the category "".';
    throw new PqError('MODEL_CARD', message, { field: 'absentAsEmpty' });
  }
  return columns.map((column) => ({ ...column, isAbsentEmpty: named.includes(column) }));
}

function namesOf(written: readonly (string | undefined)[], input: Card['input'], advice: string): readonly string[] {
  if (input === undefined && written.every((name) => name !== undefined)) return written;
  if (input === undefined) {
    const message = `The model was trained without names for its ${written.length} columns. List their fields in this card as "input", in the order of training.${advice}`;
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
