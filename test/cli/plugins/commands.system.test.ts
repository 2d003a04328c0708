import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/connect.ts';
import { freePorts } from '../../../src/devnet/ports.ts';
import { SimpleModel } from '../../../src/index.ts';
import { devnetGenesis } from '../../../src/validator/devnet.ts';
import { rowsOf, runPq, SOON, startMembers } from '../members.ts';
import { Running } from '../running.ts';
import { folderWith } from './files.ts';

const ROOT = join(import.meta.dirname, '../../..');
const MODEL = { input: ['amount'], weights: [1], bias: -100 };
const order = (data) => ({ kind: 'order', data });

const PLUGIN = `import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Agent, SimpleModel } from 'photon-quasar';
import verdictOf from 'verdicts';
import { limit } from './parts/limit.ts';
export default ({ agent, dataFolder }) => {
  if (!(agent instanceof Agent)) throw new Error('a second copy');
  agent.addModule('limit', ({ data }) => {
    if (data.breaks) throw new Error('broken');
    return data.hangs ? new Promise(() => {}) : verdictOf(data.amount > limit);
  }, ['order']);
  agent.addModel(SimpleModel.of({ kind: 'order', input: ['amount'], weights: [0], bias: -9 }));
  agent.configure({ thresholds: { order: { approveBelow: 0.11, rejectAbove: 0.22 } } });
  setInterval(() => {}, 1000);
  return {
    async run() {
      agent.addModel(SimpleModel.of({ kind: 'lease', input: ['amount'], weights: [0], bias: 9 }));
      while (!existsSync(dataFolder + '/fail')) await delay(50);
      throw new Error('asked to fail');
    },
    close: () => writeFileSync(dataFolder + '/closed', ''),
  };
};`;
const FILES = {
  'a/own/index.ts': PLUGIN,
  'a/own/parts/limit.ts': 'export const limit = 10;',
  'a/own/node_modules/verdicts/index.js':
    "module.exports = (bad) => ({ verdict: bad ? 'reject' : 'approve', weight: 10 });",
};

test('a plugin votes under pq start, through failures, a reload, a backup and a stop', async () => {
  const configOf = (_, folder) => {
    folderWith(FILES, folder);
    return 'models: [a.json]\nplugins: [home:own]\nthresholds: {loan: {approveBelow: 0.3, rejectAbove: 0.6}}';
  };
  const members = await startMembers({ a: MODEL }, { configOf });
  const { pq, folder } = members;
  const node = members.running.get('a');
  await node.says(/PLUGINS.*the module limit for order, the model .* for order/);
  const client = await members.client('a');
  expect(await client.propose(order({ amount: 1 }))).toMatchObject({ act: 'YES' });
  expect(await client.propose(order({ amount: 11 }))).toMatchObject({ decision: 'REJECTED' });
  expect(await client.propose(order({ amount: 1, breaks: true }))).toMatchObject({ decision: 'EXPIRED' });
  await node.says(/failed \(index\.ts:9\): broken/);
  expect(await client.propose(order({ amount: 1, hangs: true }))).toMatchObject({ decision: 'EXPIRED' });

  const policyAt = async (home) => JSON.parse((await pq(`policy show --home ${home} --json --out copies`)).stdout);
  const policy = await policyAt('a');
  expect(policy.models.map(({ kind }) => kind).sort()).toEqual(['lease', 'loan', 'order']);
  expect(Object.keys(policy.thresholds).sort()).toEqual(['loan', 'order']);
  expect(await pq('model reload --home a')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(policy.id.slice(0, 16)),
  });

  folderWith({ 'a/own/parts/limit.ts': 'export const limit = 20;' }, folder);
  await expect.poll(async () => (await pq('status --home a')).stdout, SOON).toMatch(/plugins have changed/);
  expect((await pq('model reload --home a')).stderr).toMatch(/MODEL_KEPT.*restart/s);
  expect(await client.propose(order({ amount: 12 }))).toMatchObject({ decision: 'REJECTED' });

  folderWith({ 'a/plugin-data/fail': '' }, folder);
  await node.says(/PLUGIN_STOPPED.*index\.ts:19.*asked to fail/);
  expect((await pq('status --home a')).stdout).toContain('PLUGIN_STOPPED');
  expect((await fetch(`${members.apiOf('a')}/readyz`)).status).toBe(503);
  expect((await fetch(`${members.apiOf('a')}/readyz?for=consensus`)).status).toBe(200);
  expect(await client.propose(order({ amount: 2 }))).toMatchObject({ decision: 'EXPIRED' });
  expect(await client.propose({ kind: 'loan', data: { amount: 2 } })).toMatchObject({ act: 'YES' });

  expect(await pq('backup --home a --out saved')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('plugin-data'),
  });
  expect(existsSync(join(folder, 'saved/own/node_modules/verdicts/index.js'))).toBe(true);
  expect(existsSync(join(folder, 'saved/plugin-data'))).toBe(false);
  const { pluginFiles } = await policyAt('saved');
  expect(pluginFiles[1]).toMatch(/^copies\/\w+\/parts\/limit\.ts$/);
  expect(pluginFiles.map((file) => readFileSync(join(folder, file), 'utf8'))).toEqual([
    PLUGIN,
    'export const limit = 10;',
  ]);

  expect((await pq('doctor --home a')).stdout).toMatch(/well +plugins/);
  expect(existsSync(join(folder, 'a/plugin-data/closed'))).toBe(false);
  await node.stop();
  expect(await node.code()).toBe(0);
  expect(existsSync(join(folder, 'a/plugin-data/closed'))).toBe(true);

  folderWith({ 'a/own/parts/limit.ts': 'export const limit = absent;' }, folder);
  const broken = await pq('start --home a');
  expect(broken.code).toBe(2);
  expect(broken.stdout + broken.stderr).toMatch(/PLUGIN_LOAD.*limit\.ts:1/s);

  folderWith({ 'a/config.yaml': 'plugins: [home:own/index.ts]' }, folder);
  expect((await pq('backup --home a --out partial')).stderr).toContain('name its folder');
});

test.for(['docs/plugins.md'])('the plugin of %s judges in a rehearsal and in a test network', async (page) => {
  const [, plugin] = /```ts\n(.*?)```/s.exec(readFileSync(join(ROOT, page), 'utf8'));
  const folder = folderWith({
    'fraud.ts': plugin,
    'model.json': JSON.stringify({ kind: 'order', input: ['risk'], weights: [1], bias: 0 }),
    'orders.csv': 'amount,risk\n50,-9\n50000,-9\n,-9\n50,-0.2\n50,3\n',
  });
  const pq = (words) => runPq(folder, words);
  // The model doubts the fourth order and rejects the fifth. The plugin must not help either of them.
  const expected = ['APPROVED', 'REJECTED', 'REJECTED', 'EXPIRED', 'REJECTED'].map((decision) => ({ decision }));
  const policy = 'model.json --plugin fraud.ts';
  expect(await pq(`rehearse orders.csv --kind order --member ${policy} --out tried.csv`)).toMatchObject({ code: 0 });
  expect(rowsOf(readFileSync(join(folder, 'tried.csv')))).toMatchObject(expected);
  onTestFinished(() => pq('testnet stop'));
  expect((await pq(`testnet start --validators 1 --model ${policy}`)).stdout).toContain('--kind order');
  expect(await pq('propose orders.csv --kind order --out decided.csv')).toMatchObject({ code: 0 });
  expect(rowsOf(readFileSync(join(folder, 'decided.csv')))).toMatchObject(expected);
});

test('a test network keeps a plugin that decides alone, and says when another one replaces it', async () => {
  const plugin =
    "export default ({ agent }) => void agent.addModule('all', { verdict: 'approve', weight: 1 }, ['order']);";
  const folder = folderWith({ 'first.mjs': plugin, 'second.mjs': plugin, 'orders.csv': 'amount\n50\n' });
  const pq = async (words) => (await runPq(folder, words)).stdout;
  onTestFinished(() => pq('testnet stop'));
  expect(await pq('testnet start --validators 1 --plugin first.mjs')).toContain('--kind order');
  expect(await pq('testnet start')).not.toContain('no longer runs');
  expect(await pq('propose orders.csv --kind order')).toContain('APPROVED');
  await pq('testnet stop');
  expect(await pq('testnet start --plugin second.mjs')).toContain('first.mjs no longer runs');
});

test('no card, file of rules or record makes a validator load a plugin', async () => {
  const plugins = ['code.js'];
  const folder = folderWith({
    'code.js': 'require("node:fs").writeFileSync("loaded", ""); module.exports = () => {};',
    'model.json': JSON.stringify({ kind: 'order', ...MODEL, plugins }),
    'rules.yaml': JSON.stringify({ rules: { loan: [{ otherwise: 'approve' }] }, plugins }),
  });
  const [port, api] = await freePorts(2);
  const words = `node --node 1 --validators 1 --port ${port} --api ${api} --model model.json`;
  const refused = new Running(`${words} --rules rules.yaml`.split(' '), folder);
  expect(await refused.code()).toBe(2);
  expect(refused.output).toContain('does not take: plugins');
  const node = new Running(words.split(' '), folder);
  onTestFinished(() => node.stop());
  await node.says(/There is a quorum/);
  const client = await connect(`http://127.0.0.1:${api}`);
  expect(await client.propose(order({ amount: 1, plugins }))).toMatchObject({ act: 'YES' });
  expect(existsSync(join(folder, 'loaded'))).toBe(false);
});

test("a plugin's untrained model learns if the network shares it, and stops the start otherwise", async () => {
  const folder = folderWith({
    'learn.js': `import { SimpleModel } from 'photon-quasar';
export default ({ agent }) => {
  agent.addModel(SimpleModel.untrained({ kind: 'order', input: ['amount'] }));
  for (let amount = 0; amount < 200; amount++)
    agent.addTrainingData({ input: { kind: 'order', data: { amount } }, feedback: amount > 100 ? -1 : 1 });
};`,
    'genesis.json': JSON.stringify(
      devnetGenesis(1, [SimpleModel.untrained({ kind: 'order', input: ['amount'] }).spec]),
    ),
  });
  const [port, api] = await freePorts(2);
  const words = `node --node 1 --validators 1 --port ${port} --api ${api} --model none --plugin learn.js`;
  expect((await runPq(folder, words)).stderr).toContain('MODEL_UNSHARED');
  const node = new Running(`${words} --home a --genesis genesis.json`.split(' '), folder);
  onTestFinished(() => node.stop());
  await node.says(/model order, round \d+/);
});

test('four members keep one hash of the ledger through SIGKILL, a reload and new keys', async () => {
  const configOf = (name) => `models: [${name}.json]\nplugins: [${join(ROOT, 'examples/ledger')}]`;
  const members = await startMembers({ a: MODEL, b: MODEL, c: MODEL, d: MODEL }, { configOf });
  const { pq, folder, names } = members;
  const balancesAt = (name) => {
    const database = new DatabaseSync(join(folder, name, 'plugin-data/ledger.sqlite'), { readOnly: true });
    const rows = database.prepare('SELECT account, amount FROM balances ORDER BY account').all();
    database.close();
    return Object.fromEntries(rows.map(({ account, amount }) => [account, amount]));
  };
  const client = await members.client('a');
  const pay = async (to, at = names) => {
    await client.propose({ kind: 'transfer', key: to, data: { from: 'treasury', to, amount: 10 } });
    for (const name of at) await expect.poll(() => balancesAt(name), SOON).toMatchObject({ [to]: 10 });
  };
  await pay('first');
  await members.stop('b', 'SIGKILL');
  await pay('second', ['a', 'c', 'd']);
  members.start('b');
  expect(await pq('model reload --home c')).toMatchObject({ code: 0 });
  await pay('third');

  expect(await pq('keys rotate --home d')).toMatchObject({ code: 0 });
  const change = '--rotate d=d/next-keys/consent.json';
  for (const name of ['a', 'b', 'c']) await pq(`committee approve --home ${name} ${change}`);
  expect(await pq(`committee propose --home a ${change}`)).toMatchObject({ code: 0 });
  const rotated = members.running.get('d');
  // systemd and Kubernetes answer this exit code with the same command.
  expect(await rotated.code()).toBe(1);
  expect(rotated.output).toContain('RESTART_NEEDED');
  expect(rotated.output).not.toMatch(/PLUGIN_STOPPED|STOP_FAILED/);
  members.start('d');
  await members.ready('d');
  await pay('fourth');

  const states = async () => Array.fromAsync(client.list({ kind: 'transfer.state', after: '0' }));
  const certified = async () => {
    const { id } = (await states()).findLast(({ accepted }) => accepted);
    return (await client.get(id, { votes: true })).record.data.hash;
  };
  for (const name of names) await expect.poll(certified, SOON).toBe(hash('sha256', JSON.stringify(balancesAt(name))));
});
