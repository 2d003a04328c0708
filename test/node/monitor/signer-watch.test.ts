import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { checkDisk, DiskWatch } from '../../../src/node/monitor/disk-watch.ts';
import { SignerWatch } from '../../../src/node/monitor/signer-watch.ts';
import { PeerChannel } from '../../../src/node/peer-channel.ts';
import { ManualClock } from '../manual-clock.ts';
import { temporaryDirectory } from '../temporary.ts';

const ALL = [0, 1, 2, 3];

/**
 * Four members with real channels, on a manual clock. `release`: that of member 3. Each request for rounds gives one more block to every
 * member whose `makesBlocks` is true.
 */
async function network(release?: '4606d6c0' | '5bab973') {
  const clock = new ManualClock();
  const rounds = [5, 5, 5, 5];
  const validators = ALL.map((index) => ({ index }));
  const committee = { epoch: 0, validators, stakes: [1, 1, 1, 1], validity: 2 };
  const makeRounds = () => {
    const next = Math.max(...rounds) + 1;
    for (const i of ALL) if (members[i].makesBlocks) rounds[i] = next;
  };
  /** Every list of absent members that member 0 has had. */
  const seen = new Set();
  const members = ALL.map((self) => {
    const member = { reason: null, makesBlocks: true, isFrozen: false, behind: false, heard: new Set() };
    const send = (peer, bytes) => {
      if (member.isFrozen || members[peer].isFrozen || (release === '5bab973' && [self, peer].includes(3))) return;
      members[peer].heard.add(self);
      queueMicrotask(() => members[peer].channel.receive(self, bytes));
    };
    member.channel = new PeerChannel({ clock, send });
    if (self === 3 && release) return member;
    const status = () => ({ behind: member.behind });
    member.watch = new SignerWatch({
      ...{ clock, channel: member.channel, checksWhileIdle: true, makeRounds },
      consensus: { committee, self, status, authorsOf: (peers) => peers, newestRoundOf: (author) => rounds[author] },
      ownReason: () => member.reason,
      ownNote: () => ({ kinds: new Map(), followsCommits: false }),
      takeHeard: () => new Set([...member.heard].filter((peer) => member.heard.delete(peer))),
      onLooked: () => self === 0 && seen.add(member.watch.notSigning.map(({ validator }) => validator).join()),
    });
    return member;
  });
  const pass = async (seconds, each = () => undefined) => {
    for (let step = 0; step < 2 * seconds; step++) {
      each();
      clock.advance(500);
      await nextTurn();
    }
  };
  for (const [self, { channel, watch }] of members.entries()) {
    for (const peer of ALL.filter((other) => other !== self)) {
      channel.peerUp(peer);
      watch?.peerChanged(peer, true);
    }
  }
  await pass(2);
  return { members, rounds, committee, pass, makeRounds, seen, watch: members[0].watch };
}

test.each(['NO_RECORD', 'BEHIND', 'STARTING', 'SIGNER', 'DISK', 'OTHER'])(
  'a member that cannot sign because of %s is named in an idle network, until it can',
  async (reason) => {
    const { members, pass, watch, rounds } = await network();
    members[3].reason = reason;
    await pass(10);
    expect(watch).toMatchObject({ stake: 3, signers: [0, 1, 2], notSigning: [{ validator: 3, reason }] });
    expect(members[3].watch.stake).toBe(3);
    members[3].reason = null;
    await pass(3);
    expect(watch).toMatchObject({ stake: 4, notSigning: [] });
    expect(rounds).toEqual([5, 5, 5, 5]);
  },
);

test('a frozen member is named in an idle network', async () => {
  const { members, pass, watch } = await network();
  members[3].isFrozen = true;
  await pass(15);
  expect(watch.notSigning).toEqual([{ validator: 3, reason: 'SILENT' }]);
  members[3].isFrozen = false;
  await pass(5);
  expect(watch.stake).toBe(4);
});

test('a member that claims to sign is named while it makes no blocks, also after it connects again', async () => {
  const { members, pass, watch, makeRounds } = await network();
  members[3].makesBlocks = false;
  makeRounds();
  await pass(15);
  expect(watch.notSigning).toEqual([{ validator: 3, reason: 'NO_BLOCKS' }]);
  watch.peerChanged(3, false);
  watch.peerChanged(3, true);
  await pass(4);
  expect(watch.stake).toBe(3);
  members[3].makesBlocks = true;
  await pass(35);
  expect(watch.stake).toBe(4);
});

test.each(['4606d6c0', '5bab973'])('a member of release %s is named only when it makes no blocks', async (release) => {
  const { members, pass, watch, seen } = await network(release);
  await pass(120);
  expect([watch.stake, [...seen]]).toEqual([4, ['']]);
  members[3].makesBlocks = false;
  await pass(45);
  expect(watch.notSigning).toEqual([{ validator: 3, reason: 'NO_BLOCKS' }]);
});

test('a member that is slow, or behind for moments, is never named', async () => {
  const { members, pass, makeRounds, seen, rounds } = await network();
  members[3].makesBlocks = false;
  for (let turn = 0; turn < 20; turn++) {
    members[3].reason = turn % 2 === 0 ? 'BEHIND' : null;
    await pass(4, makeRounds);
    rounds[3] += 1;
  }
  expect([...seen]).toEqual(['']);
});

test('neither a lone block of a later round nor a node that is behind blames the others', async () => {
  const { members, pass, seen, rounds } = await network();
  for (const member of members) member.makesBlocks = false;
  rounds[3] += 1;
  await pass(30);
  members[0].behind = true;
  rounds[2] += 1;
  await pass(30);
  expect([...seen]).toEqual(['']);
});

test('a disk is stalled while a write hangs or fails', async () => {
  const [clock, codes] = [new ManualClock(), []];
  let write = Promise.withResolvers<boolean>();
  const watch = new DiskWatch(
    clock,
    ({ code }) => codes.push(code),
    () => write.promise,
  );
  watch.start();
  clock.advance(20_000);
  expect(watch.isStalled).toBe(true);
  write.resolve(await checkDisk(`${temporaryDirectory()}/check`));
  await nextTurn();
  expect(watch.isStalled).toBe(false);
  write = { promise: Promise.resolve(false) };
  clock.advance(5_000);
  await nextTurn();
  expect(codes).toEqual(['DISK_STALLED', 'DISK_BACK', 'DISK_STALLED']);
  watch.stop();
  expect(clock.pending).toBe(0);
});
