import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { rowsOf, SOON, startMembers } from '../members.ts';
import { folderWith } from './files.ts';

const MILD = { input: ['amount'], weights: [0], bias: -9 };
const loan = (data) => ({ kind: 'loan', data });

const PLUGIN = `export default ({ agent }) => {
  agent.addCheck('limit', ({ data }) => (data.breaks === 'check' ? null : data.amount <= 1000 || 'Too large.'), ['loan']);
  agent.addModule('list', ({ data }) => (data.breaks === 'module' ? null : { verdict: 'abstain', weight: 1 }), ['loan']);
};`;

test('a check is named in reasons and metrics, and a slow model settles no case on which own code has failed', async () => {
  const configOf = (_, folder) => {
    folderWith({ 'own.ts': PLUGIN, 'slow.json': JSON.stringify({ kind: 'loan', ...MILD }) }, folder);
    return 'models: [a.json]\nplugins: [own.ts]';
  };
  const members = await startMembers({ a: { ...MILD, bias: 0 } }, { configOf, review: '{models: [slow.json]}' });
  const client = await members.client('a');
  const failed = await Promise.all(['check', 'module'].map((breaks) => client.propose(loan({ amount: 1, breaks }))));
  const doubtful = { ...loan({ amount: 1 }), key: 'doubtful' };
  await expect.poll(async () => (await client.propose(doubtful)).act, SOON).toBe('YES');
  for (const { id } of failed)
    expect(await client.get(id)).toMatchObject({ act: 'NOT_YET', review: { state: 'OPEN' } });

  folderWith({ 'rows.csv': 'amount\n5000\n' }, members.folder);
  await members.pq('propose rows.csv --kind loan --no-key --home a --reasons --out out.csv');
  const [row] = rowsOf(readFileSync(join(members.folder, 'out.csv')));
  expect(row).toMatchObject({ decision: 'REJECTED', reason1: 'Too large.' });
  const rejected = await members.pq(`explain ${row.id} --home a`);
  expect(rejected.stdout).toMatch(/^REJECT: The check "limit" objects/m);
  expect(rejected.stdout).toContain('check limit: REJECT: Too large.');
  const passed = await members.pq(`explain ${failed[1].id} --home a`);
  expect(passed.stdout).not.toContain('objects');
  for (const { stdout } of [rejected, passed]) expect(stdout).toMatch(/^Policy .*\), 1 check\.$/m);
  const metrics = await (await fetch(`${members.apiOf('a')}/metrics`)).text();
  expect(metrics).toMatch(/rules_fired_total{rule="limit".*} 1/);
  expect(metrics).toMatch(/rules_failed_total{rule="limit".*} 1/);
});

test('a member whose check is outvoted logs its name, and advises no veto', async () => {
  const configOf = (name, folder) => {
    folderWith({ 'own.ts': PLUGIN }, folder);
    return `models: [${name}.json]\nplugins: [${name === 'a' ? 'own.ts' : ''}]`;
  };
  const members = await startMembers({ a: MILD, b: MILD, c: MILD, d: MILD }, { configOf });
  expect(await (await members.client('a')).propose(loan({ amount: 5000 }))).toMatchObject({ act: 'YES' });
  await members.running.get('a').says(/RULE_OUTVOTED.*checks have rejected it: limit\. A check is only one vote/);
});
