/**
 * This folder compares two policies. This file lets one of the two policies judge a table, as the
 * member that gets all rows. The old policy goes first. The windows of the new one then count each row as the old one has decided it.
 * Otherwise a stricter rule would leave room in a limit, and seem to approve more.
 */
import { basename } from 'node:path';
import { GAP } from '../../agent/assessment.ts';
import type { Model } from '../../agent/model.ts';
import { VERDICT, type Verdict } from '../../agent/opinion.ts';
import { languageModelsIn } from '../../agent/policy.ts';
import { type Answers, joinedAnswers } from '../../agent/vote/answers.ts';
import { voteOn } from '../../agent/vote/ballot.ts';
import { MASK_FIELD } from '../../app/masked-format.ts';
import { UsageError } from '../../common/errors.ts';
import { PIECE_PROPOSALS } from '../../node/drive/forming-opinions.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { Field } from '../../records/fields.ts';
import { judgedFieldsOf } from '../../records/kind-readers.ts';
import { DEFAULT_KIND, judgesOf, type ProposalData } from '../../records/proposals.ts';
import type { RuleOutcome } from '../../records/rules/rulebook.ts';
import { emptyValueOf, type Outcome, withSources } from '../../records/windows/window-set.ts';
import type { WindowValue } from '../../records/windows/window-values.ts';
import { readingFor } from '../../tables/field-reading.ts';
import { labelColumnOf } from '../../tables/labels.ts';
import { listed, type RowProblem } from '../../tables/problem.ts';
import { kindIn, type TableRow, valueIn } from '../../tables/row.ts';
import type { Source } from '../../tables/source.ts';
import type { Table } from '../../tables/table.ts';
import type { OpenPolicy } from '../../validator/policy/equip.ts';
import type { TableFlags, WindowFlags } from '../flags.ts';
import { type ColumnOptions, columnsText, fieldsWithoutColumn } from '../model/columns.ts';
import { BATCH, joined } from '../model/file.ts';
import { DEFAULT_LABEL, type RowRecord, recordBlocksOf } from '../model/records.ts';
import { optionalPaths } from '../model/rule-columns.ts';
import { openRehearsed } from '../rehearsal/answers.ts';
import { decide } from '../rehearsal/count.ts';
import { MembersView } from '../rehearsal/members-view.ts';
import { ask } from '../rehearsal/network.ts';
import type { TablePolicy } from '../rehearsal/policy.ts';

/** The answer of one policy on one row. */
export interface Result {
  /** `unreadable`: the table has no sound record. `unjudged`: a model, module or check was late, or has failed. */
  readonly verdict: 'approved' | 'undecided' | 'rejected' | 'refused' | 'unreadable' | 'unjudged';
  /** The part that has stopped the row, in the same words for all rows. */
  readonly cause: string;
  /** A score, or a problem. */
  readonly detail?: string | number | undefined;
  /** True if a rule, a check or the schema stops the row, so that no score can approve it. */
  readonly isRuled?: boolean;
  /** The names of the rules that stop it. */
  readonly rules?: readonly string[];
  /** The rules that fire or fail on it. Absent if it does not get to the rules. */
  readonly fired?: readonly { readonly name: string; readonly verdict: string }[];
}

export interface SideOptions extends TableFlags, WindowFlags, Pick<ColumnOptions, 'allowMissing'> {
  /** The column with the keys. */
  readonly key?: string;
  /** The members that pool their scores, if this kind is decided so. */
  readonly pooling: Committee | undefined;
  /** True if the two policies have different schemas. A row that breaks one of them may still count in windows. */
  readonly countsBreaches: boolean;
  readonly remark: (lines: readonly string[]) => void;
}

const NO_SCHEMA: Result = { verdict: 'refused', cause: 'the masks, which need a schema for each kind', isRuled: true };
const MASKED: Result = {
  verdict: 'unreadable',
  cause: "another member's masked record",
  detail: 'Export your own records with --proposer.',
};
const VERDICTS = { [VERDICT.REJECT]: 'rejected', [VERDICT.ABSTAIN]: 'undecided' } as const;

export class Side extends MembersView {
  /** One result for each row, in the order of the file. Only the old policy keeps them. */
  readonly results: (Result | undefined)[] = [];
  /** The language models that are asked. */
  readonly paid: readonly Model[];
  readonly whole: OpenPolicy;
  readonly kind: string;
  /** The fields that the policy needs, and that no column has. They are known once the table is open. */
  lacking: readonly string[] = [];
  readonly #own: TablePolicy;
  readonly #old: Side | undefined;
  readonly #options: SideOptions;
  readonly #fields: readonly Field[];
  readonly #ofModels: readonly Field[];
  readonly #needs: (column: string) => boolean;
  /** Rows on which the same rules fire share their result, because a table may have millions. */
  readonly #approvals = new Map<string, Result>();

  constructor(whole: OpenPolicy, own: TablePolicy, options: SideOptions, old?: Side) {
    super(
      own.policy,
      async (item, _, place) => {
        [this.results[place]] = await this.#vote([item]);
        return outcomeOf(this.results[place]);
      },
      options.remark,
    );
    this.whole = whole;
    this.#own = own;
    this.kind = own.policy.kind ?? DEFAULT_KIND;
    this.#old = old;
    this.#options = options;
    const models = judgesOf(own.agent.models(), this.kind);
    this.paid = languageModelsIn(models);
    this.#ofModels = models.flatMap(({ reader }) => reader?.fields ?? []);
    this.#fields = [...judgedFieldsOf(own.policy.readers.policy, this.kind), ...this.#ofModels];
    // Nobody knows the fields that a module or a check reads.
    this.#needs = own.agent.functionsFor(this.kind).length > 0 ? () => true : readingFor(this.#fields).needs;
    this.countsBreaches = options.countsBreaches;
  }

  override refuses(row: TableRow, values: readonly WindowValue[], place: number): boolean {
    if (this.#old === undefined) return this.#problemOf(row) !== undefined || super.refuses(row, values, place);
    const { verdict } = this.#old.results[place]!;
    return verdict === 'refused' || verdict === 'unreadable';
  }

  override async outcomeOf(row: TableRow, place: number): Promise<Outcome | undefined> {
    return this.#old === undefined ? super.outcomeOf(row, place) : outcomeOf(this.#old.results[place]);
  }

  /** Throws `RECORD_FIELD` if the policy reads a field that no column has, because every row would fail. Throws the errors of the table. */
  async open(source: Source): Promise<Table> {
    const { agent, policy, windows } = this.#own;
    const { history, labelDelay, ...flags } = this.#options;
    const counting = this.set?.windows.length ? this.#options : flags;
    const { key, text = [] } = flags;
    // A key keeps its spelling, such as 1.10, unless that could change a verdict.
    const texts = key === undefined || this.#needs(key) ? text : [...text, key];
    const reading = { ...counting, text: texts, ...(windows && { windows }) };
    const table = await openRehearsed(source, this, agent.models(), reading, policy);
    if (key !== undefined) table.require(key);
    const isRead = (name = DEFAULT_LABEL): boolean => this.#fields.some(({ path }) => path === name);
    const usual = labelColumnOf(table, flags.label);
    this.label = flags.label ?? (usual === undefined || isRead(usual) ? DEFAULT_LABEL : usual);
    const declared = this.schemaFor(undefined)?.fields;
    const required = [...(declared ?? [])].filter(([path, { isRequired }]) => isRequired && /^[^.]+$/.test(path));
    const fields = [...this.#fields, ...required.map(([path]): Field => ({ path, wants: 'value', isOptional: false }))];
    const added = [...(this.set?.windows ?? []), ...(this.set?.fields ?? [])].map(({ name }) => name);
    const excused = [...optionalPaths(table, fields, declared, [this.label, ...added]), ...(flags.allowMissing ?? [])];
    const lacking = new Set(fieldsWithoutColumn(table, fields, this.label).map(({ path }) => path));
    const paths = [...lacking.difference(new Set(excused))];
    this.lacking = fieldsWithoutColumn(table, withSources(fields, this.set), this.label).map(({ path }) => path);
    if (paths.length === 0) return table;
    const message = `No column is called ${listed(paths)}, which the ${this.#old ? 'new' : 'old'} policy needs. Add or rename the column. With --allow-missing FIELD, a row may stay unknown. ${columnsText(table)}`;
    throw new UsageError('RECORD_FIELD', message, { fields: paths });
  }

  /** Yields every row, in the order of the file. A row of another kind has no result. */
  async *judge(table: Table): AsyncGenerator<[RowRecord, Result | undefined][]> {
    // The limit for the size of records is a term of the network, and no part of a policy.
    const { label, kind } = this;
    const reading = { ...this.#options, label, kind, needs: this.#needs, maxRecordBytes: Infinity };
    let from = 0;
    for await (const batch of joined(recordBlocksOf(table, reading), BATCH)) {
      const isOwn = ({ row }: RowRecord): boolean => (kindIn(row) ?? this.kind) === this.kind;
      const results = batch.map((record, i) =>
        isOwn(record) ? (this.results[from + i] ?? this.#problemOf(record.row, record.problems)) : undefined,
      );
      const open = [...batch.keys()].filter((i) => results[i] === undefined && isOwn(batch[i]!));
      const [items] = this.itemsOf(open.map((i) => batch[i]!));
      for (const [at, item] of items.entries()) results[open[at]!] = this.#vetoOn(item);
      const voting = open.filter((i) => results[i] === undefined);
      const votes = await this.#vote(items.filter((_, at) => results[open[at]!] === undefined));
      for (const [at, i] of voting.entries()) results[i] = votes[at];
      if (this.#old === undefined) for (const [i, result] of results.entries()) this.results[from + i] = result;
      from += batch.length;
      yield batch.map((record, i) => [record, results[i]]);
    }
  }

  /** True if the policy reads a window of this row in which a rejected row counts. */
  seesRejections({ values = [] }: TableRow): boolean {
    return (this.set?.windows ?? []).some(
      (window, i) =>
        window.only === 'rejected' && this.#needs(window.name) && !Object.is(values[i], emptyValueOf(window)),
    );
  }

  /** The fields and windows that these rules read, and those of the models unless a rule has decided. */
  fieldsBehind({ isRuled, fired }: Result, names = fired?.map(({ name }) => name)): Field[] {
    const { rulebook } = this.#own.agent.parts;
    const ofRules = rulebook.rules.flatMap((rule) => (names?.includes(rule.name) ? rulebook.fieldsOf(rule) : []));
    return isRuled ? ofRules : [...ofRules, ...this.#ofModels];
  }

  #firedOf({ fired, failed = [] }: RuleOutcome = { fired: [] }): NonNullable<Result['fired']> {
    const { rules } = this.#own.agent.parts.rulebook;
    const failures = failed.map(({ name }) => ({ name, verdict: `a failure of ${name}` }));
    return [...fired.flatMap((name) => rules.find((rule) => rule.name === name) ?? []), ...failures];
  }

  #problemOf(row: TableRow, problems: readonly RowProblem[] = row.problems): Result | undefined {
    if (this.#own.needsSchema) return NO_SCHEMA;
    if (this.hasMask && valueIn(row, MASK_FIELD) !== undefined) return MASKED;
    const problem = problems.find(({ field }) => field === null || (field !== this.label && this.#needs(field)));
    if (problem === undefined) return undefined;
    if (problem.code === 'RECORD_SCHEMA' && this.#own.hasSchema)
      return { verdict: 'refused', cause: 'the schema', detail: problem.cause, isRuled: true };
    return { verdict: 'unreadable', cause: 'a row that cannot be read', detail: problem.message };
  }

  #vetoOn(item: ProposalData): Result | undefined {
    const { rulebook } = this.#own.agent.parts;
    const veto = rulebook.vetoOn(item);
    if (veto === undefined) return undefined;
    const { name } = veto.rule;
    // A rule that cannot be computed may refuse a row too.
    const fired = [{ name, verdict: 'veto' }, ...this.#firedOf(rulebook.judge(item))];
    return { verdict: 'refused', cause: `the veto ${name}`, detail: veto.problem, isRuled: true, rules: [name], fired };
  }

  async #vote(items: readonly ProposalData[]): Promise<Result[]> {
    const { agent } = this.#own;
    const { pooling } = this.#options;
    const parts: Answers[] = [];
    // Plugins and language models get no more records at once than a validator would give them.
    const atOnce = agent.parts.plugins.length + this.paid.length > 0 ? PIECE_PROPOSALS : items.length;
    for (let from = 0; from < items.length; from += atOnce)
      parts.push(await ask(agent, items.slice(from, from + atOnce)));
    const answers = joinedAnswers(parts);
    const opinion = voteOn(answers, agent.confidence, agent.configuredThresholds(this.kind));
    const verdicts = pooling
      ? decide(
          'pooled',
          pooling,
          Array.from(pooling.stakes, () => opinion),
        )
      : opinion.verdicts;
    return items.map((_, i) => this.#resultOf(answers, i, verdicts[i] as Verdict));
  }

  #resultOf({ scores, gaps, voices, sums }: Answers, i: number, vote: Verdict): Result {
    const sum = sums[i]!;
    const { rules } = sum;
    const fired = this.#firedOf(rules);
    const isRuled = (rules?.verdict ?? 'approve') !== 'approve' || rules?.failed !== undefined;
    const scoring = [...new Set(voices[i]!.map(({ model }) => `the model ${basename(model.name)}`))];
    if (!isRuled && (gaps[i] === GAP.FAILED || sum.hasFailed)) {
      const detail = sum.failed?.[0]?.problem ?? this.#own.agent.modelFailures()[0];
      return { verdict: 'unjudged', cause: 'a model, module or check that gave no answer', detail, fired };
    }
    if (vote === VERDICT.APPROVE) {
      const names = rules?.fired.join() ?? '';
      if (!this.#approvals.has(names)) this.#approvals.set(names, { verdict: 'approved', cause: '', fired });
      return this.#approvals.get(names)!;
    }
    const verdict = VERDICTS[vote];
    if (!isRuled) {
      const modules =
        sum.fired?.flatMap(({ name, verdict }) => (verdict === 'reject' ? `the module ${name}` : [])) ?? [];
      const cause = [...scoring, ...modules].join(' and ') || 'the lack of any approval';
      return { verdict, cause, detail: Number.isNaN(scores[i]) ? undefined : scores[i], fired };
    }
    const { checks = [], asking = [], failed = [] } = rules!;
    const stopping = fired.flatMap((rule) => (['veto', 'reject', 'review'].includes(rule.verdict) ? rule.name : []));
    const parts = [
      ...stopping.map((name) => `the rule ${name}`),
      ...[...checks, ...asking].map((name) => `the check ${name}`),
      ...failed.map(({ name }) => `a failure of the rule ${name}`),
    ];
    const names = [...stopping, ...failed.map(({ name }) => name)];
    return { verdict, cause: parts.join(' and '), detail: failed[0]?.problem, isRuled, rules: names, fired };
  }
}

function outcomeOf(result: Result | undefined): Outcome | undefined {
  return result?.verdict === 'approved' || result?.verdict === 'rejected' ? result.verdict : undefined;
}
