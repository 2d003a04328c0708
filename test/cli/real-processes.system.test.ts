/** Other tests call the short commands in their own process. Only a real one shows the bundle, the exit code and the end of the process. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SHORT } from './in-process.ts';
import { runProcess, startMembers } from './members.ts';

test('each short command does its work in a process of its own, and ends', async () => {
  const { folder } = await startMembers({ alice: { input: ['risk'], weights: [1], bias: 0 } });
  const ran = new Set();
  async function pq(words, expected = 0) {
    ran.add(words.split(' ')[0]);
    const { code, stdout, stderr } = await runProcess(folder, words);
    expect(code, `${words}: ${stdout}${stderr}`).toBe(expected);
    return stdout;
  }
  writeFileSync(join(folder, 'loans.csv'), 'number,risk\nL-1,-9\n');

  await pq('init --home bob --name bob --address 127.0.0.1:1');
  await pq('genesis create bob/validator.json --chain other --out other.json');
  expect(JSON.parse(readFileSync(join(folder, 'other.json'), 'utf8')).validators).toHaveLength(1);
  expect(await pq('clients add shop --role read --home bob')).toMatch(/pq_\w{64}/);
  expect(await pq('schema loans.csv')).toContain('"risk"');
  expect(await pq('status --home alice')).toContain('alice: ready');
  expect(await pq('committee show --home alice')).toContain('alice');
  const [id] = /\b[0-9a-f]{64}\b/.exec(await pq('propose loans.csv --kind loan --key number --home alice'));
  expect(await pq(`decision ${id} --home alice`)).toContain('APPROVED');
  expect(await pq('decisions --home alice')).toContain('L-1');
  expect(await pq(`explain ${id} --home alice`)).toContain('APPROVE');
  expect(await pq('review list --home alice')).not.toContain('L-1');
  await pq(`proof ${id} --home alice --out proof.json`);
  expect(await pq('verify proof.json --genesis genesis.json')).toContain('VERIFIED');
  await pq('verify proof.json --genesis other.json', 1);
  expect([...ran].sort()).toEqual(SHORT);
});
