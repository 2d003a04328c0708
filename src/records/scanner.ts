/** The quick path of the reader: takes the records of one kind from their bytes. Where it is unsure, the caller parses the record. */
import { type RecordScanKernel, SCAN } from '../kernels/record-scan.ts';
import type { Column } from './column.ts';
import type { RecordReader } from './reader.ts';
import { KnownNames } from './record-layout.ts';
import { rowCheckOf } from './row-schema.ts';
import { type RowBlock, ScannedRecord } from './scanned-record.ts';
import type { RecordSchema } from './schema.ts';
import type { Data } from './values.ts';

/**
 * Why a record was parsed. `name`: it has a name that is new, or that resembles a wanted one. `bytes`: the kernel is unsure of its JSON.
 * `shape`: a list or a scalar stands where wanted fields should be. `schema`: it may break the schema. `whole`: it was scanned, but a module,
 * a model or a rule wanted more than single values.
 */
export type ParseCause = 'name' | 'bytes' | 'shape' | 'schema' | 'whole';

/** The number of records that were scanned, and of those that were parsed, by cause. */
export type ReadCounts = Record<ParseCause | 'scanned', number>;

/** How a record lies in its bytes. */
export interface RecordEncoding {
  /** The places of its canonical text, and of the object `data` in that text. */
  readonly textAt: number;
  readonly dataAt: number;
  /** How many objects and lists may be open at once in the data. */
  readonly levels: number;
}

export interface ScannerParts {
  readonly kind: string;
  readonly reader: RecordReader;
  readonly schema: RecordSchema | undefined;
  /** The ids that must not be empty. */
  readonly requiredIds: readonly Column[];
  /** The fields whose texts must be decimals. */
  readonly amounts?: readonly Column<'number'>[];
  readonly kernel: RecordScanKernel;
  readonly encoding: RecordEncoding;
  readonly counts: ReadCounts;
}

/** Slots in one block of rows. A block stays in memory while one of its records does. */
const BLOCK_SLOTS = 4096;
/** A new layout costs as much as many records. After so many, the next one waits for {@link MISSES_PER_LAYOUT} records with unknown names. */
const FREE_LAYOUTS = 16;
const MISSES_PER_LAYOUT = 4096;

export class RecordScanner {
  readonly #parts: ScannerParts;
  readonly #known: KnownNames;
  #block: RowBlock | undefined;
  #fits: ((record: ScannedRecord) => boolean) | undefined;
  #at = 0;
  #hasNewNames = false;
  /** Each layout takes {@link MISSES_PER_LAYOUT} of it, and each record with an unknown name adds one. */
  #credit = FREE_LAYOUTS * MISSES_PER_LAYOUT;

  constructor(parts: ScannerParts) {
    this.#parts = parts;
    this.#known = new KnownNames(parts.reader.names);
  }

  /**
   * Undefined if the record must be parsed. `hasValidEnd` gets the position behind the data, and checks the rest of the record.
   * `parse` gives the data of a record with a new name, or undefined if that record is not valid.
   */
  scan(
    bytes: Uint8Array,
    hasValidEnd: (dataEnd: number) => boolean,
    parse: () => Data | undefined,
  ): ScannedRecord | undefined {
    let result = this.#scan(bytes, hasValidEnd);
    if (result === 'name' && this.#learn(parse())) result = this.#scan(bytes, hasValidEnd);
    this.#parts.counts[typeof result === 'string' ? result : 'scanned']++;
    return typeof result === 'string' ? undefined : result;
  }

  #scan(bytes: Uint8Array, hasValidEnd: (dataEnd: number) => boolean): ScannedRecord | ParseCause {
    if (this.#block === undefined) return 'name';
    const { kernel, encoding, requiredIds, amounts = [] } = this.#parts;
    const { layout } = this.#block;
    if (this.#at + layout.slots > BLOCK_SLOTS) this.#beginBlock(layout);
    const [block, at] = [this.#block, this.#at];
    const end = kernel(layout, bytes, encoding.dataAt, block, at);
    if (end === SCAN.NEW_NAME) return 'name';
    if (end === SCAN.UNSURE || !hasValidEnd(end)) return 'bytes';
    if (!layout.hasPlainShape(block.tags, at)) return 'shape';
    const record = new ScannedRecord(block, at, bytes);
    if (this.#fits?.(record) === false) return 'schema';
    for (const column of requiredIds) if (record.value(column) === undefined) return 'schema';
    for (const column of amounts) if (typeof record.value(column) !== 'number') return 'schema';
    this.#at += layout.slots;
    return record;
  }

  /** Returns true if there is a new layout. */
  #learn(data: Data | undefined): boolean {
    const { schema, encoding } = this.#parts;
    if (data !== undefined && this.#known.learn(data)) this.#hasNewNames = true;
    this.#credit = Math.min(this.#credit + 1, FREE_LAYOUTS * MISSES_PER_LAYOUT);
    if (!this.#hasNewNames || this.#credit < MISSES_PER_LAYOUT) return false;
    this.#credit -= MISSES_PER_LAYOUT;
    this.#hasNewNames = false;
    const layout = this.#known.layout(encoding.levels);
    this.#fits = schema && rowCheckOf(schema, layout);
    this.#beginBlock(layout);
    return true;
  }

  #beginBlock(layout: RowBlock['layout']): void {
    const { kind, reader, encoding, counts } = this.#parts;
    const [tags, values] = [new Uint8Array(BLOCK_SLOTS), new Float64Array(BLOCK_SLOTS)];
    this.#block = { kind, reader, layout, textAt: encoding.textAt, tags, values, onParsed: () => counts.whole++ };
    this.#at = 0;
  }
}
