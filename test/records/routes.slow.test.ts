/** The same rows give the same windows through the API, a table, an import and a rehearsal. Or each way says why it gives none. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { rowsOf, runPq } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { seeded } from '../support/random.ts';
import { jsonFile, policyNode } from './policy-node.ts';

const SEED = Number(process.env.SEED ?? 1);
const START_MS = Date.parse('2026-03-01T02:00:00Z');
/** For each column of ids: its ids, each in all of its spellings. Most columns look like numbers. */
const IDS = {
  phone: [['+15550100123', ' +15550100123'], ['15550100123'], ['4711']],
  version: [['1.10'], ['1.1'], ['12E3'], ['12000']],
  code: [['007'], ['7', '7 '], ['NA']],
  name: [['B 1', 'B\u00a01', 'B 1 ', 'Ｂ 1'], ['b 1'], ['é', 'e\u0301']],
};
const TIMES = [
  (ms) => new Date(ms).toISOString(),
  (ms) => new Date(ms).toISOString().slice(0, 16),
  (ms) => `${new Date(ms + 3_600_000).toISOString().slice(0, 19).replace('T', ' ')}+01:00`,
];
const COLUMNS = Object.keys(IDS);
const WINDOWS = Object.fromEntries(
  COLUMNS.map((by) => [`by_${by}`, { by, over: '1d', value: 'sum(amount)', match: 'exact' }]),
);
/** Each row states the sums that it must find, so a decision shows whether it found them. */
const RULES = [
  ...COLUMNS.map((by) => ({ when: `by_${by} != ${by}_sum`, verdict: 'reject' })),
  // Two names that differ only in capitals are two fields, if the policy reads both.
  { when: 'Time < 0', verdict: 'reject' },
  { otherwise: 'approve' },
];
const KINDS = ['api', 'table', 'import'];

function seededRows(random) {
  const pick = (items) => items[random.below(items.length)];
  const sums = new Map();
  const rows = Array.from({ length: 60 }, (_, i) => {
    const row = {
      ref: `r${i}`,
      label: i % 2,
      Time: i,
      time: pick(TIMES)(START_MS + i * 600_000),
      amount: 1 + random.below(900),
    };
    for (const by of COLUMNS) {
      const spellings = pick(IDS[by]);
      sums.set(spellings, (sums.get(spellings) ?? 0) + row.amount);
      Object.assign(row, { [by]: pick(spellings), [`${by}_sum`]: sums.get(spellings) });
    }
    return row;
  });
  return { rows, sums };
}

async function ways(kernels?) {
  const folder = temporaryDirectory();
  const windows = KINDS.map((kind) => ({ kind, time: 'time', late: 'any', windows: WINDOWS }));
  const rules = Object.fromEntries(KINDS.map((kind) => [kind, RULES]));
  const { node, call, scanned } = await policyNode({ windows, rules, kernels });
  const policy = `--rules ${jsonFile({ rules: { table: RULES } })} --windows ${jsonFile(windows[1])}`;
  const write = (name, rows) => {
    const lines = name.endsWith('.csv')
      ? [Object.keys(rows[0]), ...rows.map(Object.values)]
      : rows.map((row) => JSON.stringify(row));
    writeFileSync(join(folder, name), `${lines.join('\n')}\n`);
    return name;
  };
  return {
    call,
    scanned,
    api: async (rows) => {
      const { results } = await call('ProposeMany', {
        records: rows.map((data) => ({ kind: 'api', data })),
        wait: '30s',
      });
      return results.map(({ proposal }) => proposal.decision);
    },
    table: (name, rows) => runPq(folder, `propose ${write(name, rows)} --kind table --key ref --api ${node.api}`),
    imported: (name, rows) =>
      runPq(folder, `windows import ${write(name, rows)} --kind import --key ref --api ${node.api}`),
    rehearsal: async (name, rows) => {
      const { stdout, stderr } = await runPq(folder, `rehearse ${write(name, rows)} ${policy} --out out.csv`);
      return {
        said: stdout + stderr,
        lines: readFileSync(join(folder, 'out.csv'), 'utf8').trim().split('\n').slice(1),
      };
    },
  };
}

test.each([
  ['SIMD', ''],
  ['scalar', 'scalar'],
])(
  'the API, a table, an import and a rehearsal give the same windows for untidy rows, on the %s kernels',
  async (_, kernels) => {
    const random = seeded(SEED);
    const { rows, sums } = seededRows(random);
    const { call, scanned, api, table, imported, rehearsal } = await ways(kernels);
    const approved = rows.map(() => 'APPROVED');
    expect.soft(await api(rows)).toEqual(approved);
    expect
      .soft(rowsOf((await table('a.csv', random.shuffled(rows))).stdout).map(({ decision }) => decision))
      .toEqual(approved);
    expect.soft((await rehearsal('b.csv', rows)).lines).toEqual(approved.map((word) => expect.stringContaining(word)));
    expect(await scanned()).toBeGreaterThanOrEqual(2 * rows.length);
    expect((await imported('c.csv', random.shuffled(rows))).code).toBe(0);
    for (const kind of KINDS) {
      for (const [place, by] of COLUMNS.entries()) {
        for (const spellings of IDS[by]) {
          const { windows } = await call('ShowWindows', {
            kind,
            data: { [by]: spellings.at(-1) },
            time: '2026-03-01T20:00:00Z',
          });
          expect(windows[place].value, `${kind} ${spellings}`).toBe(sums.get(spellings));
        }
      }
    }
  },
);

test('no way takes an unusable value as absent', async () => {
  const { rows } = seededRows(seeded(SEED));
  const last = rows.at(-1);
  const changes = [{ amount: '5000.00' }, { amount: undefined, Amount: 5000 }, { phone: '1.55501E+10', phone_sum: 0 }];
  // If the bad value were skipped, these rows would find the sums that they state.
  const all = [
    ...rows,
    ...changes.map((change, i) => JSON.parse(JSON.stringify({ ...last, ref: `bad${i}`, amount: 0, ...change }))),
  ];
  const { api, table, imported, rehearsal } = await ways();
  expect.soft((await api(all)).slice(rows.length)).toEqual(changes.map(() => 'EXPIRED'));
  for (const { code, stderr } of [await table('a.jsonl', all), await imported('b.jsonl', all)])
    expect.soft([code, stderr]).toEqual([2, expect.stringContaining('3 of 63 rows')]);
  const { said, lines } = await rehearsal('c.jsonl', all);
  expect(lines.filter((line) => line.includes('APPROVED'))).toHaveLength(rows.length);
  expect(said).toContain('amount is text');
});

test('an import names formatted and repeated keys, and rows that lack a field', async () => {
  const [first, second] = seededRows(seeded(SEED)).rows;
  const { stderr } = await (await ways()).imported('a.csv', [
    { ...first, ref: '1001.0' },
    { ...second, amount: '' },
    second,
  ]);
  expect(stderr).toMatch(/another key than 1001.*key of an earlier row.*without amount/s);
});
