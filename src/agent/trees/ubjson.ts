/** Reads Universal Binary JSON (draft 12) as XGBoost writes it. */
import { damaged } from './ensemble.ts';

/** XGBoost nests eight levels. */
const MAX_NESTING = 32;

const NUMBERS: Readonly<Record<string, readonly [bytes: number, read: (view: DataView, at: number) => number]>> = {
  i: [1, (view, at) => view.getInt8(at)],
  U: [1, (view, at) => view.getUint8(at)],
  I: [2, (view, at) => view.getInt16(at)],
  l: [4, (view, at) => view.getInt32(at)],
  L: [8, (view, at) => Number(view.getBigInt64(at))],
  d: [4, (view, at) => view.getFloat32(at)],
  D: [8, (view, at) => view.getFloat64(at)],
};
const CONSTANTS: Readonly<Record<string, unknown>> = { Z: null, T: true, F: false };

/** `maxContainers`: the most lists and objects. Throws `MODEL_TREES_DAMAGED`. */
export function parseUbjson(bytes: Uint8Array, maxContainers: number): unknown {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const decoder = new TextDecoder();
  let [at, containers] = [0, 0];

  /** Returns the place of the next `count` bytes. */
  function take(count: number): number {
    if (!(Number.isInteger(count) && count >= 0 && count <= bytes.length - at)) throw damaged('it ends too early');
    at += count;
    return at - count;
  }
  const marker = (): string => String.fromCharCode(bytes[take(1)]!);
  const skips = (expected: string): boolean => bytes[at] === expected.charCodeAt(0) && take(1) >= 0;

  function number(type: string): number {
    const form = Object.hasOwn(NUMBERS, type) ? NUMBERS[type] : undefined;
    if (form === undefined) throw damaged(`byte ${at - 1} is no type of UBJSON`);
    return form[1](view, take(form[0]));
  }

  function text(): string {
    const start = take(number(marker()));
    return decoder.decode(bytes.subarray(start, at));
  }

  function list(depth: number): unknown[] {
    const type = skips('$') ? marker() : undefined;
    const count = skips('#') ? number(marker()) : undefined;
    const values: unknown[] = [];
    // Each value takes at least one byte, so a false count ends at the end of the file.
    while (count === undefined ? !skips(']') : values.length < count)
      values.push(type === undefined ? value(depth) : number(type));
    return values;
  }

  function object(depth: number): Record<string, unknown> {
    const entries: [string, unknown][] = [];
    while (!skips('}')) entries.push([text(), value(depth)]);
    return Object.fromEntries(entries);
  }

  function value(depth: number): unknown {
    const type = marker();
    if (Object.hasOwn(CONSTANTS, type)) return CONSTANTS[type];
    if (type === 'S') return text();
    if (type !== '[' && type !== '{') return number(type);
    if (depth === MAX_NESTING || ++containers > maxContainers) throw damaged('it has more lists than any model');
    return type === '[' ? list(depth + 1) : object(depth + 1);
  }

  return value(0);
}
