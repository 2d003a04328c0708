/** The sample of a served model. It gives the fields their types, and has the scores by which the model is recognised. */
import { existsSync } from 'node:fs';
import { PqError } from '../../common/errors.ts';
import type { Field, Row } from '../../records/fields.ts';
import { converted, isAbsent } from '../../records/values.ts';
import { type Expected, type TableRow, valueIn } from '../../tables/row.ts';
import { readSample, SCORE_COLUMN } from '../sample-table.ts';
import type { ServedSettings } from './settings.ts';

export interface ServedField extends Field {
  /** True if the server gets true and false in place of the numbers 1 and 0. */
  readonly isBoolean: boolean;
}

/** A row of the sample, and the score that Python gave it. */
export interface Known {
  readonly row: Row;
  readonly p: number;
  readonly line: number;
}

export interface ServedSample {
  readonly fields: readonly ServedField[];
  readonly known: readonly Known[];
  /** The fields that no row lacks. */
  readonly required: readonly string[];
}

/** The fewest rows of a sample for which {@link isTelling} holds. */
const MIN_TELLING_ROWS = 20;

/** Many models give a row the score 0 or 1, and so do labels. Any other score tells one model from another. */
export const isTelling = ({ p }: Known): boolean => p > 0 && p < 1;

function sampleRefused(path: string, problem: string, line?: number): PqError {
  const message = `The sample ${path} ${problem}. A served model needs ${MIN_TELLING_ROWS} or more records with a ${SCORE_COLUMN} strictly between 0 and 1: photon_quasar.save_served_model writes them.`;
  return new PqError('MODEL_SAMPLE', message, { file: path, line });
}

/** Throws `MODEL_SAMPLE`. */
export async function readServedSample(path: string, settings: ServedSettings): Promise<ServedSample> {
  const { input, text, absentAsEmpty } = settings;
  if (!existsSync(path)) throw sampleRefused(path, 'is missing');
  const untyped = input.map((name) => ({ path: name, wants: 'value', isOptional: true }) as const);
  const read = (texts: readonly string[]): ReturnType<typeof readSample> => {
    // A set keeps the outer blanks of a text, which Python's model has seen too.
    const expects = (name: string): Expected | undefined => (texts.includes(name) ? new Set() : undefined);
    return readSample(path, untyped, expects, (problem) => sampleRefused(path, problem));
  };
  const { columns } = await read(text);
  const { rows, required } = await read(columns.flatMap(({ name, type }) => (type === 'text' ? name : [])));
  const fields = input.map((name) => ({ ...fieldOf(name, rows, path), isAbsentEmpty: absentAsEmpty.includes(name) }));
  const known = rows.map((each) => knownOf(each, fields, path));
  const telling = known.filter(isTelling).length;
  if (telling < MIN_TELLING_ROWS) throw sampleRefused(path, `has only ${telling} usable records`);
  return { fields, known, required };
}

function fieldOf(name: string, rows: readonly TableRow[], path: string): ServedField {
  const values = rows.map((row) => valueIn(row, name)).filter((value) => !isAbsent(value));
  if (values.length === 0) throw sampleRefused(path, `has no value for the field ${name}`);
  const isBoolean = values.every((value) => typeof value === 'boolean');
  const field = { path: name, wants: 'number', isOptional: true, isBoolean } as const;
  if (!values.every((value) => typeof value === 'string')) return field;
  // The readers of tables keep outer blanks only for categories.
  const categories = [...new Set(values)];
  const arePadded = 2 * categories.length <= values.length && categories.some((each) => each !== each.trim());
  return { ...field, wants: 'text', ...(arePadded && { categories }) };
}

function knownOf(each: TableRow, fields: readonly Field[], path: string): Known {
  const { line, problems } = each;
  const p = valueIn(each, SCORE_COLUMN);
  if (typeof p !== 'number' || p < 0 || p > 1) throw sampleRefused(path, `has no probability in line ${line}`, line);
  if (problems.length > 0)
    throw sampleRefused(path, `cannot be read in line ${line}: list each field that is text in "text"`, line);
  const row = fields.map(({ path: name, wants }) => {
    const value = valueIn(each, name);
    return isAbsent(value) ? undefined : converted(value, wants);
  });
  return { row, p, line };
}
