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
])('pq %s keeps its input', async (line) => {
  const { folder, expectKept } = folderWithFiles();
  expect(await runPq(folder, line)).toMatchObject({ code: 2, stderr: expect.stringContaining('FILE_OUT') });
  expectKept();
});

test('a second rehearsal replaces its earlier output', async () => {
  const { folder } = folderWithFiles();
  writeFileSync(join(folder, 'out.csv'), 'earlier');
  expect(await runPq(folder, 'rehearse past.csv --policy policy --out out.csv')).toMatchObject({ code: 0 });
  expect(readFileSync(join(folder, 'out.csv'), 'utf8')).toMatch(/^line,/);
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
  await runPq(folder, `proof ${id} --votes ${api} --out proof.json`);
  await node.stop();
  await runPq(folder, 'store export --home home --out store.jsonl');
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
