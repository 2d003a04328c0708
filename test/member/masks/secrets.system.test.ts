import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SOON, startMembers } from '../../cli/members.ts';
import { CARD_MASK, CARD_SCHEMA, KIND, payment } from '../../support/masked-network.ts';
import { reloadAnyway } from '../../validator/override.ts';

function configOf(name, folder) {
  writeFileSync(join(folder, name, 'card.json'), JSON.stringify(CARD_SCHEMA));
  writeFileSync(join(folder, name, 'own.secret'), '01'.repeat(32), { mode: 0o600 });
  writeFileSync(join(folder, name, 'shared.secret'), 'ff'.repeat(32), { mode: 0o600 });
  const mask = { ...CARD_MASK, secret: 'home:own.secret', sharedSecret: 'home:shared.secret' };
  return [
    `schemas: {${KIND}: "home:card.json"}`,
    `masks: {${KIND}: ${JSON.stringify(mask)}}`,
    `rules: {loan: [{otherwise: approve}], ${KIND}: [{otherwise: approve}]}`,
  ].join('\n');
}

test('the secrets of a mask survive new keys in place, and a backup that is restored', async () => {
  const members = await startMembers({ a: {} }, { configOf });
  const pq = async (line) => {
    const { code, stdout, stderr } = await members.pq(line);
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  };
  const before = await (await members.client('a')).propose(payment('P-1'));

  const [change] = /--rotate \S+/.exec(await pq('keys rotate --home a'));
  await pq(`committee approve --home a ${change}`);
  await pq(`committee propose --home a ${change}`);
  await expect.poll(() => existsSync(join(members.folder, 'a/next-keys')), SOON).toBe(false);
  await members.ready('a');
  const client = await members.client('a');
  expect(await client.propose(payment('P-1'))).toMatchObject({ id: before.id, act: 'YES' });
  const { record, plain } = await client.get(before.id, { votes: true });
  expect(plain.record).toEqual(payment('P-1'));

  await pq('backup --home a --out backup');
  await pq(`keys rotate --home backup --to restored --endpoint ${members.endpointOf('a')}`);
  writeFileSync(join(members.folder, 'rows.csv'), 'ref,amount,customer,terminal\nP-1,50,C-4711,T-42\n');
  const table = await pq('mask table rows.csv --key ref --home restored');
  expect(table).toContain(`${record.key},50,${record.data.terminal},${record.data.customer}\n`);
  writeFileSync(join(members.folder, 'restored/own.secret'), '02'.repeat(32));
  expect((await members.pq('mask schema --home restored')).stderr).toContain('MASK_CHANGED');
});

test('a home from a backup that is older than its mask refuses a new secret, and takes the right one', async () => {
  const plain = 'rules: {loan: [{otherwise: approve}]}';
  const members = await startMembers({ a: {}, b: {} }, { configOf: () => plain });
  const { folder, pq } = members;
  const addMask = async (home, secret) => {
    const file = join(folder, home, 'config.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace(plain, configOf(home, folder)));
    writeFileSync(join(folder, home, 'own.secret'), secret.repeat(32));
    const { code, stdout, stderr } = await reloadAnyway(pq, home);
    expect(code, stderr).toBe(0);
    return stdout + stderr;
  };
  await pq('backup --home a --out backup');
  expect(await addMask('a', '01')).toContain('Make a new backup');
  await addMask('b', '02');
  expect(await addMask('a', '01')).not.toContain('backup');
  const pay = async () => (await members.client('a')).propose(payment('W-1'));
  const { id } = await pay();

  await pq(`keys rotate --home backup --to a2 --endpoint ${members.endpointOf('b')}`);
  for (const home of ['a', 'b']) await pq(`committee approve --home ${home} --rotate a=a2/consent.json`);
  expect(await pq('committee propose --home b --rotate a=a2/consent.json')).toMatchObject({ code: 0 });
  await members.stop('a');
  members.start('a', 'a2');
  await members.ready('a');
  expect(await addMask('a2', '03')).toContain('Keep the earlier backups');
  await expect(pay()).rejects.toMatchObject({ code: 'MASK_CHANGED' });
  const refused = { code: 1, stdout: expect.stringMatching(/wrong +masks.*Keep your earlier backups/) };
  expect(await pq('doctor --home a2')).toMatchObject(refused);
  await addMask('a2', '01');
  expect(await pay()).toMatchObject({ id, act: 'YES' });
});
