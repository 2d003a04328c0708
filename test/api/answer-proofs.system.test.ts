import { expect, test } from 'vitest';
import { call, SOON, testApi } from './calls.ts';
import { judged, recordsNetwork } from './records-network.ts';

test('Propose and ProposeMany answer with the proofs of Get, and with each certificate once', async () => {
  const { service } = await (await recordsNetwork(1)).start(0);
  const api = await testApi();
  api.attach(service);
  await expect.poll(() => service.status().ready, SOON).toBe(true);
  const order = (key: string, n = 0) => ({ kind: 'order', key, data: judged('approve', { n }) });
  const get = async (id: string) => (await call(api, 'Get', { id, proof: true })).json;

  const single = (await call(api, 'Propose', { record: order('a'), wait: '20s', proof: true })).json;
  expect(single).toMatchObject(await get(single.id));

  const records = [order('a'), order('b'), order('c'), order('d'), order('d', 1), order('a', 1)];
  const { results, certificates } = (await call(api, 'ProposeMany', { records, wait: '20s', proof: true })).json;
  const commits = new Set<string>();
  for (const { id, proposal, path, certificate } of results) {
    expect(path !== undefined).toBe(proposal?.act === 'YES');
    if (path === undefined) continue;
    commits.add(proposal.commit);
    const bytes = Buffer.from(path, 'base64');
    const parts = [bytes.subarray(0, 56), Buffer.from(certificates[certificate], 'base64'), bytes.subarray(56)];
    expect(Buffer.concat(parts).toString('base64')).toBe((await get(id)).proof);
  }
  expect(commits.size).toBeGreaterThan(1);
  expect(certificates).toHaveLength(commits.size);
});
