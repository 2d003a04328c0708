/** About a minute of draws. For a longer run, set the variables `FUZZ_MINUTES` and `SEED`. */
import { expect, test } from 'vitest';
import { draws } from '../support/seeds.ts';
import { differencesOf } from './scan-draws.ts';

const FIRST_SEED = Number(process.env.SEED ?? 1000);
const SEEDS = draws({ gate: 60, all: 1500 });
const FUZZ_MS = 60_000 * Number(process.env.FUZZ_MINUTES ?? 0);

test('the scanning kernel and the reader agree on many drawn records', { timeout: FUZZ_MS + 600_000 }, async () => {
  const [counts, untilMs] = [{}, performance.now() + FUZZ_MS];
  let seed = FIRST_SEED;
  while (seed < FIRST_SEED + SEEDS || performance.now() < untilMs)
    expect(await differencesOf(seed++, counts)).toEqual([]);
  if (FUZZ_MS > 0) process.stderr.write(`Seeds ${FIRST_SEED} to ${seed - 1}: ${JSON.stringify(counts)}\n`);
  expect(counts.scanned).toBeGreaterThan(10 * SEEDS);
});
