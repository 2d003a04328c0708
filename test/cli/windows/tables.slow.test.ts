import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { generator } from '../../../src/agent/training/random.ts';
import { DelayedLabels } from '../../../src/backtest/windows/delayed-labels.ts';
import { openWindowed } from '../../../src/backtest/windows/windowed-table.ts';
import { PageTable } from '../../../src/member/windows/pages/page-table.ts';
import { RunLog } from '../../../src/member/windows/pages/run-log.ts';
import { recordTimeOf } from '../../../src/records/time.ts';
import { Counter } from '../../../src/records/windows/counter.ts';
import { seriesFor } from '../../../src/records/windows/series.ts';
import { parseWindowSet, readWindowSets } from '../../../src/records/windows/window-set.ts';
import { SimArchiveDisk } from '../../../src/sim/edges/archive-disk.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { memoryPages } from '../../support/memory-pages.ts';

const VALUES = ['count', 'since', 'reported', 'reporters', 'sum(x)', 'mean(x)', 'min(x)', 'max(y)', 'distinct(y)'];
const START = Date.parse('2020-02-28T23:00:00Z');

function fileWith(name, content) {
  const file = join(temporaryDirectory(), name);
  writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content));
  return file;
}

/** A row that comes after later ones gets the most extreme of the windows that have it. */
function naive(rows, at, window, delayMs) {
  const fields = [window.by].flat();
  if (fields.some((field) => rows[at][field] === undefined)) return undefined;
  const bucketOf = ({ ms }) => Math.floor(ms / Math.floor((1000 * Number.parseInt(window.over, 10)) / 32));
  const isAlike = (other) => fields.every((field) => other[field] === rows[at][field]);
  const isBetween = (other, first) => isAlike(other) && bucketOf(other) >= first && bucketOf(other) <= first + 32;
  const ends = new Set(
    rows
      .slice(0, at + 1)
      .filter((other) => isBetween(other, bucketOf(rows[at])))
      .map(bucketOf),
  );
  const own = bucketOf(rows[at]);
  const isRecent = (other) => isAlike(other) && other.ms > rows[at].ms - 1000 * Number.parseInt(window.over, 10);
  const hasLeft =
    /^(count|sum|mean|min|max)/.test(window.value) &&
    !rows.slice(0, at).some((other) => isRecent(other) && bucketOf(other) === own - 32);
  const isIn = (other, end) => isBetween(other, end - 32) && !(hasLeft && bucketOf(other) === own - 32);
  const valuesOf = (value) =>
    [...ends].sort((a, b) => a - b).map((end) => naiveOver(rows, at, (other) => isIn(other, end), value, delayMs));
  const ranks = valuesOf(window.value.replace(/^mean.*/, 'count')).map((value) =>
    value === undefined ? -Infinity : /^(min|since)/.test(window.value) ? -value : Math.abs(value),
  );
  return valuesOf(window.value)[ranks.indexOf(Math.max(...ranks))];
}

/** Looks at every earlier row. */
function naiveOver(rows, at, isIn, value, delayMs) {
  const row = rows[at];
  const [all, earlier] = [rows.slice(0, at + 1).filter(isIn), rows.slice(0, at).filter(isIn)];
  const [, measure, field] = /^(\w+)(?:\((\w)\))?$/.exec(value);
  const numbers = all.flatMap((other) => other[field] ?? []);
  const sum = numbers.reduce((a, b) => a + b, 0);
  const isKnown = (other) => rows.slice(rows.indexOf(other) + 1, at + 1).some(({ ms }) => ms >= other.ms + delayMs);
  const reported = earlier.filter((other) => other.fraud === 1 && isKnown(other)).length;
  if (measure === 'count') return all.length;
  if (measure === 'reported') return reported;
  if (measure === 'reporters') return Math.min(1, reported);
  if (measure === 'distinct') return Math.min(64, new Set(numbers).size);
  if (measure === 'since')
    return earlier.length === 0 ? undefined : Math.max(0, row.ms - Math.max(...earlier.map(({ ms }) => ms))) / 1000;
  if (numbers.length === 0) return undefined;
  return { sum, mean: sum / numbers.length, min: Math.min(...numbers), max: Math.max(...numbers) }[measure];
}

function counterOf(windows, pages) {
  const set = parseWindowSet({ kind: 'card', windows });
  let id = 0;
  return new Counter(
    set,
    seriesFor(set, [], () => ++id),
    pages,
    'secret',
  );
}

function seededTable(seed) {
  const random = generator(seed);
  const whole = (below) => Math.floor(random() * below);
  const maybe = (value) => (random() < 0.1 ? undefined : value);
  const windows = Object.fromEntries(
    VALUES.flatMap((value) => [value, value]).map((value, i) => [
      `w${i}`,
      { by: ['a', 'b', ['a', 'b']][whole(3)], over: `${[7, 100, 900][whole(3)]}s`, value },
    ]),
  );
  let ms = START;
  const rows = Array.from({ length: 300 }, () => {
    ms += whole(seed % 2 === 0 ? 4000 : 200);
    const late = seed % 3 === 0 && random() < 0.2 ? whole(300_000) : 0;
    const data = { a: maybe(whole(3)), b: maybe(`t${whole(2)}`), x: maybe(whole(200) - 50), y: maybe(whole(150)) };
    return { ms: ms - late, ...data, fraud: Number(random() < 0.2) };
  });
  return { windows, rows, delayMs: [0, 3000, 60_000][whole(3)] };
}

test.each(Array.from({ length: 12 }, (_, seed) => seed))(
  'the windows of table %i equal a naive count in the order of time, and each row keeps its place',
  async (seed) => {
    const { windows, rows, delayMs } = seededTable(seed);
    const lines = rows.map(({ ms, a, b, x, y, fraud }) => [new Date(ms).toISOString(), a, b, x, y, fraud].join());
    const table = await openWindowed(fileWith('rows.csv', ['time,a,b,x,y,fraud', ...lines].join('\n')), {
      windows: fileWith('windows.json', { kind: 'card', time: 'time', windows }),
      label: 'fraud',
      labelDelay: delayMs,
    });
    const read = await Array.fromAsync(table.rows());
    const sorted = rows.toSorted((a, b) => a.ms - b.ms);
    expect(read.map(({ data }) => Object.keys(windows).map((name) => data[name]))).toEqual(
      rows.map((row) => Object.values(windows).map((window) => naive(sorted, sorted.indexOf(row), window, delayMs))),
    );
  },
);

test.each([0, 3, 6, 9])('a counter that gets the records of table %i out of order equals a naive count', (seed) => {
  const { windows, rows, delayMs } = seededTable(seed);
  const counter = counterOf(windows, memoryPages());
  const records = [];
  const report = ({ values: [at] }) => {
    for (const [place, { type }] of counter.series.entries())
      if (type === 'labels') counter.report(records[at], place, { member: '', change: 1, isOnly: true }, 0);
  };
  const labels = new DelayedLabels(report, delayMs);
  for (const [at, row] of rows.entries()) {
    const record = counter.place(counter.read(row), row.ms, true);
    records.push(record);
    labels.showUpTo(row.ms);
    expect(counter.valuesOf(record)).toEqual(
      Object.values(windows).map((window) => naive(rows, at, window, delayMs) ?? null),
    );
    for (const place of counter.series.keys()) counter.count(record, place, 0);
    if (row.fraud === 1) labels.add({ timeMs: row.ms, values: [at], at: 0 }, 1);
  }
});

test('the pages of a node give the same values as a cache that holds all', () => {
  const { windows, rows } = seededTable(3);
  const ofNode = new PageTable(new RunLog(new SimArchiveDisk(), []), { generation: 100, changedEntries: 7 });
  const valuesIn = (pages) => {
    const counter = counterOf(windows, pages);
    return rows.map((row) => {
      const record = counter.place(counter.read(row), row.ms, true);
      const values = counter.valuesOf(record);
      for (const place of counter.series.keys()) counter.count(record, place, 0);
      if (pages.isFlushDue) pages.flush({ passedMs: 0 });
      return values;
    });
  };
  expect(valuesIn(ofNode)).toEqual(valuesIn(memoryPages()));
});

describe('a table with windows', () => {
  const SET = { kind: 'card', time: 'time', windows: { n: { by: 'a', over: '1h', value: 'count' } } };
  const open = (text, set = SET, options = {}) =>
    openWindowed(fileWith('rows.csv', text), { windows: fileWith('windows.json', set), ...options });

  test('a row with a missing, unreadable or future time has a problem, and is not counted', async () => {
    const times = ['2020-01-01T10:00', '', '01/02/2020', '2999-01-01', '2020-01-01 12:10:00+02:00'];
    const rows = await Array.fromAsync(
      (await open(`time,a,n\n${times.map((time) => `${time},7,99`).join('\n')}`)).rows(),
    );
    expect(rows.map(({ data, problems }) => problems[0]?.code ?? data.n)).toEqual([
      1,
      ...Array(3).fill('RECORD_TIME'),
      2,
    ]);
  });

  test('a large table needs no sorting if each of its groups is in order', async () => {
    const rows = [`2020-01-02,6,${'x'.repeat(60_000)}`, ...Array(3000).fill('2020-01-01,7,x')];
    const counted = await Array.fromAsync((await open(`time,a,memo\n${rows.join('\n')}`)).rows());
    expect(counted.at(-1).data.n).toBe(3000);
  });

  test('it is refused if sorting its rows would need too much memory', async () => {
    const rows = [`2020-01-02,7,${'x'.repeat(60_000)}`, ...Array(3000).fill('2020-01-01,7,x')];
    await expect(open(`time,a,memo\n${rows.join('\n')}`)).rejects.toMatchObject({ code: 'RECORD_ORDER' });
  });

  test.each([
    ['a window has the name of the labels', 'time,a,n\n2020-01-01,1,1', SET, { label: 'n' }, 'USAGE_WINDOWS'],
    ['a column is missing', 'time,b\n2020-01-01,1', SET, {}, 'RECORD_HEADER'],
    ['no time is named', 'time,a\n2020-01-01,1', { ...SET, time: undefined }, {}, 'USAGE_WINDOWS'],
    [
      'labels have no delay',
      'time,a,label\n2020-01-01,1,1',
      { ...SET, windows: { r: { ...SET.windows.n, value: 'reported' } } },
      {},
      'USAGE_WINDOWS',
    ],
    [
      'a window sums the labels',
      'time,a,bad\n2020-01-01,1,1',
      { ...SET, windows: { r: { ...SET.windows.n, value: 'sum(bad)' } } },
      { label: 'bad' },
      'USAGE_WINDOWS',
    ],
  ])('it is refused if %s', async (_, text, set, options, code) => {
    await expect(open(text, set, options)).rejects.toMatchObject({ code });
  });
});

test.each([
  '[]',
  '{"kind": "card", "windows": {}}',
  '{"kind": "card", "window": {}}',
  '{"kind": "card", "windows": {"n": {"by": "a", "over": "1h", "value": "count"},}}',
  '{"kind": "card", "windows": {"n": {"by": "a", "over": "1h", "value": "count"}, "n": {"by": "b", "over": "1h", "value": "count"}}}',
  ...[
    { by: [] },
    { over: 3600 },
    { over: '0s' },
    { value: 'sum' },
    { value: 'avg(x)' },
    { from: 'me' },
    { By: 'a' },
    { by: 'n' },
  ].map((change) =>
    JSON.stringify({ kind: 'card', windows: { n: { by: 'a', over: '1h', value: 'count', ...change } } }),
  ),
])('the file %s is refused', async (text) => {
  await expect(readWindowSets([fileWith('windows.json', text)])).rejects.toMatchObject({ code: 'WINDOWS_INVALID' });
});

test('times are ISO 8601, and UTC unless they say otherwise', () => {
  const same = [
    '2024-02-29T08:20:00',
    '2024-02-29 08:20',
    '2024-02-29T08:20:00.000400Z',
    '2024-02-29T03:20:00-05:00',
    '2024-02-29T09:50+0130',
  ];
  expect(same.map(recordTimeOf)).toEqual(same.map(() => Date.UTC(2024, 1, 29, 8, 20)));
  const wrong = ['2023-02-29', '2024-13-01', '2024-02-29T24:01', '1969-12-31', '29.02.2024', 1709194800, undefined];
  expect(wrong.map(recordTimeOf)).toEqual(wrong.map(() => Number.NaN));
});
