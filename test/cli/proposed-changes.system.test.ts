/** Members with homes of their own agree on changes by their ids. */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { releasedProgram } from '../support/released-program.ts';
import { runPq, SOON, startMembers } from './members.ts';
import { mainFile } from './program.ts';

const MODEL = { input: ['risk'], weights: [1], bias: -5 };
const FOUR = { alice: MODEL, bob: MODEL, carol: MODEL, dave: MODEL };
/** Its text needs several parts. */
const SHARED = {
  name: 'sites',
  kind: 'loan',
  features: { type: 'ngrams', field: 'origin', size: 1024, lengths: [2, 5] },
  intervalMs: 500,
  ratePerMille: 1000,
  rejectPercent: 5,
  weights: Buffer.from(Float32Array.from({ length: 1025 }, (_, i) => i / 1e4).buffer).toString('hex'),
};

async function start(options = {}) {
  const members = await startMembers(FOUR, options);
  /** Returns what the command prints, in one line. */
  const succeed = async (command, program = mainFile()) => {
    const result = await runPq(members.folder, command, program);
    expect({ command, ...result }).toMatchObject({ code: 0 });
    return result.stdout.replace(/\s+/g, ' ');
  };
  const listedAt = async (name) => JSON.parse(await succeed(`committee show --home ${name} --json`)).proposedChanges;
  const statusOf = async (name) => (await members.pq(`status --home ${name}`)).stdout;
  return { ...members, succeed, listedAt, statusOf };
}

test('a fifth member joins with one file and one command at each member, and the period says so', async () => {
  const { folder, pq, succeed, listedAt, statusOf, ...members } = await start();
  const [port] = await freePorts(1);
  await succeed(`init --home erin --name erin --address 127.0.0.1:${port}`);
  writeFileSync(join(folder, 'erin/config.yaml'), `models: [${join(folder, 'alice.json')}]\n`);
  await succeed(
    `committee consent --home erin --out erin.json --endpoint ${members.endpointOf('bob')} --genesis genesis.json`,
  );
  expect(await succeed('committee approve --home alice --join erin.json --propose')).toContain(
    'The change waits, approved by alice (stake 1, and it needs 3).',
  );
  rmSync(join(folder, 'erin.json'));

  const [change] = await listedAt('bob');
  expect(change).toMatchObject({ proposedBy: ['alice'], approvedBy: ['alice'] });
  const [, key] = /^erin joins with stake 1 and key ([0-9a-f]{32})$/.exec(change.words);
  expect(await succeed('keys show --home erin')).toContain(key);
  await members.stop('carol');
  members.start('carol');
  await members.ready('carol');
  expect(await statusOf('carol')).toContain(`proposed change ${change.id}:\n  ${change.words}\n  proposed by alice;`);
  const unknown = await pq(`committee approve --home bob ${'0'.repeat(31)}`);
  expect(unknown).toMatchObject({ code: 2, stderr: expect.stringContaining('No change with the id') });

  await expect.poll(() => statusOf('bob'), SOON).toContain('4 of 4 validators connected\n');
  const second = await succeed(`committee approve --home bob ${change.id}`);
  expect(second).toContain(change.words);
  expect(second).toContain('approved by alice, bob (stake 2');
  expect(await succeed(`committee approve --home carol ${change.id}`)).toContain('APPROVED (QUORUM)');
  await expect.poll(() => listedAt('dave'), SOON).toEqual([]);
  expect(await succeed(`committee approve --home dave ${change.id}`)).toContain('has passed already');
  members.start('erin');
  await expect.poll(() => statusOf('erin'), SOON).toContain('5 of 5 validators connected');

  await succeed('proof --since 1d --home bob --out period.jsonl');
  const { changes } = JSON.parse(await succeed('verify period.jsonl --genesis genesis.json --json'));
  expect(changes).toEqual([{ time: expect.any(String), epoch: 1, words: change.words }]);
  const report = await succeed('verify period.jsonl --genesis genesis.json');
  expect(report).toContain(`change ${changes[0].time}: ${change.words}`);
  await succeed(`proof --since 1d --until ${changes[0].time} --home bob --out before.jsonl`);
  expect(JSON.parse(await succeed('verify before.jsonl --genesis genesis.json --json')).changes).toEqual([]);
});

test('a restored member gets new keys with one file and one command at each other member, while it is down', async () => {
  const { folder, succeed, listedAt, statusOf, ...members } = await start();
  await succeed('backup --home dave --out backup');
  await members.stop('dave', 'SIGKILL');
  rmSync(join(folder, 'dave'), { recursive: true });
  cpSync(join(folder, 'backup'), join(folder, 'restored'), { recursive: true });
  const advice = await succeed(`keys rotate --home restored --to dave --endpoint ${members.endpointOf('bob')}`);
  const [command] = /committee approve --home HOME .*? --propose/.exec(advice);
  await succeed(command.replace('HOME', 'alice'));
  const [{ id, words }] = await listedAt('bob');
  expect(words).toMatch(/^dave gets the new key [0-9a-f]{32}$/);
  const second = JSON.parse(await succeed(`committee approve --home bob ${id} --json`));
  expect(second).toMatchObject({ change: id, added: true, passed: false, approvedBy: ['alice', 'bob'] });
  expect(await succeed(`committee approve --home carol ${id}`)).toContain('APPROVED (QUORUM)');
  members.start('dave');
  await expect.poll(() => statusOf('dave'), SOON).toMatch(/dave: ready.*4 of 4 validators connected/s);
});

test('an amendment of several parts passes by its id, the last member consents later, and the period has its words', async () => {
  const { folder, pq, succeed, listedAt } = await start();
  writeFileSync(join(folder, 'sites.json'), JSON.stringify(SHARED));
  const refused = await pq('committee propose --home alice --shared-model sites.json --keep-records 120d');
  rmSync(join(folder, 'sites.json'));
  const [{ id, words, approvedBy }] = await listedAt('bob');
  expect(refused).toMatchObject({ code: 1, stdout: expect.stringContaining(`approve --home HOME ${id}`) });
  const [amended, fields] = words.split('; ');
  expect(amended).toBe('records are kept for 120d, the members train the model sites for loan');
  expect(fields).toMatch(/^sites reads \w/);
  expect(approvedBy).toEqual([]);
  for (const name of ['alice', 'bob'])
    expect(await succeed(`committee approve --home ${name} ${id}`)).toMatch(/It reads origin\..*The change waits/);
  expect(await succeed(`committee approve --home carol ${id}`)).toContain('APPROVED (QUORUM)');
  await expect.poll(() => listedAt('dave'), SOON).toEqual([]);
  expect(await succeed(`committee approve --home dave ${id}`)).toContain('These terms are in force already.');
  expect(readFileSync(join(folder, 'dave/approvals.txt'), 'utf8')).toContain('send gradients for the model sites');
  await succeed('proof --since 1d --home dave --out period.jsonl');
  const { changes, others } = JSON.parse(await succeed('verify period.jsonl --genesis genesis.json --json'));
  expect(changes).toMatchObject([{ epoch: 1, words: amended }]);
  expect(others).not.toHaveProperty('malformed');
});

test('members of the last release propose, approve and verify with their own commands', async ({ skip }) => {
  const old = releasedProgram(LAST_RELEASE, skip);
  const programOf = (name) => (['alice', 'bob'].includes(name) ? old : mainFile());
  const { folder, succeed, listedAt } = await start({ programOf });
  for (const name of ['alice', 'bob']) await succeed(`committee approve --home ${name} --keep-records 120d`, old);
  expect(await runPq(folder, 'committee propose --home alice --keep-records 120d', old)).toMatchObject({ code: 1 });
  const [{ id, ...change }] = await listedAt('carol');
  expect(change).toEqual({ words: 'records are kept for 120d', proposedBy: ['alice'], approvedBy: ['alice', 'bob'] });
  const atOld = await runPq(folder, `committee approve --home alice ${id}`);
  expect(atOld).toMatchObject({ code: 2, stderr: expect.stringContaining('shows no proposed changes') });
  expect(await succeed(`committee approve --home carol ${id}`)).toContain('APPROVED (QUORUM)');
  await expect.poll(() => succeed('committee show --home alice', old), SOON).toContain('epoch 1');
  await succeed('proof --since 1d --home carol --out new.jsonl');
  expect(await succeed('verify new.jsonl --genesis genesis.json', old)).toContain('VERIFIED');
  await succeed('proof --since 1d --home alice --out old.jsonl', old);
  expect(await succeed('verify old.jsonl --genesis genesis.json')).toContain('this file lacks the text');
});
