import { expect, test } from 'vitest';
import { damaged } from '../../src/sim/archive-scenarios.ts';
import { ARCHIVE_FILES, type DamageSettings } from '../../src/sim/damage.ts';
import { simulate } from './run.ts';

const FILES = Object.keys(ARCHIVE_FILES) as DamageSettings['file'][];
const WHEN = ['running', 'stopped', 'unread', 'crashed'] as const;

// The scenarios `damage` and `damage-alone` draw all combinations. These runs are the cheapest that have every kind of file.
test.each(FILES.map((file, i) => [file, WHEN[i % WHEN.length]!, i] as const))(
  'a lone validator gives no wrong answer after one bit of a file has changed: %s, %s',
  async (file, when, seed) => {
    expect((await simulate(seed, damaged(1, { file, when })).run()).counters.damagedFiles).toBe(1);
  },
);

test.each(['open', 'approved'] as const)('one of four validators repairs its %s file from the others', async (file) => {
  expect((await simulate(1, damaged(4, { file, when: 'running', isByte: true })).run()).counters.damagedFiles).toBe(1);
});
