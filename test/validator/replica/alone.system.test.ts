import { expect, onTestFinished, test, vi } from 'vitest';
import { recordText } from '../../../src/app/record-format.ts';
import { Agent, PqError, Replica, SimpleModel, startNode } from '../../../src/index.ts';
import { withRecordBytes } from '../../../src/protocol/committee/record-limit.ts';
import { CARD_SCHEMA, KIND, startMaskedNetwork } from '../../support/masked-network.ts';
import { accepted, expectAgreement, genesisOf, journal, startMembers, WAIT } from './members.ts';

const DAY_MS = 86_400_000;
const INVALID = expect.objectContaining({ code: 'APP_INVALID' });
const replicaOf = (options) =>
  new Replica({ agent: new Agent(), kind: 'transfer', application: journal(), ...options });
const alone = async (options, genesis?) => (await startMembers(1, () => options, genesis)).members[0];

/** Restarts a lone member two days later, with a paused replica. A node believes such a stop only ten minutes after its start. */
async function returnLater({ members, start }) {
  const { now } = Date;
  onTestFinished(() => {
    Date.now = now;
  });
  for (const minutes of [0, 6, 12]) {
    await members[0].stop();
    Date.now = () => now() + 2 * DAY_MS + minutes * 60_000;
    await accepted((await start(0, { isPaused: true })).node);
  }
  return members[0];
}

test.each([
  { kind: 'Transfer' },
  { kind: 'k'.repeat(27) },
  { kind: 'masked.card' },
  { kind: undefined },
  { agent: undefined },
  { application: {} },
  { idleMs: 0 },
  { idleMs: '1h' },
])('a replica refuses the option %o', (options) => {
  expect(() => replicaOf(options)).toThrow(INVALID);
});

test.each([
  ['a negative height', { application: { ...journal(), info: () => ({ height: -1, hash: '' }) } }],
  ['no hash', { application: { ...journal(), execute() {} } }],
  ['a long hash', { application: { ...journal(), execute: () => 'h'.repeat(257) } }],
  ['an idle time above half of the time for records', { idleMs: 16 * DAY_MS }],
  ['an idle time above half of keepDecisions', { idleMs: DAY_MS, keepDecisions: '1d' }],
])('a replica stops on %s', async (_, options) => {
  const genesis = genesisOf(1);
  const application = { name: 'modules', state: { records: { keepBodiesMs: 30 * DAY_MS } } };
  expect(await (await alone(options, { ...genesis, application })).ended).toEqual(INVALID);
});

test('states can be neither pooled, nor reviewed, nor judged by rules', async () => {
  const genesis = genesisOf(1);
  const application = { ...genesis.application, decide: { 'transfer.state': 'pooled' } };
  expect(await (await alone({}, { ...genesis, application })).ended).toEqual(INVALID);
  await expect(alone({ review: { 'transfer.state': { within: '1h' } } })).rejects.toEqual(INVALID);
  await expect(alone({ rules: { 'transfer.state': [{ otherwise: 'approve' }] } })).rejects.toEqual(INVALID);
});

test('a replica refuses a started agent, a foreign node, a second run and a rejected outcome', async () => {
  const agent = new Agent();
  agent.addModule('no', { verdict: 'reject', weight: 1 });
  const replica = replicaOf({ agent });
  expect(() => replicaOf({ agent })).toThrow(INVALID);
  const node = await startNode({ agent });
  onTestFinished(() => node.stop());
  const running = replica.run(node);
  expect(() => replicaOf({ agent, kind: 'late' })).toThrow(INVALID);
  await expect(replicaOf({}).run(node)).rejects.toEqual(INVALID);
  await expect(replica.run(node)).rejects.toEqual(INVALID);
  await expect(replica.executed(await node.propose({ kind: 'transfer', data: {} }))).rejects.toEqual(INVALID);
  await node.stop();
  await expect(running).resolves.toBeUndefined();
});

test.each(['addModel', 'shareModel'])('no module and no model of %s is asked about a state record', async (add) => {
  const agent = new Agent();
  const module = vi.fn(() => ({ verdict: 'approve', weight: 10 }));
  agent.addModule('all', module);
  replicaOf({ agent });
  agent.addModule('named', module, ['transfer.state']);
  agent[add](SimpleModel.of({ kind: '*', input: ['height'], weights: [0], bias: -20 }));
  const forged = { kind: 'transfer.state', key: '0', data: { height: 0, hash: 'false', through: '0' } };
  expect(await agent.validateProposal(forged)).toMatchObject({ verdict: 'reject', p: 1 });
  expect(module).not.toHaveBeenCalled();
});

test('the error of an application stops its replica, and executed throws it', async () => {
  const error = new Error('The disk is full.');
  const { node, replica, ended } = await alone({ application: { ...journal(), execute: () => Promise.reject(error) } });
  expect(await ended).toBe(error);
  await expect(replica.executed(await accepted(node))).rejects.toBe(error);
});

test('run waits for the block that is under way when the node stops', async () => {
  const block = Promise.withResolvers();
  const execute = vi.fn(() => block.promise);
  const { node, replica, ended } = await alone({ application: { ...journal(), execute } });
  const outcome = await accepted(node);
  await expect.poll(() => execute).toHaveBeenCalled();
  await expect(replica.executed(outcome, { timeout: 10 })).rejects.toMatchObject({ code: 'APP_BEHIND' });
  await node.stop();
  expect(await Promise.race([ended, 'running'])).toBe('running');
  block.resolve('hash');
  expect(await ended).toBeUndefined();
  await expect(replica.executed(outcome)).rejects.toMatchObject({ code: 'NODE_STOPPED' });
});

test('an idle application gets empty blocks', async () => {
  const { application } = await alone({ idleMs: 20 });
  await expect.poll(() => application.blocks.length).toBeGreaterThan(3);
  expect(application.ids()).toEqual([]);
});

test('a member with masks has its states certified', async () => {
  const agent = new Agent();
  agent.addModule('all', { verdict: 'approve', weight: 1 });
  const replica = replicaOf({ agent });
  const schemasOf = (write) => ({ [KIND]: write('a.json', CARD_SCHEMA), transfer: write('b.json', CARD_SCHEMA) });
  const network = await startMaskedNetwork({
    validators: 1,
    settings: (_, write) => ({ agent, schemas: schemasOf(write) }),
  });
  onTestFinished(network.stop);
  void replica.run(network.nodes[0]);
  const outcome = await accepted(network.nodes[0], { amount: 1, customer: 'c', terminal: 't' });
  expect((await replica.executed(outcome, WAIT)).height).toBeGreaterThan(0);
});

test('after all records are deleted, a current application continues, and an older one stops', async () => {
  const state = { records: { keepBodiesMs: DAY_MS } };
  const { members, start } = await startMembers(1, undefined, {
    ...genesisOf(1),
    application: { name: 'modules', state },
  });
  const { application } = members[0];
  const { id } = await expectAgreement(members);
  const { height } = await members[0].replica.executed(await accepted(members[0].node));
  await expect.poll(() => application.blocks.length).toBe(height + 1);
  const { node, run } = await returnLater({ members, start });
  await expect.poll(async () => (await node.get(id, { votes: true })).record).toBeUndefined();
  run();
  await expectAgreement(members);
  expect(application.ids()).toHaveLength(6);
  for (const kept of [0, 1]) {
    const { ended } = await start(0, { application: journal(application.blocks.slice(0, kept)) });
    expect(await ended).toMatchObject({ code: 'APP_HISTORY' });
  }
});

test('in a network with large records, an application continues after a burst of small ones is deleted', async () => {
  const application = { name: 'modules', state: { records: { keepBodiesMs: DAY_MS } } };
  const genesis = withRecordBytes({ ...genesisOf(1), application }, 1_000_000);
  const { members, start } = await startMembers(1, () => ({ isPaused: true }), genesis);
  const [first] = members;
  const [outcome] = await Promise.all(Array.from({ length: 600 }, () => accepted(first.node)));
  const { record } = await first.node.get(outcome.id, { votes: true });
  first.run();
  const { height } = await first.replica.executed(outcome, WAIT);
  await expect.poll(() => first.application.blocks.length).toBe(height + 1);
  const { node, run } = await returnLater({ members, start });
  await expect.poll(async () => (await node.get(outcome.id, { votes: true })).record).toBeUndefined();
  expect(node.recordBytesOf(outcome.id)).toBe(recordText(record).length);
  run();
  await expectAgreement(members);
  expect(first.application.ids()).toHaveLength(604);
});

test('a deleted record is never left out of a new block', async () => {
  const application = { name: 'modules', state: { records: { keepBodiesMs: DAY_MS } } };
  const { members, start } = await startMembers(1, () => ({ isPaused: true }), { ...genesisOf(1), application });
  const { id } = await accepted(members[0].node);
  const member = await returnLater({ members, start });
  await expect.poll(async () => (await member.node.get(id, { votes: true })).record).toBeUndefined();
  member.run();
  expect(await member.ended).toMatchObject({ code: 'APP_HISTORY' });
  expect(member.application.blocks).toEqual([]);

  const { cursor } = await accepted(member.node);
  const { node, replica, application: later } = await start(0, { after: cursor });
  const outcome = await accepted(node);
  await replica.executed(outcome, WAIT);
  expect(later.ids()).toEqual([outcome.id]);
});

test('a replica stops if its first cursor lies in the future, because it would skip new records', async () => {
  const { ended } = await alone({ after: '000009999999-00000000' });
  expect(await ended).toMatchObject({ code: 'APP_AHEAD' });
});

test('an application gets every record after its first cursor, and no earlier one', async () => {
  const { members, start } = await startMembers(1, () => ({ isPaused: true }));
  const earlier = await accepted(members[0].node);
  const later = await accepted(members[0].node);
  const options = { after: earlier.cursor };
  const { replica, application } = await start(0, options);
  await replica.executed(later, WAIT);
  await expect(replica.executed(earlier)).rejects.toEqual(INVALID);
  const again = await start(0, options);
  const last = await accepted(again.node);
  await again.replica.executed(last, WAIT);
  expect(application.ids()).toEqual([later.id, last.id]);

  const forgetful = await start(0, { application: journal() });
  expect(await forgetful.ended).toMatchObject({ code: 'APP_DIVERGED' });
});

test.each([
  ['CURSOR_PRUNED', {}],
  ['NODE_STARTING', { unkeptUpTo: 5 }],
])('a replica waits for a damaged archive, but stops when %s says that decisions are deleted', async (code, data) => {
  const member = await alone({ isPaused: true });
  const errors = [new PqError('ARCHIVE_DAMAGED', 'wanted'), new PqError(code, 'deleted', data)];
  // A real archive deletes decisions only by whole segments of 5000 commits.
  member.node.list = () => {
    throw errors.shift();
  };
  member.run();
  expect(await member.ended).toMatchObject({ code: 'APP_HISTORY', cause: { code } });
});

test('a replica warns of an execution that does not end', async () => {
  const { promise, resolve } = Promise.withResolvers();
  const { warnings } = await alone({ application: { ...journal(), execute: () => promise } });
  onTestFinished(() => resolve('hash'));
  await expect.poll(() => warnings, WAIT).toContainEqual(expect.stringContaining('still executing block 1'));
});
