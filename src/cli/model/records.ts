/** The rows of a table as records for a model, with their labels. */
import { type Field, WHOLE_RECORD } from '../../agent/features/fields.ts';
import { ANY_KIND, type ProposalData } from '../../agent/proposals.ts';
import { scalarOf } from '../../agent/records/values.ts';
import { isPqError } from '../../errors.ts';
import { recordData } from '../../node/drive/described.ts';
import { type LabelFlags, labelReader } from '../../tables/labels.ts';
import { errorOf, ProblemSummary, problemAt, type RowProblem } from '../../tables/problem.ts';
import { type TableOptions, type TableRow, valueIn, without } from '../../tables/row.ts';
import type { Table } from '../../tables/table.ts';
import { namesOfColumn } from './columns.ts';

export interface ModelRecord {
  readonly item: ProposalData;
  /** From 1. */
  readonly line: number;
  /** True: should be rejected; null if the record has no label. */
  readonly label: boolean | null;
}

/** A record, with all that could not be read of its row. */
export interface RowRecord extends ModelRecord {
  readonly row: TableRow;
  /** A model must not judge the record if there is one. */
  readonly problems: readonly RowProblem[];
  readonly labelProblem: RowProblem | null;
}

export interface RecordOptions extends LabelFlags {
  /** Kind of the records that do not name theirs. */
  readonly kind?: string;
  /** Name of the column or field with the label. */
  readonly label: string;
  /** A further column that is no part of the records. */
  readonly expect?: string;
  /** Says whether a column is needed. A bad cell in another column does not cost its row. Default: all are needed. */
  readonly needs?: (column: string) => boolean;
}

export const DEFAULT_LABEL = 'label';
export const DEFAULT_KIND = 'record';
/** With a larger share of rows that cannot be read, the others are no fair sample of the file. */
const MAX_SKIPPED_SHARE = 0.05;

/** How to read a table for a model with these fields. A CSV file does not tell numbers from texts. */
export function readingFor(
  fields: readonly Field[],
): Required<Pick<TableOptions, 'expects' | 'uses'> & Pick<RecordOptions, 'needs'>> {
  const types = new Map<string, 'number' | 'text'>();
  // To a model, a text with outer blanks is another category.
  const padded = new Map<string, string[]>();
  for (const { path, wants, use, categories: named = [], isAbsentEmpty } of fields) {
    const categories = isAbsentEmpty ? [...named, ''] : named;
    if (wants === 'text' && categories.length > 0)
      padded.set(path, [
        ...(padded.get(path) ?? []),
        ...categories.filter((text) => text === '' || text !== text.trim()),
      ]);
    // A rule also takes seconds since 1970 as a time, so the cells decide.
    if (use === 'time') continue;
    // `equal(children, 'none')` looks for a word, which a column of numbers would lose.
    const type = wants === 'value' && categories.some((text) => scalarOf(text) === undefined) ? 'text' : wants;
    if (type !== 'value' && types.get(path) !== 'number') types.set(path, type);
  }
  const uses = new Map(fields.flatMap(({ path, use }) => (use === undefined ? [] : [[path, use] as const])));
  return {
    uses: (name) => uses.get(name),
    // A model without a card knows its fields by the names that the exporter gave them.
    expects: (name) => {
      const names = namesOfColumn(name);
      const type = names.map((each) => types.get(each)).find((each) => each !== undefined);
      const hasCategories = type === 'text' && names.some((each) => padded.has(each));
      return hasCategories ? new Set(names.flatMap((each) => padded.get(each) ?? [])) : type;
    },
    needs: (name) => {
      const names = [WHOLE_RECORD, ...namesOfColumn(name)];
      return fields.some(({ path }) => names.includes(path) || name.startsWith(`${path}.`));
    },
  };
}

/** One record for each row. Throws `USAGE_LABEL`, and `RECORD_HEADER` if labels are named and their column is missing. */
export function recordsOf(table: Table, options: RecordOptions): AsyncIterable<RowRecord> {
  const { label: labelName, expect, needs = () => true, reject = [], approve = [] } = options;
  if (reject.length + approve.length > 0) table.require(labelName);
  const labelOf = labelReader(options);
  const column = table.columns.find(({ name }) => name === labelName)?.column || 1;
  const isNeeded = ({ field }: RowProblem): boolean =>
    field === null || (field !== labelName && field !== expect && needs(field));
  return (async function* () {
    for await (const row of table.rows()) {
      const { line, envelope } = row;
      const kind = (envelope?.kind as string | undefined) ?? options.kind ?? ANY_KIND;
      const data = without(expect === undefined ? row.data : without(row.data, expect), labelName);
      const item = recordData({ kind: kind === ANY_KIND ? DEFAULT_KIND : kind, data });
      const problems = [...row.problems.filter(isNeeded), ...refusalOf(item, line)];
      const label = labelOf(valueIn(row, labelName), { line, column });
      yield typeof label === 'boolean'
        ? { item, line, row, problems, label, labelProblem: null }
        : { item, line, row, problems, label: null, labelProblem: label };
    }
  })();
}

/** The problem of a record that the network would refuse. */
function refusalOf(item: ProposalData, line: number): RowProblem[] {
  try {
    void item.text;
    return [];
  } catch (error) {
    if (!isPqError(error)) throw error;
    return [problemAt('RECORD_VALUE', error.message.replace(/\.$/, ''), { line, column: 1 })];
  }
}

/**
 * The records to learn from. Rows that cannot be read are left out, and `notes` gets lines about them. Throws the first problem
 * if there are many such rows. Throws `RECORD_LABEL` for any unknown label, because it may be a whole class.
 */
export async function* soundRecords(table: Table, options: RecordOptions, notes: string[]): AsyncIterable<RowRecord> {
  const summary = new ProblemSummary();
  let [skipped, rejected] = [0, 0];
  let first: RowProblem | undefined;
  for await (const record of recordsOf(table, options)) {
    const { label, problems, labelProblem } = record;
    const [problem] = problems;
    if (problem === undefined && labelProblem !== null) throw errorOf(labelProblem);
    first ??= problem;
    if (problem === undefined) yield record;
    else if (++skipped > MAX_SKIPPED_SHARE * table.count) throw errorOf(first ?? problem);
    else summary.add(problem);
    if (problem !== undefined && label === true) rejected += 1;
  }
  // Records to reject are often rare, so a few rows can be most of them.
  const share = rejected === 0 ? '' : ` At least ${rejected} of them should be rejected.`;
  if (skipped > 0)
    notes.push(`Left out: ${skipped} of ${table.count} rows, which cannot be read.${share}`, ...summary.lines());
}
