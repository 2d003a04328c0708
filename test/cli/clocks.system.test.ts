/** Validator processes whose clocks go wrong, and the way out that docs/operate.md gives. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { jsonFile } from '../records/policy-node.ts';
import { SOON, startMembers } from './members.ts';

const DAY_MS = 86_400_000;
/** A score of -5 approves, and 0 abstains. */
const MODEL = { input: ['score'], weights: [1], bias: 0 };
const WINDOWS = { kind: 'loan', windows: { n_1d: { by: 'customer', over: '1d', value: 'count' } } };
const loan = (key, customer = 'ann', score = -5) => ({ kind: 'loan', key, data: { customer, score } });

test('wrong clocks cost no window, no reasons and no case, and pq clock confirm is the way out', async () => {
  const [common, own] = ['common', 'own'].map((name) => join(temporaryDirectory(), name));
  const setClock = (file, ms) => writeFileSync(file, String(ms));
  setClock(common, 0);
  vi.stubEnv('NODE_OPTIONS', `--import ${new URL('../compatibility/shifted-clock.ts', import.meta.url)}`);
  vi.stubEnv('CLOCK_SHIFT_FILE', common);
  const configOf = (name, folder) =>
    `models: [${join(folder, `${name}.json`)}]\nwindows: [${jsonFile(WINDOWS)}]\nrules: {loan: [{when: n_1d > 5, verdict: veto}]}`;
  const members = await startMembers({ a: MODEL, b: MODEL }, { configOf, genesis: ['--keep-records', '2d'] });
  const { names, pq, apiOf, folder, running } = members;
  const call = (name, method, request) => new HttpNode(apiOf(name)).call(method, request, 30_000);
  const textAt = (name, path) => fetch(apiOf(name) + path).then((answer) => answer.text(), String);
  const allSay = async (path, pattern) => {
    for (const name of names) await expect.poll(() => textAt(name, path), SOON).toMatch(pattern);
  };
  const countAt = async (name) =>
    (await call(name, 'ShowWindows', { kind: 'loan', data: { customer: 'ann' } })).windows[0].value;
  const [a, b] = await Promise.all(names.map(members.client));
  const first = await a.propose(loan('first'));
  const open = await a.propose(loan('unsure', 'bob', 0));

  // The common time server goes wrong under running validators.
  setClock(common, 3 * DAY_MS);
  await allSay('/metrics', /^pq_clock_leap_seconds\S* 259\d{3}/m);
  expect(await a.propose(loan('during the leap'))).toMatchObject({ act: 'YES' });
  setClock(common, 0);
  await allSay('/metrics', /^pq_clock_leap_seconds\S* 0$/m);

  // One validator starts with a clock that is ahead.
  await members.stop('b');
  setClock(own, 3 * DAY_MS);
  vi.stubEnv('CLOCK_SHIFT_FILE', own);
  members.start('b');
  vi.stubEnv('CLOCK_SHIFT_FILE', common);
  await running.get('b').says(/CLOCK_DOWNTIME/);
  setClock(own, 0);
  await allSay('/readyz', /^ok/);
  expect(await countAt('b')).toBe(2);
  expect(await b.propose(loan('after the start'))).toMatchObject({ act: 'YES' });

  // All start with such a clock, so commit time leaps.
  await Promise.all(names.map((name) => members.stop(name)));
  setClock(common, 3 * DAY_MS);
  for (const name of names) members.start(name);
  await allSay('/readyz', /^ok/);
  expect(await call('a', 'Propose', { record: loan('ahead'), wait: '20s' })).toMatchObject({ act: 'YES' });
  const confirm = (name) => pq(`clock confirm --home ${name} --now ${new Date().toISOString()}`);
  expect((await confirm('a')).stderr).toContain('CLOCK_DIFFERS');
  setClock(common, 0);
  await allSay('/readyz', /^COMMIT_TIME_AHEAD: .* until 2/);
  await expect(call('a', 'Propose', { record: loan('refused') })).rejects.toMatchObject({ code: 'CLOCK_SKEW' });
  const codes = ['', '?for=consensus'].map(async (query) => (await fetch(`${apiOf('a')}/readyz${query}`)).status);
  expect(await Promise.all(codes)).toEqual([503, 200]);
  expect(await pq('status --home a')).toMatchObject({ code: 1, stdout: expect.stringContaining('pq clock confirm') });

  for (const name of names) expect(await confirm(name)).toMatchObject({ code: 0 });
  await allSay('/readyz', /^ok/);
  expect(await Promise.all(names.map(countAt))).toEqual([4, 4]);
  writeFileSync(join(folder, 'loans.csv'), 'ref,customer,score\nfifth,ann,-5\n');
  await pq('propose loans.csv --key ref --home a --out out.csv');
  expect(members.table('out.csv')).toMatchObject([{ act: 'YES', verified: 'true' }]);
  await expect(b.propose(loan('sixth'))).resolves.toMatchObject({ act: 'NO', cause: { code: 'VETO' } });
  expect(await b.propose(loan('other', 'eve'))).toMatchObject({ act: 'YES' });
  expect(await call('b', 'Explain', { id: first.id })).toMatchObject({ windows: [{ value: 1 }] });
  for (const member of [a, b]) await member.answerReview(open.id, 'APPROVE');
  await expect.poll(async () => (await a.get({ kind: 'loan', key: 'unsure' })).act, SOON).toBe('YES');

  const change = 'committee propose --home a --stake a=2 --stake b=2';
  const [, line] = (await pq(`${change} --dry-run`)).stdout.split('\n');
  for (const name of names) await addApproval(join(folder, name), line);
  expect(await pq(change)).toMatchObject({ code: 0 });
});
