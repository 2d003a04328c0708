/**
 * The rows of a table as the members see them, if all rows are sent to the first member.
 *
 * Every member's windows begin with the rows and labels of `--history`, except those that overlap the table. Only the first member counts
 * rows in a window with `"from": "own"`.
 */

import { isPqError } from '../../common/errors.ts';
import { recordData } from '../../node/drive/described.ts';
import { guardedIn } from '../../records/kind-readers.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { DEFAULT_KIND } from '../../records/proposals.ts';
import { RecordReader } from '../../records/reader.ts';
import type { RecordSchema } from '../../records/schema.ts';
import { emptyValueOf, type Outcome, type WindowSet } from '../../records/windows/window-set.ts';
import { isOpen, type WindowValue, withWindows } from '../../records/windows/window-values.ts';
import { type TableRow, without } from '../../tables/row.ts';
import type { RowRecord } from '../model/records.ts';
import type { Receiver } from '../windows/windowed-table.ts';
import type { RehearsedPolicy } from './policy.ts';

/** Decides one record, which is given as the first member sees it, and as all others do. */
export type Decider = (own: ProposalData, foreign: ProposalData, place: number) => Promise<Outcome | undefined>;

/** A masked record has passed the schema in its plain form. */
const MASKED = new RecordReader([]);

export class MembersView implements Receiver {
  readonly set: WindowSet | undefined;
  /** The table checks the schema, before windows are added. */
  readonly reader: RecordReader;
  readonly hasSchema: boolean;
  readonly hasMask: boolean;
  readonly guarded: readonly string[];
  /** The column with the labels, which no member sees. It is known once the table is open. */
  label = '';
  countsBreaches = false;
  readonly remark: Receiver['remark'];
  readonly #decide: Decider;
  readonly #policy: RehearsedPolicy;
  readonly #schema: RecordSchema | undefined;

  constructor(policy: RehearsedPolicy, decide: Decider, remark: Receiver['remark'] = () => undefined) {
    const { kind = DEFAULT_KIND, readers } = policy;
    const [checking, schema] = [readers.of(kind), readers.policy.schemas.get(kind)];
    this.set = readers.policy.windows[0];
    this.guarded = guardedIn(readers.policy, this.set);
    // Without a schema, the table has not checked its rows for negative amounts.
    this.reader = schema === undefined ? checking : checking.withoutSchema();
    this.hasSchema = schema !== undefined;
    this.hasMask = policy.mask !== undefined;
    this.#policy = policy;
    this.#decide = decide;
    this.remark = remark;
    // A validator's check is stricter than the schema alone: it refuses an empty id.
    this.#schema = schema && { ...schema, breachOf: (data) => checking.of({ data }).ownBreach };
  }

  /** `stated`: the kind that a row of JSON states. */
  schemaFor(stated: string | undefined): RecordSchema | undefined {
    const { kind = stated } = this.#policy;
    return (stated ?? kind) === kind ? this.#schema : undefined;
  }

  /** Validators count pseudonyms, which join the spellings of a shared id. */
  counted(data: TableRow['data']): TableRow['data'] {
    const { mask } = this.#policy;
    try {
      return mask === undefined ? data : { ...data, ...mask.outer({ kind: mask.kind, data }, true).data };
    } catch (error) {
      // The windows name the field that cannot be used.
      if (isPqError(error, 'RECORD_VALUE')) return data;
      throw error;
    }
  }

  refuses(row: TableRow, values: readonly WindowValue[], _place: number): boolean {
    const { kind = DEFAULT_KIND, readers } = this.#policy;
    const { rulebook } = readers.policy;
    if (this.#schema === undefined && readers.summands.get(kind)?.breachOf(row.data) !== undefined) return true;
    if (!rulebook.vetoes.has(kind)) return false;
    return rulebook.vetoOn(withWindows(this.reader.of({ kind, data: row.data }), this.set, values)) !== undefined;
  }

  outcomeOf(row: TableRow, place: number): Promise<Outcome | undefined> {
    const item = recordData({ kind: this.#policy.kind ?? DEFAULT_KIND, data: without(row.data, this.label) });
    const [own, foreign] = this.itemsOf([{ item, row }]);
    return this.#decide(own[0]!, foreign[0]!, place);
  }

  /** The records for the first member, and for all others. */
  itemsOf(records: readonly Pick<RowRecord, 'item' | 'row'>[]): [own: ProposalData[], foreign: ProposalData[]] {
    const read = this.reader.read(records.map(({ item }) => item));
    const windows = this.set?.windows ?? [];
    const seenBy = (isProposer: boolean): ProposalData[] =>
      read.map((item, i) => {
        const { values } = records[i]!.row;
        const seen = values?.map((value, place) => {
          const window = windows[place]!;
          return !isProposer && window.isOwn && (typeof value === 'number' || isOpen(value))
            ? emptyValueOf(window)
            : value;
        });
        const extended = (record: ProposalData): ProposalData => withWindows(record, seen && this.set, seen ?? []);
        const { mask } = this.#policy;
        if (mask === undefined) return extended(item);
        const masked = (): ProposalData =>
          extended(MASKED.of(recordData(mask.outer({ kind: mask.kind, data: item.data as TableRow['data'] }, true))));
        return Object.assign(extended(item), { masked });
      });
    const own = seenBy(true);
    return [own, windows.some(({ isOwn }) => isOwn) ? seenBy(false) : own];
  }
}
