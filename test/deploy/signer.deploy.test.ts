import { execFileSync, execSync } from 'node:child_process';
import { appendFileSync, cpSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { verifySync } from '../../src/crypto/verify.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { enterNetwork, initHome, initKeys } from '../../src/home/home.ts';
import { entryOf } from '../../src/home/new-genesis.ts';
import type { LogLine } from '../../src/node/log.ts';
import { initSigner, openSigner } from '../../src/signer/home.ts';
import { TokenKey } from '../../src/signer/pkcs11/token-key.ts';
import { remoteSigner, unusedKeyOf } from '../../src/signer/remote-signer.ts';
import { serve } from '../../src/signer/server.ts';
import { openIdentity } from '../../src/validator/signer.ts';
import { certified, submit } from '../node/network.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { proposalExpiringIn, proposalOf, seedOf, startTestValidator, testGenesis } from '../node/test-validator.ts';
import { PLUGIN } from '../signer/serving.ts';
import { installed } from './programs.ts';
import { commandsOf, folderWithToken, PIN, run, start } from './token.ts';

const POLL = { timeout: 60_000 };
/** Proposals and their voting windows last as long as a test may, so none ends while the signer restarts. */
const EXPIRY_MS = 300_000;
const [INIT, START, ROTATE] = ['pq signer init', 'pq signer start', 'pq keys rotate'].map(
  (words) => commandsOf(words)[0]!,
) as [string, string, string];

async function startSigner(folder: string) {
  const signer = start(folder, START);
  await signer.says(/"code":"STARTED"/);
  return signer;
}

/** Homes of four validators. The key of the first is in the token, and its signer runs. */
async function networkWithToken(folder: string) {
  expect(await run(folder, INIT)).toMatchObject({ code: 0 });
  const signer = await startSigner(folder);
  const address = `unix:${folder}/signer.sock` as const;
  const keys = { seed: seedOf(0), signerKey: await unusedKeyOf(address, undefined) };
  const plain = testGenesis(4);
  const validators = plain.validators.with(0, entryOf(openIdentity(keys, address), { name: 'token' }));
  // A node takes half of the agreed expiry at most.
  const parameters = { ...plain.parameters, openMs: EXPIRY_MS, maxExpiryMs: 2 * EXPIRY_MS };
  const genesis = { ...plain, validators, parameters };
  const homes = validators.map(() => temporaryDirectory());
  await initKeys(homes[0]!, keys.seed, 'password', keys.signerKey);
  await enterNetwork(homes[0]!, genesis);
  for (const index of [1, 2, 3]) await initHome(homes[index]!, { genesis, seed: seedOf(index) });
  const peers: string[] = [];
  const startNode = async (index: number, home = homes[index]!) => {
    const lines: LogLine[] = [];
    const identity = index === 0 ? openIdentity(keys, address) : openIdentity(seedOf(index), 'wasm');
    const node = await startTestValidator({
      index,
      genesis,
      home,
      identity,
      peers: [...peers],
      log: (line) => void lines.push(line),
    });
    onTestFinished(() => node.stop().then(identity.signing.close));
    if (index !== 0) peers.push(node.address);
    return { node, lines };
  };
  return { signer, homes, startNode };
}

test("a quorum that needs the token's validator decides 1 000 records, while its signer is killed and started again", async (context) => {
  const folder = folderWithToken(context);
  let { signer, startNode } = await networkWithToken(folder);
  const [{ node: other }, , { node: own, lines }] = [await startNode(1), await startNode(2), await startNode(0)];
  const problem = () => own.status().problem;
  await expect.poll(problem, POLL).toBe(null);
  const decisions: string[] = [];
  for (let batch = 0; batch < 10; batch++) {
    const node = batch % 2 === 0 ? own : other;
    const decided = certified(
      node,
      await submit(
        node,
        Array.from({ length: 100 }, (_, i) => proposalExpiringIn(EXPIRY_MS, batch, i)),
      ),
    );
    if (batch === 2 || batch === 7) {
      await signer.stop('SIGKILL');
      await expect.poll(problem, POLL).toBe('SIGNER_UNREACHABLE');
      signer = await startSigner(folder);
    }
    decisions.push(...(await decided).map(({ decision }) => decision));
  }
  expect(decisions).toEqual(Array(1000).fill('APPROVED'));
  // A long outage is logged more than once, and a slow signature counts as a further outage.
  const logged = () => lines.flatMap(({ code }) => (code.startsWith('SIGNER_') ? `${code} ` : [])).join('');
  await expect.poll(logged, POLL).toMatch(/^(?:(?:SIGNER_UNREACHABLE )+SIGNER_BACK ){2,}$/);
  await expect.poll(problem, POLL).toBe(null);
  expect(other.service.evidence.all()).toEqual([]);
  // An idle validator notices it too.
  await signer.stop();
  expect(await signer.code()).toBe(0);
  await expect.poll(problem, POLL).toBe('SIGNER_UNREACHABLE');
});

test('two copies of a validator on one signer never equivocate', async (context) => {
  const { homes, startNode } = await networkWithToken(folderWithToken(context));
  const copy = temporaryDirectory();
  cpSync(homes[0]!, copy, { recursive: true });
  const others = [await startNode(1), await startNode(2), await startNode(3)].map(({ node }) => node);
  const twins = [];
  for (const home of [homes[0]!, copy]) {
    const twin = await startNode(0, home);
    await expect.poll(() => twin.node.status().ready, POLL).toBe(true);
    twins.push(twin);
  }
  // The refused twin may be stopping already.
  const ids = await Promise.all(twins.map(({ node }, i) => submit(node, [proposalOf(i)]).catch(() => [])));
  const refused = await Promise.race(twins.map(({ node }, i) => node.exited.then(() => i)));
  expect(await twins[refused]!.node.exited).toBe(1);
  expect(twins[refused]!.lines.filter(({ level }) => level === 'error')).toMatchObject([{ code: 'SIGNER_REFUSED' }]);
  expect(await certified(twins[1 - refused]!.node, ids[1 - refused]!)).toMatchObject([{ decision: 'APPROVED' }]);
  expect(others.flatMap((node) => node.service.evidence.all())).toEqual([]);
});

test('a running network moves a member from its keystore to a token by the commands of the manual', async (context) => {
  const folder = folderWithToken(context);
  const succeeds = async (line: string) => {
    const { code, output } = await run(folder, line);
    expect(code, `${line}\n${output}`).toBe(0);
    return output;
  };
  writeFileSync(
    join(folder, 'loan.json'),
    JSON.stringify({ kind: 'loan', input: ['amount'], weights: [1], bias: -100 }),
  );
  vi.stubEnv('PQ_PASSWORD', 'correct horse');
  vi.stubEnv('PQ_OPEN_API', 'true');
  vi.stubEnv('PQ_MODELS', 'loan.json');
  vi.stubEnv('PQ_RETAIN', 'all');
  // With two validators, a quorum needs both.
  const names = ['alice', 'bob'];
  const [api, ...ports] = await freePorts(3);
  await Promise.all(
    [INIT, ...names.map((name, i) => `pq init --home ${name} --name ${name} --address 127.0.0.1:${ports[i]}`)].map(
      succeeds,
    ),
  );
  for (const [i, name] of names.entries())
    appendFileSync(join(folder, name, 'config.yaml'), `listen: 127.0.0.1:${ports[i]}\n`);
  appendFileSync(join(folder, 'alice/config.yaml'), `api: ${api}\n`);
  await succeeds('pq genesis create alice/validator.json bob/validator.json --chain loans --open-ms 20s');
  const [alice] = names.map((name) => start(folder, `pq start --home ${name} --genesis genesis.json`));
  const readiness = () => fetch(`http://127.0.0.1:${api}/readyz`).then((answer) => answer.text(), String);
  const signer = await startSigner(folder);
  await expect.poll(readiness, POLL).toBe('ok\n');

  const [dryRun, startNew] = [...(await succeeds(ROTATE)).matchAll(/\$ (pq .*)/g)].map((match) => match[1]!) as [
    string,
    string,
  ];
  const approval = /^.*ends epoch 0$/m.exec(await succeeds(dryRun))![0];
  for (const name of names) writeFileSync(join(folder, name, 'approvals.txt'), `${approval}\n`);
  expect(await succeeds(dryRun.replace(' --dry-run', ''))).toContain('APPROVED');
  await Promise.all([alice!.stop(), signer.stop()]);

  // The order of the starts does not matter.
  await start(folder, startNew).says(/"code":"SIGNER_UNREACHABLE"/);
  const restarted = await startSigner(folder);
  await expect.poll(readiness, POLL).toBe('ok\n');
  const body = JSON.stringify({ record: { kind: 'loan', data: { amount: 5 } }, wait: '30s' });
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  const answer = await fetch(`http://127.0.0.1:${api}/pq.v1.Decisions/Propose`, request);
  expect(await answer.json()).toMatchObject({ state: 'FINAL', accepted: true });
  expect((await run(folder, 'pq doctor --home alice-2')).output).toMatch(/^well {3}signer$.*^well {3}validator bob$/ms);
  const keyIn = (file: string) => JSON.parse(readFileSync(join(folder, file), 'utf8')).publicKey;
  expect(keyIn('alice-2/validator.json')).toBe(keyIn('signer/signer.json'));

  await restarted.stop();
  expect(await run(folder, 'pq status --home alice-2')).toEqual({
    code: 1,
    output: expect.stringMatching(/^alice: its signer does not answer.*2 of 2 validators connected/s),
  });
});

test('a wrong PIN is refused once with exit code 2, and a corrected one works', async (context) => {
  const folder = folderWithToken(context);
  expect(await run(folder, INIT)).toMatchObject({ code: 0 });
  writeFileSync(join(folder, 'pin'), '11111111');
  for (const reason of ['CKR_PIN_INCORRECT', 'at an earlier start']) {
    expect(await run(folder, START)).toEqual({
      code: 2,
      output: expect.stringMatching(`^error PKCS11_PIN_WRONG: .*${reason}`),
    });
  }
  writeFileSync(join(folder, 'pin'), PIN);
  await startSigner(folder);
  const again = await run(folder, INIT.replace('--home signer', '--home second'));
  expect(again).toEqual({ code: 2, output: expect.stringMatching(/^error SIGNER_KEY_EXISTS/) });
});

test('pq signer init finishes after a failed first signature, and a token that hangs ends the signer with code 1', async (context) => {
  const folder = folderWithToken(context);
  const [module, source] = [join(folder, 'vendor.so'), fileURLToPath(new URL('faulty-token.c', import.meta.url))];
  const real = realpathSync(module);
  rmSync(module);
  execFileSync(installed(context, 'cc', 'kryoptic'), [
    '-std=c23',
    '-shared',
    '-fPIC',
    `-DREAL="${real}"`,
    '-o',
    module,
    source,
    '-ldl',
  ]);
  writeFileSync(join(folder, 'fails'), '');
  expect(await run(folder, INIT)).toEqual({ code: 1, output: expect.stringMatching(/^error PKCS11_FAILED/) });
  rmSync(join(folder, 'fails'));
  expect(await run(folder, INIT)).toMatchObject({ code: 0 });

  const signer = await startSigner(folder);
  const address = `unix:${folder}/signer.sock` as const;
  const client = remoteSigner(address, undefined, await unusedKeyOf(address, undefined));
  onTestFinished(client.close);
  writeFileSync(join(folder, 'hangs'), '');
  await expect(client.sign(new Uint8Array(32), 'QZMQ/1')).rejects.toMatchObject({ code: 'SIGNER_UNREACHABLE' });
  expect(await signer.code()).toBe(1);
  await signer.says(/error PKCS11_TIMEOUT: .*C_Sign /);
  rmSync(join(folder, 'hangs'));
  await startSigner(folder);
  expect(await client.sign(new Uint8Array(32), 'QZMQ/1')).toHaveLength(3309);
});

test('a signer opens a new session after the token has lost the old one', async (context) => {
  const folder = folderWithToken(context);
  const token = await TokenKey.open(folder, {
    uri: 'pkcs11:token=bank;id=%01',
    module: join(folder, 'vendor.so'),
    pin: PIN,
  });
  onTestFinished(() => token.close());
  await token.generate();
  const [publicKey, message] = [await token.select(), new Uint8Array(32)];
  await token.close();
  await expect(token.sign(message, 'QZMQ/1')).rejects.toMatchObject({ code: 'PKCS11_FAILED' });
  const signature = await vi.waitFor(() => token.sign(message, 'QZMQ/1'), POLL);
  expect(verifySync(publicKey, message, 'QZMQ/1', signature)).toBe(true);
});

test('a missing module and a token without ML-DSA each get their error, with exit code 2', async (context) => {
  const folder = folderWithToken(context, 'softhsm');
  const failure = (code: string) => ({ code: 2, output: expect.stringMatching(`^error ${code}: `) });
  expect(await run(folder, INIT.replace('vendor.so', 'none.so'))).toEqual(failure('PKCS11_MODULE'));
  expect(await run(folder, INIT)).toEqual(failure('PKCS11_NO_ML_DSA'));
});

test("over TLS with the manual's certificates, signer and validator accept only each other", async (context) => {
  installed(context, 'openssl');
  const [folder, strangers] = [temporaryDirectory(), temporaryDirectory()];
  const script = ['mkdir signer-tls', 'openssl req', 'cp signer-tls'].flatMap(commandsOf).join(' && ');
  for (const cwd of [folder, strangers])
    execSync(script.replace('DNS:hsm.example', 'IP:127.0.0.1'), { cwd, stdio: 'pipe' });
  const home = join(folder, 'signer');
  const signerKey = await initSigner(home, PLUGIN, true);
  const { guard, close } = await openSigner(home, async () => PLUGIN);
  const listen = `tls:127.0.0.1:${(await freePorts(1))[0]}` as const;
  const stop = await serve(guard, { listen, tls: join(folder, 'signer-tls'), onFailure: () => undefined });
  onTestFinished(() => stop().then(close));
  const [own, other] = [join(folder, 'alice-tls'), join(strangers, 'alice-tls')];
  expect(await unusedKeyOf(listen, own)).toEqual(signerKey);
  // Each of the two now has one wrong side.
  const wrongAuthority = readFileSync(join(other, 'ca.crt'));
  cpSync(join(own, 'ca.crt'), join(other, 'ca.crt'));
  writeFileSync(join(own, 'ca.crt'), wrongAuthority);
  for (const tls of [own, other])
    await expect(unusedKeyOf(listen, tls)).rejects.toMatchObject({ code: 'SIGNER_UNREACHABLE' });
});
