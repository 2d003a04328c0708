/** The settings of a served model, as its file holds them. */
import { PqError } from '../../common/errors.ts';
import { isJsonObject } from '../../common/json.ts';
import { WHOLE_RECORD } from '../../records/fields.ts';
import { MAX_SERVED_BATCH, MAX_SERVED_FIELDS } from '../limits.ts';
import { type Access, isHttpUrl } from '../model-server.ts';
import type { Card } from '../onnx/card.ts';
import { SCORE_COLUMN } from '../sample-table.ts';
import { unreadEntryWarnings } from '../unread-entries.ts';
import { BODIES, INTEGER_TYPE, type ProtocolName, placesOfRecords, protocolAt } from './protocols.ts';

export interface ServedSettings extends Access {
  /** The template of a request; undefined for the Open Inference Protocol. */
  readonly body: unknown;
  /** True if the route may want single records instead, which release 0.5.0 sent to a path that ends in `:predict`. */
  readonly mayTakeRecord: boolean;
  readonly input: readonly string[];
  /** Fields whose digits are text. */
  readonly text: readonly string[];
  /** Fields whose gaps are sent as "". */
  readonly absentAsEmpty: readonly string[];
  /** The fields that the server casts to whole numbers, each with its type. */
  readonly integers: ReadonlyMap<string, string>;
  /** The most rows in one call, the sample's rows included. */
  readonly batch: number;
  /** The output, column or field with the score. */
  readonly tensor: string | undefined;
  readonly rejectClasses: readonly number[];
}

const DEFAULT_BATCH = 256;
const ENTRIES = ['url', 'each', 'protocol', 'body', 'text', 'integers', 'absentAsEmpty', 'batch', 'keyVariable'];
/** Whoever wrote a model's file chose the server, too: it must not get the operator's other secrets, such as `PQ_PASSWORD`. */
const KEY_VARIABLE = /^PQ_MODEL_KEY\w*$/;

function refuse(field: string, wanted: string): never {
  throw new PqError('MODEL_CARD', `"${field}" of a served model must be ${wanted}.`, { field });
}

/** Throws `MODEL_CARD` with the entry that is wrong. */
export function settingsOf(card: Card): ServedSettings {
  const { url, text = [], absentAsEmpty = [], batch = DEFAULT_BATCH, keyVariable } = card.facts;
  const { input, output: { tensor, task = 'classifier', scale = 'probability', rejectClasses = [1] } = {} } = card;
  if (!isHttpUrl(url)) refuse('url', 'that of its server, such as http://127.0.0.1:8000/invocations');
  if (!areFields(input)) refuse('input', `a list of 1 to ${MAX_SERVED_FIELDS} different fields, by name`);
  const areInputs = (names: unknown): names is string[] =>
    Array.isArray(names) && names.every((name) => input.includes(name));
  if (!areInputs(text)) refuse('text', 'a list of fields of "input"');
  if (!areInputs(absentAsEmpty)) refuse('absentAsEmpty', 'a list of fields of "input"');
  if (typeof batch !== 'number' || !Number.isInteger(batch) || batch < 2 || batch > MAX_SERVED_BATCH)
    refuse('batch', `a number of 2 to ${MAX_SERVED_BATCH}`);
  if (keyVariable !== undefined && !(typeof keyVariable === 'string' && KEY_VARIABLE.test(keyVariable)))
    refuse('keyVariable', 'the name of an environment variable that begins with PQ_MODEL_KEY');
  if (!rejectClasses.every((column) => /^\d+$/.test(String(column))))
    refuse('output.rejectClasses', 'a list of column numbers from 0');
  if (card.outputFacts !== undefined || task !== 'classifier' || scale !== 'probability')
    refuse('output', 'an object with only "tensor" and "rejectClasses", because its server must give probabilities');
  if (card.parameters !== undefined) refuse('parameters', 'left out, because its server makes the features');
  const [unread] = unreadEntryWarnings(card, ENTRIES);
  if (unread !== undefined) throw new PqError('MODEL_CARD', unread);
  const columns = [...new Set(rejectClasses.map(Number))];
  return {
    url,
    keyVariable,
    body: bodyOf(card, url),
    mayTakeRecord: protocolAt(url) === 'instances' && (card.facts.protocol ?? card.facts.body) === undefined,
    integers: integersOf(card, input),
    input,
    text,
    absentAsEmpty,
    batch,
    tensor,
    rejectClasses: columns,
  };
}

function bodyOf({ facts }: Card, url: string): unknown {
  const { protocol = protocolAt(url), body } = facts;
  if (typeof protocol !== 'string' || !Object.hasOwn(BODIES, protocol))
    refuse('protocol', `one of ${Object.keys(BODIES).join(', ')}`);
  if (body !== undefined && placesOfRecords(body).length !== 1)
    refuse('body', 'JSON with exactly one of "$rows", "$records" and "$record", such as {"parcels": "$records"}');
  return body ?? BODIES[protocol as ProtocolName];
}

function integersOf({ facts: { integers = {} } }: Card, input: readonly string[]): Map<string, string> {
  const types = Object.entries(integers ?? {});
  if (
    !isJsonObject(integers) ||
    !types.every(([name, type]) => input.includes(name) && INTEGER_TYPE.test(String(type)))
  )
    refuse('integers', 'an object with fields of "input" and their types, such as {"cents": "int32"}');
  return new Map(types.map(([name, type]) => [name, String(type)]));
}

function areFields(input: Card['input']): input is readonly string[] {
  if (!Array.isArray(input) || input.length === 0 || input.length > MAX_SERVED_FIELDS) return false;
  return new Set(input).size === input.length && !input.some((name) => ['', WHOLE_RECORD, SCORE_COLUMN].includes(name));
}
