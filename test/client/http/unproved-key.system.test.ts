/** Real validators, and a proxy that gives an approval the key of a rejected record. */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/connect.ts';
import { startTestNetwork, type TestNetwork } from '../../../src/testing.ts';
import { call } from '../../api/calls.ts';

const REJECTED = { kind: 'loan', key: 'pay-2' };

let network: TestNetwork;
let approval: { id: string; cursor: string; evidence: object };
let rejection: { id: string };

/** A node that gives the same answer to every question. */
async function liar(changes) {
  const lie = { ...approval, record: undefined, salt: undefined, expireTime: undefined, ...changes };
  const server = createServer(async (request, response) => {
    if (request.url.startsWith('/events'))
      return void response.writeHead(200).write(`event: decision\ndata: ${JSON.stringify(lie)}\n\n`);
    const method = request.url.split('/').at(-1);
    const { json } = await call({ url: network.urls[0] }, method, JSON.parse(await text(request)));
    response.writeHead(200).end(JSON.stringify({ List: { proposals: [lie] }, Get: lie }[method] ?? json));
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

const clientOf = (...urls) => connect(urls, { genesis: network.genesis });
const first = async (outcomes) => {
  for await (const outcome of outcomes) return outcome;
};

beforeAll(async () => {
  const judge = ({ data }) => (data.isBad ? 'reject' : 'approve');
  network = await startTestNetwork({ consensus: 3, api: true, judge, log: () => {} });
  const { id } = await network.propose({ kind: 'loan', key: 'pay-1', data: {} });
  rejection = await network.propose({ ...REJECTED, data: { isBad: true } });
  approval = (await call({ url: network.urls[0] }, 'Get', { id, wait: '30s', votes: true, proof: true })).json;
  await network.node(1).get(rejection.id, { timeout: 30_000 });
});
afterAll(() => network?.stop());

const LIES = [
  ['with the evidence of the true key', { key: REJECTED.key }],
  ['without evidence', { key: REJECTED.key, evidence: undefined }],
];

it.each(LIES)('an approval under a false key %s is refused by get and list', async (_, changes) => {
  const client = await clientOf(await liar(changes));
  const refused = { code: expect.stringMatching(/^PROOF_/) };
  await expect(client.get(REJECTED)).rejects.toMatchObject(refused);
  await expect(first(client.list(REJECTED))).rejects.toMatchObject(refused);
});

it.each(LIES)('the next node is asked after a false key %s', async (_, changes) => {
  const client = await clientOf(await liar(changes), network.urls[1]);
  const truth = { id: rejection.id, ...REJECTED, act: 'NO', accepted: false, verified: true };
  expect(await client.get(REJECTED)).toMatchObject(truth);
  expect(await first(client.list(REJECTED))).toMatchObject(truth);
  expect(await first(client.follow({ ...REJECTED, after: '0' }))).toMatchObject(truth);
});

it('an outcome by id has no kind and no key that the node cannot prove', async () => {
  const client = await clientOf(await liar({ key: REJECTED.key, evidence: undefined }));
  const outcome = await client.get(approval.id);
  expect([outcome.accepted, outcome.kind, outcome.key]).toEqual([true, undefined, undefined]);
});
