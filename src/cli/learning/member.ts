/** A node of a development network that learns as a member: its options, its labels, and its reports to the process that started it. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Command } from 'commander';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { isMaskedKind } from '../../app/masked-format.ts';
import { columnNotes } from '../../backtest/model/columns.ts';
import { joined } from '../../backtest/model/file.ts';
import { DEFAULT_LABEL, type RecordOptions, soundBatches, soundRecords } from '../../backtest/model/records.ts';
import { UsageError } from '../../common/errors.ts';
import { harmless, plural } from '../../common/format.ts';
import type { LearningOptions } from '../../member/learning/learner.ts';
import type { LearnData } from '../../member/learning/progress-log.ts';
import { fieldsOf, SourceReader } from '../../member/learning/source-reader.ts';
import { encodeState } from '../../protocol/proofs/model-state.ts';
import { fieldText } from '../../records/fields.ts';
import type { NodeService } from '../../service/service.ts';
import { readingFor } from '../../tables/field-reading.ts';
import { labelColumnOf } from '../../tables/labels.ts';
import { KEPT } from '../../tables/limits.ts';
import { typeOfExpected } from '../../tables/row.ts';
import { openTable, type Table } from '../../tables/table.ts';
import type { Settings } from '../../validator/settings.ts';
import type { MemberOptions, ReadingOptions, Taught } from '../../validator/teaching.ts';
import { integer } from '../options.ts';

/** A new state of a shared model, as a node reports it. */
export interface StateReport {
  readonly model: string;
  /** The encoded state, base64. */
  readonly state: string;
  readonly role: 'head' | 'inForce';
}

export const LEARN_ENCODING = 'the setting learnEncoding';
const MAX_ROUNDS = 1_000_000;
/** Records that forests get in one turn of the event loop, because the validator votes meanwhile. */
const RECORDS_PER_TURN = 200;

export function addMember(command: Command): Command {
  return command
    .option('--learn-rounds <n>', 'stop learning after this round', integer('learn-rounds', 1, MAX_ROUNDS))
    .option('--lie', 'send -10 times its gradients, to see that the others learn all the same');
}

/** The node's options for learning. Throws `USAGE_LEARN`. */
export function learningOf({ learn, learnRounds, lie = false }: MemberOptions): LearningOptions {
  if (learn === undefined && (lie || learnRounds !== undefined))
    throw new UsageError('USAGE_LEARN', 'Without labels a node neither learns nor lies: add --learn FILE.');
  return { lies: lie, ...(learnRounds !== undefined && { lastRound: learnRounds }) };
}

interface Learners {
  readonly maxRecordBytes: number | undefined;
  readonly learning: Pick<NodeService['learning'], 'teach'> & { readonly models: readonly { spec: SharedModelSpec }[] };
  readonly forests: Pick<NonNullable<NodeService['forests']>, 'kinds' | 'teach'> | undefined;
}

/**
 * Gives the records of a file to the node's forests and to these shared models. Returns lines that tell of them, and warnings about rows that
 * are left out. Throws `RECORD_…`.
 */
export function teach(
  node: Pick<NodeService, 'learning' | 'forests' | 'maxRecordBytes'>,
  file: string,
  options: ReadingOptions = {},
  models = node.learning.models,
): Promise<Taught> {
  const { maxRecordBytes, forests } = node;
  const names = models.map(({ spec }) => spec.name);
  const learning: Learners['learning'] = { models, teach: (item) => node.learning.teach(item, names) };
  const read = (): Promise<Taught> => teachTable({ maxRecordBytes, forests, learning }, file, options);
  return node.forests?.whileReading(read) ?? read();
}

/** Reads the file as {@link teach} does, without a node. */
export function tryTeaching(
  specs: readonly SharedModelSpec[],
  file: string,
  settings: Settings,
  maxRecordBytes?: number,
): Promise<Taught> {
  const kinds = Object.keys(settings.forests ?? {});
  const readers = specs.map(({ kind, features }) => ({ kind, reader: new SourceReader(features).reader }));
  const learners: Learners = {
    maxRecordBytes,
    learning: {
      models: specs.map((spec) => ({ spec })),
      teach: (item) =>
        readers.filter(({ kind, reader }) => kind === item.kind && reader.missing({ ...item, text: '' }).length === 0)
          .length,
    },
    forests: kinds.length === 0 ? undefined : { kinds, teach: ({ kind }) => kinds.includes(kind) },
  };
  return teachTable(learners, file, settings);
}

async function teachTable(node: Learners, file: string, options: ReadingOptions): Promise<Taught> {
  const { learnReject: reject = [], learnApprove: approve = [], learnDecimal: decimal, learnSheet: sheet } = options;
  const kinds = new Set(node.learning.models.map(({ spec }) => spec.kind));
  if (kinds.size === 0 && node.forests === undefined) {
    const message = `This network has no shared model, and this validator has no forests, so nothing can learn from ${file}. Remove the setting learn until an amendment has added a model (docs/members.md).`;
    throw new UsageError('RECORD_LEARN', message, { file });
  }
  const fields = node.learning.models.flatMap(({ spec }) => fieldsOf(spec.features));
  const { expects: ofModels, wanted, needs } = readingFor(fields);
  // A shared model must not learn a label for the wrong category because of a stray blank.
  const expects = (name: string): 'number' | 'text' | undefined => typeOfExpected(ofModels(name));
  const table = await openTable(file, {
    expects,
    wanted,
    limits: KEPT,
    encoding: options.learnEncoding,
    encodingSetting: LEARN_ENCODING,
    ...(decimal && { decimal }),
    ...(sheet && { sheet }),
  });
  const reading = {
    label: labelColumnOf(table, options.learnLabel) ?? DEFAULT_LABEL,
    reject,
    approve,
    prefix: '--learn-',
    needs,
    maxRecordBytes: node.maxRecordBytes,
  };
  const models = node.learning.models.map(({ spec }) => fieldsOf(spec.features));
  const leftOut = columnNotes(table, models, reading);
  const labels: boolean[] = [];
  const forForests = node.forests === undefined ? 0 : await teachForests(node.forests, table, reading, leftOut);
  const ofForests = forForests === 0 ? [] : [`its forests learn from ${plural(forForests, 'labelled record')}`];
  for (const kind of kinds) {
    // The node must get all records at once. Otherwise it would begin to learn from the top of the file alone.
    const records = await soundRecords(table, { ...reading, kind }, leftOut);
    for (const { item, label } of records)
      if (label !== null && node.learning.teach({ kind: item.kind, data: item.data, reject: label }) > 0)
        labels.push(label);
  }
  if (labels.length + forForests > 0) {
    const told = labels.length === 0 ? [] : [`it learns from ${plural(labels.length, 'labelled record')}`];
    const waits =
      new Set(labels).size !== 1
        ? []
        : ['all of them have the same label: it cannot begin before it has some of the other'];
    return {
      lines: [...told, ...waits, ...ofForests, ...table.notes.map(harmless)],
      warnings: [...new Set(leftOut.map(harmless))],
    };
  }
  const message = `No record of ${file} has a label and ${fields.map(fieldText).join(', ') || 'a kind that has forests'}: name the columns so.${node.forests === undefined ? '' : ` ${leftOut.join(' ')}`}`;
  throw new UsageError('RECORD_LEARN', message, { file });
}

/** Returns the number of records that the forests take. With forests for several kinds, each row must name its kind. */
async function teachForests(
  forests: NonNullable<Learners['forests']>,
  table: Table,
  { needs: _, ...reading }: RecordOptions,
  leftOut: string[],
): Promise<number> {
  const [kind, other] = forests.kinds;
  const batches = soundBatches(table, { ...reading, ...(other === undefined && { kind: kind! }) }, leftOut);
  let taken = 0;
  for await (const batch of joined(batches, RECORDS_PER_TURN)) {
    for (const { item, label } of batch)
      if (label !== null && forests.teach({ kind: item.kind, data: item.data, reject: label })) taken++;
    await nextTurn();
  }
  if (taken === 0 && other !== undefined)
    leftOut.push(
      'There are forests for several kinds, so each record must name its kind, as in {"kind": "loan", "data": {…}, "label": 0}.',
    );
  if (taken === 0 && forests.kinds.some(isMaskedKind)) leftOut.push('A masked kind also needs the setting masks.');
  return taken;
}

/** Tells the process that started this one, if there is one, that the members have refused a state. */
export function reportRefusal(data: LearnData): void {
  if (data.change === 'refused' && process.connected === true) process.send?.(data);
}

/** Reports every new state to the process that started this one. Does nothing without such a process. */
export function reportStates(node: NodeService): void {
  const told = new Map<string, number>();
  node.events.subscribe(['horizon'], () => {
    if (process.connected !== true) return;
    for (const model of node.learning.models) {
      for (const role of ['head', 'inForce'] as const) {
        const { name } = model.spec;
        const { state } = model[role];
        if (told.get(`${role} ${name}`) === state.round) continue;
        told.set(`${role} ${name}`, state.round);
        process.send?.({
          model: name,
          role,
          state: Buffer.from(encodeState(state)).toString('base64'),
        } satisfies StateReport);
      }
    }
  });
}
