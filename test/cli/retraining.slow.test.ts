import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openModel } from '../../src/agent/model-file.ts';
import { VERDICT } from '../../src/agent/opinion.ts';
import { verdictBy } from '../../src/agent/thresholds.ts';
import { runPq } from './members.ts';
import { folderWith } from './plugins/files.ts';

const TUTORIAL = join(import.meta.dirname, '../../examples/tutorial');
const SIMPLE = { kind: 'card', input: ['amount'], weights: [0.01], bias: -4 };

function retrained(models) {
  const folder = folderWith({
    'config.yaml': JSON.stringify({ models: models.map((name) => `home:${name}`), tests: { card: 'home:tests.csv' } }),
    'simple.json': JSON.stringify({ ...SIMPLE, thresholds: 'unchosen' }),
  });
  for (const name of ['alice.txt', 'labelled.csv']) copyFileSync(join(TUTORIAL, name), join(folder, name));
  const card = JSON.parse(readFileSync(join(TUTORIAL, 'alice.txt.json'), 'utf8'));
  writeFileSync(join(folder, 'alice.txt.json'), JSON.stringify({ ...card, thresholds: 'unchosen', notes: 'ours' }));
  const [header, ...rows] = readFileSync(join(folder, 'labelled.csv'), 'utf8').trim().split('\n');
  const worst = rows.toSorted((a, b) => Number.parseFloat(b) - Number.parseFloat(a))[0];
  const fields = (line) => line.split(',').slice(0, header.split(',').indexOf('label')).join();
  writeFileSync(join(folder, 'tests.csv'), `${fields(header)},expect\n${fields(worst)},stop\n`);
  return { folder, pq: (words) => runPq(folder, words), read: (name) => JSON.parse(readFileSync(join(folder, name))) };
}

test.each([
  ['alice.txt', 'alice.txt.json'],
  ['simple.json', 'simple.json'],
])('a retrained %s votes only after a rehearsal has saved its thresholds', async (model, card) => {
  const { folder, pq, read } = retrained([model]);
  const before = read(card);
  const { thresholds: unchosen } = await openModel(join(folder, model));
  for (const p of [0, 0.5, 1]) expect(verdictBy(p, unchosen)).toBe(VERDICT.ABSTAIN);
  expect((await pq('policy test .')).stderr).toContain('THRESHOLDS_UNCHOSEN');

  const { code, stdout } = await pq('rehearse labelled.csv --policy . --save --json');
  expect(code).toBe(0);
  const [{ thresholds }] = JSON.parse(stdout).members;
  expect(thresholds.approveBelow).toBeGreaterThan(0);
  expect(read(card)).toEqual({ ...before, thresholds });
  expect(await pq('policy test .')).toMatchObject({ code: 0 });
});

test('the thresholds of a mean are saved into no card', async () => {
  const { pq, read } = retrained(['alice.txt', 'simple.json']);
  expect((await pq('rehearse labelled.csv --policy . --save')).stderr).toContain('USAGE_SAVE');
  expect(read('alice.txt.json').thresholds).toBe('unchosen');
});
