/** Reads Universal Binary JSON (draft 12) as XGBoost writes it. */
import { MAX_TREE_COLUMNS, MAX_TREE_LIST, MAX_TREE_NODES } from '../limits.ts';
import { damaged, requireAtMost } from './ensemble.ts';

/** XGBoost nests eight levels. */
const MAX_NESTING = 32;
/** Only `attributes` can have more than twenty keys. */
const MAX_KEYS = MAX_TREE_COLUMNS;

type NumberForm = readonly [
  list: { readonly BYTES_PER_ELEMENT: number; new (count: number): { [i: number]: number; length: number } },
  read: (view: DataView, at: number) => number,
];

const NUMBERS: Readonly<Record<string, NumberForm>> = {
  i: [Int8Array, (view, at) => view.getInt8(at)],
  U: [Uint8Array, (view, at) => view.getUint8(at)],
  I: [Int16Array, (view, at) => view.getInt16(at)],
  l: [Int32Array, (view, at) => view.getInt32(at)],
  L: [Float64Array, (view, at) => Number(view.getBigInt64(at))],
  d: [Float32Array, (view, at) => view.getFloat32(at)],
  D: [Float64Array, (view, at) => view.getFloat64(at)],
};
const CONSTANTS: Readonly<Record<string, unknown>> = { Z: null, T: true, F: false };

/** `maxContainers`: the most lists and objects. Throws `MODEL_TREES_DAMAGED`, `MODEL_TOO_BIG`. */
export function parseUbjson(bytes: Uint8Array, maxContainers: number): unknown {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const decoder = new TextDecoder();
  let [at, containers, untyped] = [0, 0, 0];

  /** Returns the place of the next `count` bytes. */
  function take(count: number): number {
    if (!(Number.isInteger(count) && count >= 0 && count <= bytes.length - at)) throw damaged('it ends too early');
    at += count;
    return at - count;
  }
  const marker = (): string => String.fromCharCode(bytes[take(1)]!);
  const skips = (expected: string): boolean => bytes[at] === expected.charCodeAt(0) && take(1) >= 0;

  function formOf(type: string): NumberForm {
    const form = Object.hasOwn(NUMBERS, type) ? NUMBERS[type] : undefined;
    if (form === undefined) throw damaged(`byte ${at - 1} is no type of UBJSON`);
    return form;
  }

  function number(type: string): number {
    const [List, read] = formOf(type);
    return read(view, take(List.BYTES_PER_ELEMENT));
  }

  /** A typed array takes no more memory than its bytes in the file. */
  function numbers(type: string, count: number): unknown {
    const [List, read] = formOf(type);
    const size = List.BYTES_PER_ELEMENT;
    const start = take(count * size);
    const values = new List(count);
    for (let i = 0; i < values.length; i++) values[i] = read(view, start + i * size);
    return values;
  }

  function text(): string {
    const start = take(number(marker()));
    return decoder.decode(bytes.subarray(start, at));
  }

  function list(depth: number): unknown {
    const type = skips('$') ? marker() : undefined;
    const count = skips('#') ? number(marker()) : undefined;
    requireAtMost(count ?? 0, MAX_TREE_LIST, 'values in a list');
    if (type !== undefined) return numbers(type, count ?? Number.NaN);
    const values: unknown[] = [];
    // Each value takes at least one byte, so a false count ends at the end of the file.
    while (count === undefined ? !skips(']') : values.length < count) values.push(value(depth));
    return values;
  }

  function object(depth: number): Record<string, unknown> {
    const entries: [string, unknown][] = [];
    while (!skips('}')) requireAtMost(entries.push([text(), value(depth)]), MAX_KEYS, 'keys in an object');
    return Object.fromEntries(entries);
  }

  function value(depth: number): unknown {
    requireAtMost(++untyped, MAX_TREE_NODES, 'single values');
    const type = marker();
    if (Object.hasOwn(CONSTANTS, type)) return CONSTANTS[type];
    if (type === 'S') return text();
    if (type !== '[' && type !== '{') return number(type);
    if (depth === MAX_NESTING || ++containers > maxContainers) throw damaged('it has more lists than any model');
    return type === '[' ? list(depth + 1) : object(depth + 1);
  }

  return value(0);
}
