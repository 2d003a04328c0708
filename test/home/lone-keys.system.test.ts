import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { SOON, startMembers } from '../cli/members.ts';
import { Running } from '../cli/running.ts';

test('a validator that is alone gets new keys twice by the printed steps, and keeps its decisions', async () => {
  const { folder, pq, ...members } = await startMembers({ alice: { input: ['amount'], weights: [1], bias: -100 } });
  const run = async (line) => {
    const { code, stdout, stderr } = await pq(line);
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  };
  const start = (line) => {
    const node = new Running(line.split(' '), folder);
    onTestFinished(() => node.stop('SIGKILL'));
    return node;
  };
  const loan = (key) => ({ kind: 'loan', key, data: { amount: 5 } });
  const before = await (await members.client('alice')).propose(loan('before'));

  const move = async (from, to, stop) => {
    const printed = await run(`keys rotate --home ${from} --to ${to}`);
    const [show, approve, startNew] = Array.from(printed.matchAll(/\$ (?:npx )?pq (.*)/g), ([, line]) => line);
    const [, peers, done] =
      /beside it with other ports\. Restart the old one with (\S+) NEW_ADDRESS.* says "(.+?)"/.exec(printed);
    await run(show);
    await run(approve.replace('HOME', from));

    const [address, api] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const beside = start(`${startNew} --listen ${address} --api ${api}`);
    await beside.says(/"STARTED"/);
    await stop();
    expect((await pq(`status --home ${to}`)).stdout).toMatch(/hand-over cannot finish.*--peers/);
    if (from !== 'alice') expect((await pq(`doctor --home ${to}`)).stdout).toMatch(/wrong +hand-over.*--peers/);
    const old = start(`start --home ${from} ${peers} ${address}`);
    const status = async () => {
      const { stdout } = await pq(`status --home ${to}`);
      return (
        (stdout.startsWith(`alice: ${done}`) && !/wanted|filling/.test(stdout)) ||
        `${stdout}${beside.output}${old.output}`
      );
    };
    await expect.poll(status, SOON).toBe(true);
    await beside.stop();
    await old.stop();

    const moved = start(startNew);
    await moved.says(/"HANDED_OVER"/);
    rmSync(join(folder, from), { recursive: true });
    await expect.poll(status, SOON).toBe(true);
    return moved;
  };
  const second = await move('alice', 'alice-2', () => members.stop('alice'));
  await move('alice-2', 'alice-3', () => second.stop());
  const alice = await members.client('alice');
  expect(await alice.propose(loan('before'))).toMatchObject({ id: before.id, decision: 'APPROVED' });
  expect(await alice.propose(loan('after'))).toMatchObject({ decision: 'APPROVED' });
});

test('a validator that is alone and has deleted blocks gets new keys with a second one, as it is told', async () => {
  const configOf = (_, folder) => `models: [${join(folder, 'alice.json')}]\nretain: 1\nsnapshotEvery: 10`;
  const model = { input: ['amount'], weights: [1], bias: -100 };
  const { folder, pq, ...members } = await startMembers({ alice: model }, { configOf });
  const run = async (line) => {
    const { code, stdout, stderr } = await pq(line);
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
  };
  const agree = async (change, ...homes) => {
    for (const home of homes) await run(`committee approve --home ${home} ${change}`);
    await run(`committee propose --home ${homes[0]} ${change} --allow-pause`);
  };
  const says = (home, pattern) =>
    expect.poll(async () => (await pq(`status --home ${home}`)).stdout, SOON).toMatch(pattern);
  const loan = (key) => ({ kind: 'loan', key, data: { amount: 5 } });
  const first = await members.client('alice');
  const before = await first.propose(loan('before'));
  for (let i = 0; i < 15; i++) await first.propose(loan(`more-${i}`));
  await says('alice', /blocks from commit \d\d/);
  expect((await pq('keys rotate --home alice --to alice-2')).stderr).toMatch(/CONFIG_RETENTION.*second validator/);

  const [address, api] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  await run(`init --home bob --name bob --address ${address}`);
  writeFileSync(join(folder, 'bob/config.yaml'), `api: ${api}\nmodels: [alice.json]\n`);
  await run(
    `committee consent --home bob --out bob.json --genesis genesis.json --endpoint ${members.endpointOf('alice')}`,
  );
  await agree('--join bob.json', 'alice');
  members.start('bob');
  await says('bob', /^bob: ready/);
  await run('keys rotate --home alice --to alice-2');
  // The old home may note the address of a member only after the rotation.
  rmSync(join(folder, 'alice-2/addresses.json'));
  const heavy = await pq(
    'committee propose --home alice --rotate alice=alice-2/consent.json --stake alice=3 --allow-pause',
  );
  expect(heavy.stderr).toMatch(/^error CONFIG_RETENTION.*under a third/m);
  await agree('--rotate alice=alice-2/consent.json', 'alice', 'bob');
  await members.stop('alice');
  members.start('alice', 'alice-2');
  await says('alice-2', /^alice: ready\n.*decisions from commit 1\n/s);
  await agree('--leave bob', 'alice-2', 'bob');
  await says('alice-2', /^alice: ready\n.*1 of 1 /s);
  await members.stop('bob');
  const alice = await members.client('alice');
  expect(await alice.propose(loan('before'))).toMatchObject({ id: before.id, decision: 'APPROVED' });
  expect(await alice.propose(loan('after'))).toMatchObject({ decision: 'APPROVED' });
});

test('the old home of a member that is a quorum still starts while it alone has the history', async () => {
  const model = { input: ['amount'], weights: [1], bias: -100 };
  const { folder, pq, ...members } = await startMembers({ alice: model, bob: model });
  const agree = async (change, ...homes) => {
    for (const home of homes) await pq(`committee approve --home ${home} ${change}`);
    expect(await pq(`committee propose --home alice ${change} --allow-pause`)).toMatchObject({ code: 0 });
  };
  const says = (home, pattern) =>
    expect.poll(async () => (await pq(`status --home ${home}`)).stdout, SOON).toMatch(pattern);
  const loan = { kind: 'loan', key: 'without bob', data: { amount: 5 } };
  await agree('--stake alice=10', 'alice', 'bob');
  await members.stop('bob');
  await members.ready('alice');
  const before = await (await members.client('alice')).propose(loan);
  expect((await pq('keys rotate --home alice --to alice-2')).stdout).toContain('a quorum by itself');
  await agree('--rotate alice=alice-2/consent.json', 'alice');
  await members.stop('alice');

  members.start('alice', 'alice-2');
  await says('alice-2', /hand-over waits for history.*run the old one.*change nothing in it/s);
  expect((await pq('doctor --home alice-2')).stdout).toMatch(/wrong +hand-over.*waits for history/s);
  await members.stop('alice');
  for (const name of ['alice', 'bob']) members.start(name);
  await says('alice', /^commit \d+,/m);
  await says('bob', new RegExp(/^commit \d+,/m.exec((await pq('status --home alice')).stdout)[0]));
  await members.stop('alice');
  members.start('alice', 'alice-2');
  await members.running.get('alice').says(/"HANDED_OVER"/);
  await members.ready('alice');
  expect(await (await members.client('alice')).propose(loan)).toMatchObject({ id: before.id, decision: 'APPROVED' });
  await members.stop('alice');
  expect((await pq('start --home alice')).stderr).toContain('HOME_RETIRED');
  expect((await pq('backup --home alice-2 --out last --last')).stderr).toContain('a quorum by itself');
});
