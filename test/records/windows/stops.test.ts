import { expect, test } from 'vitest';
import { Counter } from '../../../src/records/windows/counter.ts';
import { Rows } from '../../../src/records/windows/page.ts';
import { seriesFor } from '../../../src/records/windows/series.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';

const [HOUR, START] = [3_600_000, Date.parse('2030-01-01T00:00Z')];
const window = (value) => ({ by: 'card', over: '1d', value });
const SET = parseWindowSet({ kind: 'card', windows: { n: window('count'), gap: window('since') } });

/** The count and the hours since the last record, at the end of a doubted stop. All times are hours from its beginning. */
function valuesAfter(stopHours, earlier) {
  const stored = new Map();
  const pages = {
    read: (...key) => stored.get(key.join()) ?? new Rows(),
    change(group, series, span) {
      const key = [group, series, span].join();
      return stored.get(key) ?? stored.set(key, new Rows()).get(key);
    },
  };
  const series = seriesFor(SET, [], () => 1);
  const counter = new Counter(SET, series, pages, 'secret');
  const at = (hours) => counter.place(counter.read({ card: 7 }), START + hours * HOUR, false);
  for (const hours of earlier) counter.count(at(hours), 0, START);
  const [n, gap] = counter.valuesOf(at(stopHours), { stop: { fromMs: START, toMs: START + stopHours * HOUR } });
  return [n, gap && gap / 3600];
}

test.each([
  [3, [-30, -23, -1], [3, 1]],
  [30, [-30, -23, -1], [3, 1]],
  [1e5, [-30, -23, -1], [3, 1]],
  [72, [-1, 72], [3, 0]],
  [72, [-30], [1, null]],
])('windows leave out a doubted stop of %i hours, with records at %j', (hours, earlier, expected) => {
  expect(valuesAfter(hours, earlier)).toEqual(expected);
});

test('windows keep a stop in which other members have decided records', () => {
  expect(valuesAfter(72, [-23, -1, 70])).toEqual([2, 2]);
});
