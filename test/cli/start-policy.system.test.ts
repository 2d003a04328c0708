/** A real home runs a folder, changes it, and loses no part of its policy on the way. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { Agent, startNode } from '../../src/index.ts';
import { authority } from '../api/certificates.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { releasedProgram } from '../support/released-program.ts';
import { runPq, SOON } from './members.ts';
import { folderWith } from './plugins/files.ts';
import { PATIENCE, Running } from './running.ts';

const password = 'only for these tests';
const ENVIRONMENT = { PQ_PASSWORD: password };
const LISTED = { lists: { blocked: { file: 'home:blocked.txt', holds: 'ids' } } };
const RULES = { rules: { order: [{ when: 'payee in blocked', verdict: 'veto' }] } };
const PAIR = { approveBelow: 0.3, rejectAbove: 0.6 };

/** The score is 0.18 at a risk of 0.55. */
const modelOf = (more) => ({ kind: 'order', input: ['risk'], weights: [10], bias: -7, ...more });
const policyIn = (name, model, more = {}) => ({
  [`${name}/config.yaml`]: {
    models: ['home:model.json'],
    tests: { order: 'home:tests.csv' },
    ...LISTED,
    ...RULES,
    ...more,
  },
  [`${name}/model.json`]: model,
  [`${name}/blocked.txt`]: 'B-1\n',
  [`${name}/tests.csv`]: 'risk,payee,expect\n0,A,approve\n1,A,stop\n',
});

async function memberWith(files) {
  const textOf = (content) => (typeof content === 'string' ? content : JSON.stringify(content));
  const folder = folderWith({});
  const write = (all) =>
    folderWith(Object.fromEntries(Object.entries(all).map(([name, each]) => [name, textOf(each)])), folder);
  write(files);
  const [port, api] = await freePorts(2);
  const pq = (words) => runPq(folder, words, undefined, ENVIRONMENT);
  await pq(`init --home alice --name alice --address 127.0.0.1:${port}`);
  await pq('genesis create alice/validator.json --chain orders');
  const launch = (flags, program) => {
    const words = `start --home alice --genesis genesis.json --api ${api} ${flags}`.trim().split(' ');
    const node = new Running(words, folder, program, {
      ...ENVIRONMENT,
      PQ_OPEN_API: flags.includes('--api-cert') ? 'false' : 'true',
    });
    onTestFinished(() => node.stop('SIGKILL'));
    return node;
  };
  const start = async (flags = '') => {
    const node = launch(flags);
    await node.says(/"STARTED"/);
    await expect.poll(async () => (await pq('status --home alice')).code, SOON).toBe(0);
    return node;
  };
  const actOn = async (data) => {
    const body = JSON.stringify({ record: { kind: 'order', key: crypto.randomUUID(), data }, wait: '20s' });
    const headers = { 'content-type': 'application/json' };
    const reply = await fetch(`http://127.0.0.1:${api}/pq.v1.Decisions/Propose`, { method: 'POST', headers, body });
    const { act, message } = await reply.json();
    return act ?? message.split(':')[0];
  };
  return { folder, port, pq, write, launch, start, actOn };
}

test('a home runs a tested folder, changes to a retrained one, keeps it, and goes back', PATIENCE, async () => {
  const retrained = modelOf({ bias: -6.9, thresholds: { approveBelow: 0.05, rejectAbove: 0.1 } });
  const { folder, pq, write, start, actOn } = await memberWith({
    ...policyIn('v1', modelOf({ thresholds: PAIR })),
    ...policyIn('new v2', retrained),
    ...policyIn('double', retrained, { thresholds: { order: PAIR } }),
    ...policyIn('swapped', modelOf({ weights: [-10], bias: 3 })),
  });
  const reloadTo = (name, ...more) => pq(['model', 'reload', '--home', 'alice', '--policy', name, ...more]);
  const status = async () => (await pq('status --home alice')).stdout;
  const { policy: id } = JSON.parse((await pq('policy test v1 --json')).stdout);
  const first = `policy ${id.slice(0, 16)}, from the folder ${join(folder, 'v1')}`;
  const doubtful = { risk: 0.55, payee: 'A' };
  const node = await start('--policy v1');
  expect(await status()).toContain(first);
  expect(await actOn(doubtful)).toBe('YES');

  expect(await reloadTo('new v2', '--dry-run')).toMatchObject({ code: 0 });
  expect((await reloadTo('double')).stderr).toContain('POLICY_IGNORED');
  expect((await reloadTo('swapped')).stderr).toContain('TESTS_FAILED');
  expect(await status()).toContain(first);
  expect(await reloadTo('new v2')).toMatchObject({ code: 0 });
  expect(await actOn(doubtful)).toBe('NO');
  expect(await status()).not.toContain('POLICY_CHANGED');
  await node.stop();

  await start('--policy v1');
  expect(await actOn(doubtful)).toBe('NO');
  expect(await reloadTo('v1')).toMatchObject({ code: 0 });
  expect(await status()).toContain(first);
  expect(await actOn(doubtful)).toBe('YES');

  write({ 'v1/blocked.txt': 'B-1\nB-2\n', 'v1/model.json': '{' });
  await expect.poll(status, SOON).toContain('POLICY_CHANGED');
  expect((await pq('model reload --home alice')).stderr).toContain('MODEL_KEPT');
  write({ 'v1/blocked.txt': 'B-2\nB-3\n', 'v1/config.yaml': '{' });
  expect((await pq('model reload --home alice')).stderr).toContain('MODEL_KEPT');
  for (const payee of ['B-1', 'B-2', 'B-3']) expect(await actOn({ risk: 0, payee }), payee).toBe('RECORD_VETOED');
  expect(await actOn({ risk: 0, payee: 'A' })).toBe('YES');
});

test('neither a forgotten flag nor old thresholds pass a start, and the advice of each works', PATIENCE, async () => {
  const { pq, write, launch, start, actOn } = await memberWith({
    'v1/config.yaml': { models: ['home:model.json'], thresholds: { order: PAIR } },
    'v1/model.json': modelOf(),
    'rules.yaml': { rules: { order: [{ when: "payee == 'X'", verdict: 'veto' }] } },
  });
  const adviceOn = async (code) => {
    const refused = launch('');
    expect(await refused.code()).toBe(2);
    expect(refused.output).toContain(code);
    return /--replace-policy \w+/.exec(refused.output.replace(/\s+/g, ' '))[0];
  };
  await (await start('--policy v1 --rules rules.yaml')).stop();
  const withoutRules = await start(await adviceOn('POLICY_PART_GONE'));
  expect(await actOn({ risk: 0, payee: 'X' })).toBe('YES');
  write({ 'v1/model.json': modelOf({ bias: -8 }) });
  expect((await pq('model reload --home alice')).stderr).toContain('THRESHOLDS_STALE');
  await withoutRules.stop();
  await start(await adviceOn('THRESHOLDS_STALE'));
  write({ 'v1/model.json': modelOf() });
  expect(await pq('model reload --home alice')).toMatchObject({ code: 0 });
});

test('a flag of the last release cannot be forgotten at the upgrade', PATIENCE, async ({ skip }) => {
  const { pq, launch, start, actOn } = await memberWith({
    'alice/config.yaml': { models: ['model.json'] },
    'model.json': modelOf(),
    'rules.yaml': { rules: { order: [{ name: 'no-x', when: "payee == 'X'", verdict: 'veto' }] } },
  });
  const old = launch('--rules rules.yaml', releasedProgram(LAST_RELEASE, skip));
  await old.says(/"STARTED"/);
  await old.stop();

  const refused = launch('');
  expect(await refused.code()).toBe(2);
  expect(refused.output).toMatch(/POLICY_PART_GONE/);
  expect(refused.output).toMatch(/the\s+rule\s+for\s+order/);
  const option = /--replace-policy \w+/.exec(refused.output.replace(/\s+/g, ' '))[0];
  expect((await pq('doctor --home alice')).stdout).toContain("'X'");
  expect((await pq(`doctor --home alice ${option}`)).stdout).not.toContain("'X'");

  await start('--rules rules.yaml');
  expect(await actOn({ risk: 0, payee: 'X' })).not.toBe('YES');
  expect(await actOn({ risk: 0, payee: 'A' })).toBe('YES');
});

test("startNode adds its options to the home's rules, and to a folder with its plugin", PATIENCE, async () => {
  const check = "export default ({ agent }) => agent.addCheck('limit', ({ data }) => data.payee !== 'Y', ['order']);";
  const { folder, port, write } = await memberWith({
    ...policyIn('v1', modelOf(), { plugins: ['home:limit.mjs'] }),
    'v1/limit.mjs': check,
  });
  write({ 'alice/config.yaml': { rules: { order: [{ when: "payee == 'X'", verdict: 'veto' }] } } });
  const node = await startNode({
    agent: new Agent(),
    home: join(folder, 'alice'),
    genesis: JSON.parse(readFileSync(join(folder, 'genesis.json'), 'utf8')),
    password,
    listen: `127.0.0.1:${port}`,
    policy: join(folder, 'v1'),
    rules: { order: [{ when: "payee == 'Z'", verdict: 'veto' }] },
    log: () => undefined,
  });
  onTestFinished(() => node.stop());
  await node.ready();
  const actOn = (payee) =>
    node.propose({ kind: 'order', key: payee, data: { risk: 0, payee } }).then(
      ({ act, cause }) => (cause?.code === 'VETO' ? 'VETO' : act),
      ({ code }) => code,
    );
  for (const payee of ['B-1', 'X', 'Z']) expect(await actOn(payee), payee).toBe('VETO');
  expect(await actOn('Y')).toBe('NO');
  expect(await actOn('A')).toBe('YES');
});

test('commands with --home trust the certificate of the home, whatever its names', PATIENCE, async (context) => {
  const { issue } = authority(context);
  const { cert, key } = issue('api', { names: 'DNS:api.example' });
  const { folder, pq, start } = await memberWith(policyIn('v1', modelOf()));
  await start(`--policy v1 --api-cert ${cert} --api-key ${key}`);
  expect(await pq('decisions --home alice')).toMatchObject({ code: 0 });
  // The same authority has signed this one, so only the comparison of the certificates can refuse the server.
  const file = join(folder, 'alice/data/api.json');
  const running = JSON.parse(readFileSync(file, 'utf8'));
  folderWith({ 'alice/data/api.json': JSON.stringify({ ...running, apiCert: issue('other').cert }) }, folder);
  expect((await pq('decisions --home alice')).code).not.toBe(0);
});

test('a folder with other plugins takes effect whole at the next start, also on the way back', PATIENCE, async () => {
  const approve = { otherwise: 'approve' };
  const { pq, start, actOn } = await memberWith({
    'v1/config.yaml': { rules: { order: [{ when: "payee == 'X'", verdict: 'reject' }, approve] } },
    'v2/config.yaml': { plugins: ['home:check.mjs'], rules: { order: [approve] } },
    'v2/check.mjs': "export default ({ agent }) => agent.addCheck('payee', ({ data }) => data.payee < 'X', ['order']);",
  });
  let running = await start('--policy v1');
  for (const [folder, before, after] of [
    ['v2', 'YES', 'NO'],
    ['v1', 'NO', 'YES'],
  ]) {
    expect((await pq(`model reload --policy ${folder} --home alice`)).stderr).toContain('plugins have changed');
    expect(await actOn({ payee: 'X' })).toBe('NO');
    expect(await actOn({ payee: 'Y' })).toBe(before);
    await running.stop();
    running = await start('--policy v1');
    expect(await actOn({ payee: 'X' })).toBe('NO');
    expect(await actOn({ payee: 'Y' })).toBe(after);
  }
});

test('after a changed plugin and list, the steps of the message free a removed entry', PATIENCE, async () => {
  const check = (limit) =>
    `export default ({ agent }) => agent.addCheck('low', ({ data }) => data.risk < ${limit}, ['order']);`;
  const files = { ...policyIn('v1', modelOf(), { plugins: ['home:check.mjs'] }), 'v1/check.mjs': check(2) };
  const { pq, start, actOn, write } = await memberWith({ ...files, 'v1/blocked.txt': 'B-1\nB-2\nB-3\n' });
  const running = await start('--policy v1');
  write({ 'v1/check.mjs': check(3), 'v1/blocked.txt': 'B-1\nB-2\n' });
  expect((await pq('model reload --home alice')).stderr).toMatch(/reload once more after the start/);
  await running.stop();
  await start('--policy v1');
  expect(await pq('model reload --home alice')).toMatchObject({ code: 0 });
  expect(await actOn({ risk: 0, payee: 'B-3' })).toBe('YES');
  expect(await actOn({ risk: 0, payee: 'B-2' })).toBe('RECORD_VETOED');
  expect((await pq('status --home alice')).stdout).not.toContain('TESTS_FAILED');
});

test('the advice of a refused folder names that folder, and so keeps its new entries', PATIENCE, async () => {
  const entries = (count) => Array.from({ length: count }, (_, i) => `S-${i}\n`).join('');
  const rules = [{ when: 'payee in blocked || payee in old', verdict: 'veto' }, { otherwise: 'approve' }];
  const config = { lists: { blocked: 'home:blocked.txt', old: 'home:old.txt' }, rules: { order: rules } };
  const { pq, start, actOn } = await memberWith({
    'v1/config.yaml': config,
    'v1/blocked.txt': 'B-1\n',
    'v1/old.txt': entries(100),
    'v2/config.yaml': config,
    'v2/blocked.txt': 'B-1\nB-2\n',
    'v2/old.txt': entries(3),
  });
  await start('--policy v1');
  const { stderr } = await pq('model reload --home alice --policy v2');
  const [, command, force] = /repeat pq (model reload .*) with (--force \w+)/.exec(stderr.replace(/\s+/g, ' '));
  expect(await pq(`${command} ${force} --home alice`)).toMatchObject({ code: 0 });
  expect(await actOn({ payee: 'B-2' })).toBe('RECORD_VETOED');
  expect(await actOn({ payee: 'S-50' })).toBe('YES');
});
