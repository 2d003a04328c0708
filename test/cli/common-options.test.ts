import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { givenSettings, rulesFileWarnings, unsavedRetentionWarnings } from '../../src/cli/operator/settings.ts';
import { SETTINGS_HELP } from '../../src/cli/operator/settings-help.ts';
import { readRulesFile } from '../../src/cli/rules-file.ts';
import { parseSettings, SETTING_NAMES } from '../../src/validator/settings.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const RULES = '{card: [{when: payee in blocked, verdict: veto}]}';

function homeWithRulesFile() {
  const home = temporaryDirectory();
  writeFileSync(join(home, 'config.yaml'), 'lists: {blocked: [old], trusted: [shop]}');
  writeFileSync(join(home, 'rules.yaml'), `rules: ${RULES}\nlists: {blocked: [new]}\nschemas: {card: card.json}`);
  return { file: join(home, 'rules.yaml'), read: (options) => parseSettings(givenSettings(home, options, {})) };
}

test('the help has each setting in one group', () => {
  expect(Object.values(SETTINGS_HELP).flatMap(Object.keys).sort()).toEqual(SETTING_NAMES.toSorted());
});

test('a validator and a rehearsal take the rules from a file, or as YAML', () => {
  const { file, read } = homeWithRulesFile();
  const all = [read({ rules: [file] }), read({ rules: [RULES] }), readRulesFile(file), readRulesFile(RULES)];
  for (const { rules } of all) expect({ ...rules }).toEqual({ card: [{ when: 'payee in blocked', verdict: 'veto' }] });
});

test('the lists and schemas of a file of rules count after options, and before config.yaml', () => {
  const { file, read } = homeWithRulesFile();
  expect(read({ rules: [file] })).toMatchObject({
    lists: { blocked: ['new'], trusted: ['shop'] },
    schemas: { card: 'card.json' },
  });
  expect(read({ rules: [file], lists: ['{blocked: [flag]}'] }).lists.blocked).toEqual(['flag']);
});

test('the thresholds of a file of rules count after options, and if they are stricter than those of config.yaml', () => {
  const home = temporaryDirectory();
  const of = (approveBelow) => JSON.stringify({ approveBelow, rejectAbove: 0.9 });
  const file = join(home, 'rules.yaml');
  writeFileSync(
    join(home, 'config.yaml'),
    `thresholds: {card: ${of(0.3)}, loan: ${of(0.1)}}\nconfidenceThreshold: 0.6`,
  );
  writeFileSync(file, `rules: {}\nthresholds: {card: ${of(0.2)}}\nconfidenceThreshold: 0.8\nmodels: [m.json]`);
  const given = (options) => givenSettings(home, { rules: [file], ...options }, {});
  expect(parseSettings(given())).toMatchObject({
    thresholds: { card: { approveBelow: 0.2 }, loan: { approveBelow: 0.1 } },
    confidenceThreshold: 0.8,
  });
  expect(parseSettings(given({ confidenceThreshold: ['0.9'] })).confidenceThreshold).toBe(0.9);
  expect(rulesFileWarnings(given(), home)).toContainEqual(expect.stringContaining('does not take models'));
  expect(rulesFileWarnings(given({ models: ['m.json'] }), home).join()).not.toContain('does not take');
});

const VETO = '{when: payee == "X", verdict: veto}';

test.each([
  ['plugins: [a.mjs]', 'rules: {}\nplugins: [b.mjs]', ['does not take plugins']],
  ['plugins: [a.mjs]', 'rules: {}\nplugins: [a.mjs]', []],
  ['lists: {l: {entries: [A, B]}}', 'rules: {}\nlists: {l: {entries: [A]}}', ['lists of config.yaml: l.']],
  ['lists: {l: {entries: [A]}}', 'rules: {}\nlists: {l: {entries: [A]}, m: {entries: [B]}}', []],
  [`rules: {pay: [${VETO}]}`, 'rules: {pay: [{otherwise: approve}]}', ['lacks 1 of them']],
  [`rules: {pay: [${VETO}]}`, `rules: {loan: [${VETO}]}`, ['lacks 1 of them']],
  [`rules: {pay: [${VETO}]}`, `rules: {pay: [{otherwise: approve}, ${VETO}]}`, []],
])('beside the config.yaml %j, the file of rules %j gets the warnings %j', (config, rules, expected) => {
  const home = temporaryDirectory();
  const file = join(home, 'rules.yaml');
  writeFileSync(join(home, 'config.yaml'), config);
  writeFileSync(file, rules);
  const warnings = rulesFileWarnings(givenSettings(home, { rules: [file] }, {}), home);
  expect(warnings).toEqual(expected.map((part) => expect.stringContaining(part)));
  expect(rulesFileWarnings(givenSettings(home, {}, {}), home)).toEqual([]);
});

test('a missing file of rules is named', () => {
  const { read } = homeWithRulesFile();
  for (const call of [() => read({ rules: ['gone.yaml'] }), () => readRulesFile('gone.yaml')])
    expect(call).toThrow('--rules: there is no file gone.yaml');
});

test('a limit of the block log gets a warning unless it comes from config.yaml', () => {
  const home = temporaryDirectory();
  writeFileSync(join(home, 'config.yaml'), 'retain: all');
  const warnings = (options, variables) => unsavedRetentionWarnings(givenSettings(home, options, variables));
  expect(warnings({ api: ['8080'] }, {})).toEqual([]);
  expect(warnings({ retain: ['all'] }, { PQ_RETAIN_BYTES: '500G' })).toEqual([
    expect.stringMatching(/^--retain .*"retain: all"/),
    expect.stringMatching(/^PQ_RETAIN_BYTES .*"retainBytes: 500G"/),
  ]);
});
