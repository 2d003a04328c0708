/** Runs the kernel on changed bytes. `FUZZ_SECONDS=600` makes a long run of it. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { generator } from '../../src/agent/training/random.ts';
import { WasmInstance } from '../../src/kernels/wasm/instance.ts';

const SECONDS = Number(process.env.FUZZ_SECONDS ?? 0);
const ROUNDS = 3000;
const SAMPLE = Buffer.from(
  'id,amount,note\r\n1,-12.50,"a ""b"", c"\n00456, 7,größe\r2,"1,5","x\r\ny"\n\n3,0.12345678901234567891,\n4,123456789012345,x,x\n',
);
const MARKS = Buffer.from('",,\n\r .-09');
const [BEFORE, BEHIND] = [16, 33];

const cores = ['core.wasm', 'core.scalar.wasm'].map(
  (name) => new WasmInstance(new WebAssembly.Module(readFileSync(new URL(`../../build/${name}`, import.meta.url)))),
);

/**
 * The text lies at the end of the memory, so a read behind its margin traps. Each array has exactly its promised size, and a guard follows.
 * All other bytes are `filling`.
 */
function scanned(core, text, filling, column, marks) {
  const { length } = text;
  core.reserve(core.heapBase + 65_536);
  const { u8, i32, f64, exports } = core;
  const end = u8.length - BEHIND;
  const from = end - length;
  const first = (from - BEFORE - 64 * (length + 16)) & ~7;
  u8.fill(filling, first).set(text, from);
  u8[end] = 0x0a;
  let next = first;
  const guards = [];
  const array = (bytes) => {
    const at = next;
    guards.push(at + bytes);
    next = (at + bytes + 15) & ~7;
    return at;
  };
  const [result, starts, rows] = [array(16), array(4 * (2 * length + 16)), array(12 * length)];
  const count = exports.csvSplit(from, end, 0x2c, starts, rows, result);
  const split = [...i32.subarray(result / 4, result / 4 + 3)];
  const bounds = [split[0]];
  for (let row = 0; row < count; row++) {
    const [start, width] = i32.subarray(rows / 4 + 3 * row);
    bounds.push(...i32.subarray(starts / 4 + start, starts / 4 + start + width + 1));
  }
  const bits = 33 - Math.clz32(count);
  const [numbers, codes, firsts, table] = [8 * count, 4 * count, 4 * count + 4, 4 << bits].map(array);
  const words = exports.csvColumn(starts, rows, count, column, marks, numbers, codes, firsts, table, bits, result);
  const cells = Array.from(i32.subarray(codes / 4, codes / 4 + count), (code, row) =>
    code < 0 ? String(f64[numbers / 8 + row]) : code,
  );
  const isInside = bounds.every((at) => at >= from && at <= end);
  const isKept = guards.every((at) => u8[at] === filling) && text.equals(u8.subarray(from, end));
  if (!isInside || !isKept) throw new Error(`The kernel has left its arrays: ${text.toString('hex')}`);
  return JSON.stringify([bounds.map((at) => at - from), split.slice(1), words, cells]);
}

test(
  'on changed bytes the kernel ends, stays in its piece, and gives one result with and without SIMD',
  () => {
    const random = generator(Number(process.env.PROPERTY_SEED || 1));
    const below = (count) => Math.floor(random() * count);
    const untilMs = performance.now() + 1000 * SECONDS;
    let rounds = 0;
    for (; rounds < ROUNDS || performance.now() < untilMs; rounds++) {
      const start = below(2) * below(SAMPLE.length);
      const text = Buffer.from(SAMPLE.subarray(start, start + below(2 * SAMPLE.length)));
      for (let changes = below(2 ** below(8)); changes > 0; changes--)
        text[below(text.length)] = below(3) === 0 ? below(256) : MARKS[below(MARKS.length)];
      const column = below(20) === 0 ? 100_000 : below(5);
      const marks = [0, 1, 3, 5, 7][below(5)];
      const results = cores.flatMap((core) =>
        [0x22, 0x37].map((filling) => scanned(core, text, filling, column, marks)),
      );
      if (new Set(results).size > 1) expect(results, text.toString('hex')).toEqual(results.map(() => results[0]));
    }
    if (SECONDS > 0) console.log(`${rounds} texts`);
    expect(rounds).toBeGreaterThanOrEqual(ROUNDS);
  },
  60_000 + 1000 * SECONDS,
);
