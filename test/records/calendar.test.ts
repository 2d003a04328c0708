import { expect, test } from 'vitest';
import { openLimitsOf } from '../../src/records/open-limits.ts';
import { Rulebook } from '../../src/records/rules/rulebook.ts';
import { reachMsOf } from '../../src/records/windows/series.ts';
import { readWindowSets, retentionMisfit } from '../../src/records/windows/window-set.ts';
import { jsonFile } from './policy-node.ts';

/** The problems of a window that groups by card and by the computed field `period`. */
async function problemsOn(period, over, { fields = {}, when = 'spent + amount > 1000' } = {}) {
  const spent = { by: ['card', 'period'], over, value: 'sum(amount)', only: 'approved' };
  const file = { kind: 'card', time: 'time', late: '10min', fields: { ...fields, period }, windows: { spent } };
  const windows = await readWindowSets([jsonFile(file)]);
  const rulebook = await Rulebook.of([{ kind: 'card', name: 'limit', when, verdict: 'veto' }], new Map(), windows);
  return openLimitsOf({ rulebook, windows, schemas: new Map() });
}

test.each([
  ["getMonth('Europe/Berlin')", '30d', '32d'],
  ["getMonth('Europe/Berlin')", '31d', '32d'],
  ['getMonth()', '30d', '32d'],
  ['getMonth() + 12 * timestamp(time).getFullYear()', '4d', '32d'],
  ["getDayOfYear('Europe/Berlin')", '1d', '2d'],
  ['getDate ( "Australia/Sydney" )', '24h', '2d'],
  ["getDayOfWeek('America/New_York')", '1d', '2d'],
  ['getDayOfYear(zone)', '1d', '2d'],
  ['getDayOfMonth()', '12h', '2d'],
  ['getFullYear()', '365d', '367d'],
])('a limit by %s over %s is refused with the advice %s, which loads', async (call, over, advised) => {
  const period = `timestamp(time).${call}`;
  expect(await problemsOn(period, over)).toEqual([expect.stringContaining(`Write "over": "${advised}".`)]);
  expect(await problemsOn(period, advised)).toEqual([]);
});

test.each([
  ['getDayOfYear()', '1d'],
  ["getDayOfYear('UTC')", '1d'],
  ["getDayOfYear('+05:30')", '1d'],
  ["getDayOfYear('Asia/Tokyo')", '1d'],
  ["getDayOfYear('Europe/Berlin')", '25h'],
  ['getMonth()', '31d'],
  ["getMonth('America/New_York')", '31d'],
  ['getMonth() * 100 + timestamp(time).getDate()', '1d'],
  ['getMonth() == 11', '1d'],
  ['getDate() * 24 + timestamp(time).getHours()', '1h'],
  ["getFullYear('Europe/Berlin')", '366d'],
])('a limit by %s over %s is long enough, and loads', async (call, over) => {
  expect(await problemsOn(`timestamp(time).${call}`, over)).toEqual([]);
});

test('a period is found through an earlier field, and a window that no rule caps loads', async () => {
  const fields = { month: 'timestamp(time).getMonth()' };
  expect(await problemsOn('month + 1', '30d', { fields })).toHaveLength(1);
  for (const when of ['amount > 1000', 'spent < 100 && amount > 150'])
    expect(await problemsOn('month + 1', '30d', { fields, when })).toEqual([]);
});

test.each(['time.substring(0, 7)', 'data.time.substring(0,10)', "time.split('T')[0]"])(
  "a limit by %s is refused, because the client chooses the time's zone, and the advice loads",
  async (period) => {
    const [problem] = await problemsOn(period, '40d');
    expect(await problemsOn(/as in (.*)\.$/.exec(problem)[1], '40d')).toEqual([]);
  },
);

test('a limit by a part of another text loads', async () => {
  expect(await problemsOn('iban.substring(0, 4)', '1d')).toEqual([]);
});

test.each([31, 32, 33, 64, 90, 365])(
  'the advised retention covers the oldest bucket of a window of %i days',
  async (days) => {
    const DAY = 86_400_000;
    const sets = await readWindowSets([
      jsonFile({ kind: 'card', windows: { n: { by: 'card', over: `${days}d`, value: 'count' } } }),
    ]);
    const advisedMs = DAY * /--keep-records (\d+)d/.exec(retentionMisfit(sets, 30 * DAY))[1];
    expect(Math.ceil(reachMsOf(sets[0].windows[0]) / DAY) * DAY).toBe(advisedMs);
    // A home that has followed the advice of release 0.10.0 still starts.
    expect(retentionMisfit(sets, days * DAY)).toBeUndefined();
  },
);
