import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { rowsOf, runPq } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const example = (name) => join(import.meta.dirname, '../../examples/rules', name);
const POLICY = ['--rules', example('rules.yaml'), '--windows', example('windows.json')];
const TABLE = example('payments.csv');

test('each rule of the book stops one payment and passes a similar one, at four validators as in the rehearsal', async () => {
  const folder = temporaryDirectory();
  const pq = (...words) => runPq(folder, words);
  const rows = (name) => rowsOf(readFileSync(join(folder, name)));
  expect(await pq('rehearse', TABLE, ...POLICY, '--out', 'rehearsed.csv')).toMatchObject({ code: 0 });
  onTestFinished(async () => void (await pq('testnet', 'stop')));
  expect(await pq('testnet', 'start', ...POLICY)).toMatchObject({ code: 0, stderr: '' });
  const { stderr } = await pq('propose', TABLE, '--key', 'ref', '--reasons', '--out', 'decided.csv');

  const decided = rows('decided.csv');
  const approvals = (some) => some.map(({ decision }) => decision === 'APPROVED');
  expect(approvals(decided)).toEqual(approvals(rows('rehearsed.csv')));
  const book = parse(readFileSync(example('rules.yaml'), 'utf8'));
  const rules = [...book.rules.payment, ...book.limits.payment].filter(({ name }) => name);
  expect(rules).toHaveLength(14);
  for (const { name, verdict = 'veto', reason } of rules) {
    expect(decided.find(({ key }) => key === `${name}/passes`).act, name).toBe('YES');
    const stopped = decided.find(({ key }) => key === `${name}/stopped`);
    expect(stopped.act, name).toBe('NO');
    expect(verdict === 'veto' ? stderr : Object.values(stopped).join()).toContain(reason);
  }
});
