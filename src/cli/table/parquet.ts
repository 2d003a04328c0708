/** A Parquet file. This file is loaded on demand, with its libraries. */
import { isUtf8 } from 'node:buffer';
import {
  type Compressors,
  type FileMetaData,
  parquetMetadata,
  parquetRead,
  parquetSchema,
  type SchemaElement,
  type SchemaTree,
} from 'hyparquet';
import { compressors } from 'hyparquet-compressors';
import { type Json, MAX_RECORD_DEPTH } from '../../app/record-format.ts';
import { namedValue } from '../../protocol/named-value.ts';
import { dateText, type Grid, type GridRow } from './grid.ts';
import { type Limits, MAX_HELD_BYTES, refuseBytes, refuseRows } from './limits.ts';
import { contentOf, damaged, type Source } from './source.ts';

/** Cells that are decoded at once. pandas puts a million rows into one row group. */
const BATCH_CELLS = 500_000;
/** Every decimal with so many digits survives a 64-bit float. */
const EXACT_DIGITS = 15;
const MAX_DECIMAL_SCALE = 1000;
/** The name that pandas gives to an index without one. */
const PANDAS_INDEX = /^__index_level_\d+__$/;

/** Throws `FILE_BIG`, `FILE_DAMAGED` and `RECORD_MANY`. */
export async function parquetGrid(source: Source, limits: Limits): Promise<Grid> {
  const { name } = source;
  const file = new Uint8Array(await contentOf(source)).buffer;
  try {
    const metadata = parquetMetadata(file);
    const count = metadata.row_groups.reduce((sum, group) => sum + Number(group.num_rows), 0);
    if (count > limits.rows) refuseRows(limits.rows);
    const chunks = metadata.row_groups.flatMap((group) => group.columns);
    const bytes = chunks.reduce((sum, chunk) => sum + Number(chunk.meta_data?.total_uncompressed_size ?? 0), 0);
    if (bytes > limits.bytes) refuseBytes(`The unpacked content of ${name}`, limits.bytes);
    const columns = parquetSchema(metadata).children.flatMap((tree, index) =>
      leavesOf(tree).map((leaf) => columnOf(leaf, index)),
    );
    const elements = new Set(columns.map(({ element }) => element));
    const options = { file, metadata: withRawDecimals(metadata, elements), compressors: bounded(name), utf8: false };
    const batchRows = Math.ceil(BATCH_CELLS / Math.max(1, chunks.length / metadata.row_groups.length));
    return {
      header: { line: 0, cells: columns.map((column) => (PANDAS_INDEX.test(column.name) ? null : column.name)) },
      usualMark: null,
      isTyped: true,
      async *rows() {
        for (let rowStart = 0; rowStart < count; rowStart += batchRows) {
          let rows: GridRow[] = [];
          const onComplete = (values: unknown[][]): void => {
            rows = values.map((row, i) => ({
              line: rowStart + i + 1,
              cells: columns.map(({ cellIn }) => cellIn(row)),
            }));
          };
          const rowEnd = Math.min(count, rowStart + batchRows);
          await parquetRead({ ...options, rowStart, rowEnd, onComplete }).catch((error: unknown) => {
            throw damaged(name, 'Parquet', error);
          });
          yield rows;
        }
      },
    };
  } catch (error) {
    throw damaged(name, 'Parquet', error);
  }
}

/** The fields of a struct are columns, such as `applicant.risk`. A list or a map is one value. */
function leavesOf(tree: SchemaTree): SchemaTree[] {
  const { element, children, path } = tree;
  const isPlain = element.converted_type === undefined && element.logical_type === undefined;
  const isStruct = children.length > 0 && isPlain && element.repetition_type !== 'REPEATED';
  return isStruct && path.length < MAX_RECORD_DEPTH ? children.flatMap(leavesOf) : [tree];
}

interface ParquetColumn {
  readonly name: string;
  readonly element: SchemaElement;
  cellIn(row: readonly unknown[]): Json;
}

/** `index`: the place of its outermost struct in a row. */
function columnOf({ element, path }: SchemaTree, index: number): ParquetColumn {
  const convert = converterOf(element);
  const inner = path.slice(1);
  return { name: path.join('.'), element, cellIn: (row) => convert(namedValue(row[index], inner)) };
}

/** A page states its own size, which need not agree with the file's metadata. */
function bounded(name: string): Compressors {
  const entries = Object.entries(compressors).map(([codec, unpack]) => [
    codec,
    (input: Uint8Array, length: number) =>
      length > MAX_HELD_BYTES ? refuseBytes(`A page of ${name}`, MAX_HELD_BYTES) : unpack(input, length),
  ]);
  return Object.fromEntries(entries);
}

/** The library turns decimals into floats, which rounds long ids. Without their annotation it hands over their digits. */
function withRawDecimals(metadata: FileMetaData, columns: ReadonlySet<SchemaElement>): FileMetaData {
  const schema = metadata.schema.map((element) => {
    if (element.converted_type !== 'DECIMAL' || !columns.has(element)) return element;
    const { converted_type: _converted, logical_type: _logical, ...raw } = element;
    return raw;
  });
  return { ...metadata, schema };
}

function converterOf({ type, converted_type, logical_type, scale = 0 }: SchemaElement): (value: unknown) => Json {
  const isUtc = logical_type?.type === 'TIMESTAMP' && logical_type.isAdjustedToUTC;
  return (value) => {
    if (value === null || value === undefined) return null;
    if (converted_type === 'DECIMAL') {
      const digits = value instanceof Uint8Array ? signedOf(value) : BigInt(value as number | bigint);
      return decimalOf(digits, scale);
    }
    if (isUtc && value instanceof Date) return value.toJSON();
    return jsonOf(type === 'FLOAT' && typeof value === 'number' ? shortest(value) : value);
  };
}

/** A number if that holds all digits, and otherwise the exact text. */
function decimalOf(digits: bigint, scale: number): Json {
  if (scale < 0 || scale > MAX_DECIMAL_SCALE) throw new RangeError(`a decimal has the scale ${scale}`);
  let [rest, places] = [digits, scale];
  for (; places > 0 && rest % 10n === 0n; places--) rest /= 10n;
  if (places === 0) return jsonOf(rest);
  const written = String(rest < 0n ? -rest : rest);
  if (written.length <= EXACT_DIGITS) return Number(`${rest}e${-places}`);
  const padded = written.padStart(places + 1, '0');
  const text = `${rest < 0n ? '-' : ''}${padded.slice(0, -places)}.${padded.slice(-places)}`;
  return String(Number(text)) === text ? Number(text) : text;
}

/** Big-endian two's complement. */
function signedOf(bytes: Uint8Array): bigint {
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x0${Buffer.from(bytes).toString('hex')}`));
}

/** The shortest decimal of a 32-bit float, as Python prints it: 0.1, not 0.10000000149. */
function shortest(value: number): number {
  if (Number.isInteger(value)) return value;
  for (let digits = 6; digits < 10; digits++) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return short;
  }
  return value;
}

/** The recursion ends below the depth that a record may have. */
function jsonOf(value: unknown, depth = 0): Json {
  if (value === undefined || value === null || Number.isNaN(value)) return null;
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  if (typeof value !== 'object' || depth > MAX_RECORD_DEPTH) return value as Json;
  if (value instanceof Date) return dateText(value);
  if (value instanceof Uint8Array) return Buffer.from(value).toString(isUtf8(value) ? 'utf8' : 'hex');
  if (Array.isArray(value)) return value.map((item) => jsonOf(item, depth + 1));
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, jsonOf(item, depth + 1)]));
}
