/**
 * Lets the members' models judge a table. This folder shows what a network would decide, with the agents and
 * the tally of a validator, and without a network.
 */

import type { Agent } from '../../agent/agent.ts';
import type { Model } from '../../agent/model.ts';
import type { ModuleSum } from '../../agent/modules.ts';
import { languageModelsIn } from '../../agent/policy.ts';
import { type Answers, joinedAnswers } from '../../agent/vote/answers.ts';
import { NO_VOICES } from '../../agent/vote/jury.ts';
import { UsageError } from '../../common/errors.ts';
import { plural } from '../../common/format.ts';
import { PIECE_PROPOSALS } from '../../node/drive/forming-opinions.ts';
import { type Field, fieldValue } from '../../records/fields.ts';
import { DEFAULT_KIND, judgesOf } from '../../records/proposals.ts';
import { readingFor } from '../../tables/field-reading.ts';
import { labelColumnOf, requireLabelColumn } from '../../tables/labels.ts';
import { STREAMED } from '../../tables/limits.ts';
import type { Source } from '../../tables/source.ts';
import type { Table } from '../../tables/table.ts';
import type { TableFlags, WindowFlags } from '../flags.ts';
import { checkCells } from '../model/cells.ts';
import { type ColumnOptions, requireColumns } from '../model/columns.ts';
import { BATCH, joined } from '../model/file.ts';
import { DEFAULT_LABEL, type RecordOptions, recordsOf, soundBatches } from '../model/records.ts';
import { Absences, optionalPaths, requireVetoColumns, vetoFields } from '../model/rule-columns.ts';
import { HISTORY_ADVICE, openWindowed, type WindowedTable } from '../windows/windowed-table.ts';
import { liveDecisionIn } from './live-changes.ts';
import { type MeasureOptions, MeasureReader, type Measures } from './measures.ts';
import { MembersView } from './members-view.ts';
import { ask, type Network, outcomeIn } from './network.ts';
import { failureNotes, unapprovedNotes, unaskedNotes } from './plugin-notes.ts';
import type { RehearsedPolicy } from './policy.ts';

/** A rehearsal keeps the answers for each row of its table, and none for its history. */
export const LIMITS = { ...STREAMED, advice: HISTORY_ADVICE };
const MAX_SKIPPED_BY_POLICY = 0.5;

/** The records of one kind, and the answers of each agent on them. */
export interface Judged extends Measures {
  readonly kind: string;
  /** True if neither the models nor the user named the kind. The thresholds are then for every kind. */
  readonly isAnyKind: boolean;
  /** The line of each record in the table. */
  readonly lines: readonly number[];
  /** The network's decisions by line, if the table is an export of them. */
  readonly live?: ReadonlyMap<number, string>;
  /** False unless the table has labels of both classes. Every row is then judged, and none counts as bad. */
  readonly hasLabels: boolean;
  readonly isBad: readonly boolean[];
  readonly answers: ReadonlyMap<Agent, Answers>;
  /** Remarks on the table and the models, for people. */
  readonly notes: readonly string[];
}

type JudgeOptions = TableFlags &
  WindowFlags &
  Partial<RecordOptions> &
  ColumnOptions &
  MeasureOptions & {
    /** The folder of `--policy`. */
    readonly policy?: string;
    readonly keepThresholds?: boolean;
    readonly needsLabels?: boolean;
    /** Called before the rows are judged. */
    readonly onLabelsKnown?: (hasLabels: boolean) => void;
  };

/** The rows are sent to the first member. Throws `MODEL_LABELS`, `MODEL_LATE`, and the errors of reading a table. */
export async function judgeTable(
  path: string,
  network: Network,
  options: JudgeOptions,
  policy: RehearsedPolicy,
): Promise<Judged> {
  const agents = [...new Set(network.members.map(({ agent }) => agent))];
  const models = agents.flatMap((agent) => agent.models());
  const { kind: named, isAnyKind, readers } = policy;
  const { rulebook } = readers.policy;
  const view = new MembersView(policy, (own, foreign) => outcomeIn(network, own, foreign), options.listener?.remark);
  const ruleFields = ruleFieldsOf(policy);
  const { needs } = readingOf(models, policy);
  const { amount, time } = options;
  const table = await openRehearsed(path, view, models, options, policy);
  for (const name of [amount, time]) if (name !== undefined) table.require(name);
  const measures = new MeasureReader(options);
  const notes = [...table.notes];
  const mayChooseThresholds = models.length > 0 && !options.keepThresholds;
  const { label, hasLabels } = await labelsOf(table, view, { ...options, mayChooseThresholds }, notes);
  options.onLabelsKnown?.(hasLabels);
  const windows = view.set?.windows.map(({ name }) => name) ?? [];
  const ofVetoes = vetoFields(ruleFields, rulebook.vetoes.get(named ?? DEFAULT_KIND)).filter(
    ({ path }) => !windows.includes(path),
  );
  const used = [label, amount, time, ...windows, ...(view.set?.fields ?? []).map(({ name }) => name)];
  const optional = optionalPaths(table, ruleFields, view.schemaFor(named)?.fields, used);
  requireVetoColumns(table, ofVetoes, { label, allowMissing: [...optional, ...(options.allowMissing ?? [])] });
  const absences = new Absences();
  const [lines, isBad]: [number[], boolean[]] = [[], []];
  const batches = new Map(agents.map((agent): [Agent, Answers[]] => [agent, []]));
  const live = new Map<number, string>();
  const paid = languageModelsIn(agents.flatMap((agent) => judgesOf(agent.models(), named ?? DEFAULT_KIND)));
  await announceRows(paid, table, view, { ...options, label, hasLabels });
  // A plugin's database gets as many calls at once as from one piece of a validator's work. A language model needs too long for a whole batch.
  const atOnce = agents[0]!.parts.plugins.length + paid.length > 0 ? PIECE_PROPOSALS : Number.POSITIVE_INFINITY;
  const maxSkippedShare = skippedShareFor(options, hasLabels);
  let kind = named;
  let leftOut = 0;
  let unseen = [...new Set(ruleFields.map(({ path }) => path)).difference(new Set(optional))];
  let lacking: string[] | undefined;
  const reading = { ...options, label, kind: named ?? DEFAULT_KIND, needs, maxSkippedShare };
  for await (const batch of joined(soundBatches(table, reading, notes), BATCH)) {
    kind ??= batch[0]!.item.kind;
    if (lacking === undefined) {
      const [judges, checked] = [agents.map((agent) => fieldsFor(agent, kind!)), { ...options, label }];
      lacking = judges.flatMap((own) => requireColumns(table, own, checked));
      lacking.push(...(await checkCells(table, judges.flat(), checked, true)));
    }
    unseen = unseen.filter((path) => batch.every(({ item }) => fieldValue(item, path) === undefined));
    const records = batch.filter(({ item, label }) => (label !== null || !hasLabels) && item.kind === kind);
    leftOut += batch.length - records.length;
    lines.push(...records.map(({ line }) => line));
    isBad.push(...records.map(({ label }) => hasLabels && label === true));
    for (const record of records) {
      measures.add(record);
      const decided = liveDecisionIn(record.row);
      if (decided !== undefined) live.set(record.line, decided);
      if (!view.hasSchema && ofVetoes.length > 0) absences.add(record.row, ofVetoes, 'veto');
    }
    for (let from = 0; from < records.length; from += atOnce)
      await addAnswers(batches, view.itemsOf(records.slice(from, from + atOnce)), policy);
  }
  const lack = hasLabels ? 'without a label, or ' : '';
  if (leftOut > 0) notes.push(`Left out: ${plural(leftOut, 'row')} ${lack}of another kind than ${kind}.`);
  const problems = agents.flatMap((agent) => agent.modelProblems());
  if (hasLabels) requireBothLabels(isBad, label);
  else if (lines.length === 0)
    throw new UsageError('RECORD_NONE', `${table.name} has no record of kind ${kind}: check --kind.`);
  notes.push(...new Set([...(lacking ?? []), ...problems]), ...absences.lines());
  if (unseen.length > 0) notes.push(`Rules read ${unseen.join(', ')}, which no record has: check the spelling.`);
  const measured = measures.finish(lines, notes);
  notes.push(...unaskedNotes(agents[0]!, kind!), ...unapprovedNotes(agents[0]!, kind!));
  const answers = new Map(Array.from(batches, ([agent, all]) => [agent, joinedAnswers(all)]));
  notes.push(...failureNotes(answers.get(agents[0]!)!, lines));
  return { kind: kind!, isAnyKind, lines, live, hasLabels, isBad, answers, notes, ...measured };
}

/** A policy's tests may have rows that its schema must refuse. Without labels, such rows falsify no share of errors. */
function skippedShareFor({ policy }: JudgeOptions, hasLabels: boolean): number | undefined {
  return policy === undefined || hasLabels ? undefined : MAX_SKIPPED_BY_POLICY;
}

function ruleFieldsOf({ kind, readers: { policy } }: RehearsedPolicy): Field[] {
  return policy.rulebook.rules.flatMap((rule) => (rule.kind === kind ? policy.rulebook.fieldsOf(rule) : []));
}

function readingOf(models: readonly Model[], policy: RehearsedPolicy): ReturnType<typeof readingFor> {
  return readingFor([...models.flatMap(({ reader }) => reader?.fields ?? []), ...ruleFieldsOf(policy)]);
}

/** Opens a table with the types, the schema and the windows of a policy. */
export function openRehearsed(
  path: string | Source,
  view: MembersView,
  models: readonly Model[],
  options: TableFlags & WindowFlags & MeasureOptions,
  policy: RehearsedPolicy,
): Promise<WindowedTable> {
  const { expects, uses, wanted } = readingOf(models, policy);
  return openWindowed(
    path,
    {
      ...options,
      ...(options.windows !== undefined && { limits: LIMITS, onRead: options.listener?.onRead }),
      expects: (name) => expects(name) ?? (name === options.amount ? 'number' : undefined),
      uses,
      wanted: [...wanted, ...(options.amount === undefined ? [] : [options.amount])],
      reads: readingFor(ruleFieldsOf(policy)).needs,
      schema: undefined,
      schemaFor: view.hasSchema ? (stated) => view.schemaFor(stated) : undefined,
    },
    view,
  );
}

/** Finds the column of the labels, and tells it to `view`. */
async function labelsOf(
  table: Table,
  view: MembersView,
  { mayChooseThresholds, ...options }: JudgeOptions & { readonly mayChooseThresholds: boolean },
  notes: string[],
): Promise<{ readonly label: string; readonly hasLabels: boolean }> {
  const isOptional = !options.needsLabels && labelColumnOf(table, options.label) === undefined;
  const label = isOptional ? DEFAULT_LABEL : requireLabelColumn(table, options.label, notes);
  view.label = label;
  const classes = isOptional ? 0 : await classesIn(table, { ...options, label });
  // A table with one class shows that its author wants thresholds for the models.
  const hasLabels = classes === 2 || options.needsLabels === true || (classes === 1 && mayChooseThresholds);
  if (!hasLabels) notes.push(unlabelledNote(isOptional ? undefined : label));
  else if (mayChooseThresholds && view.set?.windows.some(({ only }) => only !== undefined))
    notes.push(
      'Windows with "only" count the decisions under the thresholds in the models\' files. Put the chosen thresholds there, and check them with --keep-thresholds.',
    );
  return { label, hasLabels };
}

/** Lets each agent judge one batch. The first agent sees the records as its own. */
async function addAnswers(
  answers: ReadonlyMap<Agent, Answers[]>,
  [own, foreign]: ReturnType<MembersView['itemsOf']>,
  { readers }: RehearsedPolicy,
): Promise<void> {
  const [first] = answers.keys();
  const refused = own.map((item) => readers.policy.rulebook.vetoOn(item) !== undefined);
  for (const [agent, all] of answers) {
    const given = await ask(agent, agent === first ? own : foreign);
    const sums = given.sums.map((sum, i) => (refused[i] ? vetoed(sum) : sum));
    // The single models' scores would double the memory that a large table needs.
    all.push({ ...given, sums, voices: sums.map(() => NO_VOICES) });
  }
}

export function scoresOf({ answers }: Judged, agent: Agent): number[] {
  return answers.get(agent)!.scores.slice();
}

/** The number of classes among the labels. It reads only until it has seen both. */
async function classesIn(table: Table, options: RecordOptions): Promise<number> {
  const seen = new Set<boolean>();
  const labels = { ...table, batches: () => table.batches([options.label]) };
  for await (const { label } of recordsOf(labels, options)) if (label !== null && seen.add(label).size === 2) break;
  return seen.size;
}

/** Says how many calls these language models will get, if all rows are sound and of one kind. */
async function announceRows(
  models: readonly Model[],
  table: Table,
  view: MembersView,
  { hasLabels, listener, ...options }: RecordOptions & Pick<WindowFlags, 'listener'> & { readonly hasLabels: boolean },
): Promise<void> {
  if (models.length === 0) return;
  let rows = 0;
  const labels = { ...table, batches: () => table.batches(hasLabels ? [options.label] : []) };
  for await (const { label } of recordsOf(labels, options)) if (label !== null || !hasLabels) rows += 1;
  // A window with `only` needs the decision on a row, so it asks about each row once more.
  listener?.onCalls?.(models, view.set?.windows.some(({ only }) => only !== undefined) ? 2 * rows : rows);
}

function unlabelledNote(column: string | undefined): string {
  const cause =
    column === undefined
      ? 'No column has a usual name for labels (--label)'
      : `The column ${column} lacks good or bad records`;
  return `${cause}, so the rehearsal only counts. It cannot say what is right, or choose thresholds.`;
}

/** No member votes on a refused record. The figures take it as rejected by all. */
function vetoed(sum: ModuleSum): ModuleSum {
  return { ...sum, rules: { fired: [], ...sum.rules, verdict: 'veto' } };
}

/** For each record, true if the member that gets it refuses it by a veto. */
export function refusalsIn({ answers }: Judged): boolean[] {
  return answers
    .values()
    .next()
    .value!.sums.map(({ rules }) => rules?.verdict === 'veto');
}

function fieldsFor(agent: Agent, kind: string): (readonly Field[])[] {
  return judgesOf(agent.models(), kind).map(({ reader }) => reader?.fields ?? []);
}

/** Throws `MODEL_LABELS` unless there are both good and bad records. */
function requireBothLabels(isBad: readonly boolean[], label: string): void {
  const rejected = isBad.filter(Boolean).length;
  const approved = isBad.length - rejected;
  if (rejected === 0 || approved === 0) {
    const message = `There are ${rejected} records to reject and ${approved} to approve. A rehearsal needs both, labelled in the column "${label}".`;
    throw new UsageError('MODEL_LABELS', message, { rejected, approved });
  }
}
