import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { readTask } from '../../src/cli/learning/labelled-file.ts';
import { mainFile } from '../cli/program.ts';
import { outsideFile } from '../support/outside-files.ts';
import { fileOf } from './files.ts';

const MAIN = mainFile();

test('pq model score takes a million rows from standard input in a heap of 200 MB', () => {
  const model = fileOf(JSON.stringify({ kind: 'loan', input: ['amount'], weights: [0.001], bias: -3 }), 'loan.json');
  const input = `amount\n${Array.from({ length: 1_000_000 }, (_, i) => i).join('\n')}`;
  const args = ['--max-old-space-size=200', MAIN, 'model', 'score', model, '-'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { input, encoding: 'utf8', maxBuffer: 2 ** 26 });
  expect(status).toBe(0);
  expect(stderr).toContain('1000000 records');
  expect(stdout.slice(-25)).toBe('\n1000001,1.000000,REJECT\n');
});

test.for([
  ['german-credit.csv.gz', 1000],
  ['ethereum-accounts.csv', 7873],
  ['rare-intrusions.csv.gz', 13_669],
  ['bank-marketing.csv.gz', 45_211],
])('pq learn takes every row of the public table %s', async ([name, rows], { skip }) => {
  const table = outsideFile(`data/${name}`);
  skip(table === undefined, `${name} is not among the outside files`);
  const { task } = await readTask(table, { without: [], members: 4, liars: 0, rounds: 1 });
  expect(task.members.flat().length + task.heldOut.length).toBe(rows);
});
