/** Finds out which fields the models of a network read: from their files, and from the nodes. */

import { vetoFields } from '../../backtest/model/rule-columns.ts';
import type { KindTerms } from '../../backtest/windows/kind-terms.ts';
import { countedColumnsOf } from '../../backtest/windows/sources.ts';
import type { HttpNode } from '../../client/http/http-node.ts';
import { despiteStart } from '../../client/http/overload.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import type { Field } from '../../records/fields.ts';
import { kindReaderOf } from '../../records/kind-readers.ts';
import { schemaOf } from '../../records/schema.ts';
import { hideCells } from '../../tables/problem.ts';

/** The part of a model that says how to read a table. */
export interface Reading {
  readonly kind: string;
  readonly fields: readonly Field[];
  /** The names of the fields that a node adds to records of this kind. */
  readonly windows?: readonly unknown[];
}

export async function readingOf(file: string): Promise<Reading> {
  const { openModelFile } = await import('../../member/learning/learned-model.ts');
  const { recordJudgeOf } = await import('../../agent/each-model.ts');
  const { kind, reader } = recordJudgeOf(await openModelFile(file, { isForFields: true }));
  return { kind, fields: reader!.fields };
}

export interface Told {
  /** By kind. Where the nodes differ, the first one counts, because it gets the rows. */
  readonly terms: ReadonlyMap<string, KindTerms>;
  /** The models of each node that has answered. */
  readonly nodes: readonly (readonly Reading[])[];
  /** Why no node has answered. Undefined if one has. */
  readonly error: unknown;
}

/** How a command waits for a node that is starting. */
interface StartWait {
  readonly waitMs: number;
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
}

/** Asks all nodes. With `startWait`, it waits for the node that {@link awaitedAmong} names. Throws only `SCHEMA_INVALID`. */
export async function askForReadings(nodes: readonly HttpNode[], startWait?: StartWait): Promise<Told> {
  const asked = await Promise.allSettled(
    nodes.map(async (node) => {
      const answer = await kindsAt(node, nodes.length === 1 ? startWait?.waitMs : 0);
      return { readings: readingsIn(answer, node.url), entries: answer as JsonKind[] };
    }),
  );
  const awaited = nodes[awaitedAmong(asked)];
  if (startWait !== undefined && awaited !== undefined) {
    startWait.say(`Waiting for ${awaited.url}, which is starting.`);
    // If the wait fails, the next question gets the same error.
    await Promise.allSettled([despiteStart(startWait.waitMs, startWait.signal, () => kindsAt(awaited))]);
    return askForReadings(nodes);
  }
  const answers = asked.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
  const errors: unknown[] = asked.flatMap((each) => (each.status === 'rejected' ? [each.reason] : []));
  const terms = await termsIn(answers.flatMap(({ entries }) => entries));
  return {
    terms,
    nodes: answers.map(({ readings }) => readings),
    error: answers.length > 0 ? undefined : (errors.find(willNotTell) ?? errors[0]),
  };
}

function kindsAt(node: HttpNode, waitMs = 0): Promise<unknown> {
  return node.get('/v1/kinds', waitMs);
}

/** The place of the starting node to wait for, or -1. Only the first node applies its vetoes, so another one is needed only if none answers. */
function awaitedAmong(asked: readonly PromiseSettledResult<unknown>[]): number {
  const starting = asked.findIndex((each) => each.status === 'rejected' && isPqError(each.reason, 'NODE_STARTING'));
  return starting === 0 || asked.every(({ status }) => status === 'rejected') ? starting : -1;
}

/** True if asking again is of no use: a proxy may pass on only the methods. */
export function willNotTell(error: unknown): boolean {
  if (!isPqError(error)) return false;
  const isFinal = error.code === 'API_ANSWER' && Number(error.data.status) < 500;
  return isFinal || error.code === 'CLIENT_DENIED' || error.code === 'API_PATH';
}

const isFields = (fields: unknown): fields is Field[] =>
  Array.isArray(fields) &&
  fields.every(
    (field) => typeof field?.path === 'string' && (field.categories === undefined || Array.isArray(field.categories)),
  );

function isGrouping(entry: unknown): entry is KindTerms['only'][number] {
  const { by, for: lookups } = Object(entry);
  return [by, lookups].every((paths) => Array.isArray(paths) && paths.every((path) => typeof path === 'string'));
}

/** An entry of `/v1/kinds` that {@link readingsIn} has checked. */
interface JsonKind
  extends Partial<Record<'windows' | 'rules' | 'vetoes' | 'schema' | 'masked' | 'time' | 'lateMs' | 'only', unknown>> {
  readonly kind: string;
  readonly models?: readonly (readonly Field[])[];
}

async function termsIn(entries: readonly JsonKind[]): Promise<Map<string, KindTerms>> {
  const terms = new Map<string, KindTerms>();
  for (const [kind, own] of Map.groupBy(entries, (entry) => entry.kind)) {
    const fields = own.flatMap((entry) => [...sourcesIn(entry), ...(isFields(entry.rules) ? entry.rules : [])]);
    const timeIn = (entry: JsonKind): string | undefined =>
      typeof entry.time === 'string'
        ? entry.time
        : sourcesIn(entry).find(({ use }, i) => i === 0 && use === 'time')?.path;
    const timed = own.find(timeIn);
    const document = own.find(({ schema }) => schema)?.schema;
    const schema = document === undefined ? undefined : await schemaOf(document);
    const modelled = own.flatMap(({ models = [] }) => models.flat());
    terms.set(kind, {
      reader: kindReaderOf([...fields, ...modelled], schema).withoutSchema(),
      counted: countedColumnsOf(own.flatMap(sourcesIn)),
      vetoed: vetoFields(fields, new Set(own.flatMap(({ vetoes }) => vetoes))),
      fields,
      only: own.flatMap(({ only }) => only).filter(isGrouping),
      ids: own.flatMap(sourcesIn).flatMap(({ path, use }) => (use === 'id' ? path : [])),
      time: timed && timeIn(timed),
      lateMs: typeof timed?.lateMs === 'number' ? timed.lateMs : undefined,
      schema,
      isMasked: own.some(({ masked }) => masked === true),
    });
  }
  return terms;
}

/** If a table's rows may be of a masked kind, messages quote none of its cells from now on. */
export function hideCellsFor(terms: Told['terms'], kind: string | undefined): void {
  const isMasked = terms.entries().some(([name, { isMasked }]) => isMasked && name === (kind ?? name));
  const fields = terms.values().flatMap(({ schema }) => schema?.fields.keys().filter(Boolean) ?? []);
  hideCells(isMasked ? fields : undefined);
}

/** The last of `models` has the fields that windows read. */
function sourcesIn({ windows, models }: JsonKind): Field[] {
  return Array.isArray(windows) ? [...(models?.at(-1) ?? [])] : [];
}

/** Throws `API_ANSWER`. */
function readingsIn(answer: unknown, url: string): Reading[] {
  const refuse = (): never => {
    throw new PqError('API_ANSWER', `${url} does not list its kinds as a node does: check the address.`, {
      url,
      status: 200,
    });
  };
  return (Array.isArray(answer) ? answer : refuse()).flatMap((entry) => {
    const { kind, fields, models: each, windows } = entry ?? {};
    if (typeof kind !== 'string' || !isFields(fields)) return refuse();
    // Rules alone judge this kind, so the models for other kinds must not stand in.
    if (Array.isArray(each) && each.length === 0 && isFields(entry.rules)) return [{ kind, fields: [] }];
    return Array.isArray(each) && each.every(isFields)
      ? each.map((own) => ({ kind, fields: own, ...(Array.isArray(windows) && { windows }) }))
      : refuse();
  });
}
