import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { SOON, startMembers } from './members.ts';
import { Running } from './running.ts';

const MODEL = { input: ['amount'], weights: [1], bias: -100 };

test('after every founder has new keys, the printed commands still work, and all find each other after a restart', async () => {
  const members = await startMembers({ a: MODEL, b: MODEL, c: MODEL, d: MODEL });
  const { folder, names, pq, running, endpointOf } = members;
  const homes = new Map(names.map((name) => [name, name]));
  const start = (name, words = `start --home ${homes.get(name)}`) => {
    const node = new Running(words.split(' '), folder);
    onTestFinished(() => node.stop('SIGKILL'));
    running.set(name, node);
    return node;
  };
  const succeeds = async (words) => {
    const end = await pq(words);
    expect(end, end.stdout + end.stderr).toMatchObject({ code: 0 });
    return end.stdout;
  };
  const agree = async (dryRun, more = '') => {
    const [, line] = (await succeeds(dryRun)).split('\n');
    for (const home of homes.values()) await addApproval(join(folder, home), line);
    await succeeds(dryRun.replace(' --dry-run', more));
    return line;
  };
  /** Runs the commands that `pq keys rotate` prints. Returns that of the start. */
  const rotate = async (name, options) => {
    const to = `${homes.get(name)}2`;
    const printed = await succeeds(`keys rotate --to ${to} ${options}`);
    const [, dryRun] = /\$ pq (committee propose .*)/.exec(printed);
    const [, startNew] = /\$ pq (start .*)/.exec(printed);
    // Without a token for another member's node, that member proposes the change.
    await agree(dryRun.replace(/--endpoint .*/, `--home ${homes.get('b')}`));
    await members.stop(name);
    homes.set(name, to);
    return startNew;
  };
  const decides = async (name) => {
    const propose = async () => (await members.client(name)).propose({ kind: 'loan', data: { amount: 1 } });
    await expect.poll(() => propose().catch(String), SOON).toMatchObject({ accepted: true });
  };

  // Member a also moves, so the address in genesis is of no use any more.
  const [moved, erin] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  appendFileSync(join(folder, 'a/config.yaml'), `listen: ${moved}\nadvertise: ${moved}\n`);
  for (const name of ['a', 'b', 'c']) {
    start(name, await rotate(name, `--home ${name}`));
    await members.ready(name);
  }

  // The last founder wants all blocks, and nobody can send them.
  const config = readFileSync(join(folder, 'd/config.yaml'), 'utf8');
  writeFileSync(join(folder, 'd/config.yaml'), `${config}retain: all\n`);
  const refused = await pq('keys rotate --home d --to d2');
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringMatching(/CONFIG_RETENTION.*retain: all/) });
  writeFileSync(join(folder, 'd/config.yaml'), config);
  await succeeds('backup --home d --out backup');
  const startNew = await rotate('d', `--home backup --endpoint ${endpointOf('b')}`);
  await start('d', `${startNew} --retain all`).says(/"HISTORY_PRUNED".*retain: all.*retain: 1000000/);
  await members.stop('d');
  start('d', `${startNew} --retain 1000000`);
  await members.ready('d');

  for (const name of names) await members.stop(name, name === 'b' ? 'SIGKILL' : 'SIGTERM');
  // Only b and c are there to be dialed when a starts, and a is needed for a quorum.
  for (const name of ['b', 'c', 'a']) start(name);
  await decides('c');
  // A member reports that it signs again only at its next look, which may come after the first decision.
  await expect
    .poll(() => pq('status --home c2'), SOON)
    .toMatchObject({ code: 0, stdout: expect.stringContaining('missing: d') });
  start('d');
  await members.ready('d');

  const [port, api] = await freePorts(2);
  expect((await pq(`start --home b --listen 127.0.0.1:${port} --api ${api}`)).stderr).toContain('HOME_RETIRED');
  rmSync(join(folder, 'b/data/retired'));
  // Nobody knows the first keys of b any more.
  const forgotten = start('former', `start --home b --listen 127.0.0.1:${port} --api ${api}`);
  await forgotten.says(/"QZMQ_NO_ANSWER".*this validator may have left/);
  await forgotten.stop();

  await succeeds(`init --home e --name e --stake 2 --address ${erin}`);
  await succeeds('committee chain --home a2 --out epochs.bin');
  await succeeds('committee consent --home e --out e.json --genesis genesis.json --epochs epochs.bin');
  expect(await agree('committee propose --home a2 --join e.json --dry-run', ' --allow-pause')).toContain(
    'e joins with stake 2',
  );
  start('e', 'start --home e --genesis genesis.json --model a.json');
  await expect.poll(async () => (await pq('status --home e')).stdout, SOON).toMatch(/^e: ready\n.*5 of 5 /s);
  for (const home of ['e', 'd2']) {
    const examine = async () => JSON.parse((await pq(`doctor --home ${home} --json`)).stdout);
    const network = async () => (await examine()).filter(({ about }) => /^(membership|validator )/.test(about));
    await expect.poll(network, SOON).toMatchObject(Array(5).fill({ mend: null }));
  }
});
