import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runPq } from './members.ts';
import { folderWith } from './plugins/files.ts';

const CONFIG = `rules:
  payment:
    - {name: barred, when: payee == 'P-666', verdict: veto}
    - {name: embargo, when: country == 'XA', verdict: veto}
    - {name: large, when: amount > 1000, verdict: reject}
    - {name: others, otherwise: approve}
  refund: [{otherwise: approve}]
tests: {payment: home:tests.csv}
`;
const TESTS = 'payee,country,amount,expect\nP-1,DE,10,approve\n';
const folderOf = (rows) => folderWith({ 'p/config.yaml': CONFIG, 'p/tests.csv': TESTS + rows });

test.for(['p', '--policy p', '--home p'])(
  'pq policy test %s names the rules and kinds without tests',
  async (words) => {
    expect(await runPq(folderOf('P-1,DE,2000,reject\nP-666,XA,1,earlier\n'), `policy test ${words}`)).toMatchObject({
      code: 0,
      stdout: 'No test reaches: barred, embargo.\nNo tests: refund.\n2 of 2 tests have passed.\n',
    });
  },
);

test('a refused test reaches all vetoes that fire on it, and no other rule', async () => {
  const { code, stdout } = await runPq(folderOf('P-666,XA,2000,veto\nP-1,DE,5,reject\n'), 'policy test --json p');
  expect(JSON.parse(stdout)).toEqual({
    policy: expect.stringMatching(/^[0-9a-f]{64}$/),
    tests: 3,
    passed: 2,
    failures: [{ kind: 'payment', line: 4, expected: 'reject', state: 'approved', text: expect.any(String) }],
    untestedRules: ['large'],
    untestedKinds: ['refund'],
  });
  expect(code).toBe(1);
});

test.for([
  ['gone', 'HOME_MISSING'],
  ['--policy .', 'HOME_MISSING'],
  ['p --policy other', 'USAGE_HOME'],
])('pq policy test %s is refused with %s', async ([words, code]) => {
  const result = await runPq(folderOf(''), `policy test ${words}`);
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining(code) });
});

test('the schema of a table with plain dates takes tests with such dates', async () => {
  const windows = { claims: { by: 'member', over: '7d', value: 'count' } };
  const folder = folderWith({
    'days.csv': 'day,member\n2026-03-02,M-1\n',
    'windows.json': JSON.stringify({ kind: 'claim', time: 'day', late: '2d', windows }),
    'tests.csv': 'day,member,expect\n2026-03-02,M-1,approve\n2026-03-03,M-1,reject\n2026-03-20,M-1,approve\n',
    'config.yaml': `schemas: {claim: schema.json}
windows: [windows.json]
tests: {claim: tests.csv}
rules: {claim: [{when: claims > 1, verdict: reject}, {otherwise: approve}]}`,
  });
  const { stdout, stderr } = await runPq(folder, 'schema days.csv --windows windows.json');
  expect(stderr).not.toContain('--zone');
  writeFileSync(join(folder, 'schema.json'), stdout);
  expect(await runPq(folder, 'policy test .')).toMatchObject({ code: 0, stdout: '3 of 3 tests have passed.\n' });
});

test('a column of plain dates gets the format date, also if no window reads it', async () => {
  const folder = folderWith({ 'days.csv': 'day,member\n2026-03-02,M-1\n2026-03-04,M-2\n' });
  const { properties } = JSON.parse((await runPq(folder, 'schema days.csv')).stdout);
  expect(properties.day).toEqual({ type: 'string', format: 'date' });
  expect(properties.member).not.toHaveProperty('format');
});
