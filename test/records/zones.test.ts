import { expect, test } from 'vitest';
import { offsetMsIn, periodEndMs, zoneNamed } from '../../src/records/zones.ts';

test.each([
  ['day', 'Europe/Berlin', '2026-03-28T23:00Z', '2026-03-29T22:00Z'],
  ['day', 'Europe/Berlin', '2026-10-24T22:00Z', '2026-10-25T23:00Z'],
  // Summer time skips the midnight of this day, and repeats the last hour of the next one.
  ['day', 'America/Santiago', '2026-09-06T04:00Z', '2026-09-07T03:00Z'],
  ['day', 'America/Santiago', '2026-04-04T03:00Z', '2026-04-05T04:00Z'],
  ['day', 'Australia/Lord_Howe', '2026-04-04T13:00Z', '2026-04-05T13:30Z'],
  ['day', '-03:30', '2026-12-31T03:30Z', '2027-01-01T03:30Z'],
  ['week', 'Europe/Berlin', '2026-12-27T23:00Z', '2027-01-03T23:00Z'],
  ['week', 'America/New_York', '2026-03-02T05:00Z', '2026-03-09T04:00Z'],
  ['month', 'Europe/Berlin', '2026-09-30T22:00Z', '2026-10-31T23:00Z'],
  ['month', 'UTC', '2028-02-01T00:00Z', '2028-03-01T00:00Z'],
  ['month', 'Asia/Tokyo', '2026-11-30T15:00Z', '2026-12-31T15:00Z'],
  ['year', 'Pacific/Auckland', '2027-12-31T11:00Z', '2028-12-31T11:00Z'],
])('a %s in %s lasts from %s to %s', (period, zone, from, to) => {
  const fromMs = Date.parse(from);
  const toMs = Date.parse(to);
  expect(periodEndMs(fromMs - 1, period, zone)).toBe(fromMs);
  expect(periodEndMs(toMs - 1, period, zone)).toBe(toMs);
  expect(periodEndMs(fromMs, period, zone)).toBe(toMs);
  expect(periodEndMs(toMs, period, zone)).toBeGreaterThan(toMs);
  expect(periodEndMs(fromMs - 1, period, zone)).toBe(fromMs);
});

test('an offset changes at the moment in which summer time begins', () => {
  const ms = Date.parse('2026-03-29T01:00Z');
  expect(offsetMsIn('Europe/Berlin', ms - 1)).toBe(3_600_000);
  expect(offsetMsIn('Europe/Berlin', ms)).toBe(7_200_000);
});

test.each(['BST', 'Berlin', '', '2026-01-01T00:00Z', "UTC') || ('"])('%j is no zone', (name) => {
  expect(zoneNamed(name)).toBeUndefined();
});

test.each(['quarter', 'constructor'])('%s is no period', (period) => {
  expect(() => periodEndMs(0, period, 'UTC')).toThrow(/not day, week/);
});
