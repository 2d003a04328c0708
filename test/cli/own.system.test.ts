import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { addressFile } from '../../src/cli/operator/running.ts';
import { configTemplate } from '../../src/cli/operator/settings.ts';
import { approvalLine, approvals } from '../../src/validator/approvals.ts';
import { givenSettings } from '../../src/validator/given-settings.ts';
import { LISTED_SETTINGS, parseSettings } from '../../src/validator/settings.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { mainFile } from './program.ts';
import { Running } from './running.ts';

const codeOf = (run: () => unknown): unknown => {
  try {
    run();
  } catch (error) {
    return (error as { code?: unknown }).code;
  }
  return undefined;
};

function homeWith(config: string): string {
  const home = temporaryDirectory();
  writeFileSync(join(home, 'config.yaml'), config);
  return home;
}

test('an option counts before a variable, and a variable before config.yaml', () => {
  const home = homeWith('api: 1001\nsigner: wasm\nmodels: [a.onnx, b.json]\nlisten: 0.0.0.0:1\n');
  const environment = { PQ_API: '1002', PQ_LISTEN: '0.0.0.0:2', PQ_PEERS: 'a.example:1,b.example:2' };
  const given = givenSettings(home, { listen: ['0.0.0.0:3'] }, environment);
  expect(parseSettings(given)).toEqual({
    listen: '0.0.0.0:3',
    api: { port: 1002 },
    signer: 'wasm',
    models: ['a.onnx', 'b.json'],
    peers: ['a.example:1', 'b.example:2'],
  });
  const sources = Object.fromEntries(given.map(({ name, source }) => [name, source]));
  expect(sources).toMatchObject({ listen: '--listen', api: 'PQ_API', signer: join(home, 'config.yaml') });
});

test('a mistake in config.yaml is refused with the place and the remedy', () => {
  const check = (config: string) => parseSettings(givenSettings(homeWith(config), {}, {}));
  expect(codeOf(() => check('api: ['))).toBe('CONFIG_FILE');
  expect(() => check('api: 1\napi: 2')).toThrow(/The name api is there twice/);
  expect(codeOf(() => check('- api'))).toBe('CONFIG_FILE');
  expect(codeOf(() => check('models: *.onnx'))).toBe('CONFIG_FILE');
  expect(() => check('api_token_file: x')).toThrow(/write apiTokenFile/);
  expect(() => check('colour: red')).toThrow(/it takes listen/);
  expect(codeOf(() => check('api: [1, 2]'))).toBe('CONFIG_VALUE');
  expect(codeOf(() => check('listen: 5001'))).toBe('CONFIG_VALUE');
  expect(codeOf(() => check('signer: gpg'))).toBe('CONFIG_VALUE');
});

test('the template of config.yaml explains every setting, and each of its examples is valid', () => {
  const template = configTemplate();
  expect(parseSettings(givenSettings(homeWith(template), {}, {}))).toEqual({});
  const uncommented = template.replace(/^# (\w+: )/gm, '$1');
  expect(Object.keys(parseSettings(givenSettings(homeWith(uncommented), {}, {})))).toEqual(LISTED_SETTINGS);
});

test('a validator approves the changes of the committee that its operator has written down, and no other', async () => {
  const home = temporaryDirectory();
  const data = { description: 'ends epoch 0', parameter: 'committee', value: 'dave leaves' };
  const judge = () => approvals(home, () => {}).isApproved({ kind: 'protocol/upgrade', data, text: '' });
  expect(await judge()).toBe(false);
  writeFileSync(join(home, 'approvals.txt'), `${approvalLine({ ...data, description: 'ends epoch 1' })}\n`);
  expect(await judge()).toBe(false);
  writeFileSync(join(home, 'approvals.txt'), `${approvalLine(data)}\n`);
  expect(await judge()).toBe(true);
});

test('init, genesis, start and status make a network that decides on a record, and learns', async () => {
  const folder = temporaryDirectory();
  const env = { ...process.env, PQ_PASSWORD: 'correct horse', NO_COLOR: '1' };
  const pq = async (...args: string[]) => {
    const run = promisify(execFile)(process.execPath, [mainFile(), ...args], { cwd: folder, env });
    return run.catch((error: { stdout: string; stderr: string; code: number }) => error);
  };
  await pq('init', '--home', 'alice', '--name', 'alice', '--address', '127.0.0.1:21977');
  expect(await pq('init', '--home', 'alice', '--name', 'alice', '--address', 'localhost:1')).toMatchObject({ code: 2 });
  const model = { kind: 'loan', input: ['amount'], weights: [1], bias: -100 };
  writeFileSync(join(folder, 'loan.json'), JSON.stringify(model));
  const create = ['genesis', 'create', 'alice/validator.json', '--chain', 'loans', '--shared-model'];
  expect(await pq(...create, 'loan.json')).toMatchObject({ code: 2, stderr: expect.stringContaining('MODEL_SHARED') });
  const features = { type: 'bins', fields: [{ name: 'amount', edges: [0, 10, 100] }] };
  const shared = { name: 'loans', kind: 'loan', features, intervalMs: 100, ratePerMille: 1000, rejectPercent: 50 };
  const thresholds = { approveBelow: 0.01, rejectAbove: 0.2 };
  writeFileSync(join(folder, 'learned.json'), JSON.stringify({ ...shared, thresholds }));
  const { stdout } = await pq(...create, 'learned.json');
  expect(stdout).toMatch(/^Chain [0-9a-f]{64} {2}\(loans\)/);
  expect(stdout).toContain('\n  thresholds: {"loan": {approveBelow: 0.01, rejectAbove: 0.2}}\n');
  expect(readFileSync(join(folder, 'genesis.json'), 'utf8')).not.toContain('approveBelow');
  const summary = JSON.parse((await pq('genesis', 'show', 'genesis.json', '--json')).stdout);
  expect(summary).toMatchObject({ chainName: 'loans', quorum: 1, sharedModels: ['loans'] });
  expect((await pq('start', '--home', 'alice')).stderr).toContain('GENESIS_MISSING');
  expect((await pq('status', '--home', 'alice')).stderr).toContain('NODE_NOT_RUNNING');
  writeFileSync(join(folder, 'labels.csv'), 'amount,label\n5,0\n500,1\n');
  writeFileSync(join(folder, 'alice/config.yaml'), 'models: [loan.json]\napi: 21978\nlearn: labels.csv\n');
  expect(await pq('doctor', '--home', 'alice')).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^wrong {2}genesis document: .*pq start --home alice --genesis FILE$/m),
  });
  process.env.PQ_PASSWORD = 'correct horse';
  const node = new Running(['start', '--home', 'alice', '--genesis', 'genesis.json'], folder);
  try {
    await node.says(/"code":"STARTED"/);
    await node.says(/"code":"LEARNING","message":"it learns from 2 labelled records/);
    // A second start is refused, and does not disturb the first.
    const twice = await pq('start', '--home', 'alice', '--api', '21979');
    expect(twice).toMatchObject({ code: 2, stderr: expect.stringContaining('STORE_LOCKED') });
    const healthy = await pq('doctor', '--home', 'alice', '--signer', 'wasm');
    // A warning does not change the exit code.
    expect(healthy).not.toHaveProperty('code');
    expect(healthy.stdout).toContain('warn   signer: ');
    expect((await pq('status', '--home', 'alice')).stdout).toMatch(/^alice: ready\n/);
    expect(healthy.stdout).toContain('well   model loan.json\n');
    writeFileSync(join(folder, 'loan.json'), '{}');
    expect(await pq('doctor', '--home', 'alice')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('wrong  model loan.json: '),
    });
    const body = JSON.stringify({ record: { kind: 'loan', data: { amount: 5 } }, wait: '20s' });
    const token = (await pq('clients', 'add', 'shop', '--role', 'propose', '--home', 'alice')).stdout.trim();
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` };
    const answer = await fetch('http://127.0.0.1:21978/pq.v1.Decisions/Propose', { method: 'POST', headers, body });
    expect(await answer.json()).toMatchObject({ state: 'FINAL', accepted: true });
  } finally {
    await node.stop('SIGINT');
    delete process.env.PQ_PASSWORD;
  }
  expect(node.child.exitCode).toBe(0);
  for (const line of node.output.trim().split('\n')) expect(JSON.parse(line)).toHaveProperty('level');
  expect(readFileSync(join(folder, 'alice/validator.json'), 'utf8')).not.toContain('seed');
  // The name of a later segment is enough to show that an earlier one is lost.
  writeFileSync(join(folder, 'alice/data/archive/000000010001-15000-0-1.segment'), '');
  const backup = await pq('backup', '--home', 'alice', '--out', 'copy');
  expect(backup.stderr).toMatch(/^The backup lacks the decisions of commits \d+ to 10000/);
  const examined = await pq('doctor', '--home', 'alice').catch((failed) => failed);
  expect(examined.stdout).toMatch(/warn +archive: the archive lacks the decisions of commits \d+ to 10000.*give-up/);
});

test('pq status says that a validator is still starting, and after its kill that none runs', async () => {
  const folder = temporaryDirectory();
  const env = { ...process.env, PQ_PASSWORD: 'correct horse', NO_COLOR: '1' };
  const pq = (...args) =>
    promisify(execFile)(process.execPath, [mainFile(), ...args], { cwd: folder, env }).catch((error) => error);
  await pq('init', '--home', 'bob', '--name', 'bob', '--address', '127.0.0.1:21976');
  await pq('genesis', 'create', 'bob/validator.json', '--chain', 'loans');
  writeFileSync(join(folder, 'slow.mjs'), 'await new Promise((resolve) => setTimeout(resolve, 600_000));');
  writeFileSync(join(folder, 'bob/config.yaml'), `plugins: [${join(folder, 'slow.mjs')}]`);
  const args = [mainFile(), 'start', '--home', 'bob', '--genesis', 'genesis.json'];
  const validator = spawn(process.execPath, args, { cwd: folder, env, stdio: 'ignore' });
  const exited = once(validator, 'exit');
  const status = () => pq('status', '--home', 'bob');
  try {
    const starting = { code: 2, stderr: expect.stringContaining('is still starting') };
    await expect.poll(status, { timeout: 60_000 }).toMatchObject(starting);
    writeFileSync(addressFile(join(folder, 'bob')), '127.0.0.1:21976');
    expect(await pq('model', 'reload', '--home', 'bob')).toMatchObject(starting);
    rmSync(addressFile(join(folder, 'bob')));
  } finally {
    validator.kill('SIGKILL');
    await exited;
  }
  expect((await status()).stderr).toContain('start it with pq start');
});
