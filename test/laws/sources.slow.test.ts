/** Law 10 for the sources of a policy: each part comes through some of them, and the vote is that of one config.yaml. */
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sendDoubtsTo } from '../../src/agent/model-doubt.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { givenSettings, variableOf } from '../../src/validator/given-settings.ts';
import { withPolicy } from '../../src/validator/policy/equip.ts';
import { parseSettings, RULES_FILE_SETTINGS } from '../../src/validator/settings.ts';
import { folderWith } from '../cli/plugins/files.ts';
import { modelFileOf, settingsOf } from './files.ts';
import { policy, records, startable } from './policies.ts';

sendDoubtsTo(() => undefined);

const SOURCES = ['home', 'folder', 'variables', 'flags', 'file'];
/** The other types need a process or a server, and no source treats them differently. */
const QUICK_TYPES = ['simple', 'neural', 'trees', 'gapped'];

/** Each model and each rule is a part of its own. */
function partsOf(drawn) {
  const { rules, ...others } = settingsOf(drawn);
  const models = drawn.models.filter(({ type }) => QUICK_TYPES.includes(type));
  return [
    ...Object.entries(others),
    ...models.map((model) => ['models', modelFileOf(model, drawn.kind)]),
    ...(rules[drawn.kind] ?? []).map((rule) => ['rules', rule]),
  ];
}

function settingsFrom(drawn, sourcesAt) {
  const by = Object.fromEntries(SOURCES.map((source) => [source, {}]));
  for (const [i, [name, value]] of partsOf(drawn).entries()) {
    for (const source of sourcesAt(i)) {
      const own = by[source === 'file' && !RULES_FILE_SETTINGS.includes(name) ? 'flags' : source];
      if (name === 'models') own.models = [...(own.models ?? []), value];
      else own[name] = name === 'rules' ? { [drawn.kind]: [...(own.rules?.[drawn.kind] ?? []), value] } : value;
    }
  }
  const root = folderWith({
    'home/config.yaml': JSON.stringify(by.home),
    'v1/config.yaml': JSON.stringify(by.folder),
    'rules.yaml': JSON.stringify({ rules: {}, ...by.file }),
  });
  const textsOf = (value) => (Array.isArray(value) ? value : [JSON.stringify(value)]);
  const flags = Object.fromEntries(Object.entries(by.flags).map(([name, value]) => [name, textsOf(value)]));
  const variables = Object.entries(by.variables).map(([name, value]) => [variableOf(name), textsOf(value).join()]);
  const options = { ...flags, policy: join(root, 'v1'), rules: [...(flags.rules ?? []), join(root, 'rules.yaml')] };
  return parseSettings(givenSettings(join(root, 'home'), options, Object.fromEntries(variables)));
}

/** The code of the error, if the policy is refused. */
function votesBy(settings, kind, all) {
  const vote = async ({ agent }) => {
    const grounds = await agent.groundsOn(agent.readers.read(all.map((data) => recordData({ kind, data }))), 60_000);
    return grounds.map(({ verdict }) => verdict);
  };
  return withPolicy({ settings, genesis: undefined }, vote).catch((error) => error.code ?? Promise.reject(error));
}

test('law 10: a policy votes alike through each source, and through mixes of them', { timeout: 300_000 }, async () => {
  const mix = fc.array(fc.subarray(SOURCES, { minLength: 1, maxLength: 2 }), { minLength: 24, maxLength: 24 });
  const seen = new Set();
  const holds = async (drawn, all, mixed, only) => {
    const expected = await votesBy(
      settingsFrom(drawn, () => ['home']),
      drawn.kind,
      all,
    );
    for (const sourcesAt of [() => [only], (i) => mixed[i]])
      expect(await votesBy(settingsFrom(drawn, sourcesAt), drawn.kind, all)).toEqual(expected);
    for (const verdict of [expected].flat()) seen.add(verdict);
  };
  await fc.assert(fc.property(policy.map(startable), records, mix, fc.constantFrom(...SOURCES), holds), {
    numRuns: 60,
  });
  expect([...seen]).toEqual(expect.arrayContaining(['approve', 'abstain', 'reject']));
});
