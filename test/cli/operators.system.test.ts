/** The life of a network, as docs/operate.md describes it: each validator has its own home and process. */
import { execFile } from 'node:child_process';
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, expect, test } from 'vitest';
import { addClient, readClients } from '../../src/node/access/clients-file.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { runPq } from './members.ts';
import { mainFile } from './program.ts';
import { Running } from './running.ts';

const running = new Map<string, Running>();
afterEach(async () => {
  delete process.env.PQ_PASSWORD;
  await Promise.all([...running.values()].map((node) => node.stop()));
  running.clear();
});

/** Runs `pq` in a folder. Returns its exit code, and all that it prints. */
function commandsIn(folder: string) {
  process.env.PQ_PASSWORD = 'correct horse';
  return async (line: string, more: Readonly<Record<string, string>> = {}) => {
    const env = { ...process.env, NO_COLOR: '1', ...more };
    const run = promisify(execFile)(process.execPath, [mainFile(), ...line.split(' ')], { cwd: folder, env });
    type Ended = { readonly stdout: string; readonly stderr: string; readonly code?: number };
    const { stdout, stderr, code = 0 } = await run.catch((error: unknown) => error as Ended).then((end: Ended) => end);
    return { code, output: stdout + stderr };
  };
}

test('keys are exported and imported with a new password, and only into their own home', async () => {
  const folder = temporaryDirectory();
  const pq = commandsIn(folder);
  await Promise.all(['alice', 'bob'].map((name) => pq(`init --home ${name} --name ${name} --address ${name}:5001`)));
  const other = { PQ_NEW_PASSWORD: 'another horse' };
  expect(await pq('keys export --home alice --out alice.keys', other)).toMatchObject({ code: 0 });
  expect(await pq('keys import alice.keys --home alice')).toMatchObject({
    code: 2,
    output: expect.stringContaining('KEYSTORE_PASSWORD'),
  });
  const known = { PQ_PASSWORD: 'another horse' };
  const refused = await pq('keys import alice.keys --home bob', known);
  expect(refused).toEqual({ code: 2, output: expect.stringContaining('KEYSTORE_OTHER') });
  rmSync(join(folder, 'alice/keystore.json'));
  expect(await pq('keys import alice.keys --home alice', known)).toMatchObject({ code: 0 });
  expect((await pq('doctor --home alice', known)).output).toContain('well   password\n');
  const { output } = await pq('keys show --home alice --json');
  expect(JSON.parse(output)).toMatchObject({ name: 'alice', endpoint: 'alice:5001' });
  expect(JSON.parse((await pq('doctor --home alice --json')).output)[0]).toEqual({ about: 'keystore', mend: null });
});

test('a lost validator gets new keys, one joins and one leaves, while all are closed to strangers', async () => {
  const folder = temporaryDirectory();
  const pq = commandsIn(folder);
  const ports = { alice: 21981, bob: 21982, carol: 21983, dave: 21984, erin: 21985 } as const;
  const model = join(import.meta.dirname, '../../examples/loan.json');
  const start = (home: string, ...more: string[]): void => {
    running.set(home, new Running(['start', '--home', home, '--models', model, ...more], folder));
  };
  const stop = async (home: string, signal: NodeJS.Signals): Promise<void> => {
    await running.get(home)!.stop(signal);
    running.delete(home);
  };
  const inits = Object.entries(ports).map(([name, port]) =>
    pq(`init --home ${name} --name ${name} --address 127.0.0.1:${port}`),
  );
  expect((await Promise.all(inits)).map(({ code }) => code)).toEqual([0, 0, 0, 0, 0]);
  writeFileSync(join(folder, 'alice/config.yaml'), 'clientListen: 127.0.0.1:21986\n');
  const first = ['alice', 'bob', 'carol', 'dave'];
  await pq(`genesis create ${first.map((name) => `${name}/validator.json`).join(' ')} --chain loans`);
  for (const name of ['alice', 'bob', 'dave']) addClient(join(folder, name), 'shop', ['read']);
  for (const name of first) start(name, '--genesis', 'genesis.json');
  for (const name of first) await running.get(name)!.says(/"code":"QUORUM"/);

  const closed = await pq('committee show --genesis genesis.json --endpoint 127.0.0.1:21981');
  expect(closed).toEqual({ code: 2, output: expect.stringContaining('QZMQ_MEMBERS_ONLY') });
  expect(JSON.parse((await pq('committee show --home alice --json')).output)).toMatchObject({ epoch: 0 });

  // Carol has no client yet, and gets one without a restart.
  const atCarol = 'committee evidence --genesis genesis.json --endpoint 127.0.0.1:21983';
  expect(await pq(atCarol)).toMatchObject({ output: expect.stringContaining('CLIENT_DENIED') });
  const [token] = (await pq('clients add auditor --role read --home carol')).output.split('\n');
  writeFileSync(join(folder, 'auditor.token'), `${token}\r\n`);
  expect(await pq(`${atCarol} --api-token-file auditor.token`)).toMatchObject({ code: 0 });

  // Dave's disk is lost. A copy of the keys follows, and does not sign.
  expect(await pq('backup --home dave --out backup/dave')).toMatchObject({ code: 0 });
  expect(readdirSync(join(folder, 'backup/dave'))).not.toContain('data');
  expect(readdirSync(join(folder, 'backup/dave'))).toContain('archive');
  await stop('dave', 'SIGKILL');
  rmSync(join(folder, 'dave'), { recursive: true });
  cpSync(join(folder, 'backup/dave'), join(folder, 'restored'), { recursive: true });
  start('restored');
  await running.get('restored')!.says(/"code":"QUORUM"/);
  const restored = await pq('status --home restored');
  expect(restored).toEqual({ code: 1, output: expect.stringMatching(/^dave: it follows and does not sign\n/) });
  await stop('restored', 'SIGINT');
  const rotated = await pq('keys rotate --home restored --to dave --endpoint 127.0.0.1:21982');
  expect(rotated.output).toContain('Made dave with new keys for dave.');
  expect(readClients(join(folder, 'dave'))).toMatchObject([{ name: 'shop' }]);
  const alone = await pq(/\$ pq (committee .*) --dry-run(.*)/.exec(rotated.output)!.slice(1).join(''));
  expect(alone.output).toMatch(/CLIENT_DENIED.*--home/s);

  const unwritten = await pq('committee propose --home alice --rotate dave=dave/consent.json');
  expect(unwritten).toEqual({
    code: 1,
    output: expect.stringMatching(
      /^REJECTED .*\nRejected by .*\nThe change needs the approval of \d+ of \d+ stake\.\n(?:.*\n)*.*approvals\.txt/m,
    ),
  });
  expect(await pq('backup --home nobody --out copy')).toEqual({
    code: 2,
    output: expect.stringContaining('HOME_MISSING'),
  });

  /** Has some operators approve a change, and proposes it. */
  const agree = async (change: string, operators: readonly string[]) => {
    const propose = `committee propose --home alice ${change}`;
    const [, line] = (await pq(`${propose} --dry-run`)).output.split('\n');
    const approved = operators.map((name, i) =>
      i === 0
        ? runPq(folder, `committee approve --home ${name} ${change}`)
        : runPq(folder, ['committee', 'approve', '--home', name, line!]),
    );
    for (const end of await Promise.all(approved))
      expect(end).toMatchObject({ code: 0, stdout: expect.stringContaining(line!) });
    return pq(propose);
  };
  const isReady = async (name: string) => {
    const status = async () => (await pq(`status --home ${name}`)).output;
    await expect.poll(status, { timeout: 60_000 }).toMatch(/: ready\n/);
  };
  expect(await agree('--rotate dave=dave/consent.json', ['alice', 'bob', 'carol'])).toMatchObject({ code: 0 });
  start('dave');
  await isReady('dave');
  // Erin reaches no port for clients, so a member sends her the chain of epochs.
  await pq('committee chain --home alice --out epochs.bin');
  const member = '--epochs epochs.bin --genesis genesis.json';
  expect(await pq(`committee consent --home erin --out erin.json ${member}`)).toMatchObject({ code: 0 });
  const joined = await agree('--join erin.json --leave bob', ['alice', 'carol', 'dave']);
  expect(joined).toEqual({ code: 0, output: expect.stringContaining('alice, carol, dave, erin') });
  start('erin', '--genesis', 'genesis.json');
  await isReady('erin');
  const left = await pq('status --home bob');
  expect(left.output).toMatch(/^a validator that is not a member: it follows and does not sign\n/);
});
