import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { connect } from '../../src/connect.ts';
import { SOON, startMembers } from './members.ts';
import { PATIENCE } from './running.ts';

const MODEL = { input: ['amount'], weights: [1], bias: -100 };

test('clients keep their own records after new keys, also when these are made from a backup', PATIENCE, async () => {
  const members = await startMembers({ a: MODEL, b: MODEL, c: MODEL, d: MODEL });
  const { pq, apiOf, folder } = members;
  const succeeds = async (words) => {
    const end = await pq(words);
    expect(end, end.stdout + end.stderr).toMatchObject({ code: 0 });
    return end.stdout;
  };
  const tokens = {};
  for (const name of ['north', 'south'])
    tokens[name] = (
      await succeeds(`clients add ${name} --role propose,read --scope own --kinds loan,lease --home d`)
    ).trim();
  expect(await succeeds('clients list --home d')).toMatch(/north +propose,read +own +lease,loan/);
  for (const wrong of ['--scope mine', '--kinds Loan', '--kinds loan,', '--kinds pq.ruling', '--role metrics', ''])
    expect(await pq(`clients change north --home d ${wrong}`.trim())).toMatchObject({ code: 2 });
  const client = (name) => connect(apiOf('d'), { token: tokens[name] });
  const sent = { north: [], south: [] };
  const send = async () => {
    for (const [name, keys] of Object.entries(sent)) {
      const record = { kind: 'loan', key: `${name}-${keys.length}`, data: { amount: 1 } };
      const propose = async () => (await client(name)).propose(record);
      await expect.poll(() => propose().catch(String), SOON).toMatchObject({ act: 'YES' });
      keys.push(record.key);
    }
  };
  const expectOwn = async () => {
    for (const [name, keys] of Object.entries(sent)) {
      const list = async () =>
        (await Array.fromAsync((await client(name)).list({ after: '0' }))).filter(({ accepted }) => accepted);
      await expect.poll(() => list().catch(String), SOON).toMatchObject(keys.map((key) => ({ key, client: name })));
    }
  };
  const agreeTo = async (home) => {
    const propose = `committee propose --home a --rotate d=${home}/consent.json`;
    const [, line] = (await succeeds(`${propose} --dry-run`)).split('\n');
    for (const name of ['a', 'b', 'c']) await addApproval(join(folder, name), line);
    await succeeds(propose);
    await members.stop('d');
    members.start('d', home);
  };

  await send();
  const removed = (await succeeds('clients add late --role read --home d')).trim();
  await succeeds('keys rotate --home d --to d2');
  // The new home gets these records from the old one at its first start.
  await send();
  writeFileSync(join(folder, 'late.csv'), 'key\nnorth-1\n');
  const report = async (home) => JSON.parse(await succeeds(`report late.csv --all reject --json --home ${home}`));
  expect(await report('d')).toMatchObject({ new: 1 });
  await succeeds('clients remove late --home d');
  const kept = (await succeeds('clients add later --role read --home d')).trim();
  await agreeTo('d2');
  await expectOwn();
  await expect((await connect(apiOf('d'), { token: kept })).status()).resolves.toBeDefined();
  await expect(connect(apiOf('d'), { token: removed }).then((each) => each.status())).rejects.toMatchObject({
    code: 'API_TOKEN',
  });
  expect(await succeeds('audit --home d2 --subject clients')).toMatch(/added.*north.*removed.*late.*added.*later/s);
  expect(await report('d2')).toMatchObject({ same: 1 });

  await send();
  expect(await succeeds('backup --home d2 --out backup')).toContain('owners');
  await succeeds(`keys rotate --home backup --to d3 --endpoint ${members.endpointOf('a')}`);
  await agreeTo('d3');
  const votesIn = (path) => readdirSync(join(folder, path)).filter((name) => name.endsWith('.votes'));
  expect(votesIn('backup/policies').length).toBeGreaterThan(1);
  await expect
    .poll(() => votesIn('d3/data/policies'), SOON)
    .toEqual(expect.arrayContaining(votesIn('backup/policies')));
  await expectOwn();
});
