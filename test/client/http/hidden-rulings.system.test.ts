/** Real validators with rulings, and a proxy that shows their attempts, or hides their kinds. */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../../src/connect.ts';
import { startTestNetwork, type TestNetwork } from '../../../src/testing.ts';
import { call } from '../../api/calls.ts';

const SOON = { timeout: 30_000 };
const event = (row) => `event: decision\ndata: ${JSON.stringify(row)}\n\n`;
const bare = ({ record, salt, expireTime, evidence, key, ...row }) => row;

let network: TestNetwork;
/** The last answers on three records: approved by the models, approved by people, and rejected by people. */
let ends = [];

/** A proxy of the first node, which adds `more` to each request for a list, and changes each row. */
async function proxy(more, change) {
  const list = async (request) => {
    const { json } = await call({ url: network.urls[0] }, 'List', { ...request, ...more });
    return { ...json, proposals: json.proposals?.map(change) };
  };
  const server = createServer(async (request, response) => {
    const url = new URL(request.url, 'http://proxy');
    if (url.pathname === '/events') {
      const after = url.searchParams.get('after');
      const { proposals = [] } = await list({ after, votes: true, proof: true, attempts: false, ...more });
      return void response.writeHead(200).write(`: hello\n\n${proposals.map(event).join('')}`);
    }
    const [method, body] = [url.pathname.split('/').at(-1), JSON.parse(await text(request))];
    const { json } =
      method === 'List' ? { json: await list(body) } : await call({ url: network.urls[0] }, method, body);
    response.writeHead(200).end(JSON.stringify(method === 'Get' ? change(json) : json));
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

/** The yes and no of each record, up to the last ruling. */
async function endsOf(rows) {
  const found = [];
  for await (const { id, kind, act, verified } of rows) {
    if (act !== 'NOT_YET' && kind !== undefined) found.push({ id, kind, act, verified });
    if (found.at(-1)?.id === ends.at(-1).id) break;
  }
  return found;
}

beforeAll(async () => {
  const judge = ({ data }) => data.verdict;
  network = await startTestNetwork({ consensus: 3, api: true, judge, review: { loan: {} }, log: () => {} });
  const good = await network.propose({ kind: 'loan', key: 'good', data: { verdict: 'approve' } });
  ends = [{ id: good.id, act: 'YES' }];
  for (const [answer, act] of [
    ['APPROVE', 'YES'],
    ['REJECT', 'NO'],
  ]) {
    const { id } = await network.propose({ kind: 'loan', data: { verdict: 'abstain' } });
    for (const index of [0, 1, 2]) {
      await vi.waitUntil(async () => (await network.node(index).listReviews()).open === 1, SOON);
    }
    await Promise.allSettled([0, 1, 2].map((index) => network.node(index).answerReview(id, answer)));
    for (const index of [0, 1, 2])
      await vi.waitUntil(async () => (await network.node(index).get(id)).act === act, SOON);
    ends.push({ id, act });
  }
  ends = ends.map((end) => ({ ...end, kind: 'loan', verified: true }));
});
afterAll(() => network?.stop());

it.each([
  ['shows attempts in place of ruled records', { attempts: true }, (row) => row],
  ['shows attempts, and hides every kind', { attempts: true }, ({ kind, ...row }) => bare(row)],
  ['hides the kinds and keys of records', {}, ({ kind, ...row }) => bare(row)],
  ['names kinds without their proofs', {}, bare],
])('followers and lists get every answer beside a node that %s', async (_, more, change) => {
  const liar = await proxy(more, change);
  for (const urls of [
    [liar, network.urls[1]],
    [network.urls[1], liar],
  ]) {
    const client = await connect(urls, { genesis: network.genesis });
    expect(await endsOf(client.follow({ after: '0' }))).toEqual(ends);
    expect(await endsOf(client.list({ after: '0' }))).toEqual(ends);
  }
});

it('a filter by decision gives only that decision, unless it asks for rulings', async () => {
  const client = await connect(network.urls[0]);
  const idsOf = async (more) =>
    (await Array.fromAsync(client.list({ decision: 'APPROVED', after: '0', ...more }))).map(({ id }) => id);
  expect([await idsOf({}), await idsOf({ rulings: true })]).toEqual([[ends[0].id], [ends[0].id, ends[1].id]]);
});
