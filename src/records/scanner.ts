/** The quick path of the reader: takes the records of one kind from their bytes. Where it is unsure, the caller parses the record. */

import { RECORD_ENCODING, recordFrameOf } from '../app/record-format.ts';
import {
  type RecordBytes,
  type RecordFrame,
  type RecordScanKernel,
  SCAN,
  SCAN_RECORDS,
} from '../kernels/record-scan.ts';
import type { ProposalList } from '../protocol/blocks/proposal-list.ts';
import type { Column } from './column.ts';
import type { RecordReader } from './reader.ts';
import { KnownNames } from './record-layout.ts';
import { type RowCheck, rowCheckOf } from './row-schema.ts';
import { type RowBlock, ScannedRecord } from './scanned-record.ts';
import type { RecordSchema } from './schema.ts';
import type { Data } from './values.ts';
import type { NegativeSummands } from './windows/negative-summands.ts';

/**
 * Why a record was parsed. `name`: it has a name that is new, or that resembles a wanted one. `bytes`: the kernel is unsure of its JSON.
 * `shape`: a list or a scalar stands where wanted fields should be. `schema`: it may break the schema. `whole`: it was scanned, but a module,
 * a model or a rule wanted more than single values.
 */
export type ParseCause = 'name' | 'bytes' | 'shape' | 'schema' | 'whole';

/** The number of records that were scanned, and of those that were parsed, by cause. */
export type ReadCounts = Record<ParseCause | 'scanned', number>;

export interface ScannerParts {
  readonly kind: string;
  readonly reader: RecordReader;
  readonly schema: RecordSchema | undefined;
  /** The ids that must not be empty. */
  readonly requiredIds: readonly Column[];
  /** The fields whose texts must be decimals. */
  readonly amounts?: readonly Column<'number'>[];
  /** The sums that a negative value must not lower. */
  readonly summands?: NegativeSummands | undefined;
  readonly kernel: RecordScanKernel;
  readonly counts: ReadCounts;
}

/** Slots in one block of rows. A block stays in memory while one of its records does. */
const BLOCK_SLOTS = 4096;
/** A new layout costs as much as many records. After so many, the next one waits for {@link MISSES_PER_LAYOUT} records with unknown names. */
const FREE_LAYOUTS = 16;
const MISSES_PER_LAYOUT = 4096;

export class RecordScanner {
  readonly #parts: ScannerParts;
  readonly #frame: RecordFrame;
  readonly #known: KnownNames;
  #block: RowBlock | undefined;
  /** A record that fails one of them must be parsed. */
  #checks: readonly RowCheck[] = [];
  #at = 0;
  #hasNewNames = false;
  /** Each layout takes {@link MISSES_PER_LAYOUT} of it, and each record with an unknown name adds one. */
  #credit = FREE_LAYOUTS * MISSES_PER_LAYOUT;

  constructor(parts: ScannerParts) {
    this.#parts = parts;
    this.#frame = recordFrameOf(parts.kind);
    this.#known = new KnownNames(parts.reader.names);
  }

  /** Undefined for each record that must be parsed. `parse` gives the data of a record with a new name, or undefined if that is not valid. */
  scan(records: ProposalList, parse: (i: number) => Data | undefined): (ScannedRecord | undefined)[] {
    const all = new Array<ScannedRecord | undefined>(records.length).fill(undefined);
    /** The last record that has caused a new layout. It is scanned only once more. */
    let learned = -1;
    for (let next = 0; next < all.length;) {
      const results = this.#scanSome(records, next);
      for (let i = 0; i < results.length; i++, next++) {
        const result = results[i]!;
        if (result === 'name' && learned < next && this.#learn(parse(next))) {
          learned = next;
          break;
        }
        this.#parts.counts[typeof result === 'string' ? result : 'scanned']++;
        if (typeof result !== 'string') all[next] = result;
      }
    }
    return all;
  }

  /** Scans as many records from `first` on as the block of rows has room for. */
  #scanSome(records: ProposalList, first: number): (ScannedRecord | ParseCause)[] {
    if (this.#block === undefined) return ['name'];
    const { layout } = this.#block;
    const count = Math.min(records.length - first, SCAN_RECORDS, Math.floor(BLOCK_SLOTS / layout.slots));
    const some = records.slice(first, first + count);
    if (this.#at + count * layout.slots > BLOCK_SLOTS) this.#beginBlock(layout);
    const at = this.#at;
    const ends = this.#parts.kernel(layout, this.#frame, some, this.#block, at);
    this.#at += count * layout.slots;
    return ends.map((end, i) => this.#recordAt(at + i * layout.slots, some.payloads[i]!, some.positions[i]!, end));
  }

  #recordAt(at: number, payload: RecordBytes, position: number, end: number): ScannedRecord | ParseCause {
    const block = this.#block!;
    if (end === SCAN.NEW_NAME) return 'name';
    if (end === SCAN.UNSURE) return 'bytes';
    if (!block.layout.hasPlainShape(block.tags, at)) return 'shape';
    const record = new ScannedRecord(block, at, payload, position);
    for (let i = 0; i < this.#checks.length; i++) if (!this.#checks[i]!(record)) return 'schema';
    return record;
  }

  /** Returns true if there is a new layout. */
  #learn(data: Data | undefined): boolean {
    const { schema, requiredIds, amounts = [], summands } = this.#parts;
    if (data !== undefined && this.#known.learn(data)) this.#hasNewNames = true;
    this.#credit = Math.min(this.#credit + 1, FREE_LAYOUTS * MISSES_PER_LAYOUT);
    if (!this.#hasNewNames || this.#credit < MISSES_PER_LAYOUT) return false;
    this.#credit -= MISSES_PER_LAYOUT;
    this.#hasNewNames = false;
    const layout = this.#known.layout(RECORD_ENCODING.levels);
    this.#checks = [
      ...(schema === undefined ? [] : [rowCheckOf(schema, layout)]),
      ...requiredIds.map(
        (column): RowCheck =>
          (record) =>
            record.value(column) !== undefined,
      ),
      ...amounts.map(
        (column): RowCheck =>
          (record) =>
            typeof record.value(column) === 'number',
      ),
      ...(summands === undefined ? [] : [(record: ScannedRecord) => summands.loweredBy(record) === undefined]),
    ];
    this.#beginBlock(layout);
    return true;
  }

  #beginBlock(layout: RowBlock['layout']): void {
    const { kind, reader, counts } = this.#parts;
    const [tags, values] = [new Uint8Array(BLOCK_SLOTS), new Float64Array(BLOCK_SLOTS)];
    this.#block = {
      kind,
      reader,
      layout,
      textAt: RECORD_ENCODING.textAt,
      tags,
      values,
      onParsed: () => counts.whole++,
    };
    this.#at = 0;
  }
}
