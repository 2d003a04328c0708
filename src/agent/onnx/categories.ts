/** Finds the categories that the encoders of a graph know, for each column of its inputs. */
import { type NodeProto, TensorProto_DataType } from 'onnx-buf';
import { attributeOf, textsOf, type Wiring } from './wiring.ts';

export interface Categories {
  /** The index of the column in its input. */
  readonly column: number;
  /** The first one is a category that the model was trained on. */
  readonly values: readonly (string | number)[];
  /** True if the model refuses other values in Python. */
  readonly isClosed: boolean;
}

interface Column {
  readonly input: string;
  readonly column: number;
}

/** Columns are not followed through wider tensors. */
const MAX_COLUMNS = 4096;
const KEEPS_COLUMNS = new Set(['Identity', 'Reshape', 'Flatten', 'Squeeze', 'Unsqueeze', 'Imputer']);

/** The columns of each input. `widths`: the number of values in one row of each input. */
function inputColumns(widths: ReadonlyMap<string, number | null>): Map<string | undefined, readonly Column[]> {
  const columns = new Map<string | undefined, readonly Column[]>();
  for (const [input, width] of widths) {
    if (width === null || width > MAX_COLUMNS) continue;
    columns.set(
      input,
      Array.from({ length: width }, (_, column) => ({ input, column })),
    );
  }
  return columns;
}

/** The categories that the graph's encoders know, for each input's name. `widths`: as for {@link inputColumns}. */
export function categoriesOf(wiring: Wiring, widths: ReadonlyMap<string, number | null>): Record<string, Categories[]> {
  const columns = inputColumns(widths);
  const found = new Map<Column, Categories>();
  const imputed = new Map<Column, number>();
  // Exporters write a node after the nodes that it reads.
  for (const node of wiring.graph.node) {
    const passed = columnsAfter(node, wiring, columns);
    if (passed !== undefined) columns.set(node.output[0], passed);
    const read = columns.get(node.input[0]) ?? [];
    if (node.opType === 'Imputer') for (const column of read) imputed.set(column, imputedValue(node));
    const values = keysOf(node);
    if (values.length === 0) continue;
    const isClosed = refusesOthers(node);
    for (const column of read) {
      const before = found.get(column);
      // The encoder of an imputer for texts comes first. It only knows the text that stands for a missing value.
      const all = before === undefined ? values : [...new Set([...values, ...before.values])];
      found.set(column, { column: column.column, values: all, isClosed: isClosed || before?.isClosed === true });
    }
  }
  const byInput = Map.groupBy(found, ([{ input }]) => input);
  const withImputed = ([column, known]: [Column, Categories]): Categories =>
    imputed.has(column) ? { ...known, values: [...known.values, imputed.get(column)!] } : known;
  return Object.fromEntries([...widths.keys()].map((input) => [input, byInput.get(input)?.map(withImputed) ?? []]));
}

/** The columns of the inputs that a node passes on unchanged; undefined if it computes other values. */
function columnsAfter(
  node: NodeProto,
  wiring: Wiring,
  columns: ReadonlyMap<string | undefined, readonly Column[]>,
): readonly Column[] | undefined {
  const { opType, input } = node;
  const first = columns.get(input[0]);
  if (KEEPS_COLUMNS.has(opType)) return first;
  if (opType === 'Cast') return attributeOf(node, 'to')?.i === BigInt(TensorProto_DataType.STRING) ? undefined : first;
  // An imputer for texts: Where(is missing, default, text).
  if (opType === 'Where') return columns.get(input[2]);
  const isAcrossColumns = [1n, -1n].includes(attributeOf(node, 'axis')?.i ?? 0n);
  if (opType === 'Concat' && isAcrossColumns) {
    const parts = input.map((name) => columns.get(name));
    const width = parts.reduce((sum, part) => sum + (part?.length ?? Number.POSITIVE_INFINITY), 0);
    return width > MAX_COLUMNS ? undefined : parts.flatMap((part) => part ?? []);
  }
  if (first === undefined || !(opType === 'ArrayFeatureExtractor' || (opType === 'Gather' && isAcrossColumns)))
    return undefined;
  const picked = wiring.listOf(input[1]).map((index) => first.at(Number(index)));
  return picked.length > 0 && picked.every((column) => column !== undefined) ? picked : undefined;
}

/** The values that an encoder knows; empty for other operators. */
function keysOf(node: NodeProto): (string | number)[] {
  if (node.opType !== 'OneHotEncoder' && node.opType !== 'LabelEncoder' && node.opType !== 'CategoryMapper') return [];
  const texts = [...textsOf(node, 'cats_strings'), ...textsOf(node, 'keys_strings')];
  if (texts.length > 0) return texts;
  const integers = attributeOf(node, 'cats_int64s') ?? attributeOf(node, 'keys_int64s');
  return integers?.ints.map(Number) ?? attributeOf(node, 'keys_floats')?.floats ?? [];
}

const imputedValue = (node: NodeProto): number =>
  attributeOf(node, 'replaced_value_float')?.f ?? Number(attributeOf(node, 'replaced_value_int64')?.i ?? 0);

/** ONNX Runtime fails on an unknown value in a OneHotEncoder. An OrdinalEncoder without `unknown_value` would go on with −1. */
function refusesOthers(node: NodeProto): boolean {
  if (node.opType === 'OneHotEncoder') return attributeOf(node, 'zeros')?.i === 0n;
  const isOrdinal = node.opType === 'LabelEncoder' && /^label_encoder\d*$/.test(node.output[0] ?? '');
  return isOrdinal && !node.attribute.some(({ name }) => name.startsWith('default_'));
}
