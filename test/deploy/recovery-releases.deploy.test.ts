import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { decideAt, followManual, loseDisks, startFour } from '../cli/disaster.ts';
import { runPq, SOON } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { releasedProgram } from '../support/released-program.ts';

test('homes of release 0.1.0-c are recovered, and a member that missed the recovery follows it', {
  timeout: 480_000,
}, async ({ skip }) => {
  const old = releasedProgram('4606d6c0', skip);
  const members = await startFour({ program: old });
  // Today's client does not serve that release.
  const { connect } = await import(join(old, '../../connect.js'));
  const [before] = await loseDisks(members, connect);
  await followManual(members, async (command) => (command.includes('--home dave-2') ? 'skip' : undefined));
  expect((await runPq(members.folder, 'start --home bob', old)).stderr).toContain('HOME_VERSION');
  for (const name of ['alice', 'bob']) members.start(name, name, mainFile());
  members.start('carol', 'carol-2', mainFile());
  await members.ready('carol');
  await decideAt(members, 'carol', 'after');

  members.start('dave', 'dave-2', mainFile());
  await members.running.get('dave').says(/Epoch 1 begins/);
  await members.ready('dave');
  await members.stop('bob');
  await decideAt(members, 'alice', 'with the vote of the late member');

  await members.pq('committee chain --home alice --out chain.bin');
  for (const asked of [{ id: before.outcome.id }, { kind: 'loan', key: 'after' }]) {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' } };
    const get = () =>
      fetch(`${members.apiOf('carol')}/pq.v1.Decisions/Get`, {
        ...request,
        body: JSON.stringify({ ...asked, proof: true }),
      });
    await expect.poll(async () => (await get()).status, SOON).toBe(200);
    writeFileSync(join(members.folder, 'proof.bin'), Buffer.from((await (await get()).json()).proof, 'base64'));
    const verified = await runPq(members.folder, 'verify proof.bin --genesis genesis.json --epochs chain.bin');
    expect(verified).toMatchObject({ code: 0 });
  }
});
