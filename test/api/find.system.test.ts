import { createClient } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { Command } from 'commander';
import { parse } from 'csv-parse/sync';
import { EventSource } from 'eventsource';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Decisions } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { addDecisionsCommand } from '../../src/cli/commands/decisions.ts';
import { Agent, connect, startNode } from '../../src/index.ts';
import { addClient } from '../../src/node/access/clients-file.ts';
import { startTestNetwork, type TestNetwork } from '../../src/testing.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { ask, call, SOON, testApi } from './calls.ts';

const ODD_KEY = '=Müller\u2028\u001b[2J';
const loan = (key, verdict = 'approve') => ({ kind: 'loan', key, data: { verdict } });
const keysOf = (decisions) => decisions.map(({ key }) => key);

let network: TestNetwork;
/** The first decisions of the network, in order. */
const first = [];
const at = (index) => ({ url: network.urls[index] });

async function take(decisions, count) {
  const taken = [];
  for await (const decision of decisions) if (taken.push(decision) === count) break;
  return taken;
}

beforeAll(async () => {
  network = await startTestNetwork({ consensus: 3, api: true, judge: ({ data }) => data.verdict, log: () => {} });
  const ids = [];
  for (const record of [loan('a', 'reject'), loan('a'), loan('b', 'reject'), loan(ODD_KEY)])
    ids.push((await network.propose(record)).id);
  for (const id of ids) {
    // Lists have no causes.
    const { cause: _, ...listed } = await network.get(id);
    first.push(listed);
  }
  for (const index of [1, 2, 3]) await network.node(index).get(first[3].id, { timeout: 30_000 });
});
afterAll(() => network?.stop());

describe('finding decisions', () => {
  it('tells kind, key, time, cursor and proposer, the same at every node and for an id in upper case', async () => {
    const { id, cursor, decidedMs } = first[1];
    const { json } = await call(at(2), 'Get', { id: id.toUpperCase() });
    expect(json).toMatchObject({ id, kind: 'loan', key: 'a', cursor, proposer: 'node-1' });
    expect(Date.parse(json.decideTime)).toBe(decidedMs);
    expect(first.map((each) => each.cursor)).toEqual(first.map((each) => each.cursor).sort());
  });

  it('gets the approved proposal under a key, or else the newest', async () => {
    expect((await call(at(1), 'Get', { kind: 'loan', key: 'a' })).json).toMatchObject({
      id: first[1].id,
      accepted: true,
    });
    const cause = { code: 'RULE_REJECTS', rule: 'judge' };
    expect(await network.get({ kind: 'loan', key: 'b' })).toEqual({ ...first[2], cause });
    const codeOf = async (request) => (await call(at(1), 'Get', request)).headers['pq-code'];
    expect(await codeOf({ kind: 'order', key: 'a' })).toBe('PROPOSAL_UNKNOWN');
    expect(await codeOf({ key: 'a' })).toBe('RECORD_KIND');
    expect((await call(at(1), 'List', { decision: 'rejected' })).json.message).toContain('one of "APPROVED"');
    expect(await codeOf({ kind: 'loan' })).toBe('RECORD_KEY');
    expect(await codeOf({ id: first[0].id, kind: 'loan', key: 'a' })).toBe('PROPOSAL_ID');
  });

  it('lists in pages that may come from different nodes', async () => {
    const { json: one } = await call(at(0), 'List', { pageSize: 3 });
    const { json: two } = await call(at(1), 'List', { pageSize: 3, pageToken: one.nextPageToken });
    expect([keysOf(one.proposals), keysOf(two.proposals), two.nextPageToken]).toEqual([
      [ODD_KEY, 'b', 'a'],
      ['a'],
      undefined,
    ]);
    expect(keysOf((await call(at(2), 'List', { decision: 'REJECTED', after: '0' })).json.proposals)).toEqual([
      'a',
      'b',
    ]);
    const times = { startTime: new Date(first[1].decidedMs), endTime: new Date(first[3].decidedMs) };
    expect(keysOf((await call(at(3), 'List', times)).json.proposals)).toEqual(['b', 'a']);
  });

  it.each([
    [{ pageSize: -1 }, 'LIST_PAGE'],
    [{ pageToken: 'nonsense' }, 'LIST_PAGE'],
    [{ after: '17' }, 'CURSOR_INVALID'],
    [{ decision: 9 }, 'LIST_FILTER'],
    [{ kind: 'Loan' }, 'RECORD_KIND'],
    [{ startTime: '2026-02-01T00:00:00Z', endTime: '2026-01-01T00:00:00Z' }, 'LIST_FILTER'],
  ])('refuses to list %j with %s', async (request, code) => {
    expect(await call(at(0), 'List', request)).toMatchObject({ status: 400, headers: { 'pq-code': code } });
  });

  it('proves what a client with the genesis document finds', async () => {
    const client = await connect(network.urls, { genesis: network.genesis });
    // The no of a rejection needs no winner, so no proof of it is sent.
    const unchecked = ({ winner }) => [...(winner ? ['winner'] : []), 'proposer', 'recordConfidence'];
    const proved = first.map((each) => ({ ...each, verified: true, unchecked: unchecked(each) }));
    expect(await client.get({ kind: 'loan', key: 'a' })).toEqual(proved[1]);
    expect(await Array.fromAsync(client.list({ key: 'a' }))).toEqual([proved[1], proved[0]]);
    expect(await take(client.follow({ after: first[0].cursor }), 3)).toEqual(proved.slice(1));
    const [{ record, proof }] = await take(client.list({ votes: true, proof: true }), 1);
    expect([record, proof.length > 0]).toEqual([loan(ODD_KEY), true]);
  });

  it('refuses a proved answer about another key, or with another time', async () => {
    const client = await connect(network.urls[0], { genesis: network.genesis });
    const { json } = await call(at(0), 'Get', { id: first[1].id, votes: true, proof: true });
    const { record: _, ...withoutRecord } = json;
    const lie = vi.spyOn(globalThis, 'fetch');
    onTestFinished(() => lie.mockRestore());
    for (const [answer, code] of [
      [json, 'PROOF_ID'],
      [{ ...json, key: 'b' }, 'PROOF_MISMATCH'],
      [{ ...withoutRecord, key: 'b' }, 'PROOF_MISMATCH'],
      [{ ...withoutRecord, evidence: undefined, key: 'b' }, 'PROOF_ID'],
      [{ ...json, decideTime: '2026-01-01T00:00:00Z' }, 'PROOF_MISMATCH'],
      [{ ...json, cursor: first[2].cursor }, 'PROOF_MISMATCH'],
    ]) {
      lie.mockImplementation(async () => Response.json(answer));
      await expect(client.get({ kind: 'loan', key: 'b' })).rejects.toMatchObject({ code });
    }
  });

  it('warns of a proposer that is no member', async () => {
    const warningFor = async (proposer) => (await call(at(1), 'List', { proposer })).json.warning;
    expect(await warningFor(first[0].proposer)).toBeUndefined();
    expect(await warningFor(first[0].proposer.toUpperCase())).toMatch(/No member/);
  });

  it('lists at the next node if one has an older release', async () => {
    const isOld = (url) => url === `${network.urls[0]}/pq.v1.Decisions/List`;
    const unknown = () => Response.json({ message: 'API_PATH: There is nothing here.' }, { status: 404 });
    const options = { fetch: async (url, init) => (isOld(url) ? unknown() : fetch(url, init)) };
    expect(await take((await connect(network.urls, options)).list(), 1)).toHaveLength(1);
    await expect(take((await connect(network.urls[0], options)).list(), 1)).rejects.toMatchObject({
      code: 'API_PATH',
      message: expect.stringContaining('upgrade'),
    });
  });

  it('prints them with pq decisions, and keeps a key text', async () => {
    const pq = async (...args) => {
      const program = new Command().exitOverride();
      addDecisionsCommand(program);
      const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
      try {
        await program.parseAsync(['decisions', '--api', network.urls[1], ...args], { from: 'user' });
        return write.mock.calls.map(([text]) => text).join('');
      } finally {
        write.mockRestore();
      }
    };
    const rows = async (...args) => parse(await pq(...args), { columns: true });
    expect(keysOf(await rows())).toEqual(['a', 'a', 'b', "'=Müller\\u2028\\u001b[2J"]);
    const inDelhi = new Date(first[3].decidedMs + 330 * 60_000).toISOString();
    for (const zone of ['+05:30', '+0530']) expect(await rows('--until', inDelhi.replace('Z', zone))).toHaveLength(3);
    expect(
      await rows('--decision', 'rejected', '--since', '1d', '--after', first[0].cursor, '--records'),
    ).toMatchObject([
      {
        id: first[2].id,
        accepted: 'false',
        time: new Date(first[2].decidedMs).toISOString(),
        data: '{"verdict":"reject"}',
      },
    ]);
    expect(await pq('--until', '2020-01-01')).toMatch(/^time,kind,key,[a-zA-Z,]+\n$/);
    const line = await pq('--last', '1', '--json');
    expect([JSON.parse(line).key, /^[ -~ü]+\n$/.test(line)]).toEqual([ODD_KEY, true]);
    for (const time of ['yesterday', '1w', '2026-02-30', '2026-01-31T12:00', '7']) {
      await expect(pq('--since', time)).rejects.toMatchObject({ code: 'USAGE_TIME' });
    }
    for (const args of [
      ['--key', ''],
      ['--key', 'a', '--key', 'b'],
      ['--decision', 'rejected', '--decision', 'expired'],
      ['--since', '2026-01-31', '--until', '2026-01-31'],
    ]) {
      await expect(pq(...args)).rejects.toMatchObject({ code: 'LIST_FILTER' });
    }
  });

  it('waits for a key that another node has yet to take, and for all records of ProposeMany', async () => {
    const waiting = call(at(3), 'Get', { kind: 'loan', key: 'c', wait: '30s' });
    const records = [loan('c'), { ...loan('a'), data: { other: 1 } }, loan('d', 'reject')];
    const { json } = await call(at(0), 'ProposeMany', { records, wait: '30s' });
    expect(json.results).toMatchObject([
      { proposal: { state: 'FINAL', accepted: true, key: 'c' } },
      { code: 'KEY_TAKEN' },
      { proposal: { state: 'FINAL', decision: 'REJECTED' } },
    ]);
    const [{ salt, expireTime, proposal }] = json.results;
    expect({ ...(await waiting).json, salt, expireTime }).toEqual(proposal);
  });
});

describe('a node with named clients', () => {
  it('tells only readers who has submitted a record, and what is under a key', async () => {
    const [home, agent] = [temporaryDirectory(), new Agent()];
    agent.addModule('yes', () => ({ verdict: 'approve', weight: 1 }), ['loan']);
    const node = await startNode({ agent, home, api: 0, log: () => {} });
    onTestFinished(() => node.stop());
    const clientOf = (name, role) => connect(node.api, { token: addClient(home, name, [role]) });
    const { id, client } = await (await clientOf('shop', 'propose')).propose(loan('a'));
    const [other, reader] = [await clientOf('other', 'propose'), await clientOf('audit', 'read')];
    expect([client, (await other.get(id)).client]).toEqual(['shop', undefined]);
    await expect(other.get({ kind: 'loan', key: 'a' })).rejects.toMatchObject({ code: 'CLIENT_DENIED' });
    await expect(take(other.follow(), 1)).rejects.toMatchObject({ code: 'CLIENT_DENIED' });
    expect(await take(reader.list(), 1)).toMatchObject([{ id, client: 'shop' }]);
  });
});

describe('following decisions', () => {
  it('sends a heartbeat with the cursor, and then proposals, over gRPC', async () => {
    const sessionManager = new Http2SessionManager(network.urls[1]);
    onTestFinished(() => sessionManager.abort());
    const grpc = createClient(Decisions, createGrpcTransport({ baseUrl: network.urls[1], sessionManager }));
    expect(await take(grpc.watch({ topics: ['decision'], after: first[1].cursor }), 2)).toMatchObject([
      { type: 'heartbeat', data: { cursor: first[1].cursor } },
      { type: 'decision', proposal: { id: first[2].id, key: 'b' } },
    ]);
  });

  it('refuses a wrong cursor or filter before the stream begins', async () => {
    const codeOf = async (query) => (await ask(`${network.urls[0]}/events?${query}`)).headers['pq-code'];
    expect(await codeOf('topics=decision&after=x')).toBe('CURSOR_INVALID');
    expect(await codeOf('topics=decision&decision=maybe')).toBe('LIST_FILTER');
    for (const query of ['cursor=0', 'since=1d', 'decision=REJECTED&decision=EXPIRED']) {
      expect(await codeOf(`topics=decision&after=x&${query}`)).toBe('LIST_FILTER');
    }
    expect(await codeOf('topics=prism&after=0')).toBe('CLIENT_TOPIC');
    // Only the cursor is wrong here: the plus of a time zone needs no escape.
    expect(await codeOf('topics=decision&startTime=2026-01-31T12:00:00+01:00&after=x')).toBe('CURSOR_INVALID');
  });

  it('lets EventSource try again at a node that is starting', async () => {
    const { url } = await testApi();
    expect(await ask(`${url}/events?topics=decision`)).toMatchObject({
      status: 200,
      text: ': NODE_STARTING\n\nretry: 1000\n\n',
    });
  });

  it('gives EventSource and the library each decision once and in order, while their node is away', async () => {
    const [last] = await take(network.list(), 1);
    const seen = [];
    const source = new EventSource(`${network.urls[0]}/events?topics=decision&after=${last.cursor}`);
    onTestFinished(() => source.close());
    source.addEventListener('decision', ({ data }) => seen.push(JSON.parse(data)));
    const lost = [];
    const options = { after: last.cursor, onRetry: ({ code }) => lost.push(code) };
    const client = await connect(network.urls);
    const followed = [take(client.follow(options), 20), take(network.follow({ after: last.cursor }), 20)];
    const decide = (from, count) =>
      Promise.all(Array.from({ length: count }, (_, i) => network.propose(loan(`k-${from + i}`))));
    await decide(0, 5);
    await network.stop(0);
    await decide(5, 10);
    await network.restart(0);
    await decide(15, 5);
    const all = keysOf(await Array.fromAsync(network.list({ after: last.cursor })));
    expect(new Set(all).size).toBe(20);
    await expect.poll(() => keysOf(seen), SOON).toEqual(all);
    expect((await Promise.all(followed)).map(keysOf)).toEqual([all, all]);
    expect(lost).toContain('API_UNREACHABLE');
  });

  it('says in heartbeats that there is no quorum, and still lists', async () => {
    await Promise.all([network.stop(2), network.stop(3)]);
    await expect.poll(async () => (await network.status()).problem, SOON).toBe('NODE_NO_QUORUM');
    const source = new EventSource(`${network.urls[0]}/events`);
    onTestFinished(() => source.close());
    const { data } = await new Promise((resolve) => source.addEventListener('heartbeat', resolve));
    expect(JSON.parse(data)).toMatchObject({ problem: 'NODE_NO_QUORUM' });
    const id = await network.submit(loan('b'));
    expect(await network.get({ kind: 'loan', key: 'b' })).toMatchObject({ id, state: 'PENDING' });
    expect(await take(network.list({ after: '0' }), 4)).toEqual(first);
  });
});
