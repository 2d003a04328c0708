import { expect, test } from 'vitest';
import { firstTerms } from '../../src/app/terms.ts';
import { unworkableSettings } from '../../src/validator/unworkable-settings.ts';

const DAY = 86_400_000;
const network = (days) =>
  firstTerms({ application: { name: 'modules', state: { records: days ? { keepBodiesMs: days * DAY } : {} } } });
const review = { loan: { within: 30 * DAY } };

test.each([
  [{ review }, 1, /open for 30d.* after 1d.*Lower within/],
  [{ review, keepDecisions: 2 * DAY }, undefined, /Raise keepDecisions to 30d/],
  [{ forests: { card: {} }, keepDecisions: DAY }, 30, /label that comes later/],
  [{ privacy: { epsilon: 1 } }, 30, /this network has none/],
])('the settings %j get a warning if records are kept for %s days', (settings, days, warning) => {
  expect(unworkableSettings(settings, network(days))).toEqual([expect.stringMatching(warning)]);
});

test('settings that fit the network get no warning', () => {
  const settings = { review, forests: { card: {} }, keepDecisions: 90 * DAY };
  for (const genesis of [network(30), network(undefined), undefined])
    expect(unworkableSettings(settings, genesis)).toEqual([]);
});
