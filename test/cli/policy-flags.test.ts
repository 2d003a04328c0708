import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { nextFlags } from '../../src/cli/devnet/policy-options.ts';
import { givenSettings } from '../../src/validator/given-settings.ts';
import { policySettings } from '../../src/validator/policy/flags.ts';
import { POLICY_SETTINGS, parseSettings } from '../../src/validator/settings.ts';
import { folderWith } from './plugins/files.ts';

const VETO = { when: 'payee in blocked', verdict: 'veto' };
const APPROVE = { otherwise: 'approve' };
const pair = (approveBelow, rejectAbove = 0.9) => ({ approveBelow, rejectAbove });

/** The settings of a start, with a home and a file of `--rules`. */
function started(ofHome, ofFile, ofOptions = {}) {
  const home = folderWith({ 'config.yaml': JSON.stringify(ofHome), 'agreed.yaml': JSON.stringify(ofFile) });
  const options = Object.entries(ofOptions).map(([name, value]) => [name, [value].flat()]);
  return parseSettings(givenSettings(home, { rules: [join(home, 'agreed.yaml')], ...Object.fromEntries(options) }, {}));
}

describe('the file of --rules', () => {
  test.each([
    [{}, { rules: {}, models: ['m.json'], plugins: ['a.mjs'] }, {}, 'does not take: models, plugins.'],
    [{}, { rules: {}, apiTokenFile: 'token' }, {}, 'does not take: apiTokenFile.'],
    [{}, { rules: {}, models: ['a.json', 'b.json'] }, { models: ['a.json'] }, 'does not take: models.'],
    [{ plugins: ['a.mjs'] }, { rules: {}, plugins: ['b.mjs'] }, {}, 'does not take: plugins.'],
    [{}, { api: 8080 }, {}, 'has no setting rules'],
    [{}, { lists: { l: ['A'] } }, { lists: '{l: [B]}' }, 'differ in lists.l:'],
    [{}, { thresholds: { loan: pair(0.3) } }, { thresholds: { loan: pair(0.1) } }, 'differ in thresholds.loan:'],
    [{}, { confidenceThreshold: 0.6 }, { confidenceThreshold: '0.9' }, 'differ in confidenceThreshold:'],
    [{ lists: { l: ['A', 'B'] } }, { lists: { l: ['A'] } }, {}, 'config.yaml differ in lists.l:'],
    [{ schemas: { pay: 'a.json' } }, { schemas: { pay: 'b.json' } }, {}, 'differ in schemas.pay:'],
    [{ combine: { pay: 'worst' } }, { combine: { pay: 'mean' } }, {}, 'differ in combine.pay:'],
    [{ thresholds: { loan: pair(0.1) } }, { thresholds: { loan: pair(0.3) } }, {}, 'differ in thresholds.loan:'],
    [{ thresholds: { loan: pair(0.3) } }, { thresholds: { loan: pair(0.1) } }, {}, 'differ in thresholds.loan:'],
    [{ thresholds: { '*': pair(0.1) } }, { thresholds: { loan: pair(0.3) } }, {}, 'differ in thresholds.loan:'],
    [{ confidenceThreshold: 0.9 }, { confidenceThreshold: 0.6 }, {}, 'differ in confidenceThreshold:'],
  ])('is refused if a setting would be lost: %j, %j and %j', (ofHome, ofFile, ofOptions, part) => {
    expect(() => started(ofHome, ofFile, ofOptions)).toThrow(
      expect.objectContaining({ code: 'CONFIG_FILE', message: expect.stringContaining(part) }),
    );
  });

  test.each([
    [{ plugins: ['a.mjs'] }, { rules: {}, plugins: ['a.mjs'] }, {}, { plugins: ['a.mjs'] }],
    [{}, { rules: {}, models: ['m.json'] }, { models: ['own.json'] }, { models: ['own.json'] }],
    [{ rules: { pay: [VETO] } }, { rules: { pay: [APPROVE, VETO] } }, {}, { rules: { pay: [APPROVE, VETO] } }],
    [{ lists: { l: ['A'], k: ['C'] } }, { lists: { l: ['A'], m: ['B'] } }, {}, { lists: { k: ['C'], m: ['B'] } }],
    [{ rules: { pay: [VETO] } }, { rules: { pay: [APPROVE] } }, {}, { rules: { pay: [VETO, APPROVE] } }],
    [{ rules: { pay: [VETO] } }, { rules: { loan: [VETO] } }, {}, { rules: { pay: [VETO], loan: [VETO] } }],
    [{ rules: { pay: [VETO] } }, { combine: { pay: 'worst' } }, {}, { rules: { pay: [VETO] } }],
    [{ rules: { pay: [VETO] } }, {}, { rules: '{pay: [{otherwise: approve}]}' }, { rules: { pay: [VETO, APPROVE] } }],
    [
      { thresholds: { loan: pair(0.1) } },
      { thresholds: { loan: pair(0.1), '*': pair(0.3) } },
      {},
      { thresholds: { loan: pair(0.1), '*': pair(0.3) } },
    ],
    [{ confidenceThreshold: 0.9 }, { thresholds: { loan: pair(0.1) } }, {}, { thresholds: { loan: pair(0.1) } }],
    [{ confidenceThreshold: 0.9 }, { confidenceThreshold: 0.9 }, {}, { confidenceThreshold: 0.9 }],
  ])('joins the other settings: %j, %j and %j', (ofHome, ofFile, ofOptions, expected) => {
    expect(started(ofHome, ofFile, ofOptions)).toMatchObject(expected);
  });

  test('is named if it is missing', () => {
    expect(() => policySettings({ rules: 'gone.yaml' }, 0, [])).toThrow('--rules: there is no file gone.yaml');
  });

  test('gives the same rules as YAML in the flag, and loads no plugin where it may have one', () => {
    const rules = { card: [VETO] };
    const file = join(folderWith({ 'r.yaml': JSON.stringify({ rules, plugins: ['a.mjs'], api: 1 }) }), 'r.yaml');
    for (const given of [file, JSON.stringify(rules)])
      expect(policySettings({ rules: given }, 0, [])).toEqual({ rules });
  });
});

test("flags add to a folder's policy, and each member gets only its own models", () => {
  const config = { models: ['guard.json'], schemas: { pay: 'pay.json' }, timeoutPhase: '2s', api: 8080 };
  const policy = folderWith({ 'config.yaml': JSON.stringify(config) });
  const flags = { policy, models: ['all.json'], members: [['a.json'], ['b.json']], schemas: { loan: 'loan.json' } };
  expect(policySettings({ ...flags, timeoutPhase: 900 }, 1, POLICY_SETTINGS)).toEqual({
    models: ['guard.json', 'all.json', 'b.json'],
    schemas: { pay: 'pay.json', loan: 'loan.json' },
    timeoutPhase: 900,
  });
});

test('a test network keeps the flags that a start does not replace', () => {
  const after = (last, options) =>
    nextFlags(last, { model: [], member: [], windows: [], plugin: [], schema: [], ...options });
  const last = after({}, { model: ['/a'], reject: ['toxic'], plugin: ['/p'], review: true });
  expect(last).toEqual({ models: ['/a'], reject: ['toxic'], plugins: ['/p'], review: { order: {} } });
  expect(after(last, {})).toEqual(last);
  expect(after(last, { model: ['/a'] })).toEqual(last);
  expect(after(last, { model: ['/b'] })).toEqual({ ...last, models: ['/b'], reject: undefined });
  expect(after(last, { policy: '/f', member: ['/b,/c'] })).toEqual({ policy: '/f', members: [['/b', '/c']] });
  expect(after({ rules: {}, lists: { l: ['A'] } }, { rules: '{}' })).toEqual({ rules: '{}' });
});
