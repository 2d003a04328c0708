import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SOON, startMembers } from '../cli/members.ts';
import { CARD_MASK, CARD_SCHEMA, KIND, payment } from '../support/masked-network.ts';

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
  await expect.poll(async () => (await members.pq('status --home a')).stdout, SOON).toContain('restart it');
  await members.stop('a');
  members.start('a');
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
