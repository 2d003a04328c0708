import { request } from 'node:http';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { viewOf } from '../../src/api/page/view.ts';
import { ViewRows } from '../../src/api/page/view-rows.ts';
import { LEARNING_SUMMARY, type NodeEvent } from '../../src/client/events.ts';
import type { NodeService } from '../../src/service/service.ts';
import { devnetGenesis } from '../../src/validator/devnet.ts';
import { ask, testApi } from './calls.ts';
import { judged, recordsNetwork } from './records-network.ts';

const TOKEN = 'a-token-of-some-length';

interface Told {
  readonly event: string;
  readonly id: string;
  readonly data: Record<string, unknown>;
}

/** The events of a stream, as they come. */
async function* events(url: string, headers: Record<string, string> = {}): AsyncGenerator<Told> {
  const sent = request(url, { headers, agent: false }).end();
  onTestFinished(() => void sent.destroy());
  const response = await new Promise<AsyncIterable<Buffer>>((resolve) => sent.once('response', resolve));
  let text = '';
  for await (const part of response) {
    text += part;
    for (let end = text.indexOf('\n\n'); end >= 0; end = text.indexOf('\n\n')) {
      const fields = new Map(
        text
          .slice(0, end)
          .split('\n')
          .map((line) => line.split(/: (.*)/s) as [string, string]),
      );
      text = text.slice(end + 2);
      const data = fields.get('data');
      if (data !== undefined) {
        yield { event: fields.get('event') ?? 'message', id: fields.get('id') ?? '', data: JSON.parse(data) };
      }
    }
  }
}

function dagEvent(author: number, summaries: readonly string[]): NodeEvent {
  const described = summaries.map((summary, i) => ({ id: `${author}/${i}`, summary }));
  const block = { round: 7, author, digest: '' };
  const links = [[6, 0] as const, [6, 2] as const, [4, 1] as const];
  return { type: 'dag', atMs: 0, block, parents: 3, links, proposals: summaries.length, described, size: 1 };
}

/** The service of a node where nothing happens, and who listens to it. */
function quietService() {
  const listeners = new Set<(event: NodeEvent) => void>();
  const service = {
    genesis: devnetGenesis(1),
    stopping: new Promise(() => {}),
    status: () => ({
      epoch: 0,
      members: [],
      peers: [],
      signers: [],
      validator: null,
      problem: null,
      modelProblems: [],
    }),
    stats: () => ({ proposalsDecided: {}, mempool: 0 }),
    isAttempt: () => false,
    recentEvents: { replay() {} },
    causeCounts: [],
    learning: { models: [], hallucinations: () => [] },
    events: {
      subscribe: (_: unknown, listener: (event: NodeEvent) => void) => {
        listeners.add(listener);
        return () => void listeners.delete(listener);
      },
    },
  } as unknown as NodeService;
  return { service, listeners };
}

describe('the view of a node', () => {
  it('tells of a proposal from its block to its certificate, with every vote', async () => {
    const { start } = await recordsNetwork(1, 'approve');
    const { service } = await start(0);
    const api = await testApi();
    api.attach(service);
    const stream = events(`${api.url}/v1/view`);
    const { value: hello } = await stream.next();
    expect(hello).toMatchObject({ event: 'hello', data: { self: 0, quorum: 1, requiredVotes: 1, decidedBefore: 0 } });
    const id = await service.records.submit({ kind: 'order', data: judged('reject') });
    const rows: Record<string, unknown[]> = {};
    for await (const { data } of stream) {
      for (const [name, list] of Object.entries(data))
        if (Array.isArray(list)) rows[name] = [...(rows[name] ?? []), ...list];
      if (rows.decisions !== undefined && rows.certificates !== undefined) break;
    }
    const [[, number, told, round]] = rows.proposals as [[number, number, string, number]];
    expect(told).toBe(id);
    expect(rows.blocks).toContainEqual([expect.any(Number), round, 0, '1', 1, 0]);
    expect(rows.votes).toContainEqual([expect.any(Number), 0, expect.any(Number), round, 0, 'R', [expect.any(Number)]]);
    expect(rows.decisions).toContainEqual([expect.any(Number), number, expect.any(Number), 'R', 'QUORUM']);
  });

  it('goes on behind the last message that a reader knows, and begins anew for one that lost some', async () => {
    const { start } = await recordsNetwork(1);
    const { service } = await start(0);
    const read = async (lastId: string, count: number): Promise<string[]> => {
      const messages: string[] = [];
      for await (const message of viewOf(service).read(lastId, new AbortController().signal)) {
        messages.push(message);
        if (messages.length === count) break;
      }
      return messages;
    };
    const [hello, first, second] = await read('', 3);
    expect(hello).toMatch(/^event: hello/);
    const idOf = (message: string): string => /^id: (.*)/.exec(message)![1]!;
    expect(await read(idOf(first!), 1)).toEqual([second]);
    for (const unknown of ['other-1', `${idOf(first!)}99`, '']) expect(await read(unknown, 2)).toEqual([hello, first]);
  });

  it('shows what was decided before anybody looked, and sleeps between events', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { service, listeners } = quietService();
    const view = viewOf(service);
    expect(vi.getTimerCount()).toBe(0);
    for (const listener of listeners) listener(dagEvent(0, ['transfer 5 → ab']));
    await vi.advanceTimersByTimeAsync(60_000);
    expect(vi.getTimerCount()).toBe(0);
    // A page that is open makes many messages without news. They do not replace the news.
    const open = view.read('', new AbortController().signal);
    await open.next();
    await vi.advanceTimersByTimeAsync(600_000);
    const later = await Array.fromAsync(view.read('', AbortSignal.abort()));
    expect(later[1]).toContain('transfer 5 → ab');
    expect(later.length).toBeLessThan(300);
    await open.return(undefined);
    await vi.advanceTimersByTimeAsync(1000);
    expect(vi.getTimerCount()).toBe(0);
  });

  it.each([
    ['quiet', 1],
    ['busy', 1500],
  ])('opens on a %s node with its recent decisions, although nobody has listened', async (_, count) => {
    const { start } = await recordsNetwork(1, 'approve');
    const { service } = await start(0);
    const subscribe = vi.spyOn(service.events, 'subscribe');
    (await testApi()).attach(service);
    const record = { kind: 'order', data: { ...judged('approve'), note: 'x'.repeat(7000) } };
    for (let left = count; left > 0; left -= 100) {
      const taken = await service.records.submitMany(Array(Math.min(left, 100)).fill(record));
      await service.records.outcomesOf(taken, { timeout: 60_000 });
    }
    const { id } = await service.records.propose({ kind: 'order', data: judged('reject') }, { timeout: 60_000 });
    expect(subscribe).not.toHaveBeenCalled();
    const texts = await Array.fromAsync(viewOf(service).read('', AbortSignal.abort()));
    const rowsOf = (name) => texts.flatMap((text) => JSON.parse(text.split('data: ')[1])[name] ?? []);
    const [, number] = rowsOf('proposals').find((row) => row[2] === id);
    expect(rowsOf('decisions')).toContainEqual([expect.any(Number), number, expect.any(Number), 'R', 'QUORUM']);
    expect(rowsOf('votes').at(-1)[5]).toBe('R');
    expect(rowsOf('certificates')).not.toEqual([]);
  });

  it('stops listening some time after its last reader has left', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { service, listeners } = quietService();
    const view = viewOf(service);
    await Array.fromAsync(view.read('', AbortSignal.abort()));
    await vi.advanceTimersByTimeAsync(60_000);
    for (const listener of listeners) listener(dagEvent(0, []));
    expect(listeners.size).toBe(0);
    expect(viewOf(service)).not.toBe(view);
  });

  it('says why a node stops itself before its streams end', async () => {
    const { service, listeners } = quietService();
    const view = viewOf(service);
    const alarm = { type: 'alarm', atMs: 0, fatal: true, code: 'SEAL_FAILED', message: 'This validator cannot sign.' };
    for (const listener of listeners) listener(alarm as NodeEvent);
    const told = await Array.fromAsync(view.read('', AbortSignal.abort()));
    expect(told.join('')).toContain('This validator cannot sign.');
  });

  it('follows only some blocks of a busy network, counts all decisions, and leaves out steps of learning', () => {
    const rows = new ViewRows(() => 5, 128);
    rows.add(dagEvent(0, [`${LEARNING_SUMMARY}origins`]));
    for (const author of [1, 2, 3]) rows.add(dagEvent(author, ['transfer 5 → ab', 'transfer 6 → cd']));
    const reason = 'QUORUM' as const;
    const decisions = ['0/0', '1/0', '3/1'].map((id) => {
      return { id, decision: 'APPROVED' as const, reason, confidence: 1, receipt: 0 };
    });
    const leader = { round: 7, author: 1, digest: '' };
    rows.add({ type: 'prism', atMs: 0, index: 9, leader, blocks: 4, decisions });
    const { blocks, proposals, decided, decisions: told } = rows.take();
    expect(blocks).toHaveLength(4);
    expect(blocks![0]).toEqual([5, 7, 0, '5', 1, 1]);
    expect(proposals!.map(([, , id]) => id)).toEqual(['1/0', '1/1', '2/0', '2/1']);
    expect(decided).toEqual({ A: 2 });
    expect(told).toEqual([[5, 1, 9, 'A', 'QUORUM']]);
    expect(rows.take()).toEqual({});
  });
});

describe('the files of the page', () => {
  it('come with a policy that lets no other code run, and only when they have changed', async () => {
    const api = await testApi();
    const page = await ask(`${api.url}/`);
    expect(page).toMatchObject({ status: 200, headers: { 'content-type': 'text/html; charset=utf-8' } });
    const policy = String(page.headers['content-security-policy']);
    expect(policy).toContain("default-src 'none'");
    expect(policy).not.toContain('unsafe-inline');
    const again = await ask(`${api.url}/`, { headers: { 'if-none-match': String(page.headers.etag) } });
    expect(again).toMatchObject({ status: 304, text: '' });
  });

  it.each([
    '/page/../package.json',
    '/page/%2e%2e/package.json',
    '/verifier/cli/main.js',
    '/verifier/node/node.js',
    '/page/none.js',
  ])('do not include %s', async (path) => {
    const api = await testApi();
    expect((await ask(`${api.url}${path}`)).status).toBe(404);
  });
});

describe('a page with a token', () => {
  it('exchanges it for a cookie that lets in questions, and no proposals', async () => {
    const api = await testApi({ token: TOKEN });
    const session = `${api.url}/v1/session`;
    const json = { 'content-type': 'application/json' };
    expect((await ask(`${api.url}/`)).status).toBe(200);
    expect((await ask(session)).status).toBe(401);
    expect((await ask(session, { method: 'POST', headers: json })).status).toBe(401);
    const given = await ask(session, { method: 'POST', headers: { ...json, authorization: `Bearer ${TOKEN}` } });
    const [cookie] = given.headers['set-cookie'] as string[];
    expect(cookie).toMatch(/; HttpOnly; SameSite=Strict$/);
    expect(cookie).not.toContain(TOKEN);
    const headers = { cookie: `other=1; ${cookie!.split(';')[0]}` };
    // Let in: there is no node behind this API.
    expect((await ask(session, { headers })).status).toBe(503);
    const propose = `${api.url}/pq.v1.Decisions/Propose`;
    expect((await ask(propose, { method: 'POST', headers: { ...headers, ...json }, body: '{}' })).status).toBe(401);
    expect((await ask(session, { headers: { cookie: `${cookie!.split('=')[0]}=x` } })).status).toBe(401);
  });
});

it("the view neither counts nor shows the validators' rulings and failed claims", () => {
  const rows = new ViewRows(
    () => 0,
    4,
    ({ id }) => id === '1/2',
  );
  rows.add(dagEvent(1, ['pq.ruling 0a', 'loan 0b', 'loan 0c']));
  const decisions = ['APPROVED', 'REJECTED', 'CONFLICT'].map((decision, i) => ({
    id: `1/${i}`,
    decision,
    reason: 'QUORUM',
  }));
  rows.add({ type: 'prism', index: 3, leader: { round: 7, author: 1 }, blocks: 1, decisions });
  const taken = rows.take();
  expect([taken.decided, taken.decisions, rows.leftOut]).toEqual([{ R: 1 }, [[0, 1, 3, 'R', 'QUORUM']], 2]);
});
