import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TOPICS } from '../../src/client/messages.ts';
import { connectQzmq } from '../../src/client.ts';
import { Agent, connect, createGenesis, initHome, startNode, validatorEntry } from '../../src/index.ts';
import { addClient } from '../../src/node/access/clients-file.ts';
import { ROLES } from '../../src/node/access/rules.ts';
import { startService, written } from '../agent/llm/endpoint.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { call } from './calls.ts';

test('reasons, votes and events give a client with a scope no score that a window has moved', async () => {
  const [home, folder, seed] = [temporaryDirectory(), temporaryDirectory(), new Uint8Array(32).fill(7)];
  const genesis = createGenesis({
    consensus: 3,
    chainName: 'windows',
    validators: [validatorEntry(seed, { name: 'alice' })],
  });
  await initHome(home, { genesis, seed });
  const file = (name, content) => {
    writeFileSync(join(folder, name), JSON.stringify(content));
    return join(folder, name);
  };
  const { url } = await startService(() => written('No. The customer has spent much.'));
  const models = [
    file('note.json', {
      type: 'llm',
      url,
      model: 'any',
      kind: 'note',
      question: 'Fraud?',
      answer: 'text',
      reason: true,
    }),
    file('card.json', { kind: 'card', input: ['amount', 'max_1d'], weights: [0.00001, 0.0001], bias: -6 }),
    file('loan.json', { kind: 'loan', input: ['amount'], weights: [0.1], bias: -6 }),
  ];
  const windows = ['card', 'loan', 'note'].map((kind) =>
    file(`${kind}-windows.json`, { kind, windows: { max_1d: { by: 'customer', over: '1d', value: 'max(amount)' } } }),
  );
  const node = await startNode({
    agent: new Agent(),
    home,
    seed,
    models,
    windows,
    signer: 'wasm',
    api: 0,
    log: () => {},
  });
  onTestFinished(() => node.stop());
  await node.ready();
  const [head, token] = [addClient(home, 'head', ROLES), addClient(home, 'partner', ROLES, { scope: 'own' })];
  const ask = async (method, message, as = token) =>
    (await call({ url: node.api }, method, message, { authorization: `Bearer ${as}` })).json;
  const [session, events] = [await connectQzmq(node.address, genesis, { token }), []];
  onTestFinished(() => session.close());
  await session.subscribe(TOPICS, (event) => events.push(event));
  const partner = await connect(node.api, { token, genesis });
  for (const [customer, amount] of [
    [7, 31337],
    [8, 500],
  ])
    await node.propose({ kind: 'card', data: { customer, amount } });
  const send = async (kind, customer) => (await partner.propose({ kind, data: { customer, amount: 1 } })).id;
  const ids = [await send('card', 7), await send('card', 8)];
  const seen = async (id, as?) => [await ask('Explain', { id }, as), (await ask('Get', { id, votes: true }, as)).votes];

  expect(await seen(ids[0], head)).not.toEqual(await seen(ids[1], head));
  expect(await seen(ids[0])).toEqual(await seen(ids[1]));
  expect(await seen(ids[0])).toMatchObject([{ verdict: 'APPROVE' }, [{ verdict: 'APPROVE' }]]);
  expect(await partner.get(ids[0], { votes: true })).toMatchObject({ act: 'YES', verified: true });
  expect(events).toContainEqual(expect.objectContaining({ type: 'wave', verdicts: 'A', sure: [] }));
  expect(events.filter(({ type, confidence }) => type === 'opinion' || confidence > 0)).toEqual([]);
  expect(await ask('Get', { id: ids[0] }, head)).toHaveProperty('recordConfidence');
  expect(JSON.stringify([await ask('Get', { id: ids[0] }), await ask('List', {}), events])).not.toContain(
    'recordConfidence',
  );
  // A language model's words may quote a window.
  const id = await send('note', 7);
  expect(JSON.stringify(await ask('Explain', { id }, head))).toContain('has spent much');
  expect(JSON.stringify(await ask('Explain', { id }))).not.toContain('has spent much');
  // This model reads no window, so its reasons stay.
  const reasons = await ask('Explain', { id: await send('loan', 7) });
  expect([reasons.p, reasons.windows]).toEqual([expect.any(Number), undefined]);
});
