/** The requests and answers of the servers that a served model can ask. No server is trusted to keep the types of its protocol. */
import { PqError } from '../../common/errors.ts';
import { isJsonObject } from '../../common/json.ts';
import type { Field, Row } from '../../records/fields.ts';
import { valueAt } from '../../records/values.ts';

/** Makes one request, and returns the parsed answer. Without a body, it reads. `path` changes the path of the model's address. */
export type Send = (body: unknown, path?: (given: string) => string) => Promise<unknown>;

interface Route {
  readonly fields: readonly Field[];
  /** The output, column or field with the score. */
  readonly tensor: string | undefined;
  /** The template of a request; undefined for the Open Inference Protocol. */
  readonly body: unknown;
}

/** Returns the server's result for each row. It should be a number, or a list with one number for each class. */
export type Protocol = (rows: readonly Row[], send: Send) => Promise<readonly unknown[]>;

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const objectsIn = (answer: unknown, name: string): Record<string, unknown>[] =>
  listOf(valueAt(answer, [name])).filter(isJsonObject);

/** The template of each protocol that has one. `dataframe_split` keeps the order of the columns. */
export const BODIES = {
  mlflow: { dataframe_split: { columns: '$columns', data: '$rows' } },
  'open-inference': undefined,
  instances: { instances: '$rows' },
  json: '$record',
} as const;
export type ProtocolName = keyof typeof BODIES;

const recordOf = (row: Row, names: readonly string[]): object =>
  Object.fromEntries(names.map((name, i) => [name, row[i] ?? null]));

/** The values that take the place of these texts in a template. JSON writes a gap in a list as null. */
const PLACEHOLDERS = new Map<unknown, (rows: readonly Row[], names: readonly string[]) => unknown>([
  ['$rows', (rows) => rows],
  ['$records', (rows, names) => rows.map((row) => recordOf(row, names))],
  ['$record', ([row], names) => recordOf(row!, names)],
  ['$columns', (_, names) => names],
]);

/** The placeholders of a template that stand for records. */
export function placesOfRecords(body: unknown): unknown[] {
  if (typeof body === 'object' && body !== null) return Object.values(body).flatMap(placesOfRecords);
  return PLACEHOLDERS.has(body) && body !== '$columns' ? [body] : [];
}

export const takesOneRecord = (body: unknown): boolean => placesOfRecords(body).includes('$record');

function filled(body: unknown, rows: readonly Row[], names: readonly string[]): unknown {
  if (Array.isArray(body)) return body.map((part) => filled(part, rows, names));
  if (!isJsonObject(body)) return PLACEHOLDERS.get(body)?.(rows, names) ?? body;
  return Object.fromEntries(Object.entries(body).map(([name, part]) => [name, filled(part, rows, names)]));
}

/** The results are the answer or its `predictions`. If that is an object, they are its named or its first list. */
function resultsIn(answer: unknown, named: readonly string[] | undefined): readonly unknown[] {
  const holder = valueAt(answer, ['predictions']) ?? answer;
  if (!isJsonObject(holder)) return listOf(holder);
  return listOf([named && valueAt(holder, named), ...Object.values(holder)].find(Array.isArray));
}

function templated({ fields, tensor, body }: Route): Protocol {
  const names = fields.map(({ path }) => path);
  const named = tensor?.split('.');
  const isSingle = takesOneRecord(body);
  let place: readonly string[] | undefined;
  return async (rows, send) => {
    const answer = await send(filled(body, rows, names));
    const results = isSingle ? [answer] : resultsIn(answer, named);
    // The first call ends with a row of the sample. Only the place of its score counts, so that {"success": 0} is no score.
    const last = results.at(-1);
    place ??= isJsonObject(last) ? (named ?? Object.keys(last).slice(0, 1)) : [];
    return results.map((result) => (place?.length ? valueAt(result, place) : result));
  };
}

/** The server's description of the model says whether it takes one matrix, or one input for each field. */
function openInference({ fields, tensor }: Route): Protocol {
  let declared: readonly Record<string, unknown>[] | undefined;
  return async (rows, send) => {
    declared ??= objectsIn(await send(undefined, (path) => path.replace(/\/infer\/*$/, '')), 'inputs');
    const [first, second] = declared;
    const isMatrix =
      first !== undefined && second === undefined && (fields.length > 1 || first.name !== fields[0]!.path);
    const columnOf = ({ path, wants }: Field, i: number): object => {
      const stated = declared?.find(({ name }) => name === path);
      const column = rows.map((row) => row[i]);
      return tensorOf({ name: path, datatype: wants === 'text' ? 'BYTES' : numberType(column), ...stated }, column, 1);
    };
    // Without the content types `pd` and `str`, MLServer passes no data frame, and bytes in place of texts.
    const request = isMatrix
      ? { inputs: [tensorOf(first, rows.flat(), fields.length)] }
      : { inputs: fields.map(columnOf), parameters: { content_type: 'pd' } };
    const answer = await send({ ...request, ...(tensor !== undefined && { outputs: [{ name: tensor }] }) });
    const output = objectsIn(answer, 'outputs').find(({ name }) => tensor === undefined || name === tensor);
    const data = listOf(output?.data).flat();
    const width = data.length / rows.length;
    return Number.isInteger(width) && width > 0 ? rows.map((_, i) => data.slice(i * width, (i + 1) * width)) : [];
  };
}

const numberType = (column: readonly unknown[]): string =>
  column.some((value) => typeof value === 'boolean') ? 'BOOL' : 'FP64';

/** The types of whole numbers, as NumPy and the Open Inference Protocol name them. */
export const INTEGER_TYPE = /^(u?)int(8|16|32|64)$/i;

/** True if the type is one of whole numbers, and a cast to it would cut or wrap the value. */
export function isChangedBy(type: string, value: unknown): boolean {
  const [, unsigned, bits] = INTEGER_TYPE.exec(type) ?? [];
  if (bits === undefined || typeof value !== 'number') return false;
  const limit = 2 ** (Number(bits) - (unsigned ? 0 : 1));
  return !Number.isInteger(value) || value >= limit || value < (unsigned ? 0 : -limit);
}

/** One input with `width` values in each row. Throws `MODEL_INPUT` for a number that the server would silently change. */
function tensorOf({ name, datatype, shape }: Record<string, unknown>, data: readonly unknown[], width: number): object {
  if (data.some((value) => isChangedBy(String(datatype), value)))
    throw new PqError('MODEL_INPUT', `A record has a number that the server's ${datatype} input cannot hold.`);
  const rows = data.length / width;
  return {
    name,
    datatype,
    shape: width === 1 && listOf(shape).length === 1 ? [rows] : [rows, width],
    ...(datatype === 'BYTES' && { parameters: { content_type: 'str' } }),
    data,
  };
}

export const protocolFor = (route: Route): Protocol =>
  route.body === undefined ? openInference(route) : templated(route);

export function protocolAt(url: string): ProtocolName {
  const { pathname } = new URL(url);
  if (/\/invocations\/*$/.test(pathname)) return 'mlflow';
  if (/:predict\/*$/.test(pathname)) return 'instances';
  return /\/infer\/*$/.test(pathname) ? 'open-inference' : 'json';
}

/** The sum of these classes' probabilities in a result; NaN if it has none. A single number is that of class 1. */
export function probabilityIn(result: unknown, classes: readonly number[]): number {
  const columns: unknown[] = Array.isArray(result) ? result : [result];
  if (!columns.every((each): each is number => typeof each === 'number' && each >= 0 && each <= 1)) return Number.NaN;
  const all = columns.length === 1 ? [1 - columns[0]!, columns[0]!] : columns;
  return classes.reduce((sum, column) => sum + (all[column] ?? Number.NaN), 0);
}
