import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { replaceFile } from '../../src/disk/replace-file.ts';
import { Agent, startNode } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { runPq } from './members.ts';

const FILES = {
  'past.csv': `amount,label\n${Array.from({ length: 200 }, (_, i) => `${10 * i},${Number(i > 100)}\n`).join('')}`,
  'policy/config.yaml': `# Ours
lists: {blocked: {file: home:blocked.csv, holds: ids}}
models: [home:model.json]
rules: {pay: [{when: amount > 1000, verdict: reject}]}
`,
  'policy/blocked.csv': 'account\nT-1\n',
  'policy/model.json': '{"kind": "pay", "input": ["amount"], "weights": [0.01], "bias": -10}',
  'rules.yaml': 'rules: {pay: [{otherwise: approve}]}',
  'genesis.json': '{}',
  'history.csv': 'ref,amount\nH-1,5\n',
  'keystore.json': '{\n  "version": 5\n}',
  'logo.svg': '<svg xmlns="http://www.w3.org/2000/svg"></svg>',
};
const PASSWORD = { PQ_PASSWORD: 'correct horse' };
const modeOf = (...path) => statSync(join(...path)).mode & 0o777;

function folderWithFiles() {
  const folder = temporaryDirectory();
  for (const [name, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  symlinkSync('past.csv', join(folder, 'link.csv'));
  const texts = () => Object.keys(FILES).map((name) => readFileSync(join(folder, name), 'utf8'));
  return { folder, expectKept: () => expect(texts()).toEqual(Object.values(FILES)) };
}

test.each([
  'rehearse past.csv --policy policy --out past.csv',
  'rehearse past.csv --policy policy --json link.csv',
  'rehearse past.csv --policy policy --svg policy/config.yaml',
  'rehearse past.csv --policy policy --out policy/blocked.csv',
  'rehearse past.csv --member policy/model.json --json policy/model.json',
  'rehearse past.csv --rules rules.yaml --out rules.yaml',
  'learn past.csv --svg ./past.csv',
  'learn past.csv --rules policy/config.yaml --json policy/blocked.csv',
  'committee chain --endpoint 127.0.0.1:1 --genesis genesis.json --out genesis.json',
  'checkpoint --home policy --out policy/config.yaml',
  'rehearse past.csv --policy policy --out history.csv',
  'rehearse past.csv --policy policy --json keystore.json',
  'rehearse past.csv --policy policy --svg logo.svg',
  'learn past.csv --out policy/model.json',
  'proof --since 1d --home policy --out history.csv',
  'store export --home policy --out keystore.json',
  'sim --json keystore.json',
  'bench wasm --markdown history.csv',
])('pq %s keeps a file of another format', async (line) => {
  const { folder, expectKept } = folderWithFiles();
  expect(await runPq(folder, line)).toMatchObject({ code: 2, stderr: expect.stringContaining('FILE_OUT') });
  expectKept();
});

test.for([
  'rehearse past.csv --policy policy --out out.csv --json out.json --svg out.svg',
  'rehearse history.csv --policy policy --out out.csv --json out.json',
  'learn past.csv --members 1 --rounds 2 --out out.json --json report.json --svg out.svg',
  'policy diff policy policy past.csv --out out.csv --json out.json',
  'sim --scenario calm --seed 1 --json out.json',
  'bench wasm --quick --filter shake256 --json out.json --markdown out.md',
])('pq %s replaces its own earlier output', async (line) => {
  const { folder } = folderWithFiles();
  for (const _ of ['first', 'second']) {
    const { code, stderr } = await runPq(folder, line);
    expect(code, stderr).toBe(0);
  }
});

test('pq init keeps the config.yaml of its folder, and only sets the signer in it', async () => {
  const init = (folder, more = '') =>
    runPq(folder, `init --home policy --name a --address 127.0.0.1:1${more}`, undefined, PASSWORD);
  const { folder, expectKept } = folderWithFiles();
  expect(await init(folder)).toMatchObject({ code: 0 });
  expectKept();

  const other = folderWithFiles().folder;
  const config = join(other, 'policy/config.yaml');
  writeFileSync(config, 'rules: {pay: [');
  expect(await init(other, ' --signer wasm')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('CONFIG_FILE'),
  });
  expect(existsSync(join(other, 'policy/keystore.json'))).toBe(false);
  writeFileSync(config, FILES['policy/config.yaml']);
  expect(await init(other, ' --signer wasm')).toMatchObject({ code: 0 });
  expect(readFileSync(config, 'utf8')).toMatch(/^# Ours.*amount > 1000.*signer: wasm/s);
});

test('only its owner can read a new file with records', async () => {
  const { folder } = folderWithFiles();
  const rules = { pay: [{ otherwise: 'approve' }] };
  const node = await startNode({ agent: new Agent(), home: join(folder, 'home'), api: 0, rules, log() {} });
  onTestFinished(() => node.stop());
  writeFileSync(join(folder, 'today.csv'), 'ref,amount\nP-1,5\n');
  mkdirSync(join(folder, 'next'));
  writeFileSync(join(folder, 'next/config.yaml'), 'rules: {pay: [{otherwise: approve}]}');
  const api = `--api ${node.api}`;
  await runPq(folder, `propose today.csv --kind pay --key ref ${api} --genesis home/genesis.json --proofs proofs`);
  const { id } = await node.get({ kind: 'pay', key: 'P-1' });
  const twice = async (line) => {
    for (const _ of ['first', 'second']) expect((await runPq(folder, line)).stderr).not.toContain('FILE_OUT');
  };
  await twice(`proof ${id} --votes ${api} --out proof.json`);
  await twice(`proof --since 1d ${api} --out period.jsonl`);
  await twice('verify period.jsonl --genesis home/genesis.json --out period.csv');
  await twice(`decision ${id} ${api} --genesis home/genesis.json --proof proof.bin`);
  await node.stop();
  await twice('store export --home home --out store.jsonl');
  await twice('store export --home home --archive --out archive.jsonl');
  writeFileSync(join(folder, 'policy/config.yaml'), 'rules: {pay: [{otherwise: reject}]}');
  const diff = await runPq(folder, 'policy diff policy next past.csv --out changes.csv');
  expect(diff.code, diff.stderr).toBeLessThan(2);
  for (const file of [`proofs/${id}.json`, 'proof.json', 'store.jsonl', 'changes.csv'])
    expect(modeOf(folder, file), file).toBe(0o600);

  chmodSync(join(folder, 'proof.json'), 0o640);
  replaceFile(join(folder, 'proof.json'), '{}', { isPrivate: true });
  expect(modeOf(folder, 'proof.json')).toBe(0o640);
});

test('a new client that may propose sees only its own records, and other clients see all', async () => {
  const { folder } = folderWithFiles();
  const roles = { shop: 'propose,read', desk: 'propose,read --scope all', auditor: 'read' };
  for (const [name, role] of Object.entries(roles)) await runPq(folder, `clients add ${name} --home . --role ${role}`);
  const clients = JSON.parse((await runPq(folder, 'clients list --home . --json')).stdout);
  const scopes = Object.fromEntries(clients.map(({ name, scope }) => [name, scope]));
  expect(scopes).toEqual({ shop: 'own', desk: 'all', auditor: 'all' });
});
