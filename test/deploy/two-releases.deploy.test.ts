/** Validators, commands and signers of the last release work together with today's. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { decideAt, startFour, verifying } from '../cli/disaster.ts';
import { runPq, SOON } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { Running } from '../cli/running.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { releasedProgram } from '../support/released-program.ts';

const WINDOWS = { kind: 'loan', windows: { reported: { by: 'customer', over: '1d', value: 'reported' } } };

test('members of two releases share labels, a review and an amendment, each with the commands of the other release', async ({
  skip,
}) => {
  const old = releasedProgram(LAST_RELEASE, skip);
  const programOf = (name) => (['alice', 'bob'].includes(name) ? mainFile() : old);
  const configOf = (name, folder) => {
    writeFileSync(join(folder, name, 'windows.json'), JSON.stringify(WINDOWS));
    return `models: [${name}.json]\nwindows: [home:windows.json]`;
  };
  const members = await startFour({ program: old, programOf, configOf });
  const pq = async (name, line) => {
    const result = await runPq(members.folder, `${line} --home ${name}`, programOf(name) === old ? mainFile() : old);
    expect({ line, ...result }).toMatchObject({ code: 0 });
    return result.stdout;
  };

  for (const [sender, other] of [
    ['alice', 'dave'],
    ['dave', 'alice'],
  ]) {
    const client = await verifying(members, sender);
    const decide = (key, risk) => client.propose({ kind: 'loan', key, data: { risk, customer: sender } }).catch(String);
    await expect.poll(() => decide(`fraud-${sender}`, -1), SOON).toMatchObject({ act: 'YES' });
    writeFileSync(join(members.folder, 'labels.csv'), `key,label\nfraud-${sender},1\n`);
    await pq(sender, 'report labels.csv --kind loan --publish');
    const reported = async () => JSON.parse(await pq(other, `windows show customer=${sender} --json`)).windows;
    await expect.poll(reported, SOON).toMatchObject([{ name: 'reported', value: 1 }]);

    const key = `doubt-${sender}`;
    await expect.poll(() => decide(key, 0), SOON).toMatchObject({ reason: 'SPLIT' });
    for (const name of ['bob', 'carol', sender]) await pq(name, `review approve --kind loan --key ${key}`);
    await expect.poll(() => client.get({ kind: 'loan', key }), SOON).toMatchObject({ act: 'YES', verified: true });
  }

  for (const name of ['alice', 'bob', 'carol']) await pq(name, 'committee approve --keep-records 120d');
  await pq('carol', 'committee propose --keep-records 120d');
  for (const name of members.names) {
    await decideAt(members, name, `amended-${name}`);
    expect((await (await members.client(name)).status()).keepRecordsMs).toBe(120 * 86_400_000);
  }
}, 600_000);

test.for(['validator', 'signer'])(
  'a %s of the last release signs blocks and seals with the other half of this one',
  async (older, { skip }) => {
    const programOf = (part) => (part === older ? releasedProgram(LAST_RELEASE, skip) : mainFile());
    const folder = temporaryDirectory();
    const environment = { PQ_PASSWORD: 'correct horse' };
    const pq = (part, line) => runPq(folder, line, programOf(part), environment);
    const start = async (part, line) => {
      const running = new Running(line.split(' '), folder, programOf(part), environment);
      onTestFinished(() => running.stop('SIGKILL'));
      await running.says(/"code":"STARTED"/);
    };
    const [port, api] = await freePorts(2);
    await pq('signer', 'signer init --home signer');
    await start('signer', 'signer start --home signer --listen unix:signer.sock');
    await pq('validator', `init --home a --name a --address 127.0.0.1:${port} --signer unix:signer.sock`);
    await pq('validator', 'genesis create a/validator.json --chain loans');
    const config = join(folder, 'a/config.yaml');
    writeFileSync(config, `${readFileSync(config, 'utf8')}\nrules: {loan: [{otherwise: approve}]}\n`);
    await start('validator', `start --home a --genesis genesis.json --api ${api}`);
    writeFileSync(join(folder, 'loans.csv'), 'ref,risk\nL-1,0\n');
    const { stdout } = await pq('validator', 'propose loans.csv --kind loan --key ref --home a');
    const [id] = /\b[0-9a-f]{64}\b/.exec(stdout);

    // The end of an epoch seals its last segment.
    for (const step of ['approve', 'propose'])
      await pq('validator', `committee ${step} --home a --parameter openMs=3s`);
    await pq('validator', 'committee chain --home a --out epochs.bin');
    const proved = async () => {
      await pq('validator', `proof ${id} --home a --out proof.json`);
      return (await pq('validator', 'verify proof.json --genesis genesis.json --epochs epochs.bin')).stdout;
    };
    await expect.poll(proved, SOON).toMatch(/^VERIFIED.*the seal of this segment/s);
  },
);
