/**
 * Windows: figures over earlier records, which become fields of a record. This folder holds their definition and the counting, for tables
 * and for nodes alike. It has no clock, and gets its disk as an argument. docs/windows.md defines each value.
 */

import { PqError } from '../../errors.ts';
import { isJsonObject } from '../../json.ts';
import type { Field } from '../fields.ts';
import { readJsonFile } from '../json-file.ts';
import { KIND_NAME } from '../proposals.ts';
import { MAX_CONDITION_LENGTH } from '../rules/limits.ts';
import { type Filter, type FilterCompiler, loadFilterCompiler } from './filter.ts';

/** A window has its record's bucket, and so many buckets before it. */
export const BUCKETS = 32;
export const MAX_WINDOWS = 64;
const MAX_BY_FIELDS = 8;
const MAX_FILE_BYTES = 256 * 1024;
const MAX_FIELD_LENGTH = 200;
const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, min: 60_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const [MIN_OVER_MS, MAX_OVER_MS] = [1000, 3660 * UNIT_MS.d!];
const NAME = /^[A-Za-z][A-Za-z0-9_]{0,63}$/;
const VALUE = /^(?:(count|since|reported|reporters)|(sum|mean|min|max|distinct)\( *(\S(?:.*\S)?) *\))$/;

export type Measure = 'count' | 'since' | 'reported' | 'reporters' | 'sum' | 'mean' | 'min' | 'max' | 'distinct';

export type Outcome = 'approved' | 'rejected';

export interface Window {
  readonly name: string;
  /** Sorted. */
  readonly by: readonly string[];
  readonly overMs: number;
  readonly measure: Measure;
  /** The field in the brackets of the measure. */
  readonly field?: string;
  /** True if only this member's records and labels count. */
  readonly isOwn: boolean;
  /** A record counts only if it meets this condition. */
  readonly where?: Filter;
  /** Only other records with this outcome count. */
  readonly only?: Outcome;
  /** For each field of {@link by}, the field whose value the judged record looks up in its place. */
  readonly for?: readonly string[];
}

/** The windows of one kind of records. It is plain data, and a part of the policy. */
export interface WindowSet {
  readonly kind: string;
  /** The field with the record's time. Without it, a node takes the time of the decision. */
  readonly time?: string;
  /** How far a record's time may lie behind the node's, in milliseconds. `any` is the operator's choice to have no limit. */
  readonly late?: number | 'any';
  readonly windows: readonly Window[];
}

/** Windows whose records state their time. */
export type TimedSet = WindowSet & { readonly time: string };

/** Undefined if records of any age are judged. */
export function lateMsOf({ late }: WindowSet): number | undefined {
  return late === 'any' ? undefined : late;
}

/** Reads one file for each kind. Throws `WINDOWS_INVALID`, `MODEL_FILE_MISSING`. */
export async function readWindowSets(files: readonly string[]): Promise<WindowSet[]> {
  const sets: WindowSet[] = [];
  const check = async (content: unknown): Promise<WindowSet> => {
    const mayFilter = JSON.stringify(content).includes('"where":');
    const set = parseWindowSet(content, mayFilter ? await loadFilterCompiler() : undefined);
    if (sets.some(({ kind }) => kind === set.kind)) refuse(`Another file has the kind ${set.kind} too: join the two.`);
    return set;
  };
  for (const file of files)
    sets.push(
      await readJsonFile(file, { code: 'WINDOWS_INVALID', subject: 'the windows', maxBytes: MAX_FILE_BYTES }, check),
    );
  return sets;
}

/** Throws `WINDOWS_INVALID` for a window that is longer than `keepMs`, the time for which a node keeps records. */
export function requireKeptFor(sets: readonly WindowSet[], keepMs: number): void {
  const long = sets.flatMap(({ windows }) => windows).find(({ overMs }) => overMs > keepMs);
  if (long === undefined) return;
  const message = `The window ${long.name} is longer than the time for which this node keeps records (${Number((keepMs / UNIT_MS.d!).toFixed(2))}d), so it could not be filled again. Shorten it, or raise keepDecisions if that is shorter than the network's --keep-records.`;
  throw new PqError('WINDOWS_INVALID', message, { name: long.name });
}

function refuse(message: string): never {
  throw new PqError('WINDOWS_INVALID', message);
}

const isField = (value: unknown): value is string =>
  typeof value === 'string' && value.trim() !== '' && value.length <= MAX_FIELD_LENGTH;

/** Checks the content of a file. `compile` is needed if a window has `where`. Throws `WINDOWS_INVALID`. */
export function parseWindowSet(content: unknown, compile?: FilterCompiler): WindowSet {
  const { kind, time, late, windows, ...others } = isJsonObject(content) ? content : {};
  const [other] = Object.keys(others);
  if (other !== undefined)
    refuse(`There is no field ${JSON.stringify(other)}: the file has kind, time, late and windows.`);
  if (typeof kind !== 'string' || !KIND_NAME.test(kind) || kind.startsWith('pq.'))
    refuse('"kind" must be the kind of the records, such as "card".');
  if (time !== undefined && !isField(time)) refuse('"time" must be the name of a field, or be left out.');
  const entries = Object.entries(isJsonObject(windows) ? windows : {});
  if (entries.length === 0 || entries.length > MAX_WINDOWS)
    refuse(
      `"windows" must name 1 to ${MAX_WINDOWS} windows, such as {"count_1h": {"by": "card", "over": "1h", "value": "count"}}.`,
    );
  const set = {
    kind,
    ...(time !== undefined && { time }),
    ...(late !== undefined && { late: parseLate(late, time) }),
    windows: entries.map((entry) => parseWindow(...entry, compile)),
  };
  for (const window of set.windows) {
    const read = sourcesOf(set, [window]).find(({ path }) => Object.hasOwn(windows as object, path.split('.')[0]!));
    if (read === undefined) continue;
    refuse(
      `A window would replace the field ${read.path}, which the window ${window.name} reads. Windows cannot read each other: name a field of the record, or rename the window.`,
    );
  }
  return set;
}

function parseLate(late: unknown, time: string | undefined): number | 'any' {
  if (time === undefined) refuse('"late" needs "time": name the field with the time of a record, or leave both out.');
  if (late === 'any') return late;
  const ms = durationOf(late);
  return ms >= MIN_OVER_MS && ms <= MAX_OVER_MS
    ? ms
    : refuse('"late" must be a time from 1s to 3660d, such as "10min", or "any".');
}

function parseWindow(name: string, content: unknown, compile: FilterCompiler | undefined): Window {
  if (!NAME.test(name) || name in Object.prototype)
    refuse(
      `${JSON.stringify(name)} cannot name a window: use up to 64 letters, digits and _, and begin with a letter.`,
    );
  const { by, over, value, from = 'all', where, only, for: lookedUp, ...others } = isJsonObject(content) ? content : {};
  const wrong = (what: string): never => refuse(`In the window ${name}, ${what}.`);
  const [other] = Object.keys(others);
  if (other !== undefined)
    wrong(`there is no field ${JSON.stringify(other)}: a window has by, over, value, from, where, only and for`);
  const fields: unknown[] = Array.isArray(by) ? by : [by];
  if (fields.length === 0 || fields.length > MAX_BY_FIELDS || !fields.every(isField))
    return wrong(`"by" must be a field, or a list of up to ${MAX_BY_FIELDS} fields`);
  const overMs = durationOf(over);
  if (!(overMs >= MIN_OVER_MS && overMs <= MAX_OVER_MS))
    wrong('"over" must be a time from 1s to 3660d, such as "90s", "10min", "1h" or "7d"');
  const [, plain, called, field] = VALUE.exec(typeof value === 'string' ? value.trim() : '') ?? [];
  if (plain === undefined && !isField(field))
    wrong('"value" must be count, since, reported, reporters, sum(F), mean(F), min(F), max(F) or distinct(F)');
  if (from !== 'all' && from !== 'own') wrong('"from" must be "own" or "all"');
  const measure = (plain ?? called) as Measure;
  const sorted = [...new Set(fields)].sort();
  const window = { name, by: sorted, overMs, measure, ...(field && { field }), isOwn: from === 'own' };
  if (only !== undefined && only !== 'approved' && only !== 'rejected')
    return wrong('"only" must be "approved" or "rejected"');
  if (only !== undefined && countsLabels(window)) wrong(`"only" cannot be used with ${measure}, which counts labels`);
  const partners: unknown[] = lookedUp === undefined ? fields : [lookedUp].flat();
  if (partners.length !== fields.length || !partners.every(isField))
    return wrong('"for" must name one field for each field of "by", in the same order');
  const lookups = sorted.map((path) => partners[fields.indexOf(path)]!);
  if (where !== undefined && (typeof where !== 'string' || where.length > MAX_CONDITION_LENGTH))
    return wrong(`"where" must be a condition of up to ${MAX_CONDITION_LENGTH} characters, such as "amount > 100"`);
  const filter = where === undefined ? undefined : compile!(where.trim());
  if (typeof filter === 'string') return wrong(`"where" ${filter}`);
  return {
    ...window,
    ...(filter && { where: filter }),
    ...(only !== undefined && { only }),
    ...(lookups.some((path, i) => path !== sorted[i]) && { for: lookups }),
  };
}

/** Milliseconds of a text such as `90s` or `7d`; NaN for any other value. */
export function durationOf(text: unknown): number {
  const [, count, unit = ''] =
    /^(\d{1,9}(?:\.\d{1,3})?) ?(s|min|m|h|d)$/.exec(typeof text === 'string' ? text : '') ?? [];
  return Math.round(Number(count) * (UNIT_MS[unit] ?? Number.NaN));
}

export function countsLabels({ measure }: Window): boolean {
  return measure === 'reported' || measure === 'reporters';
}

/** False for a window that may leave out the judged record. */
export function hasOwnRecord(window: Window): boolean {
  return (window.where ?? window.only ?? window.for) === undefined;
}

/** The value of a window without records or numbers. Null is a missing value. */
export function emptyValueOf(window: Window): 0 | null {
  if (window.measure === 'sum') return hasOwnRecord(window) ? null : 0;
  return window.measure === 'count' || window.measure === 'distinct' || countsLabels(window) ? 0 : null;
}

/** The fields that some of a set's windows are made from. A record may lack each of them. */
export function sourcesOf({ time, windows: all }: WindowSet, windows = all): Field[] {
  const fields = new Map<string, Field>();
  if (time !== undefined && windows.length > 0)
    fields.set(time, { path: time, wants: 'text', isOptional: true, use: 'time' });
  for (const { by, measure, field, for: lookups = [] } of windows) {
    for (const path of [...by, ...lookups, ...(measure === 'distinct' ? [field!] : [])])
      if (!fields.has(path)) fields.set(path, { path, wants: 'value', isOptional: true, use: 'id' });
    if (field !== undefined && measure !== 'distinct')
      fields.set(field, { path: field, wants: 'number', isOptional: true });
  }
  for (const field of windows.flatMap(({ where }) => where?.fields ?? [])) {
    const known = fields.get(field.path);
    if (known === undefined || known.wants === 'value')
      fields.set(field.path, { ...known, ...field, isOptional: true });
  }
  return [...fields.values()];
}

/** The fields that a client must send for a model: each window is replaced by the fields that it is made from. */
export function withSources(fields: readonly Field[], set: WindowSet | undefined): readonly Field[] {
  const read = set?.windows.filter(({ name }) => fields.some(({ path }) => path === name)) ?? [];
  if (set === undefined || read.length === 0) return fields;
  return [...fields.filter(({ path }) => !read.some(({ name }) => name === path)), ...sourcesOf(set, read)];
}
