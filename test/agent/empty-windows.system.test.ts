/** An account's first record has no value for `since`. That is no gap, but a record without its account has one. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { TreeModel } from '../../src/index.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { runPq } from '../cli/members.ts';
import { folderWith } from '../cli/plugins/files.ts';

const TREES = join(import.meta.dirname, 'fixtures/trees/000-lightgbm-plain/model.txt');
const LOAN = { 'Loan Amount': 236.91, country: 'C34', shop: 7995, grade: 'b' };
const SINCE = { by: 'account', over: '1h', value: 'since' };
const SETS = {
  window: { windows: { days: SINCE } },
  'computed field': { windows: { last: SINCE }, fields: { days: 'has(last) ? last / 86400.0 : null' } },
};
const ACCOUNTS = [
  ['A-1', 'approve'],
  ['A-1', 'approve'],
  ['A-2', 'approve'],
  ['', 'stop'],
  ['\u200b', 'stop'],
];

async function sampleOf(days) {
  const rows = days.map((each) => ({ ...LOAN, days: each }));
  const items = rows.map((data) => recordData({ kind: 'loan', data }));
  const p = await (await TreeModel.open(TREES)).score(items, 30_000);
  const lines = rows.map((data, i) => `${Object.values(data)},${p[i]}\n`);
  return { 'model.txt.sample.csv': `${Object.keys(rows[0])},python_p\n${lines.join('')}` };
}

test.for([
  ['window', undefined],
  ['window', [0]],
  ['window', [0, null]],
  ['computed field', undefined],
  ['computed field', [0, null]],
])('trees approve an empty %s, unless its field is left out (sample: %j)', async ([name, days]) => {
  const rows = ACCOUNTS.map(([account, end], i) => `2026-03-02T09:0${i}:00Z,${account},${Object.values(LOAN)},${end}`);
  const folder = folderWith({
    'model.txt': readFileSync(TREES, 'utf8'),
    'model.txt.json': '{"kind": "loan", "thresholds": {"approveBelow": 0.999, "rejectAbove": 0.9999}}',
    ...(days && (await sampleOf(days))),
    'windows.json': JSON.stringify({ kind: 'loan', time: 'time', ...SETS[name] }),
    'tests.csv': [`time,account,${Object.keys(LOAN)},expect`, ...rows, ''].join('\n'),
    'config.yaml': 'models: [home:model.txt]\nwindows: [home:windows.json]\ntests: {loan: home:tests.csv}\n',
  });
  expect((await runPq(folder, ['policy', 'test', '.'])).stdout).toMatch(/^5 of 5 tests have passed/);
  const { stdout } = await runPq(folder, ['model', 'score', 'model.txt', 'tests.csv', '--windows', 'windows.json']);
  expect(stdout.match(/APPROVE|ABSTAIN/g)).toEqual(['APPROVE', 'APPROVE', 'APPROVE', 'ABSTAIN', 'ABSTAIN']);
});

test.for(Object.keys(SETS))('a rehearsal takes JSON lines in which each account is new (%s)', async (name) => {
  const rows = Array.from({ length: 12 }, (_, i) => ({
    time: `2026-03-02T09:${10 + i}:00Z`,
    account: `A-${i}`,
    ...LOAN,
  }));
  const folder = folderWith({
    'model.txt': readFileSync(TREES, 'utf8'),
    'model.txt.json': '{"kind": "loan"}',
    'windows.json': JSON.stringify({ kind: 'loan', time: 'time', ...SETS[name] }),
    'loans.jsonl': rows.map((row) => `${JSON.stringify(row)}\n`).join(''),
  });
  const args = ['rehearse', 'loans.jsonl', '--member', 'model.txt', '--windows', 'windows.json'];
  const { stdout, stderr } = await runPq(folder, args);
  expect(stderr).not.toContain('empty in every row');
  expect(stdout).toMatch(/^12 records of kind loan/);
});
