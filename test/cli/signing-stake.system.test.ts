import { expect, test } from 'vitest';
import { sampleOf } from '../node/metrics/figures.ts';
import { SOON, startMembers } from './members.ts';
import { PATIENCE } from './running.ts';

const MODEL = { input: ['amount'], weights: [1], bias: -100 };

test('a restored backup is named, and does not count for a quorum', PATIENCE, async () => {
  const members = await startMembers({ a: MODEL, b: MODEL, c: MODEL, d: MODEL });
  const { pq, apiOf, running } = members;
  const get = (path) => fetch(apiOf('c') + path).then((answer) => answer.text());
  await pq('backup --home b --out copy');
  await members.stop('b');
  members.start('b', 'copy');
  const named = /^c: ready\n.*\n4 of 4 validators connected, 3 signing\nb does not sign: .*needs new keys\n$/s;
  await expect.poll(async () => (await pq('status --home c')).stdout, SOON).toMatch(named);
  const metrics = await get('/metrics');
  const series = ['pq_stake_connected', 'pq_peer_signing{validator="b"}', 'pq_peer_connected{validator="b"}'];
  expect(series.map((name) => sampleOf(metrics, name))).toEqual([3, 0, 1]);

  await members.stop('d');
  await expect.poll(() => get('/readyz'), SOON).toBe('NODE_NO_QUORUM: only 2 of 4 validators are connected and sign\n');
  await running.get('c').says(/"QUORUM_LOST"/);
  expect(await pq('status --home c')).toMatchObject({ code: 1 });
  const body = JSON.stringify({ record: { kind: 'loan', data: { amount: 5 } }, wait: '0.1s' });
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  const answer = await fetch(`${apiOf('c')}/pq.v1.Decisions/Propose`, request);
  expect(await answer.json()).toMatchObject({ state: 'PENDING', problem: 'NODE_NO_QUORUM' });
});
