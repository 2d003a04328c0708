import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Agent, connect, openVerifier, startNode } from '../../src/index.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { CARD_SCHEMA, KIND, payment } from '../support/masked-network.ts';

async function start(options) {
  const network = await startTestNetwork(options);
  onTestFinished(() => network.stop());
  return { network, verifier: await openVerifier(network.genesis) };
}

test.for([2, 3])('under consensus rules %i, each record of a block has its own signed votes', async (consensus) => {
  const verdictOf = (number, validator) =>
    validator === 1 ? ['approve', 'reject', 'abstain'][number % 3] : number % 2 ? 'reject' : 'approve';
  const judge = ({ data }, validator) => verdictOf(data.number, validator);
  const { network, verifier } = await start({ consensus, judge, api: true });
  const client = await connect(network.urls[2], { genesis: network.genesis });
  const records = Array.from({ length: 11 }, (_, number) => ({ kind: 'order', key: `k${number}`, data: { number } }));
  const outcomes = await Promise.all(records.map((record) => network.propose(record)));
  for (const [number, { id }] of outcomes.entries()) {
    const which = number % 2 ? id : { kind: 'order', key: `k${number}` };
    const answer = await client.get(which, { signedVotes: true, votes: true, timeout: 30_000 });
    const { verified, signedVotes } = await verifier.verifyAnswer(answer, { id });
    expect(verified).toBe(true);
    expect(signedVotes.map(({ validator }) => validator)).toEqual(
      expect.arrayContaining(answer.votes.map(({ validator }) => validator)),
    );
    for (const { validator, verdict } of signedVotes)
      expect(verdict).toBe(verdictOf(number, validator.at(-1) - 1).toUpperCase());
  }
  expect(await client.get(outcomes[0].id, { proof: true })).not.toHaveProperty('signedVotes');
});

test('a vote that is under way at a change of the policy is formed again, by the policy that it names', async () => {
  const [asked, signal] = [Promise.withResolvers(), Promise.withResolvers()];
  const modelOf = (digit, score) => ({ name: digit, kind: 'order', sha256: digit.repeat(64), score });
  const approving = modelOf('1', async (items) => {
    asked.resolve();
    await signal.promise;
    return new Float64Array(items.length);
  });
  const agent = new Agent();
  agent.addModel(approving);
  agent.configure({ timeoutPhase: 10_000 });
  const { network, verifier } = await start({ validators: 1, consensus: 3, openMs: 20_000, agent: () => agent });
  const proposed = network.propose({ kind: 'order', data: {} });
  await asked.promise;
  const first = agent.policy.id;
  const replaced = agent.replaceModel(
    approving,
    modelOf('2', async (items) => new Float64Array(items.length).fill(1)),
  );
  await expect.poll(() => agent.policy.id).not.toBe(first);
  signal.resolve();
  await replaced;
  const { signedVotes } = await verifier.verifyAnswer(await network.get((await proposed).id, { signedVotes: true }));
  expect(signedVotes).toEqual([{ validator: 'node-1', verdict: 'REJECT', policy: agent.policy.id }]);
});

test('a masked record has signed votes until its blocks are deleted, and keeps its proof afterwards', async () => {
  const folder = temporaryDirectory();
  const [schema, secret] = [join(folder, 'card.json'), join(folder, 'secret')];
  writeFileSync(schema, JSON.stringify(CARD_SCHEMA));
  writeFileSync(secret, randomBytes(32).toString('hex'), { mode: 0o600 });
  const node = await startNode({
    agent: new Agent(),
    schemas: { [KIND]: schema },
    masks: { [KIND]: { open: ['amount'], secret } },
    rules: { [KIND]: [{ otherwise: 'approve' }] },
    retain: 4,
    snapshotEvery: 3,
  });
  onTestFinished(() => node.stop());
  const verifier = await openVerifier(node.genesis);
  const { id } = await node.propose(payment('first'));
  const get = () => node.get(id, { signedVotes: true, votes: true });
  expect(await verifier.verifyAnswer(await get())).toMatchObject({
    verified: true,
    signedVotes: [{ verdict: 'APPROVE' }],
  });

  const afterTraffic = async () => {
    await node.propose(payment());
    return (await get()).signedVotesProblem;
  };
  await expect.poll(afterTraffic, { timeout: 200_000, interval: 1 }).toBe('BLOCKS_DELETED');
  expect(await verifier.verifyAnswer(await get())).toMatchObject({ verified: true, act: 'YES' });
});
