import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { startTestNetwork } from '../../../src/testing.ts';

test('chargebacks show the member that approves everything, and nobody else, also after a restart', async () => {
  const network = await startTestNetwork({
    consensus: 3,
    api: true,
    judge: ({ data }, validator) => (validator < 3 && Number(data.amount) > 100 ? 'reject' : 'approve'),
    log: () => {},
  });
  onTestFinished(() => network.stop());
  const call = (at: number, method: string, request: object) =>
    new HttpNode(network.urls[at]!, undefined).call(method, request, 30_000);
  const records = Array.from({ length: 200 }, (_, i) => ({
    kind: 'order',
    key: `k${i}`,
    data: { amount: i % 4 ? 500 : 1 },
  }));
  for (let from = 0; from < 200; from += 20)
    await call(0, 'ProposeMany', { records: records.slice(from, from + 20), wait: '30s' });
  const labels = records.filter((_, i) => i % 4 === 0).map(({ kind, key }) => ({ kind, key, label: 'REJECT' }));
  const flagged = async () => {
    await call(0, 'ReportMany', { labels });
    const metrics = await (await fetch(`${network.urls[0]}/metrics`)).text();
    return metrics.match(/^pq_member_(?:not_judging.* 1|caught_ratio.*node-1.*|refused_ratio.*)$/gm);
  };
  const expected = ['pq_member_caught_ratio{validator="node-1"} 0', 'pq_member_not_judging{validator="node-4"} 1'];
  expect(await flagged()).toEqual(expected);
  const badOf = async () => (await call(0, 'Status', { votes: true })).votes.map(({ bad }) => bad);
  const before = await badOf();
  await network.stop(0);
  await network.restart(0);
  expect(await badOf()).toEqual(before);
  expect(await flagged()).toEqual(expected);
  expect(await badOf()).toEqual(before);
});
