import { cpSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { freeRange } from '../cli/free-range.ts';
import { runPq } from '../cli/members.ts';
import { folderWith } from '../cli/plugins/files.ts';

const RULES = `
rules:
  withdrawal: [{when: account.amount > account.balance, verdict: reject}, {otherwise: approve}]
  customer: [{when: name in hk, verdict: reject}, {otherwise: approve}]
  reset: [{when: waited < 3600, verdict: reject}, {otherwise: approve}]
  login: [{when: 'timestamp(time).getHours("Europe/Berlin") < 6', verdict: reject}, {otherwise: approve}]
`;

test('a network approves no record whose time, decimal, duration or name a library would misread', async () => {
  const folder = folderWith({
    'big5/config.yaml': `lists: {hk: {file: "home:hk.csv", encoding: big5-hkscs}}${RULES}`,
    'big5/hk.csv': Buffer.from('6e616d650ab3affbdf0a', 'hex'),
    'policy/config.yaml': `lists: {hk: {file: "home:hk.csv"}}${RULES}`,
    'policy/hk.csv': 'name\n陳峯\n',
    'names.csv': 'name\n陳峯\n',
  });
  cpSync(`${import.meta.dirname}/fixtures/types`, folder, { recursive: true });
  onTestFinished(async () => void (await runPq(folder, 'testnet stop')));
  const start = `testnet start --validators 1 --first-port ${await freeRange(2)} --policy`;
  expect((await runPq(folder, `${start} big5`)).stderr).toContain('rare characters');
  expect(await runPq(folder, `${start} policy`)).toMatchObject({ code: 0 });

  for (const table of [
    'utc.parquet --kind login --zone Europe/Berlin',
    'int96.parquet --kind login --zone Europe/Berlin',
    'struct.parquet --kind withdrawal',
    'exported.parquet --kind reset',
    'names.csv --kind customer',
  ]) {
    const { stdout } = await runPq(folder, `propose ${table}`);
    expect(stdout, table).toContain('REJECTED');
    expect(stdout, table).not.toContain('APPROVED');
  }
  for (const table of ['variant.parquet --kind withdrawal', 'duration.parquet --kind reset'])
    expect(await runPq(folder, `propose ${table}`), table).toMatchObject({ code: 2, stdout: '' });
});
