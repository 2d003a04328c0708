import { expect, test } from 'vitest';
import { escapeControls } from '../../src/api/escape.ts';
import { csvText } from '../../src/tables/csv-text.ts';
import { exportedKey } from '../../src/tables/decision-export.ts';
import { read } from './files.ts';

const TIME = '2026-03-01T09:00:00.000Z';
const DECISIONS = [
  { id: 'a', kind: 'pay', key: '-1', decision: 'EXPIRED', data: { amount: 5, shop: { id: '007' } } },
  { id: 'b', kind: 'pay', key: '-1', decision: 'APPROVED', data: { amount: 5, shop: { id: '007' } } },
  { id: 'c', kind: 'pay', decision: 'APPROVED', data: { amount: 6 } },
  { id: 'd', kind: 'pay', decision: 'APPROVED', data: { amount: 6 } },
  { id: 'e', kind: 'pay', decision: 'APPROVED', copyOf: 'd', data: { amount: 6 } },
  { id: 'f', kind: 'pay', decision: 'APPROVED' },
];
const COLUMNS = ['time', 'kind', 'key', 'decision', 'proposer', 'id', 'cursor', 'data', 'copyOf'];
const csv = (decisions) =>
  `${COLUMNS}\n${csvText(
    decisions.map((each) => ({ ...each, time: TIME })),
    COLUMNS,
  )}`;
const json = (decisions) =>
  decisions
    .map(({ data, ...each }) => {
      const record = data && { kind: each.kind, key: each.key, data };
      return JSON.stringify({ ...each, cursor: '1', decideTime: TIME, votes: [], record });
    })
    .join('\n');

test.each([
  ['CSV', csv],
  ['JSON', json],
])('an export in %s gives each record once, with its kind and key', async (_, exported) => {
  const { data, rows, notes } = await read(exported(DECISIONS));
  expect(data).toEqual([DECISIONS[0].data, { amount: 6 }, { amount: 6 }]);
  expect(rows[0].envelope).toMatchObject({ kind: 'pay', key: '-1', decision: 'EXPIRED' });
  expect(notes).toEqual([expect.stringMatching(/no record: 1/), expect.stringMatching(/repeat .*: 2/)]);
  expect((await read(exported(DECISIONS), { time: 'time' })).data[1]).toEqual({ amount: 6, time: TIME });
  expect((await read(exported(DECISIONS), { keepsDecisions: true })).count).toBe(DECISIONS.length);
});

test.each(['a\nb', '👩‍👧', '\\u000a', '\\\n', "'=1", '=1', "''=1", 'a ', ' a', 'a\u00a0', '\ta', 'C:\\users'])(
  'the key %j reads back from CSV as it was',
  async (key) => {
    const { rows } = await read(csv([{ ...DECISIONS[1], key: escapeControls(exportedKey(key)) }]));
    expect(rows[0].envelope.key).toBe(key);
  },
);

test('a damaged row of an export costs only itself, and a second header is skipped', async () => {
  const { data, problems } = await read(csv([{ ...DECISIONS[2], data: '{"amount":' }]) + csv([DECISIONS[3]]));
  expect(problems).toMatchObject([{ code: 'RECORD_JSON', line: 2 }]);
  expect(data.at(-1)).toEqual({ amount: 6 });
});

test("a user's own table with a column data stays as it is", async () => {
  expect((await read('kind,key,decision,data\npay,1,yes,"{}"')).data).toEqual([
    { kind: 'pay', key: 1, decision: 'yes', data: {} },
  ]);
});
