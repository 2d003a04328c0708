import { FieldTally } from '../../agent/features/field-tally.ts';
import type { TableFlags, WindowFlags } from '../../backtest/flags.ts';
import { type Column, columnsOf, specOf } from '../../backtest/learning/columns.ts';
import { deepSpecOf } from '../../backtest/learning/deep.ts';
import { offlineMember } from '../../backtest/learning/offline.ts';
import type { LearningTask } from '../../backtest/learning/task.ts';
import { type ModelRecord, soundRecords } from '../../backtest/model/records.ts';
import { openWindowed } from '../../backtest/windows/windowed-table.ts';
import { toHex, utf8 } from '../../common/bytes.ts';
import { UsageError } from '../../common/errors.ts';
import { sha3_256 } from '../../crypto/bytes.ts';
import { loadKernels } from '../../kernels/load.ts';
import type { Privacy } from '../../member/learning/privacy/accountant.ts';
import { MIN_PRIVATE_ROWS } from '../../member/learning/private-gradients.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import { FieldReader } from '../../records/fields.ts';
import { learnableData, type MaskedPolicy, openTestOf } from '../../records/learnable.ts';
import { requireCountable } from '../../records/mask-check.ts';
import { valueAt } from '../../records/values.ts';
import { readWindowSets } from '../../records/windows/window-set.ts';
import { requireLabelColumn } from '../../tables/labels.ts';
import { KEPT } from '../../tables/limits.ts';
import type { Table } from '../../tables/table.ts';
import { fromFile } from '../../validator/given-settings.ts';
import { policySettings, withMaskSchema } from '../../validator/policy/flags.ts';
import { openSchemas } from '../../validator/policy/masks.ts';
import { PRINTING } from '../model/call-progress.ts';

const HELD_OUT_SHARE = 0.2;
/** Minimum number of records of each label for every member, and for the held-out part. */
const LEAST_OF_LABEL = 10;

export interface FileOptions extends TableFlags, WindowFlags {
  /** Kind of the records that do not name theirs. */
  readonly kind?: string;
  readonly label?: string;
  /** A file of settings with the mask of the records. */
  readonly rules?: string;
  /** Columns that are left out. */
  readonly without: readonly string[];
  /** The only columns whose texts the model may name. Undefined for a model that is not kept. */
  readonly public?: readonly string[] | undefined;
  /** Column whose values divide the records among the members; default: all members get records of the same kind. */
  readonly by?: string;
  /** The model's name. Default: `learned`. */
  readonly name?: string;
  /** The units of the model's hidden layers. Default: it has none. */
  readonly layers?: readonly number[];
  /** Chooses layers, local steps and finer bins. */
  readonly deep?: boolean;
  readonly members: number;
  readonly liars: number;
  readonly rounds: number;
  readonly privacy?: Privacy | undefined;
}

export interface FileTask {
  readonly task: LearningTask;
  readonly label: string;
  readonly columns: readonly Column[];
  /** Records without a label. */
  readonly unlabelled: number;
  /** Lines for the user about how the file was read. */
  readonly notes: readonly string[];
  /** Warnings about rows that cannot be read. */
  readonly leftOut: readonly string[];
  /** Lines about the parts of `--deep` that the model lacks. */
  readonly deepNotes: readonly string[];
}

/** Reads labelled records and divides them among members. Throws `RECORD_…`, with the line if a single line is wrong. */
export async function readTask(path: string, options: FileOptions): Promise<FileTask> {
  const mask = options.rules === undefined ? undefined : await maskIn(options.rules, options);
  const table = await openWindowed(path, {
    listener: PRINTING,
    ...options,
    limits: KEPT,
    keep: options.by === undefined ? [] : [options.by],
  });
  const tableNotes = [...table.notes];
  const label = requireLabelColumn(table, options.label, tableNotes);
  const unused = [...options.without, ...(options.by === undefined ? [] : [options.by])];
  for (const name of [...unused, ...(options.public ?? [])]) table.require(name);
  const isOpen = mask && openTestOf(mask, mask.kind);
  const isUsed = (name: string): boolean => !unused.includes(name) && isOpen?.(name) !== false;
  const used = table.columns.filter(({ name, type }) => type !== 'other' && name !== label && isUsed(name));
  const texts = new Set(used.flatMap(({ name, type }) => (type === 'text' ? [name] : [])));
  const leftOut: string[] = [];
  const reading = { ...options, ...(mask && { kind: mask.kind }), label, needs: isUsed };
  const records = await soundRecords(table, reading, leftOut);
  const withLabel = records.filter((record) => record.label !== null);
  const labelled = wellTyped(withLabel, used, leftOut);
  requireOneKind(labelled);
  requireTwoLabels(labelled, label);
  const itemOf = ({ item: { kind, data }, label }: ModelRecord): TrainingItem => ({
    kind,
    data: mask === undefined ? data : learnableData({ kind: mask.kind, data }, mask)!,
    reject: label === true,
  });
  const columns = columnsOf(labelled.map(itemOf), texts)
    .filter(({ path }) => isUsed(path))
    .map((column) => ({ ...column, isPrivate: options.public?.includes(column.path) === false }));
  const { learning, heldOut } = divide(labelled);
  const members =
    options.by === undefined
      ? dealt(learning, options.members - options.liars)
      : grouped(learning, options.by, options.members - options.liars);
  for (const [i, rows] of [...members, heldOut].entries())
    requireBoth(rows, i === members.length ? 'the held-out part' : `member ${i + 1}`);
  const { layers, privacy } = options;
  const { spec, notes: deepNotes } = options.deep
    ? deepSpecOf(learning.map(itemOf), columns, { layers, isPrivate: privacy !== undefined })
    : { spec: specOf(learning.map(itemOf), columns, layers), notes: [] };
  const task = {
    spec: { ...spec, name: options.name ?? spec.name },
    members: members.map((rows) => rows.map(itemOf)),
    liars: options.liars,
    heldOut: heldOut.map(itemOf),
    rounds: options.rounds,
    privacy,
  };
  if (task.privacy !== undefined) requirePrivateRows(task);
  const unlabelled = records.length - withLabel.length;
  return { task, label, columns, unlabelled, notes: tableNotes, leftOut, deepNotes };
}

/** Undefined if the file serves only for its lists. Throws `USAGE_KIND`, `MASK_READ`, and the errors of the settings. */
async function maskIn(
  file: string,
  options: FileOptions,
): Promise<(MaskedPolicy & { readonly kind: string }) | undefined> {
  const windows = await readWindowSets(options.windows === undefined ? [] : [options.windows]);
  if (windows[0]?.lists !== undefined && fromFile(file).masks === undefined) return undefined;
  const settings = withMaskSchema(policySettings({ rules: file }, 0, []), options);
  const kinds = Object.keys(settings.masks ?? {});
  const [kind, other] = kinds.filter((each) => each === (options.kind ?? each));
  if (kind === undefined || other !== undefined)
    throw new UsageError(
      'USAGE_KIND',
      `${file} has masks for ${kinds.join(', ') || 'no kind'}: choose one with --kind, or leave out --rules.`,
    );
  const schemas = await openSchemas(settings, 'throwaway');
  // A shared model would pass on the hidden values that a computed field is made from.
  if (windows[0]?.fields !== undefined) requireCountable(windows[0], schemas.get(kind)!.mask!);
  return { kind, schemas, windows };
}

/** A model judges one kind of records. */
function requireOneKind(records: readonly ModelRecord[]): void {
  const [kind = '', other] = new Set(records.map(({ item }) => item.kind));
  if (other === undefined) return;
  const message = `There are records of the kinds ${kind} and ${other}: give a file for each, as a model judges one kind.`;
  throw new UsageError('RECORD_KIND', message, { kind, other });
}

/** Leaves out records of JSON with a value that does not have the type of its column. The learned model would abstain on them. */
function wellTyped(records: readonly ModelRecord[], columns: Table['columns'], notes: string[]): ModelRecord[] {
  const reader = new FieldReader(
    columns.map(({ name, type }) => ({ path: name, wants: type === 'text' ? 'text' : 'number', isOptional: true })),
  );
  const tally = new FieldTally(reader);
  const kept = records.filter(({ item: { kind, data, text }, line }) => {
    // Shared models learn from records as they are written, whatever a member's schema declares.
    const item = { kind, data, text };
    const isRead = reader.read(item) !== null;
    tally.add(item, line, isRead);
    return isRead;
  });
  if (kept.length < records.length) notes.push(...tally.lines().map((line) => `Left out: ${line}.`));
  return kept;
}

/** A misspelled `--reject` gives all records the same label. */
function requireTwoLabels(records: readonly ModelRecord[], column: string): void {
  const missing = [true, false].find((label) => !records.some((record) => record.label === label));
  if (missing === undefined) return;
  const message = `By the column ${column}, no record should be ${missing ? 'rejected' : 'approved'}: check --label, --reject and --approve.`;
  throw new UsageError('RECORD_FEW', message, { column });
}

/** Orders the records by a hash, and holds out a share of each label, so that a rare one gets its share. Equal records stay on one side. */
function divide(records: readonly ModelRecord[]): {
  readonly learning: ModelRecord[];
  readonly heldOut: ModelRecord[];
} {
  const hashed = records.map((record) => ({ record, hash: toHex(sha3_256(utf8(JSON.stringify(record.item.data)))) }));
  hashed.sort((a, b) => (a.hash < b.hash ? -1 : 1));
  const limits = [false, true].map((label) => {
    const some = hashed.filter(({ record }) => record.label === label);
    return some[Math.floor(HELD_OUT_SHARE * some.length)]!.hash;
  });
  const isHeldOut = ({ record, hash }: (typeof hashed)[number]): boolean => hash < limits[Number(record.label)]!;
  return {
    heldOut: hashed.filter(isHeldOut).map(({ record }) => record),
    learning: hashed.filter((one) => !isHeldOut(one)).map(({ record }) => record),
  };
}

/** Deals out the records in turn, separately for each label, so that all members have the same share of both. */
function dealt(records: readonly ModelRecord[], members: number): ModelRecord[][] {
  const parts: ModelRecord[][] = Array.from({ length: members }, () => []);
  for (const label of [true, false])
    for (const [i, record] of records.filter((one) => one.label === label).entries()) parts[i % members]!.push(record);
  return parts;
}

/**
 * Gives all records with the same value in the column to one member. The largest group comes first. Each group goes to the member
 * with the fewest records.
 */
function grouped(records: readonly ModelRecord[], column: string, members: number): ModelRecord[][] {
  const parts: ModelRecord[][] = Array.from({ length: members }, () => []);
  const groupOf = ({ item }: ModelRecord): string => JSON.stringify(valueAt(item.data, column.split('.')));
  const groups = [...Map.groupBy(records, groupOf).values()].sort((a, b) => b.length - a.length);
  for (const group of groups) parts.reduce((least, part) => (part.length < least.length ? part : least)).push(...group);
  return parts;
}

/** Throws `RECORD_FEW` if a member has so few records that it would never send a gradient with privacy. */
export function requirePrivateRows(task: Pick<LearningTask, 'spec' | 'members' | 'privacy'>): void {
  const member = task.members.findIndex((items) => !offlineMember(loadKernels(), task, items).isReady) + 1;
  if (member === 0) return;
  const message = `With --epsilon, each member needs ${MIN_PRIVATE_ROWS} records besides the fifth that it holds out, and member ${member} has fewer. Give more records, or fewer --members.`;
  throw new UsageError('RECORD_FEW', message, { member });
}

function requireBoth(records: readonly ModelRecord[], who: string): void {
  const rejected = records.filter(({ label }) => label === true).length;
  if (Math.min(rejected, records.length - rejected) >= LEAST_OF_LABEL) return;
  const message = `For ${who} there is too little: ${rejected} to reject and ${records.length - rejected} to approve, where ${LEAST_OF_LABEL} of each are needed. Give more records, or fewer --members.`;
  throw new UsageError('RECORD_FEW', message, { rejected, approved: records.length - rejected });
}
