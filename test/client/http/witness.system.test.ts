/** Real validators, one of which is reached through a proxy that lies. */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/connect.ts';
import { startTestNetwork, type TestNetwork } from '../../../src/testing.ts';
import { call } from '../../api/calls.ts';

const FAR = '000999999999-00000000';
const KEYS = ['a', 'b', 'c', 'd'];
const loan = (key) => ({ kind: 'loan', key, data: {} });
const event = (type, data) => `event: ${type}\ndata: ${JSON.stringify(data)}\n\n`;

let network: TestNetwork;
/** The answers about {@link KEYS} with their proofs, in their order. */
let rows = [];

/** A proxy of the first node. `events` is all that its streams send, and `page` changes the answers of `List`. */
async function proxy({ events = '', page = (answer) => answer }) {
  const server = createServer(async (request, response) => {
    if (request.url.startsWith('/events')) return void response.writeHead(200).write(`: hello\n\n${events}`);
    const method = request.url.split('/').at(-1);
    const { status, json } = await call({ url: network.urls[0] }, method, JSON.parse(await text(request)));
    response.writeHead(status).end(JSON.stringify(method === 'List' ? page(json) : json));
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

const clientOf = (...urls) => connect(urls, { genesis: network.genesis });

async function idsOf(decisions, count = Number.POSITIVE_INFINITY) {
  const ids = [];
  for await (const { id } of decisions) if (ids.push(id) === count) break;
  return ids;
}

beforeAll(async () => {
  network = await startTestNetwork({ consensus: 3, api: true, judge: () => 'approve', log: () => {} });
  const first = { url: network.urls[0] };
  await call(first, 'ProposeMany', { records: KEYS.map(loan), wait: '30s' });
  rows = (await call(first, 'List', { after: '0', votes: true, proof: true })).json.proposals;
  await network.node(1).get(rows.at(-1).id, { timeout: 30_000 });
});
afterAll(() => network?.stop());

it.each([
  ['repeats a decision under the next cursor', ([a, b]) => event('decision', { ...a, cursor: b.cursor })],
  [
    'gives a decision the last position of its commit',
    ([, b]) => event('decision', { ...b, cursor: b.cursor.replace(/\d+$/, '16777215') }),
  ],
  ['passes over two decisions', ([, , , d]) => event('decision', d)],
  ['sends a heartbeat beyond all decisions', () => event('heartbeat', { cursor: FAR })],
  ['sends only comments', () => ''],
  ['sends no JSON', () => 'event: decision\ndata: {\n\n'],
  ['sends a decision of the wrong form', ([, b]) => event('decision', { ...b, proof: 7, votes: 7 })],
])('a follower gets each decision once beside a node that %s', async (_, eventsOf) => {
  const client = await clientOf(await proxy({ events: eventsOf(rows) }), network.urls[1]);
  const [first, ...later] = rows;
  expect(await idsOf(client.follow({ after: first.cursor }), 3)).toEqual(later.map(({ id }) => id));
});

it.each([
  ['leaves out a decision', (page) => ({ ...page, proposals: page.proposals?.filter(({ key }) => key !== 'b') })],
  ['has only one decision', (page) => ({ proposals: page.proposals?.slice(0, 1) })],
  ['reverses the order', (page) => ({ ...page, proposals: page.proposals?.reverse() })],
  ['gives a far page token', () => ({ nextPageToken: Buffer.from(`after ${FAR}`).toString('base64url') })],
  ['answers with null', () => null],
])('a list is complete in both directions beside a node that %s', async (_, page) => {
  const ids = rows.map(({ id }) => id);
  const liar = await proxy({ page });
  for (const client of [await clientOf(liar, network.urls[1]), await clientOf(network.urls[1], liar)]) {
    expect(await idsOf(client.list({ after: '0' }))).toEqual(ids);
    expect(await idsOf(client.list())).toEqual(ids.toReversed());
  }
});

it('a URL that is given twice is not its own witness', async () => {
  const asked = [];
  const url = await proxy({ page: (page) => asked.push(page) && page });
  expect(await idsOf((await clientOf(url, `${url}/`)).list())).toHaveLength(KEYS.length);
  expect(asked).toHaveLength(1);
});

it('a follower without a cursor begins with the next decision although a node names a far start', async () => {
  const page = () => ({ proposals: [{ cursor: FAR }] });
  const client = await clientOf(await proxy({ events: event('heartbeat', { cursor: FAR }), page }), network.urls[1]);
  let proposed: Promise<{ id: string }> | undefined;
  const onProgress = () => {
    proposed ??= network.propose(loan('e'));
  };
  expect(await idsOf(client.follow({ onProgress }), 1)).toEqual([(await proposed).id]);
});

it('a stream tells its reader of the warning that a list would have', async () => {
  const [stop, warnings] = [new AbortController(), []];
  const onWarning = (message) => warnings.push(message) && stop.abort();
  await idsOf((await connect(network.urls)).follow({ proposer: 'nobody', signal: stop.signal, onWarning }));
  expect(warnings).toEqual([expect.stringContaining('No member')]);
});
