import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { connect } from '../../../src/connect.ts';
import { homePaths } from '../../../src/disk/home-layout.ts';
import { Agent, type OwnNode, startNode } from '../../../src/index.ts';
import { Accounts } from '../../../src/member/learning/privacy/accounts.ts';
import { openStore } from '../../../src/store/store.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

/** The answer of the API in JSON, which leaves out zeros. */
interface Status {
  readonly votes: readonly {
    readonly validator: string;
    readonly agreed?: string;
    readonly disagreed?: string;
    readonly brier?: number;
  }[];
}

test("every node tells how the members' votes compare with decisions and with labels", async () => {
  const network = await startTestNetwork({
    consensus: 3,
    api: true,
    judge: ({ data }, validator) => (validator === 3 || Number(data.amount) > 100 ? 'reject' : 'approve'),
  });
  onTestFinished(() => network.stop());
  for (const amount of [1, 2, 3, 500])
    await network.propose({ kind: 'order', data: { amount, origin: 'shop.example' } });
  const { id } = await network.propose({ kind: 'order', data: { amount: 5, origin: 'shop.example' } });
  await network.node(0).report(id, 'approve');
  const { votes } = await network.get(id, { votes: true });
  const status = await new HttpNode(network.urls[0]!, undefined).call<Status>('Status', { votes: true }, 0);
  const { agreed = 0, disagreed = 0 } = status.votes[3]!;
  // Its vote may come too late to be counted.
  expect(Number(disagreed)).toBeGreaterThan(0);
  expect(Number(agreed)).toBeLessThanOrEqual(1);
  const honest = status.votes.slice(0, 3);
  expect(honest.some((votes) => Number(votes.agreed) >= 3)).toBe(true);
  for (const votes of honest) expect(votes.disagreed).toBeUndefined();
  const counted = votes!.map(({ validator }) => validator);
  for (const { validator, brier } of status.votes) {
    expect(brier).toBe(counted.includes(validator) ? Number(validator === 'node-4') : undefined);
  }
});

test('labels that people gave start to learn in an idle network, and outlive a restart with the history of learning', async () => {
  const home = join(temporaryDirectory(), 'home');
  const started = async (): Promise<OwnNode> => {
    const agent = new Agent();
    agent.addModule('all', () => ({ verdict: 'approve', weight: 1 }));
    const node = await startNode({ agent, home });
    onTestFinished(() => node.stop());
    return node;
  };
  const first = await started();
  for (const origin of ['one.example', 'two.top', 'three.example', 'four.top']) {
    const { id } = await first.propose({ kind: 'order', data: { origin } });
    // The last word counts.
    await first.report(id, 'approve');
    await first.report(id, origin.endsWith('.top') ? 'reject' : 'approve');
  }
  const { head } = await first.syncSharedMemory({ round: 1 });
  const history = first.hallucinations().filter(({ round }) => round > 0);
  await first.stop();
  const second = await started();
  expect(second.hallucinations()).toEqual(
    expect.arrayContaining(history.map(({ hash }) => expect.objectContaining({ hash }))),
  );
  const later = await second.syncSharedMemory({ round: head.round + 3 });
  expect(later.head.contributors).toEqual([0]);
});

test('programs that use up what the node takes of them do not keep it from proposing what it learns', async () => {
  const agent = new Agent();
  agent.configure({ maxProposalsPerSec: 0.5 });
  agent.addModule('all', () => ({ verdict: 'approve', weight: 1 }));
  const node = await startNode({ agent, home: join(temporaryDirectory(), 'home'), api: 0 });
  onTestFinished(() => node.stop());
  const record = { kind: 'order', data: { origin: 'one.example' } };
  const { id } = await (await connect(node.api!)).propose(record);
  // The library would wait and repeat a refused call.
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ record }) };
  const refusal = async () => (await fetch(`${node.api}/pq.v1.Decisions/Propose`, request)).headers.get('pq-code');
  await expect.poll(refusal, { timeout: 30_000, interval: 1 }).toBe('RATE_LIMITED');
  expect(await node.report(id, 'approve', { publish: true })).toMatchObject({ published: [expect.any(String)] });
});

test('the setting privacy reaches the learner, and its budget goes on after a restart', async () => {
  const home = join(temporaryDirectory(), 'home');
  const codes = [];
  const gradientsAfter = async (round) => {
    const agent = new Agent();
    for (let i = 0; i < 200; i++)
      agent.addTrainingData({ input: { kind: 'order', data: { origin: `shop-${i}` } }, label: i % 2 === 0 ? 1 : -1 });
    const node = await startNode({ agent, home, privacy: { epsilon: 8 }, log: ({ code }) => codes.push(code) });
    await node.syncSharedMemory({ round }).finally(() => node.stop());
    const store = await openStore(homePaths(home).data);
    const count = new Accounts(store, 'origins').head!.gradients;
    await store.close();
    return count;
  };
  const first = await gradientsAfter(5);
  expect(first).toBeGreaterThanOrEqual(5);
  expect(await gradientsAfter(first + 1)).toBeGreaterThan(first);
  expect(codes).not.toContain('PRIVACY_SETTING_MISSING');
});
