import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { decideAt, startFour, verifying } from '../cli/disaster.ts';
import { runPq, SOON } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { releasedProgram } from '../support/released-program.ts';

/** The least milliseconds between the answers and the next records. All clients send together, so their records share rounds. */
const PAUSE_MS = 1000;

test('a network of the last release is upgraded, switches to rules 3, loses a member and switches back under load', async ({
  skip,
}) => {
  const old = releasedProgram(LAST_RELEASE, skip);
  const members = await startFour({ program: old, genesis: ['--consensus', '2'] });
  const { folder, names, pq } = members;
  const clients = await Promise.all(names.map((name) => verifying(members, name)));
  const [alice] = clients;
  // A record whose votes come too late opens no case, and is proposed again.
  let doubtful = { id: '' };
  const doubt = async () => (doubtful = await alice.propose({ kind: 'loan', key: 'doubtful', data: { risk: 0 } }));
  await expect.poll(doubt, SOON).toMatchObject({ reason: 'SPLIT' });

  const sent = [];
  let isLoaded = true;
  onTestFinished(() => {
    isLoaded = false;
  });
  const load = clients.map(async (client, i) => {
    for (let n = 0; isLoaded; n++) {
      const record = { kind: 'loan', key: `${i}/${n}`, data: { risk: n % 3 === 2 ? 1 : -1 } };
      // A call to a validator that is down fails.
      const outcome = await client.propose(record).catch(() => undefined);
      if (outcome?.state === 'FINAL') sent.push({ record, outcome });
      await delay(2 * PAUSE_MS - (Date.now() % PAUSE_MS));
    }
  });
  const replace = async (name, program) => {
    await members.stop(name);
    members.start(name, name, program);
    await members.ready(name);
  };
  const propose = (rules) => pq(`committee propose --home alice --consensus ${rules}`);

  for (const name of ['alice', 'bob', 'carol']) await replace(name, mainFile());
  await members.stop('dave');
  await expect.poll(async () => (await propose(3)).stderr, SOON).toMatch(/UPGRADE_MEMBERS_BEHIND.*first: dave\./s);
  members.start('dave', 'dave', mainFile());
  await members.ready('dave');
  await expect.poll(async () => (await pq('doctor --home alice')).stdout, SOON).toContain('--consensus 3 --dry-run');
  await decideAt(members, 'alice', 'epoch 0');

  expect(await propose(3)).toMatchObject({ code: 1, stdout: expect.stringContaining('pq committee approve') });
  const { line } = JSON.parse((await pq('committee approve --home alice --consensus 3 --json')).stdout);
  for (const name of ['bob', 'carol']) await addApproval(join(folder, name), line);
  expect(await pq(['committee', 'approve', '--home', 'dave', line])).toMatchObject({ code: 0 });
  expect(await propose(3)).toMatchObject({ code: 0, stderr: '' });
  await expect.poll(async () => (await pq('status --home bob')).stdout, SOON).toContain('consensus rules 3');
  await decideAt(members, 'dave', 'epoch 1');

  await members.stop('dave', 'SIGKILL');
  await decideAt(members, 'bob', 'without dave');
  const back = JSON.parse((await pq('committee propose --home alice --consensus 2 --dry-run --json')).stdout).line;
  expect(await pq(['committee', 'approve', '--home', 'alice', back])).toMatchObject({ code: 0 });
  for (const name of ['bob', 'carol']) await addApproval(join(folder, name), back);
  expect(await propose(2)).toMatchObject({ code: 0, stderr: '' });
  members.start('dave', 'dave', mainFile());
  await members.ready('dave');
  await decideAt(members, 'dave', 'epoch 2');
  isLoaded = false;
  await Promise.all(load);

  for (const {
    outcome: { id, decision, commit },
  } of sent) {
    const same = { decision, commit, verified: true };
    await Promise.all(clients.map((client) => expect.poll(() => client.get(id), SOON).toMatchObject(same)));
  }
  const taken = alice.propose({ kind: 'loan', key: 'epoch 0', data: { risk: -2 } });
  await expect(taken).rejects.toMatchObject({ code: expect.stringContaining('KEY_TAKEN') });
  for (const client of clients) expect((await client.listReviews()).cases.map(({ id }) => id)).toContain(doubtful.id);
  await pq('committee chain --home alice --out chain.bin');
  for (const epoch of [0, 1, 2]) {
    const body = JSON.stringify({ kind: 'loan', key: `epoch ${epoch}`, proof: true });
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    const { proof } = await (await fetch(`${members.apiOf('dave')}/pq.v1.Decisions/Get`, request)).json();
    writeFileSync(join(folder, 'proof.bin'), Buffer.from(proof, 'base64'));
    const { stdout } = await runPq(folder, 'verify proof.bin --genesis genesis.json --epochs chain.bin --json', old);
    expect(JSON.parse(stdout)).toMatchObject({ verified: true, epoch });
  }
}, 480_000);
