import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readAudit } from '../../src/node/audit-log.ts';
import { rowsOf, runPq } from '../cli/members.ts';
import { KIND, payment, startMaskedNetwork } from '../support/masked-network.ts';

const LENIENT = [{ when: 'amount > 1000', verdict: 'reject', name: 'huge' }, { otherwise: 'approve' }];
const STRICT = [
  { when: 'has(name) && name in barred', verdict: 'veto', name: 'barred' },
  { when: 'amount == 666', verdict: 'veto', name: 'odd' },
  { when: '1 / amount > 100', verdict: 'veto', name: 'tiny' },
  { when: 'amount > 100', verdict: 'reject', name: 'large' },
  { otherwise: 'approve', name: 'usual' },
];
const network = await startMaskedNetwork({
  settings: (index) =>
    index === 0 ? { rules: { [KIND]: STRICT }, lists: { barred: ['BRINDLE, Tessa'] } } : { rules: { [KIND]: LENIENT } },
});
afterAll(() => network.stop());
const { homes, urls, write, call } = network;
const folder = dirname(homes[0]);
const pq = (line) => runPq(folder, line);
const vetoes = () => Array.fromAsync(readAudit(homes[0], ['vetoes'], expect.unreachable));

async function countOf(metric, rule) {
  const text = await (await fetch(`${urls[0]}/metrics`)).text();
  return Number(new RegExp(`^pq_rules_${metric}_total\\{rule="${rule}"\\} (\\d+)`, 'm').exec(text)?.[1]);
}

test('a vetoed record is in the audit log when its client gets the answer, without a hidden value', async () => {
  expect(await countOf('fired', 'barred')).toBe(0);
  const record = payment('REF-1', { name: 'Tessa Brindle', amount: 666 });
  const records = [record, payment('REF-2', { amount: 0 })];
  const { results } = await call(0, 'ProposeMany', { records });
  expect(results.map(({ code }) => code)).toEqual(['RECORD_VETOED', 'VETO_UNKNOWN']);
  const [fired, unknown] = await vetoes();
  const [masked] = (await call(0, 'Mask', { records: [record] })).results;
  expect(fired).toMatchObject({ action: 'fired', via: 'client' });
  expect(fired.details).toEqual({
    kind: KIND,
    key: masked.record.key,
    id: expect.stringMatching(/^[0-9a-f]{64}$/),
    rules: ['barred', 'odd'],
    policy: expect.stringMatching(/^[0-9a-f]{16}$/),
    lists: [expect.stringMatching(/^barred@[0-9a-f]{12}$/)],
  });
  expect(unknown).toMatchObject({ action: 'unknown', details: { rules: ['tiny'] } });
  expect(JSON.stringify([fired, unknown])).not.toMatch(/REF-|Tessa|C-4711/);
  expect([await countOf('fired', 'barred'), await countOf('fired', 'odd')]).toEqual([1, 1]);
  expect(await countOf('failed', 'tiny')).toBe(1);
});

test("the page's search finds the veto of a masked record by its plain key", async () => {
  const search = async (key) => (await fetch(`${urls[0]}/v1/vetoes?key=${key}`)).json();
  const cause = { code: 'VETO', rule: 'barred' };
  expect(await search('REF-1')).toEqual({ vetoes: [{ kind: KIND, time: expect.any(String), cause }], isWhole: true });
  expect((await search('REF-2')).vetoes).toMatchObject([{ cause: { code: 'RULE_FAILED', rule: 'tiny' } }]);
  for (const key of ['', 'barred', 'REF-3']) expect((await search(key)).vetoes).toEqual([]);
});

test('each of many vetoed records has its entry', async () => {
  const before = (await vetoes()).length;
  await call(0, 'ProposeMany', { records: Array.from({ length: 500 }, (_, i) => payment(`V-${i}`, { amount: 666 })) });
  expect(new Set((await vetoes()).map(({ details }) => details.key)).size).toBe(before + 500);
});

test('pq propose counts the rows that pass against its validator, and their export can try a change', async () => {
  // With so many rows, some decisions come before the vote of their proposer.
  const amounts = [5, 300, 5000, ...Array(100).fill(200)];
  write('rows.csv', `ref,amount,customer,terminal\n${amounts.map((each, i) => `=${i},${each},C-1,T-1`).join('\n')}`);
  const { stderr } = await pq(`propose rows.csv --kind ${KIND} --key ref --allow-missing name --api ${urls[0]}`);
  expect(stderr).toContain('103 rows: 102 APPROVED, 1 REJECTED.');
  expect(stderr).toMatch(/voted against: 101 rows/);
  expect(stderr).not.toContain('origin');
  expect([await countOf('fired', 'large'), await countOf('fired', 'usual')]).toEqual([102, 1]);

  const rules = { [KIND]: [{ when: 'amount > 250 && customer == "C-1"', verdict: 'veto' }, { otherwise: 'approve' }] };
  write('change.yaml', { rules });
  for (const format of ['', ' --json']) {
    write('live', (await pq(`decisions --records --api ${urls[0]}${format}`)).stdout);
    expect(await pq('rehearse live --rules change.yaml --out tried.csv')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(
        '2 of 103 live decisions would change: 1 from APPROVED to REFUSED, 1 from REJECTED',
      ),
    });
    const tried = rowsOf(readFileSync(join(folder, 'tried.csv')));
    expect(tried).toHaveLength(103);
    expect(tried.filter(({ decision }) => decision !== 'APPROVED')).toMatchObject(
      ['APPROVED', 'REJECTED'].map((live) => ({ decision: 'REFUSED', live })),
    );
  }
});
