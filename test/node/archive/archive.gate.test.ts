import { expect, test } from 'vitest';
import { toHex } from '../../../src/common/bytes.ts';
import { cursorBehind } from '../../../src/node/archive/reader.ts';
import { encodeEpochChain } from '../../../src/protocol/proofs/epoch-chain.ts';
import { placeOf } from '../../support/proposal-lists.ts';
import { seeded } from '../../support/random.ts';
import { Archives, COMMIT_MS, idsOf, KEY_LIMIT, keyOf, proposalOf } from './archives.ts';

const code = (name: string) => expect.objectContaining({ code: name });

async function alone(last: number, options = {}) {
  const network = new Archives();
  const member = network.members[0]!;
  member.options = options;
  await network.run([0], last);
  return { network, member };
}

test('a decision is found by id and by key, with its record, votes and client', async () => {
  const { member } = await alone(20);
  const { id } = proposalOf('r-21');
  member.clients.set(Buffer.from(id).toString('hex'), 'billing');
  member.run(33);
  const found = member.reader.byId(id)!;
  expect(found).toMatchObject({ cursor: { commit: 21, position: 1 }, kind: 'loan', client: 'billing' });
  expect(found.record()).toEqual({ kind: 'loan', key: 'r-21', data: { amount: 1 } });
  expect(found.votes.map(({ verdict, confidence }) => [verdict, confidence])).toEqual([
    ['REJECT', 0.8],
    ['APPROVE', 0.9],
    ['REJECT', 0.8],
  ]);
  expect([...member.reader.byKey(keyOf('a-32'))].map(({ cursor }) => cursor)).toEqual([{ commit: 32, position: 0 }]);
  expect(member.reader.approvedUnder(keyOf('a-1'))).toEqual(proposalOf('a-1').id);
  expect([member.reader.approvedUnder(keyOf('r-1')), member.reader.byId(keyOf('x'))]).toEqual([undefined, undefined]);
});

test('cursors lead through the final decisions in both directions, and times lead to cursors', async () => {
  const { member } = await alone(33);
  const { reader } = member;
  const hex = (all: Iterable<{ decided: { id: Uint8Array } }>) => Array.from(all, ({ decided }) => toHex(decided.id));
  expect(member.ids).toEqual(idsOf(1, 33));
  expect(hex(reader.before())).toEqual(idsOf(1, 33).reverse());
  expect(hex(reader.after({ commit: 9, position: 0 }))).toEqual(idsOf(9, 33).slice(1));
  expect(hex(reader.before({ commit: 11, position: 1 }))).toEqual(idsOf(1, 11).slice(0, -1).reverse());
  for (const commit of [1, 9, 10, 11, 31, 33, 34]) {
    expect(hex(reader.after(reader.cursorAt(commit * COMMIT_MS)))).toEqual(idsOf(commit, 33));
    expect(hex(reader.before(reader.cursorAt(commit * COMMIT_MS)))).toEqual(idsOf(1, commit - 1).reverse());
  }
  member.executed = 31;
  expect(member.ids).toEqual(idsOf(1, 31));
});

test('after a crash at any moment, executing the commits since the last sync restores every decision once', async () => {
  const { network, member } = await alone(0);
  const random = seeded(3);
  let synced = 0;
  for (let round = 0; round < 60; round++) {
    member.run(member.executed + random.below(8));
    const commit = member.executed;
    void member.archivist.sync().then(() => {
      synced = commit;
    });
    await network.wait(random.below(5));
    member.run(member.executed + random.below(8));
    await network.wait(random.below(3));
    member.crash(() => random.below(2) === 0);
    member.start(synced, member.executed);
    expect(member.reader.isComplete).toBe(true);
  }
  expect(member.ids).toEqual(idsOf(1, member.executed));
  expect(member.ids.filter((id) => member.reader.byId(Buffer.from(id, 'hex')) === undefined)).toEqual([]);
  expect(member.codes).toEqual([]);
});

test('old bodies leave the disk, also from the open segment, and the kind and the key still find their decisions', async () => {
  const { member } = await alone(29, { keepBodiesMs: 6 * COMMIT_MS });
  const stored = member.disk.names().map((name) => {
    const bytes = Buffer.alloc(member.disk.size(name));
    member.disk.read(name, 0, bytes);
    return bytes.toString('latin1');
  });
  expect(stored.join().match(/"a-\d+"/g)).toEqual(['"a-24"', '"a-26"', '"a-27"', '"a-28"', '"a-29"']);
  const [old] = member.reader.byKey(keyOf('a-23'));
  expect([old!.kind, old!.record()]).toEqual(['loan', undefined]);
});

test('keepDecisions deletes whole old segments, and keeps their approved keys', async () => {
  const { member } = await alone(45, { keepDecisions: 20 * COMMIT_MS });
  member.crash();
  member.start();
  expect(member.ids).toEqual(idsOf(21, 45));
  expect(member.reader.isComplete).toBe(true);
  const pruned = { code: 'CURSOR_PRUNED', data: { oldest: cursorBehind(20) } };
  expect(() => [...member.reader.after({ commit: 3, position: 0 })]).toThrow(expect.objectContaining(pruned));
  expect(member.reader.byId(proposalOf('a-3').id)).toBeUndefined();
  expect(member.archivist.keys.winner(keyOf('a-3'))).toEqual(proposalOf('a-3').id);
  expect([member.reader.keepsAllSince(19 * COMMIT_MS), member.reader.keepsAllSince(22 * COMMIT_MS)]).toEqual([
    false,
    true,
  ]);
});

test('a period with deleted decisions is an error that names their commits and the members', async () => {
  const { member } = await alone(45, { keepDecisions: 20 * COMMIT_MS });
  const request = { sinceMs: 15 * COMMIT_MS, untilMs: 30 * COMMIT_MS, checkpoint: '', pageToken: '' };
  const epochs = { chainFrom: () => encodeEpochChain([]) };
  await expect(member.archivist.period(request, { epochs, rules: {} })).rejects.toMatchObject({
    code: 'PERIOD_HOLE',
    message: expect.stringMatching(/commits 1 to 20.*another member.*validator-1/),
  });
});

test('a validator objects to a key that the state has forgotten or is about to forget', async () => {
  const { member } = await alone(29);
  const problemOf = (key: string) => member.archivist.keys.problemOf(...placeOf(proposalOf(key, 2)));
  expect(member.records.approved).toBeGreaterThan(KEY_LIMIT);
  expect([member.records.idOf(keyOf('a-1')), problemOf('a-1')]).toEqual([undefined, 'taken']);
  expect([member.records.ageOf(keyOf('a-12')), problemOf('a-12')]).toEqual([14, 'taken']);
  expect([problemOf('a-29'), problemOf('r-1'), problemOf('new')]).toEqual([undefined, undefined, undefined]);
});

test('a damaged index is built again, and no keyed record is approved meanwhile', async () => {
  const { network, member } = await alone(29, { keepDecisions: 18 * COMMIT_MS });
  member.damage(/^keys-/, 5);
  // Only a search that passes the filter reads the file.
  for (const key of ['r-11', 'new'])
    expect(member.archivist.keys.problemOf(...placeOf(proposalOf(key)))).toBe('unknown');
  expect(() => member.reader.requireComplete()).toThrow(code('NODE_STARTING'));
  await network.wait(1000);
  expect(member.codes).toContain('ARCHIVE_DAMAGED');
  expect(member.reader.approvedUnder(keyOf('a-11'))).toEqual(proposalOf('a-11').id);
  expect(member.archivist.keys.problemOf(...placeOf(proposalOf('new')))).toBeUndefined();
});

test('a node without its state file finds the closed segments again', async () => {
  const { network, member } = await alone(25);
  member.crash();
  member.disk.remove('state');
  member.start(20, 25);
  await network.wait(1000);
  expect(member.ids).toEqual(idsOf(1, 25));
  expect(member.reader.byId(proposalOf('a-2').id)?.cursor).toEqual({ commit: 2, position: 0 });
});
