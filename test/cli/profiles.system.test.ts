/** A validator with a certificate of its own making, its clients' profiles, and its return from a backup. */
import { X509Certificate } from 'node:crypto';
import { cpSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { connect } from '../../src/index.ts';
import { authority } from '../api/certificates.ts';
import { rowsOf, runProcess } from './members.ts';
import { folderWith } from './plugins/files.ts';
import { Running } from './running.ts';

const POLICY = {
  'config.yaml': JSON.stringify({
    models: ['home:m.json'],
    lists: { blocked: { file: 'home:blocked.txt', holds: 'ids' } },
    rules: { loan: [{ when: 'card in blocked', verdict: 'veto' }] },
  }),
  'm.json': JSON.stringify({ kind: 'loan', input: ['amount'], weights: [0.01], bias: -9 }),
  'blocked.txt': 'C-9\n',
  'history.csv': 'not a part of the policy',
};
const loan = (card = 'C-1') => ({ kind: 'loan', data: { amount: 5, card } });
const OK = { code: 0 };

/** `flagsOf` gives the options of `pq init` and of the first start, from the port of the API. */
async function lone(flagsOf = (port) => ({ init: `--api 127.0.0.1:${port}`, start: '' })) {
  const folder = folderWith({ 'loans.csv': 'ref,amount,card\nL-1,5,C-1\n' });
  folderWith(POLICY, join(folder, 'v1'));
  vi.stubEnv('PQ_PASSWORD', 'correct horse');
  onTestFinished(() => void vi.unstubAllEnvs());
  const [listen, port] = await freePorts(2);
  const flags = flagsOf(port);
  const pq = (words, variables = {}) => runProcess(folder, words.trim(), undefined, variables);
  const start = async (home, words = '') => {
    const node = new Running(`start --home ${home} ${words}`.trim().split(' '), folder);
    onTestFinished(() => node.stop('SIGKILL'));
    await vi.waitFor(() => expect(node.output).toContain('STARTED'), { timeout: 120_000, interval: 200 });
    return node;
  };
  expect(await pq(`init --home a --name a --address 127.0.0.1:${listen} ${flags.init}`)).toMatchObject(OK);
  await pq('genesis create a/validator.json --chain loans');
  expect((await pq('clients add early --out early.json --home a')).stderr).toContain('start its validator first');
  const waiting = pq('status --wait', { PQ_HOME: 'a' });
  const node = await start('a', `--genesis genesis.json --policy v1 ${flags.start}`);
  expect(await waiting).toMatchObject({ code: 0, stdout: expect.stringMatching(/^a: ready/) });
  const at = (name) => join(folder, name);
  return { at, pq, start, node, port, read: (name) => readFileSync(at(name), 'utf8') };
}

test('a profile gives verified answers, trusts no other certificate, and outlasts a renewal', async () => {
  const { at, pq, read } = await lone();
  expect(await pq('clients add shop --out shop.json --home a')).toMatchObject({ code: 0, stdout: '' });
  expect(statSync(at('shop.json')).mode & 0o777).toBe(0o600);
  expect(read('shop.json')).not.toContain('PRIVATE KEY');
  expect(await pq('clients add other --out loans.csv --home a')).toMatchObject({ code: 2 });
  expect(JSON.parse((await pq('clients list --json --home a')).stdout)).toMatchObject([{ roles: ['propose', 'read'] }]);

  const proposed = await pq('propose loans.csv --key ref --proofs proofs --profile shop.json', { PQ_HOME: 'gone' });
  expect(proposed.stderr).toContain('1 proof verified');
  const [{ id, act }] = rowsOf(proposed.stdout);
  expect(act).toBe('YES');
  expect(await pq('verify proofs --profile shop.json')).toMatchObject(OK);
  expect(JSON.parse((await pq(`decision ${id} --json --profile shop.json`)).stdout)).toMatchObject({ verified: true });
  expect(rowsOf((await pq('decisions --profile shop.json')).stdout)).toMatchObject([{ id }]);

  const before = new X509Certificate(read('a/api-tls/api.crt'));
  expect((await pq('keys certificate --home a')).stdout).toContain('takes it by itself');
  expect(new X509Certificate(read('a/api-tls/api.crt')).publicKey.equals(before.publicKey)).toBe(false);
  const network = await connect({ profile: at('shop.json') });
  expect(await network.propose(loan())).toMatchObject({ act: 'YES', verified: true });
  // This command accepts only the very certificate of the home, so the validator has taken the new one.
  expect(await pq('decisions --home a')).toMatchObject(OK);

  await pq('init --home b --name b --address 127.0.0.1:1 --api 127.0.0.1:2');
  const profile = JSON.parse(read('shop.json'));
  writeFileSync(at('wrong.json'), JSON.stringify({ ...profile, certificate: read('b/api-tls/authority.crt') }));
  const lenient = { NODE_EXTRA_CA_CERTS: at('a/api-tls/authority.crt'), NODE_TLS_REJECT_UNAUTHORIZED: '0' };
  expect((await pq('decisions --profile wrong.json', lenient)).stderr).toContain('TLS failed');

  for (const change of [{ certificate: '' }, { token: 'a\nb' }, { genesis: null }, { url: 'x' }, { format: 2 }])
    await expect(connect({ profile: { ...profile, ...change } })).rejects.toMatchObject({ code: 'CLIENT_PROFILE' });
  await expect(connect({ profile: at('loans.csv') })).rejects.toMatchObject({ code: 'CLIENT_PROFILE' });
  await expect(connect({ profile }, { token: 'x' })).rejects.toMatchObject({ code: 'CLIENT_PROFILE' });

  expect(await pq('clients change shop --new-token --out shop.json --home a')).toMatchObject(OK);
  await expect(connect({ profile })).rejects.toMatchObject({ code: 'API_TOKEN' });
  expect(await pq('decisions --profile shop.json')).toMatchObject(OK);
});

test('a backup brings back the policy and the API, and a changed policy leaves a trace', async () => {
  const { at, pq, start, node } = await lone();
  await pq('clients add shop --out shop.json --home a');
  const { stdout } = await pq('backup --home a --out backup');
  expect(stdout).toMatch(/policy-copy has the policy of .*v1\. It lacks the files .*: history\.csv\./);
  expect(stdout).not.toContain('yourself');
  await node.stop();

  writeFileSync(at('v1/blocked.txt'), 'C-8\n');
  const changed = await start('a');
  expect(changed.output).toContain('POLICY_DIFFERS');
  expect((await pq('audit --home a')).stdout).toMatch(/started.*before/);
  await changed.stop();

  // The original may have newer lists than the backup.
  expect((await pq('config --home backup')).stdout).not.toContain('policy-copy');
  rmSync(at('v1'), { recursive: true });
  rmSync(at('a'), { recursive: true });
  expect((await pq('start --home backup --policy v11')).stderr).toContain('has no config.yaml');
  cpSync(at('backup'), at('restored'), { recursive: true });
  const restored = await start('restored', '--policy v1');
  expect(restored.output).not.toContain('POLICY_DIFFERS');
  const network = await connect({ profile: at('shop.json') });
  expect(await network.status()).toMatchObject({ validators: 1 });
  await restored.stop();
  expect((await start('restored')).output).toContain('policy-copy');
  expect((await pq('backup --home restored --out second')).stdout).not.toContain('yourself');
  expect(existsSync(at('second/policy-copy/blocked.txt'))).toBe(true);
});

test("an operator's certificate works in a profile, and a backup keeps the flags of the API", async (context) => {
  const { ca, issue } = authority(context, 90);
  const { cert, key } = issue('api', { days: 90 });
  const start = (port) => `--api localhost:${port} --api-cert ${cert} --api-key ${key}`;
  const { pq, node, port, ...home } = await lone((port) => ({ init: '', start: start(port) }));
  expect((await pq('clients add shop --out shop.json --home a')).stderr).toContain('--trust');
  await pq(`clients add desk --out desk.json --trust ${ca} --home a`);
  expect((await pq('clients add x --out x.json --url https://127.0.0.1 --home a')).stderr).toContain('is for DNS');
  expect(await pq('decisions --profile shop.json')).toMatchObject(OK);
  expect((await pq('keys certificate --home a')).stderr).toContain('your own certificate');

  const renewed = issue('renewed', { days: 90 });
  cpSync(renewed.cert, cert);
  cpSync(renewed.key, key);
  expect(await pq('decisions --profile desk.json')).toMatchObject(OK);
  expect((await pq('decisions --profile shop.json')).stderr).toContain('TLS failed');

  expect((await pq('backup --home a --out backup')).stdout).toContain(`yourself: ${cert}, ${key}`);
  await node.stop();
  const restored = await home.start('backup');
  expect(restored.output).toContain(`https://localhost:${port}`);
  await restored.stop();
  expect((await home.start('a')).output).toContain('API_GONE');
});

test('a node that answers late is not called a stopped one', async () => {
  const sockets = new Set();
  const silent = createServer((socket) => sockets.add(socket)).listen(0, '127.0.0.1');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    silent.close();
  });
  await vi.waitFor(() => expect(silent.listening).toBe(true));
  const node = new HttpNode(`http://127.0.0.1:${silent.address().port}`, undefined);
  await expect(node.get('/v1/kinds')).rejects.toThrow(/may be busy/);
});
