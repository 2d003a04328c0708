import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { connect } from '../../src/connect.ts';
import { rowsOf, SOON, startMembers } from './members.ts';

const MODEL = { input: ['amount'], weights: [1], bias: -100 };

test('clients keep their own records after new keys, also when these are made from a backup', async () => {
  const members = await startMembers({ a: MODEL, b: MODEL, c: MODEL, d: MODEL });
  const { pq, apiOf, folder } = members;
  // It counts from the first restart on.
  vi.stubEnv('PQ_OPEN_API', 'false');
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
        (await Array.fromAsync((await client(name)).list({ after: '0' }))).filter(
          ({ accepted, key }) => accepted && key,
        );
      await expect.poll(() => list().catch(String), SOON).toMatchObject(keys.map((key) => ({ key, client: name })));
    }
  };
  const agreeTo = async (home, whileDown?) => {
    const propose = `committee propose --home a --rotate d=${home}/consent.json`;
    const [, line] = (await succeeds(`${propose} --dry-run`)).split('\n');
    for (const name of ['a', 'b', 'c']) await addApproval(join(folder, name), line);
    await succeeds(propose);
    await members.stop('d');
    whileDown?.();
    members.start('d', home);
  };

  expect((await pq('clients add west --role read --scope member --home d')).stderr).toContain('cannot hide windows');

  // Without a quorum, the later ones of these records enter no block.
  await Promise.all(['a', 'b'].map((name) => members.stop(name, 'SIGKILL')));
  const [north, accepted] = [await client('north'), []];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const followed = north.lapsed({ follow: true, signal: stop.signal }).next();
  for (let i = 0; i < 4; i++) {
    accepted.push(await north.submit({ kind: 'loan', data: { amount: 1 } }, { expiryMs: Date.now() + 1500 }));
    await delay(400);
  }
  await members.stop('d', 'SIGKILL');
  await delay(1500);
  for (const name of ['a', 'b', 'd']) members.start(name);
  expect(accepted).toContain((await followed).value.id);
  const lapsed = { id: accepted.at(-1), state: 'FINAL', act: 'NO', commit: 0 };
  await expect.poll(() => north.get(lapsed.id).catch(String), SOON).toMatchObject(lapsed);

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
  const later = ['by-id', 'by-key'].map((key) => ({ kind: 'loan', key, data: { amount: 1 } }));
  const approved = await Promise.all(later.map((record) => north.propose(record)));
  const refusalOf = (id) => north.get(id).catch(({ code, message }) => `${code} ${message}`);
  expect(await refusalOf('ab'.repeat(32))).not.toContain('owners');
  await succeeds(`keys rotate --home backup --to d3 --endpoint ${members.endpointOf('a')}`);
  await agreeTo('d3', () => rmSync(join(folder, 'd2'), { recursive: true }));
  const votesIn = (path) => readdirSync(join(folder, path)).filter((name) => name.endsWith('.votes'));
  expect(votesIn('backup/policies').length).toBeGreaterThan(1);
  await expect
    .poll(() => votesIn('d3/data/policies'), SOON)
    .toEqual(expect.arrayContaining(votesIn('backup/policies')));
  await expectOwn();

  expect(await north.get(lapsed.id)).toMatchObject(lapsed);
  expect(await Array.fromAsync((await client('south')).lapsed())).toEqual([]);
  const rows = rowsOf(await succeeds('decisions --lapsed --home d3'));
  expect(rows).toContainEqual(expect.objectContaining({ id: lapsed.id, act: 'NO' }));
  expect(rowsOf(await succeeds(`decisions --lapsed --after ${rows[0].cursor} --home d3`))).toEqual(rows.slice(1));

  expect(await refusalOf(approved[0].id)).toMatch(/^PROPOSAL_UNKNOWN .* owners of records from 2\S+ until 2/);
  expect(await refusalOf(approved[0].id)).toBe(await refusalOf('ab'.repeat(32)));
  await succeeds(`clients assign north ${approved[0].id} --home d3`);
  writeFileSync(join(folder, 'keys.txt'), 'by-key\r\nsouth-0\r\n');
  expect(await pq('clients assign north --kind loan --file keys.txt --home d3')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^south-0 +RECORD_OWNED/),
  });
  for (const [i, { id }] of approved.entries()) expect(await north.propose(later[i])).toMatchObject({ id, act: 'YES' });
  expect(await succeeds('audit --home d3 --subject clients')).toContain(`name=north ids=${approved[1].id}`);
});
