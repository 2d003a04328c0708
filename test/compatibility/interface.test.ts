import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { publicInterface } from '../../scripts/public-interface.ts';
import { givenSettings } from '../../src/cli/operator/settings.ts';
import { parseSettings } from '../../src/validator/settings.ts';
import { filesOf, releasesFrom } from './release.ts';

const lines = publicInterface();

test.for([
  ['export, argument, command, flag, call and field', '5bab973', 'interface.txt'],
  ['export, argument, command, flag, call and field', '4606d6c0', 'interface.txt'],
  ['metric and label', '4606d6c0', 'metrics.txt'],
  ...releasesFrom('0.2.0').map(({ commit }) => [
    'export, argument, command, flag, call, field and metric',
    commit,
    'interface.txt',
  ]),
])('every %s of release %s still exists', async ([, release, list]) => {
  const present = new Set(await lines);
  // A type that has become a value too is no break.
  const missing = filesOf(release)
    .lines(list)
    .filter((line) => !present.has(line) && !present.has(line.replace(/^type /, 'export ')));
  expect(missing).toEqual([]);
});

test('every name that release 0.1.0-a exported still exists', async () => {
  const present = new Set((await lines).map((line) => /^(?:export|type) (\S+ \w+)/.exec(line)?.[1]));
  const names = readFileSync(new URL('fixtures/03e62a6/exports.txt', import.meta.url), 'utf8');
  expect(names.split('\n').filter((name) => name !== '' && !present.has(name))).toEqual([]);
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
