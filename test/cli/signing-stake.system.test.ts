import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sampleOf } from '../node/metrics/figures.ts';
import { SOON, startMembers } from './members.ts';

const MODEL = { input: ['amount'], weights: [1], bias: -100 };

test('members that refuse a change are named, and so is a restored backup, which counts for no quorum', async () => {
  const members = await startMembers({ a: MODEL, b: MODEL, c: MODEL, d: MODEL });
  const { pq, apiOf, running, folder } = members;
  const get = (path) => fetch(apiOf('c') + path).then((answer) => answer.text());
  const change = '--stake a=2';
  for (const name of ['a', 'b'])
    expect(await pq(`committee approve --home ${name} ${change}`)).toMatchObject({ code: 0 });
  writeFileSync(join(folder, 'c/approvals.txt'), 'stake of a  is 2, ends epoch 0\n');
  const propose = `committee propose --home a ${change}`;
  expect(await pq(propose)).toMatchObject({ code: 1, stdout: expect.stringContaining('Rejected by c, d.') });
  for (const name of ['c', 'd']) await running.get(name).says(/APPROVAL_MISSING.*stake of a is 2, ends epoch 0/);

  await pq('backup --home b --out copy');
  await members.stop('b');
  members.start('b', 'copy');
  const named =
    /^c: ready\n.*\n4 of 4 validators connected, 3 signing\nb does not sign: .*needs new keys\n(?:\w is late: [^\n]*\n)?proposed change \w+:\n {2}stake of a is 2\n {2}proposed by a; approved by a, b [^\n]*\nIf you agree[^\n]*\n$/s;
  await expect.poll(async () => (await pq('status --home c')).stdout, SOON).toMatch(named);
  const metrics = await get('/metrics');
  const series = ['pq_stake_connected', 'pq_peer_signing{validator="b"}', 'pq_peer_connected{validator="b"}'];
  expect(series.map((name) => sampleOf(metrics, name))).toEqual([3, 0, 1]);

  const leave = 'committee propose --home a --leave d';
  const [tried, refused] = await Promise.all([pq(`${leave} --dry-run`), pq(leave)]);
  const stderr = expect.stringMatching(/COMMITTEE_PAUSE.*Missing: b .*--allow-pause/);
  expect([tried, refused]).toMatchObject([
    { code: 0, stderr },
    { code: 2, stderr, stdout: '' },
  ]);

  await members.stop('d');
  await expect.poll(() => get('/readyz'), SOON).toBe('NODE_NO_QUORUM: only 2 of 4 validators are connected and sign\n');
  await running.get('c').says(/"QUORUM_LOST"/);
  expect(await pq('status --home c')).toMatchObject({ code: 1 });
  const hopeless = await pq(`${propose} --allow-pause`);
  expect(hopeless).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(/NODE_NO_QUORUM.* b, d.*pq recover/),
  });
  const body = JSON.stringify({ record: { kind: 'loan', data: { amount: 5 } }, wait: '0.1s' });
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  const answer = await fetch(`${apiOf('c')}/pq.v1.Decisions/Propose`, request);
  expect(await answer.json()).toMatchObject({ state: 'PENDING', problem: 'NODE_NO_QUORUM' });
});
