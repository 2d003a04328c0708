import { readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import type { LogLine } from '../../src/node/log.ts';
import { startTestNetwork, type TestNetworkOptions } from '../../src/testing.ts';

async function started(options: TestNetworkOptions) {
  const network = await startTestNetwork({ consensus: 3, ...options });
  onTestFinished(() => network.stop());
  return network;
}

test('a network for tests decides by its judges, also while one validator is down', async () => {
  const network = await started({ judge: ({ data }) => (Number(data.amount) > 100 ? 'reject' : 'approve') });
  const { id, ...small } = await network.propose({ kind: 'order', data: { amount: 5 } });
  expect(small).toMatchObject({ accepted: true, decision: 'APPROVED', confidence: 1 });
  expect(await network.propose({ kind: 'order', data: { amount: 500 } })).toMatchObject({ decision: 'REJECTED' });

  await network.stop(0);
  expect(() => network.node(0)).toThrow(expect.objectContaining({ code: 'NODE_STOPPED' }));
  const missed = await network.propose({ kind: 'order', data: { amount: 6 } });
  expect(missed).toMatchObject({ accepted: true });
  await network.restart(0);
  for (const known of [id, missed.id]) {
    expect(await network.node(0).get(known, { timeout: 20_000 })).toMatchObject({ state: 'FINAL', accepted: true });
  }
  await network.stop();
  expect(readdirSync(tmpdir()).filter((name) => name.startsWith(`pq-trial-${process.pid}-`))).toEqual([]);
});

test('a network for tests decides again after all its validators restart at once', async () => {
  const network = await started({});
  await network.propose({ kind: 'order', data: { amount: 1 } });
  await Promise.all([0, 1, 2, 3].map((index) => network.restart(index)));
  expect(await network.propose({ kind: 'order', data: { amount: 2 } })).toMatchObject({ accepted: true });
});

test.for([
  [undefined, 2],
  [2, 2],
  [3, 0],
])(
  'a network of two with the option consensus %s has %i as leadersPerRound, and decides',
  async ([consensus, leaders]) => {
    const network = await started({ validators: 2, consensus });
    expect(network.genesis.parameters.leadersPerRound).toBe(leaders);
    expect(await network.propose({ kind: 'order', data: {} })).toMatchObject({ accepted: true });
  },
);

test('a network for tests refuses unknown consensus rules, and rules 3 for 13 validators', async () => {
  for (const consensus of [1, '3', null])
    await expect(startTestNetwork({ consensus })).rejects.toMatchObject({ code: 'GENESIS_CONSENSUS' });
  await expect(startTestNetwork({ consensus: 3, validators: 13 })).rejects.toMatchObject({ code: 'GENESIS_LEADERS' });
});

test('judges can differ by validator, and one that throws or returns no verdict costs its validator the vote', async () => {
  const lines: LogLine[] = [];
  const network = await started({
    validators: 4,
    judge: ({ kind }, validator) => {
      if (validator !== 3) return 'approve';
      if (kind === 'loan') return 'yes' as 'approve';
      throw new Error('no idea');
    },
    log: (line) => lines.push(line),
  });
  const { id } = await network.propose({ kind: 'order', data: {} });
  const { accepted, votes } = await network.get(id, { votes: true });
  expect(accepted).toBe(true);
  const approving = votes!.filter(({ verdict }) => verdict === 'APPROVE').map(({ validator }) => validator);
  expect(approving).toEqual(['node-1', 'node-2', 'node-3']);
  expect(await network.propose({ kind: 'loan', data: {} })).toMatchObject({ accepted: true });
  for (const cause of ['no idea', 'not yes'])
    expect(lines).toContainEqual({
      level: 'error',
      code: 'JUDGE_FAILED',
      message: expect.stringContaining(cause),
    });
});
