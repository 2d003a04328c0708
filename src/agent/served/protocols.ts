/** The requests and answers of the servers that a served model can ask. No server is trusted to keep the types of its protocol. */
import { PqError } from '../../errors.ts';
import { isJsonObject } from '../../json.ts';
import type { Field, Row } from '../../records/fields.ts';
import { valueAt } from '../../records/values.ts';

/** Makes one request, and returns the parsed answer. Without a body, it reads. `path` changes the path of the model's address. */
export type Send = (body: unknown, path?: (given: string) => string) => Promise<unknown>;

interface Route {
  readonly fields: readonly Field[];
  /** The output, column or field with the score. */
  readonly tensor: string | undefined;
}

/** Returns the server's result for each row. It should be a number, or a list with one number for each class. */
export type Protocol = (rows: readonly Row[], send: Send) => Promise<readonly unknown[]>;

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const objectsIn = (answer: unknown, name: string): Record<string, unknown>[] =>
  listOf(valueAt(answer, [name])).filter(isJsonObject);

/** The named or the first value of an object. Any other result stays as it is. */
function outputIn(result: unknown, tensor: string | undefined): unknown {
  if (!isJsonObject(result)) return result;
  return tensor === undefined ? Object.values(result)[0] : valueAt(result, tensor.split('.'));
}

/** `dataframe_split` keeps the order of the columns. JSON writes a gap in a list as null. */
function mlflow({ fields, tensor }: Route): Protocol {
  const columns = fields.map(({ path }) => path);
  return async (data, send) => {
    const predictions = valueAt(await send({ dataframe_split: { columns, data } }), ['predictions']);
    return listOf(outputIn(predictions, tensor)).map((result) => outputIn(result, tensor));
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

/** One input with `width` values in each row. Throws `MODEL_INPUT` for a number that the server would silently change. */
function tensorOf({ name, datatype, shape }: Record<string, unknown>, data: readonly unknown[], width: number): object {
  const [, unsigned, bits] = /^(U?)INT(\d+)$/.exec(String(datatype)) ?? [];
  const limit = 2 ** (Number(bits) - (unsigned ? 0 : 1));
  const fits = (value: number): boolean => Number.isInteger(value) && value < limit && value >= (unsigned ? 0 : -limit);
  if (bits !== undefined && data.some((value) => typeof value === 'number' && !fits(value)))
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

/** Takes one row, as a route that somebody has written by hand does. */
function json({ fields, tensor }: Route): Protocol {
  return async ([row], send) => {
    const record = Object.fromEntries(fields.map(({ path }, i) => [path, row![i] ?? null]));
    return [outputIn(await send(record), tensor)];
  };
}

export const PROTOCOLS = { mlflow, 'open-inference': openInference, json } as const;
export type ProtocolName = keyof typeof PROTOCOLS;

export function protocolAt(url: string): ProtocolName {
  const { pathname } = new URL(url);
  if (/\/invocations\/*$/.test(pathname)) return 'mlflow';
  return /\/infer\/*$/.test(pathname) ? 'open-inference' : 'json';
}

/** The sum of these classes' probabilities in a result; NaN if it has none. A single number is that of class 1. */
export function probabilityIn(result: unknown, classes: readonly number[]): number {
  const columns: unknown[] = Array.isArray(result) ? result : [result];
  if (!columns.every((each): each is number => typeof each === 'number' && each >= 0 && each <= 1)) return Number.NaN;
  const all = columns.length === 1 ? [1 - columns[0]!, columns[0]!] : columns;
  return classes.reduce((sum, column) => sum + (all[column] ?? Number.NaN), 0);
}
