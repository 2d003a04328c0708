import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { publicInterface } from '../../scripts/public-interface.ts';
import { givenSettings } from '../../src/validator/given-settings.ts';
import { parseSettings } from '../../src/validator/settings.ts';
import { BREAKS, isBroken } from './breaks.ts';
import { filesOf, LAST_RELEASE, releasesFrom } from './release.ts';

const lines = publicInterface();
const released = filesOf(LAST_RELEASE).lines('interface.txt');

test('every export, argument, command, flag, call, field and metric of the last release exists, except for the listed breaks', async () => {
  const present = new Set(await lines);
  // A type that has become a value too is no break.
  const missing = released.filter((line) => !present.has(line) && !present.has(line.replace(/^type /, 'export ')));
  expect(missing).toEqual(released.filter(isBroken));
});

test("the changelog's newest section has the step of each listed break", () => {
  const [, newest] = readFileSync(new URL('../../CHANGELOG.md', import.meta.url), 'utf8').split(/^## \d.*$/m);
  expect(BREAKS.map(({ step }) => step).filter((step) => !newest.includes(step))).toEqual([]);
});

test.for(releasesFrom('0.3.0').map(({ commit }) => commit))(
  'every setting of release %s is read with the value of its example',
  (release) => {
    const { path } = filesOf(release);
    const names = Object.keys(parse(readFileSync(path('config.yaml'), 'utf8')));
    const settings = parseSettings(givenSettings(path(''), {}, {}));
    expect(names.filter((name) => settings[name] === undefined)).toEqual([]);
  },
);
