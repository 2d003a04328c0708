/** Four members with homes of their own learn that one of them abstains on the records of another. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SOON, startMembers } from './members.ts';

const modelOf = (codes) => ({ input: ["lookup(town, 'codes')"], parameters: { codes }, weights: [1], bias: -4 });
const NARROW = modelOf({ keys: ['York', 'Hull'], values: [0, 0.1] });
const WIDE = modelOf({ keys: ['Leeds', 'Bath'], values: [0, 0.1], otherwise: 0 });

test('both members get a warning before an outage stops the records, and a mended model ends it', async () => {
  const members = await startMembers({ alice: WIDE, bob: WIDE, carol: NARROW, dave: WIDE });
  const statusOf = async (name) => (await members.pq(`status --home ${name}`)).stdout.replace(/\s+/g, ' ');
  const metricsOf = async (name) => (await fetch(`${members.apiOf(name)}/metrics`)).text();
  const alice = await members.client('alice');
  const send = (count) =>
    Promise.all(Array.from({ length: count }, () => alice.propose({ kind: 'loan', data: { town: 'Leeds' } })));
  for (let i = 0; i < 10; i++) expect(new Set((await send(4)).map(({ act }) => act))).toEqual(new Set(['YES']));

  await expect.poll(() => statusOf('alice'), SOON).toContain("your clients' last 40 records of kind loan");
  const status = await statusOf('alice');
  expect(status).toMatch(/alice: ready .* carol approves 0 %, rejects 0 %, leaves open [1-9]/);
  expect(status).toMatch(/NO_SPARE_MEMBER: .* of kind loan\. Of these, carol approves 0\. The network has no spare/);
  const unsupported = /MEMBER_UNSUPPORTED: .* kind loan that alice has sent .* cause is FIELD_UNUSABLE town\./;
  await expect.poll(() => statusOf('carol'), SOON).toMatch(unsupported);
  expect(await statusOf('bob')).not.toMatch(/NO_SPARE_MEMBER|MEMBER_UNSUPPORTED/);
  const metrics = await metricsOf('alice');
  expect(metrics).toContain('pq_member_not_approving{kind="loan",validator="carol"} 1');
  expect(metrics).toContain('pq_member_not_approving{kind="loan",validator="bob"} 0');
  expect(metrics).toContain('pq_member_recent_votes_ratio{kind="loan",validator="alice",vote="approved"} 1');
  await members.running.get('alice').says(/"warn".*NO_SPARE_MEMBER/);
  await members.running.get('carol').says(/"warn".*MEMBER_UNSUPPORTED/);

  await members.stop('dave');
  for (const { cause } of await send(60)) expect(cause).toEqual({ code: 'OUTVOTED', members: ['carol', 'dave'] });
  await expect.poll(() => statusOf('alice'), SOON).toContain('carol approves 0. The other members stop 60 of them.');

  writeFileSync(join(members.folder, 'carol.json'), JSON.stringify({ kind: 'loan', ...WIDE }));
  expect(await members.pq('model reload --home carol')).toMatchObject({ code: 0 });
  expect(await statusOf('carol')).not.toContain('MEMBER_UNSUPPORTED');
  expect(new Set((await send(30)).map(({ act }) => act))).toEqual(new Set(['YES']));
  await expect.poll(() => statusOf('alice'), SOON).not.toContain('NO_SPARE_MEMBER');
});
