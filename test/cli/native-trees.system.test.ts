import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../node/temporary.ts';
import { rowsOf, runPq } from './members.ts';

const FOLDER = join(import.meta.dirname, '../agent/fixtures/trees/000-lightgbm-plain');
const NAMES = ['Loan Amount', 'country', 'days', 'shop', 'grade'];

test('a file of LightGBM decides a table in two commands, and a misspelt column is not sent', async () => {
  const folder = temporaryDirectory();
  const { rows } = JSON.parse(readFileSync(join(FOLDER, 'python.json'), 'utf8'));
  const lines = rows.map(({ data }) => [...NAMES.map((name) => data[name]), 0]);
  const header = [...NAMES, 'is_fraud'];
  writeFileSync(join(folder, 'rows.csv'), [header, ...lines].join('\n'));
  writeFileSync(join(folder, 'misspelt.csv'), [header.with(1, 'land'), ...lines].join('\n'));
  // Five trees are never sure.
  const card = { thresholds: { approveBelow: 0.4, rejectAbove: 0.4000001 } };
  writeFileSync(join(folder, 'model.txt'), readFileSync(join(FOLDER, 'model.txt')));
  writeFileSync(join(folder, 'model.txt.json'), JSON.stringify(card));
  onTestFinished(() => runPq(folder, 'testnet stop'));
  expect(await runPq(folder, 'testnet start --validators 1 --model model.txt')).toMatchObject({ code: 0 });

  const refused = await runPq(folder, 'propose misspelt.csv');
  expect(refused).toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringMatching(/RECORD_FIELD: .*country/),
  });
  const decided = await runPq(folder, 'propose rows.csv');
  expect(decided.stderr).toContain('The column is_fraud is sent to all members');
  // The trees have no sample, so they approve no gap. No split reads the shop.
  const isWhole = (data) => NAMES.every((name) => name === 'shop' || name in data);
  expect(rowsOf(decided.stdout).map(({ decision }) => decision)).toEqual(
    rows.map(({ p, data }) => (p > 0.4 ? 'REJECTED' : isWhole(data) ? 'APPROVED' : 'EXPIRED')),
  );
  const without = await runPq(folder, 'propose misspelt.csv --allow-missing country');
  expect(rowsOf(without.stdout).filter(({ act }) => act === 'YES')).toEqual([]);
  writeFileSync(join(folder, 'blank.csv'), `${NAMES}\n1,C1,0,7995,b\n2, C1,0,7995,b\n`);
  const blank = await runPq(folder, 'propose blank.csv');
  expect(rowsOf(blank.stdout).map(({ act }) => act === 'NOT_YET')).toEqual([false, false]);
  writeFileSync(join(folder, 'other.csv'), [header.with(1, 'shop'), ...lines].join('\n'));
  expect(await runPq(folder, 'propose other.csv --allow-missing country')).toMatchObject({ code: 0 });
});
