import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../../src/connect.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { Verifier } from '../../../src/protocol/proofs/verifier.ts';
import { devnetGenesis } from '../../../src/validator/devnet.ts';
import { signedGenesis } from '../../support/signed.ts';

interface Asked {
  readonly method: string;
  readonly body: Readonly<Record<string, unknown>>;
}

type Answer = readonly [status: number, body: unknown];

const ID = 'ab'.repeat(32);
const STATUS = { chainId: '00'.repeat(32), version: '0.1.0', ready: true, connected: 4, validators: 4 };
const APPROVED = { id: ID, state: 'FINAL', accepted: true, decision: 'APPROVED', reason: 'QUORUM', commit: '7' };
const order = { kind: 'order', data: { amount: 50 } };

/** Stands for the API of a node. Null: the connection ends without an answer. */
async function standIn(answer: (asked: Asked) => Answer | null | Promise<never>, status: object = STATUS) {
  const asked: Asked[] = [];
  const server: Server = createServer(async (request, response) => {
    const parts: Buffer[] = [];
    for await (const part of request) parts.push(part as Buffer);
    const method = request.url!.split('/').at(-1)!;
    const call = { method, body: JSON.parse(Buffer.concat(parts).toString()) };
    if (method !== 'Status') asked.push(call);
    const given = method === 'Status' ? ([200, status] as const) : await answer(call);
    if (given === null) response.destroy();
    else response.writeHead(given[0], { 'content-type': 'application/json' }).end(JSON.stringify(given[1]));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, asked, server };
}

test('a call whose node is gone is repeated at the next one, with the same record, salt and expiry', async () => {
  const dying = await standIn(() => null);
  const healthy = await standIn(({ body: { records } }) => [
    200,
    records ? { results: records.map(() => ({ proposal: APPROVED })) } : APPROVED,
  ]);
  const network = await connect([dying.url, healthy.url], { failover: true });
  expect(await network.propose(order)).toEqual({
    id: ID,
    state: 'FINAL',
    act: 'YES',
    accepted: true,
    decision: 'APPROVED',
    reason: 'QUORUM',
    confidence: 0,
    commit: 7,
  });
  const [first, second] = [dying.asked[0]!.body, healthy.asked[0]!.body];
  expect(first).toMatchObject({ record: order, salt: expect.any(String), expireTime: expect.any(String) });
  expect({ ...second, wait: null }).toEqual({ ...first, wait: null });
  await network.propose(order);
  expect(healthy.asked[1]!.body.salt).not.toBe(first.salt);
  // From now on it asks the healthy one first.
  expect(dying.asked).toHaveLength(1);
  const many = await connect([dying.url, healthy.url], { failover: true });
  await Promise.all([1, 2, 3].map(() => many.propose(order)));
  const saltsOf = (asked: Asked[]) => asked.flatMap(({ body }) => body.salts ?? body.salt).sort();
  expect(saltsOf(dying.asked.slice(1))).toHaveLength(3);
  expect(saltsOf(healthy.asked.slice(2))).toEqual(saltsOf(dying.asked.slice(1)));
});

test('an answer that is null gives a coded error', async () => {
  const network = await connect((await standIn(() => [200, null])).url);
  await expect(network.propose(order, { timeout: 0 })).rejects.toMatchObject({ code: 'API_ANSWER' });
  await expect(network.get(ID)).rejects.toMatchObject({ code: 'API_ANSWER' });
});

test('a record that a busy node refuses is sent again with a later expiry, unless a node may have taken it', async () => {
  const busy = [429, { message: 'NODE_BUSY: later' }] as const;
  const answers: (Answer | null)[] = [busy, null, busy, [200, APPROVED]];
  onTestFinished(() => void vi.useRealTimers());
  const node = await standIn(() => {
    vi.setSystemTime(Date.now() + 1000);
    return answers.shift() ?? null;
  });
  expect((await (await connect([node.url])).propose(order)).accepted).toBe(true);
  const [first, ...later] = node.asked.map(({ body }) => Date.parse(body.expireTime as string));
  expect(later).toEqual([later[0], later[0], later[0]]);
  expect(later[0]).toBeGreaterThan(first!);
});

test('a node that has no decision in time is not the only one that is asked', async () => {
  const cutOff = await standIn(() => [200, { id: ID, state: 'PENDING', accepted: false }]);
  const healthy = await standIn(() => [200, APPROVED]);
  const network = await connect([cutOff.url, healthy.url], { failover: true });
  expect(await network.propose(order)).toMatchObject({ accepted: true });
  const alone = await connect(cutOff.url);
  expect(await alone.propose(order, { timeout: 300 })).toEqual({
    id: ID,
    state: 'PENDING',
    act: 'NOT_YET',
    accepted: false,
  });
  expect(await alone.submit(order)).toBe(ID);
});

test('refusals come with the code of the node, and are not repeated', async () => {
  const message = 'KEY_TAKEN: Another record was approved under the key a: choose another key.';
  const node = await standIn(() => [409, { code: 'already_exists', message }]);
  const other = await standIn(() => [200, APPROVED]);
  const network = await connect([node.url, other.url], { failover: true });
  await expect(network.submit(order)).rejects.toMatchObject({ code: 'KEY_TAKEN' });
  expect(other.asked).toEqual([]);
  await expect(network.submit({ kind: 'No', data: {} })).rejects.toMatchObject({ code: 'RECORD_KIND' });
  expect(node.asked).toHaveLength(1);
});

test('an id that no node knows is reported as unknown', async () => {
  const unknown = (): Answer => [404, { code: 'not_found', message: 'PROPOSAL_UNKNOWN: ask the node that took it.' }];
  const nodes = [await standIn(unknown), await standIn(unknown)];
  const network = await connect(nodes.map(({ url }) => url));
  await expect(network.get(ID)).rejects.toMatchObject({ code: 'PROPOSAL_UNKNOWN' });
  expect(nodes.map(({ asked }) => asked.length)).toEqual([1, 1]);
});

test('with a genesis document, the word of a node without a proof counts for nothing', async () => {
  const { chainId } = new Verifier(loadKernels(), signedGenesis);
  const liar = await standIn(
    ({ method, body }) => {
      const claimed = { ...APPROVED, id: body.id ?? ID };
      return [200, method === 'Get' ? { ...claimed, proof: 'AAAA' } : claimed];
    },
    { ...STATUS, chainId },
  );
  const network = await connect([liar.url, liar.url], { genesis: signedGenesis });
  // Another id than that of the record.
  await expect(network.propose(order)).rejects.toMatchObject({ code: 'PROOF_ID' });
  await expect(network.get(ID)).rejects.toMatchObject({ code: expect.stringMatching(/^SSZ_/) });
  expect(await (await connect(liar.url)).get(ID)).not.toHaveProperty('verified');
  const other = await standIn(() => null);
  const elsewhere = connect(other.url, { genesis: signedGenesis });
  await expect(elsewhere).rejects.toMatchObject({ code: 'CLIENT_OTHER_CHAIN' });
});

test('without a genesis document, an answer that contradicts itself is not accepted', async () => {
  for (const change of [
    { state: 'DECIDED' },
    { decision: 'REJECTED' },
    { execution: 'KEY_EXISTS' },
    { accepted: 'no' },
  ]) {
    const network = await connect((await standIn(() => [200, { ...APPROVED, ...change }])).url);
    expect(await network.get(ID)).toMatchObject({ accepted: false });
    await expect(network.get('cd'.repeat(32))).rejects.toMatchObject({ code: 'PROOF_ID' });
  }
});

test('a node that proves no shared model is refused', async () => {
  const genesis = devnetGenesis(1);
  const { chainId } = new Verifier(loadKernels(), genesis);
  const { url } = await standIn(() => [200, {}], { ...STATUS, chainId });
  const syncing = (await connect(url, { genesis })).syncSharedMemory({ timeout: 0 });
  await expect(syncing).rejects.toMatchObject({ code: 'MODEL_UNPROVEN' });
});

test('a node that takes a call and never answers is given up', async () => {
  const frozen = await standIn(() => new Promise(() => undefined));
  const healthy = await standIn(() => [200, APPROVED]);
  const network = await connect([frozen.url, healthy.url], { failover: true });
  expect(await network.propose(order, { timeout: 100 })).toMatchObject({ accepted: true });
  expect(frozen.asked).toHaveLength(1);
  const gone = new AbortController();
  const waiting = (await connect(frozen.url)).propose(order, { signal: gone.signal });
  gone.abort(new Error('enough'));
  await expect(waiting).rejects.toThrow('enough');
});

test('a timeout that is a text is refused before anything is sent', async () => {
  const { url, asked } = await standIn(() => [200, APPROVED]);
  const network = await connect(url);
  const timeout = '10s' as unknown as number;
  await expect(network.propose(order, { timeout })).rejects.toMatchObject({ code: 'TIMEOUT_INVALID' });
  await expect(network.get(ID, { timeout })).rejects.toMatchObject({ code: 'TIMEOUT_INVALID' });
  expect(asked).toEqual([]);
});

test('a wrong address is refused', async () => {
  await expect(connect('localhost:8101')).rejects.toMatchObject({ code: 'API_URL' });
  await expect(connect([])).rejects.toMatchObject({ code: 'API_URL' });
});
