import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connectQzmq } from '../../../src/client.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { committeeOf } from '../../../src/protocol/committee/committee.ts';
import { consentDigest, UPGRADE_CONTEXT } from '../../../src/protocol/committee/upgrade.ts';
import { GC_DEPTH_MS } from '../../../src/protocol/constants.ts';
import { SnapshotFiles } from '../../../src/store/snapshot-files.ts';
import { devnetIdentity } from '../../../src/validator/devnet.ts';
import { sharedAttemptOf, stateRecordOf } from '../../../src/validator/replica/state-record.ts';
import { makeUpgrade } from '../../support/upgrades.ts';
import { accepted, expectAgreement, journal, startMembers, WAIT } from './members.ts';

test('a backlog is executed in full blocks, and a replica resumes from the middle of it', async () => {
  const { members, start } = await startMembers(4, () => ({ isPaused: true }));
  const outcomes = [];
  while (outcomes.length < 2100)
    outcomes.push(...(await Promise.all(Array.from({ length: 300 }, () => accepted(members[0].node)))));
  for (const member of members) member.run();
  outcomes.push(await expectAgreement(members));
  const { blocks, ids } = members[0].application;
  expect(blocks.slice(0, 2).map(({ records }) => records.length)).toEqual([1000, 1000]);
  expect(ids()).toEqual(outcomes.sort((a, b) => (a.cursor < b.cursor ? -1 : 1)).map(({ id }) => id));
  await start(3, { application: journal(blocks.slice(0, 2)) });
  await expectAgreement(members);
});

test('a replica that diverges stops, and joins again after a replay', async () => {
  const { members, start } = await startMembers(4);
  await expectAgreement(members);
  const { application, ended } = members[3];
  application.blocks[0] = { records: [] };
  await expectAgreement(members.slice(0, 3));
  expect(await ended).toMatchObject({ code: 'APP_DIVERGED', data: { height: application.blocks.length } });
  await start(3, { application: journal() });
  await expectAgreement(members);
});

test('data of another network stop a replica, and the others warn that they lack a quorum', async () => {
  const { members } = await startMembers(2, (i) => ({ application: journal(i === 0 ? [] : [{}, {}]) }));
  expect(await members[1].ended).toMatchObject({ code: 'APP_AHEAD' });
  await expect.poll(() => members[0].warnings, WAIT).toEqual([expect.stringContaining('of block 0')]);
});

test('a lying member neither gets a false state certified nor stops the application', async () => {
  const { members } = await startMembers(4, (i) => ({ isLiar: i === 3, isPaused: true }));
  const honest = members.slice(0, 3);
  const liar = members[3].node;
  const { application } = members[0];
  await accepted(liar);
  // The true first state comes too early here, so the ids that the honest members will use are rejected.
  const first = stateRecordOf('transfer', { ...application.info(), through: '0' });
  for (const aheadMs of [0, 9000]) {
    const options = { reconsider: true, ...sharedAttemptOf(first, Date.now() + aheadMs) };
    expect((await liar.propose(first, options)).act).toBe('NO');
  }
  for (const member of honest) member.run();

  const answers = [];
  const lie = (record) =>
    liar.propose(record, { reconsider: true }).then(
      ({ act }) => act,
      ({ code }) => code,
    );
  for (let round = 0; round < 3; round++) {
    const { height } = await members[0].replica.executed(await expectAgreement(honest));
    await expect.poll(() => honest.every((each) => each.application.blocks.length === height + 1)).toBe(true);
    const { cursor } = await members[0].node.get({ kind: 'transfer.state', key: String(height) });
    const state = { ...application.info(), through: cursor };
    const record = stateRecordOf('transfer', state);
    const forged = [
      ...[-1, 0, 1, 2, 3, 50].map((by) =>
        stateRecordOf('transfer', { ...state, height: state.height + by, hash: 'x' }),
      ),
      { ...record, data: { ...state, through: '999999999999-00000000' } },
      { ...record, data: { ...state, more: 1 } },
      { ...record, data: { ...state, height: { toString: 0 } } },
      { ...record, key: String(state.height + 1) },
      { ...record, key: `0${state.height}` },
      { kind: record.kind, data: state },
    ];
    answers.push(...(await Promise.all(forged.map(lie))));
    // The true record passes, so each forgery has failed only for its one difference.
    expect(await lie(record)).toBe('YES');
    answers.push(...forged.map(lie));
  }
  await expectAgreement(honest);
  expect(new Set(await Promise.all(answers))).toEqual(new Set(['NO', 'KEY_TAKEN']));
});

const forgetful = { retain: 10, snapshotEvery: 20 };

/** Stops the last member, until the others have deleted the commits that it lacks. */
async function leaveBehind(members) {
  const others = members.slice(0, 3);
  let last = await expectAgreement(members);
  await members[3].stop();
  const oldest = () =>
    Math.min(...others.map(({ logs }) => logs.findLast(({ code }) => code === 'PRUNED')?.data.first ?? 0));
  // The blocks of 60 rounds before the oldest commit stay too, and a round has up to four commits.
  for (const untilMs = Date.now() + 1.5 * GC_DEPTH_MS; Date.now() < untilMs;) last = await accepted(members[0].node);
  while (oldest() < last.commit + 4 * 70) await accepted(members[0].node);
}

test('a replica whose data are newer than its node waits while a slow disk installs a snapshot', async () => {
  const { members, start } = await startMembers(4, () => forgetful);
  await leaveBehind(members);
  const application = journal(members[0].application.blocks.slice(0, members[3].application.blocks.length + 2));
  const { write } = SnapshotFiles.prototype;
  const slow = vi.spyOn(SnapshotFiles.prototype, 'write').mockImplementation(function (...given) {
    // A lookup waits for three seconds while its node is behind.
    return delay(4000).then(() => write.apply(this, given));
  });
  onTestFinished(() => slow.mockRestore());
  const { logs } = await start(3, { ...forgetful, application });
  await expect.poll(() => logs.map(({ code }) => code), WAIT).toContain('SNAPSHOT_INSTALLED');
  await expectAgreement(members);
});

test('a replica whose node returns through a snapshot executes the blocks that it missed', async () => {
  const { members, start } = await startMembers(4, () => forgetful);
  await leaveBehind(members);
  const { logs } = await start(3, forgetful);
  await expect.poll(() => logs.map(({ code }) => code), WAIT).toContain('SNAPSHOT_INSTALLED');
  await expectAgreement(members);
  await members[2].stop();
  await expectAgreement(members.toSpliced(2, 1));
});

test('after a change of the committee, a newcomer replays all blocks and certifies states', async () => {
  const { members, start, genesis } = await startMembers(4);
  await expectAgreement(members);
  const kernels = loadKernels();
  const committee = committeeOf(kernels, genesis);
  const client = await connectQzmq(members[0].node.address, genesis);
  onTestFinished(() => client.close());
  const { signing, ed25519, gate } = devnetIdentity(4);
  const place = {
    name: 'new',
    stake: 1,
    publicKey: signing.publicKey,
    ed25519Key: ed25519.publicKey,
    gateKey: gate.publicKey,
  };
  const consent = await signing.sign(consentDigest(kernels, committee, place), UPGRADE_CONTEXT);
  const change = { joins: [{ ...place, consent }], leaves: [3] };
  client.submit([makeUpgrade(kernels, committee, change, { expiryMs: Date.now() + 25_000 }).bytes]);
  await expect.poll(() => accepted(members[1].node).then(() => client.status()), WAIT).toMatchObject({ epoch: 1 });
  await start(4);
  await expectAgreement(members.toSpliced(3, 1));
  await members[2].stop();
  await members[3].stop();
  await expectAgreement(members.toSpliced(2, 2));
});
