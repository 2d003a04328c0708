import { describe, expect, it, vi } from 'vitest';
import { ArchiveReader } from '../../../src/node/archive/reader.ts';
import { loan, reviewNetwork } from '../review/network.ts';

const callerOf = (client, session, scope = 'own') => ({
  ...{ client, session, scope, host: client, roles: ['propose', 'read'] },
  owner: Buffer.from(client.padEnd(8)).toString('hex'),
});
const [NORTH, SOUTH, MEMBER] = [callerOf('north', -20), callerOf('south', -21), callerOf('branch', -22, 'member')];
const SHORT_HISTORY = { history: { retain: 20, snapshotEvery: 20 } };

/** Simulated validators whose first has clients with scopes. */
async function network(options = {}) {
  const net = await reviewNetwork(options);
  net.lie = undefined;
  const service = () => net.validators[0].node.service;
  return Object.assign(net, {
    service,
    send: (caller, record, timeout = 20_000) => net.wait(service().records.propose(record, { timeout }, caller)),
    seen: (caller, which, timeout = 0) =>
      net.get(which, 0, { timeout, visibility: service().visibilityOf(caller) }).catch(({ code }) => code),
    async listed(caller, query = {}) {
      const { outcomes } = await net.wait(service().list(query, 1000, '', service().visibilityOf(caller)));
      return outcomes;
    },
  });
}

const idsOf = (outcomes) => outcomes.map(({ id }) => id);

describe('the owner of a record', () => {
  it.each([1, 2, 3])('survives a power cut at any moment after the call began (seed %i)', async (seed) => {
    const net = await network({ seed });
    for (const [i, ms] of [0, 3, 6, 10, 20, 40, 70, 100, 150, 200, 300, 500].entries()) {
      for (const caller of [NORTH, SOUTH])
        net
          .service()
          .records.submit(loan(`${caller.client}-${i}`, 'aaaa'), {}, caller)
          .catch(() => undefined);
      await net.run(ms);
      await net.restart(0);
      await net.wait(net.service().freshness.catchUp());
      await net.run(3000);
    }
    const decided = net.list({}, 1).filter(({ kind }) => kind === 'loan');
    expect(decided.length).toBeGreaterThan(12);
    for (const caller of [NORTH, SOUTH]) {
      const own = decided.filter(({ key }) => key.startsWith(caller.client));
      const listed = await net.listed(caller, { after: '0' });
      expect(listed.map(({ id, client }) => [id, client])).toEqual(own.map(({ id }) => [id, caller.client]));
    }
    expect(idsOf(await net.listed(MEMBER, { after: '0' }))).toEqual(idsOf(decided));
    expect(net.validators[0].disk.openStore({ ended: true }).owners.submits()).toEqual([]);
  });

  it('outlives its blocks, and is found for a decision, a ruling and a claim that a snapshot has skipped', async () => {
    const net = await network({ settings: SHORT_HISTORY });
    const early = await net.send(NORTH, loan('early', 'aaaa'));
    const doubted = await net.send(NORTH, loan('doubted'));
    await net.run(1000);
    const late = await net.send(NORTH, loan('late', 'aaaa'), 0);
    await net.run(60);
    net.validators[0].crash('power');
    await net.answer(doubted.id, 'APPROVE', [1, 2, 3]);
    for (let i = 0; i < 40; i++) await net.propose(1, loan(`other-${i}`, 'aaaa'), 1000);
    await net.wait(net.validators[0].start());
    await net.run(30_000);
    expect(net.service().status().history.blocksFrom).toBeGreaterThan((await net.get(late.id)).commit);
    expect(net.logs[0]).toContain('SNAPSHOT_INSTALLED');
    const claim = await net.get({ kind: 'loan', key: 'doubted' });
    expect(claim.act).toBe('YES');
    expect(idsOf(await net.listed(NORTH, { after: '0' }))).toEqual(idsOf([early, doubted, late, claim]));
    expect(await net.seen(NORTH, late.id)).toMatchObject({ act: 'YES', client: 'north' });
    expect(await net.listed(SOUTH)).toEqual([]);
  });

  it('is deleted with its decision, and its key then names no winner', async () => {
    const net = await network({ settings: { history: { ...SHORT_HISTORY.history, keepDecisions: 60_000 } } });
    const { id, commit } = await net.send(NORTH, loan('old', 'aaaa'));
    for (let i = 0; i < 60; i++) await net.propose(1, loan(undefined, 'aaaa'), 4000);
    const kept = await net.send(NORTH, loan('new', 'aaaa'));
    expect(net.service().archive.oldest.commit).toBeGreaterThanOrEqual(commit);
    expect(net.validators[0].disk.openStore({ ended: true }).owners.hasOwners(commit)).toBe(false);
    expect(idsOf(await net.listed(NORTH))).toEqual([kept.id]);
    await expect(net.listed(NORTH, { after: '000000000001-00000000' })).rejects.toMatchObject({
      code: 'CURSOR_PRUNED',
    });
    for (const which of [id, { kind: 'loan', key: 'old' }])
      expect(await net.seen(SOUTH, which)).toBe('PROPOSAL_UNKNOWN');
    const refusal = await net.send(SOUTH, loan('old', 'rrrr')).catch((error) => error);
    expect([refusal.code, refusal.data]).toEqual(['KEY_TAKEN', {}]);
  });
});

describe('a record outside the scope', () => {
  it('is unknown while it is pending, and after it has expired outside any commit', async () => {
    const net = await network();
    for (const index of [2, 3]) net.validators[index].crash('power');
    await net.send(SOUTH, loan(undefined, 'aaaa'), 2000);
    const { id } = await net.send(NORTH, loan('k', 'aaaa'), 0);
    const states = async () =>
      Promise.all([NORTH, MEMBER, SOUTH].map(async (caller) => (await net.seen(caller, id)).state));
    expect(await states()).toEqual(['PENDING', 'PENDING', undefined]);
    expect(await net.seen(SOUTH, { kind: 'loan', key: 'k' })).toBe('PROPOSAL_UNKNOWN');
    await net.run(90_000);
    for (const index of [2, 3]) await net.wait(net.validators[index].start());
    await net.run(15_000);
    expect(await net.seen(NORTH, id)).toMatchObject({ decision: 'EXPIRED', commit: 0 });
    expect(await states()).toEqual(['FINAL', 'FINAL', undefined]);
  });

  it('does not end a wait when it is decided', async () => {
    const net = await network();
    const { id } = await net.send(NORTH, loan('k', 'aaaa'), 0);
    const startMs = net.world.clock.nowMs;
    expect(await net.seen(SOUTH, id, 10_000)).toBe('PROPOSAL_UNKNOWN');
    expect(net.world.clock.nowMs - startMs).toBeGreaterThanOrEqual(10_000);
    expect(await net.seen(NORTH, id)).toMatchObject({ act: 'YES' });
  });

  it('is not read for the list of a small client', async () => {
    const net = await network();
    const own = [];
    for (let i = 0; i < 5; i++) {
      const others = Array.from({ length: 40 }, () => loan(undefined, 'aaaa'));
      await net.wait(net.service().records.submitMany(others, {}, SOUTH));
      own.push((await net.send(NORTH, loan(undefined, 'aaaa'))).id);
    }
    await net.run(2000);
    expect(await net.listed(SOUTH)).toHaveLength(200);
    const spies = ['at', 'before', 'after'].map((name) => vi.spyOn(ArchiveReader.prototype, name));
    expect(idsOf(await net.listed(NORTH, { after: '0' }))).toEqual(own);
    expect(idsOf(await net.listed(NORTH))).toEqual(own.toReversed());
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([2 * own.length, 0, 0]);
    vi.restoreAllMocks();
  });
});

describe('an accepted record that expires outside any commit', () => {
  const LAPSED = { state: 'FINAL', act: 'NO', decision: 'EXPIRED', commit: 0 };
  const lapsedAt = (net, caller, after = '') =>
    net.wait(net.service().lapsed.list(after, { visibility: net.service().visibilityOf(caller) }));

  /** Validator 0 accepts records of `north` while it has no quorum. */
  async function stalled(options = {}) {
    const net = await network(options);
    for (const index of [2, 3]) net.validators[index].crash('power');
    await net.send(MEMBER, loan(undefined, 'aaaa'), 2000);
    const ids = [];
    for (const key of ['k', undefined, undefined]) ids.push((await net.send(NORTH, loan(key, 'aaaa'), 400)).id);
    return { net, ids };
  }

  it('keeps its answer, owner and cursor through power cuts, for seven days', async () => {
    const { net, ids } = await stalled();
    const before = await lapsedAt(net, NORTH);
    await net.restart(0, 40_000);
    for (const index of [2, 3]) await net.wait(net.validators[index].start());
    await net.run(15_000);
    const page = await lapsedAt(net, NORTH, before.cursor);
    expect(page.outcomes).toMatchObject(ids.map((id) => ({ ...LAPSED, id })));
    const pause = async (days) => {
      for (const each of net.validators) each.crash('power');
      await net.run(days * 86_400_000);
      for (const each of net.validators) await net.wait(each.start());
      // A long stop counts for deletions only after ten minutes.
      await net.run(600_000);
      await net.propose(1, loan(undefined, 'aaaa'), 10_000);
    };
    await pause(6.9);
    for (const id of ids) expect(await net.seen(NORTH, id)).toMatchObject(LAPSED);
    expect(await lapsedAt(net, NORTH)).toEqual(page);
    expect(idsOf((await lapsedAt(net, NORTH, page.outcomes[0].cursor)).outcomes)).toEqual(ids.slice(1));
    expect([await net.seen(SOUTH, ids[0]), (await lapsedAt(net, SOUTH)).outcomes]).toEqual(['PROPOSAL_UNKNOWN', []]);
    await expect(lapsedAt(net, NORTH, '000000000001-00000000')).rejects.toMatchObject({ code: 'CURSOR_INVALID' });
    await pause(0.2);
    expect(await net.seen(NORTH, ids[0])).toBe('PROPOSAL_UNKNOWN');
    await expect(lapsedAt(net, NORTH, before.cursor)).rejects.toMatchObject({ code: 'CURSOR_PRUNED' });
    expect((await lapsedAt(net, NORTH, page.cursor)).outcomes).toEqual([]);
  });

  it('gets its answer after a snapshot has skipped its expiry', async () => {
    const { net, ids } = await stalled({ settings: SHORT_HISTORY });
    net.validators[0].crash('power');
    for (const index of [2, 3]) await net.wait(net.validators[index].start());
    for (let i = 0; i < 40; i++) await net.propose(1, loan(undefined, 'aaaa'), 1000);
    await net.wait(net.validators[0].start());
    await net.run(10_000);
    expect(net.logs[0]).toContain('SNAPSHOT_INSTALLED');
    expect(await net.seen(NORTH, ids[0])).toMatchObject({ state: 'PENDING' });
    await net.run(30_000);
    for (const id of ids) expect(await net.seen(NORTH, id)).toMatchObject(LAPSED);
    expect(idsOf((await lapsedAt(net, NORTH)).outcomes)).toEqual(ids);
    const assign = (force) => net.wait(net.service().assign(SOUTH, { records: [ids[0]], kind: '', force }));
    expect(await assign(false)).toMatchObject([{ code: 'RECORD_OWNED' }]);
    expect(await assign(true)).toEqual([{ id: ids[0] }]);
    expect(await net.seen(SOUTH, ids[0])).toMatchObject(LAPSED);
    expect(idsOf((await lapsedAt(net, SOUTH)).outcomes)).toEqual([ids[0]]);
  });
});

it('the operator assigns a reviewed record with its claim, and that of another client or member only by force', async () => {
  const net = await network();
  const doubted = await net.propose(0, loan('doubted'));
  await net.answer(doubted, 'APPROVE');
  await net.propose(1, loan('foreign', 'aaaa'), 10_000);
  const assign = (client, force) =>
    net.wait(net.service().assign(client, { kind: 'loan', records: ['doubted', 'foreign', 'none'], force }));
  const codes = async (...asked) => (await assign(...asked)).map(({ code }) => code);
  expect(await codes(NORTH, false)).toEqual(['RECORD_OWNED', 'RECORD_OWNED', 'PROPOSAL_UNKNOWN']);
  expect(await codes({ ...NORTH, kinds: ['lease'] }, true)).toEqual([
    'CLIENT_DENIED',
    'CLIENT_DENIED',
    'PROPOSAL_UNKNOWN',
  ]);
  expect(await net.listed(NORTH)).toEqual([]);
  const [claim, foreign] = await assign(NORTH, true);
  await net.restart(0);
  await net.run(3000);
  expect(idsOf(await net.listed(NORTH)).sort()).toEqual([doubted, claim.id, foreign.id].sort());
  expect(await net.send(NORTH, loan('doubted'))).toMatchObject({ id: claim.id, act: 'YES' });
});
