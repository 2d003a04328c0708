import { renameSync } from 'node:fs';
/** The sources of a policy add up, or they are refused. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { policyNoteOf } from '../../../src/home/policy-note.ts';
import { givenSettings } from '../../../src/validator/given-settings.ts';
import { notePolicy, requireLastParts } from '../../../src/validator/policy/sources.ts';
import { parseSettings } from '../../../src/validator/settings.ts';
import { folderWith } from '../../cli/plugins/files.ts';

const BLOCK = { when: "payee == 'X'", verdict: 'veto' };
const LIMIT = { when: 'amount > 100', verdict: 'reject' };
const ID = 'ab'.repeat(8);
const failsWith = (code) => expect.objectContaining({ code });

/** The flags that the refusal of this start advises. */
function advisedBy(start) {
  try {
    start();
  } catch ({ message }) {
    return { replacePolicy: message.match(/(?<=--replace-policy )\w+/g) };
  }
  throw new Error('The start was not refused.');
}

function homeWith(files) {
  const texts = Object.entries(files).map(([name, content]) => [name, JSON.stringify(content)]);
  const root = folderWith({ 'home/config.yaml': '', ...Object.fromEntries(texts) });
  const home = join(root, 'home');
  const given = (flags = {}, variables = {}, folder = undefined) => givenSettings(home, flags, variables, { folder });
  const start = (flags, variables) => {
    requireLastParts(home, given(flags, variables));
    notePolicy(home, given(flags, variables), ID);
    return parseSettings(given(flags, variables));
  };
  const reload = (flags, folder) => notePolicy(home, given(flags, {}, folder), ID);
  return { home, at: (name) => join(root, name), start, reload };
}

test('the folder, the home, a variable and flags all add their parts', () => {
  const { at, start } = homeWith({
    'v1/config.yaml': { models: ['home:a.json'], rules: { order: [{ otherwise: 'approve' }] }, api: 1 },
    'home/config.yaml': { models: ['b.json'], plugins: ['own.mjs'], rules: { order: [BLOCK] } },
  });
  const flags = { policy: at('v1'), models: ['d.json', './b.json'], rules: JSON.stringify({ order: [LIMIT, BLOCK] }) };
  expect(start(flags, { PQ_MODELS: 'c.json', PQ_PLUGINS: 'more.mjs' })).toEqual({
    policy: at('v1'),
    models: [at('v1/a.json'), 'b.json', 'c.json', 'd.json'],
    plugins: ['own.mjs', 'more.mjs'],
    rules: { order: [{ otherwise: 'approve' }, BLOCK, LIMIT] },
  });
});

test.for([
  ['lists', { blocked: 'a.txt' }, { blocked: 'b.txt' }],
  ['schemas', { order: 'a.json' }, { order: 'b.json' }],
  ['rules', { order: [{ otherwise: 'reject' }] }, { order: [{ otherwise: 'approve' }] }],
  ['combine', { '*': 'worst' }, { order: 'mean' }],
  ['confidenceThreshold', 0.9, 0.6],
  ['policy', 'v1', 'v2'],
])('a flag cannot replace the setting %s of the home', ([name, ofHome, ofFlag]) => {
  const { start } = homeWith({ 'home/config.yaml': { [name]: ofHome } });
  const text = typeof ofFlag === 'string' ? ofFlag : JSON.stringify(ofFlag);
  expect(() => start({ [name]: text })).toThrow(failsWith('CONFIG_FILE'));
});

test.for([
  { models: ['a.json'] },
  { plugins: ['a.mjs'] },
  { rules: JSON.stringify({ order: [BLOCK] }) },
  { schemas: '{order: a.json}' },
  { confidenceThreshold: '0.9' },
])('a start without the flags %j of the last one is refused, until it follows the advice', (flags) => {
  const { start } = homeWith({});
  start(flags);
  start(flags);
  expect(() => start({ models: ['other.json'] })).toThrow(failsWith('POLICY_PART_GONE'));
  start(advisedBy(() => start({ replacePolicy: ID })));
  expect(start({})).toEqual({});
});

test('the id of a refusal drops no other part, in that start or a later one', () => {
  const { start } = homeWith({});
  const plugins = ['check.mjs'];
  start({ models: ['a.json'], plugins });
  const renamed = { models: ['b.json'], ...advisedBy(() => start({ models: ['b.json'], plugins })) };
  expect(() => start(renamed)).toThrow('check.mjs');
  start({ ...renamed, plugins });
  expect(() => start(renamed)).toThrow('check.mjs');
});

test('the id for a renamed model does not allow a start without that model', () => {
  const { start } = homeWith({});
  start({ models: ['a.json'] });
  const advised = advisedBy(() => start({ models: ['b.json'] }));
  expect(() => start(advised)).toThrow('a.json');
});

test('a used id does not work again, and later advice leaves it out', () => {
  const { start } = homeWith({});
  const plugins = ['check.mjs'];
  start({ plugins });
  const used = advisedBy(() => start({}));
  start(used);
  start({ ...used, plugins });
  expect(advisedBy(() => start(used)).replacePolicy).toEqual([expect.not.stringMatching(used.replacePolicy[0])]);
});

test('a start without its folder and without a flag needs both ids', () => {
  const { at, start } = homeWith({ 'v1/config.yaml': {} });
  start({ policy: at('v1'), plugins: ['check.mjs'] });
  renameSync(at('v1'), at('gone'));
  const both = advisedBy(() => start(advisedBy(() => start({}))));
  expect(both.replacePolicy).toHaveLength(2);
  expect(start(both)).toEqual(both);
});

test('the file of --rules may be edited, and the parts of flags may move into a folder', () => {
  const { at, start } = homeWith({
    'rules.yaml': { rules: { order: [BLOCK, LIMIT] } },
    'v1/config.yaml': { models: ['home:a.json'], rules: { order: [BLOCK] } },
  });
  const flags = { rules: at('rules.yaml'), models: ['a.json'] };
  start(flags);
  expect(() => start({ policy: at('v1') })).toThrow('amount > 100');
  folderWith({ 'rules.yaml': JSON.stringify({ rules: { order: [BLOCK] } }) }, at('.'));
  start(flags);
  expect(start({ policy: at('v1') }).rules).toEqual({ order: [BLOCK] });
});

test('the folder of a reload lasts until a start names a third one, or until it is gone and the policy is replaced', () => {
  const { at, start, reload } = homeWith({ 'v1/config.yaml': {}, 'v2/config.yaml': {}, 'v3/config.yaml': {} });
  const first = { policy: at('v1') };
  start(first);
  expect(start({}).policy).toBe(at('v1'));
  reload(first, at('v2'));
  for (const flags of [first, {}, first]) expect(start(flags).policy).toBe(at('v2'));
  expect(start({ policy: at('v3') }).policy).toBe(at('v3'));
  expect(start(first).policy).toBe(at('v1'));
  reload(first, at('v2'));
  renameSync(at('v2'), at('gone'));
  expect(() => start({})).toThrow('without its models, rules and checks');
  const advised = advisedBy(() => start({}));
  renameSync(at('gone'), at('v2'));
  for (const flags of [first, {}]) expect(start({ ...flags, ...advised }).policy).toBe(at('v2'));
  renameSync(at('v2'), at('gone'));
  expect(start(advisedBy(() => start(advised))).policy).toBeUndefined();
  expect(start({}).policy).toBeUndefined();
});

test('a missing folder, a folder that names another one, and a damaged note are refused', () => {
  const { home, at, start } = homeWith({ 'v1/config.yaml': { policy: 'v2' } });
  for (const name of ['v0', 'v1']) expect(() => start({ policy: at(name) })).toThrow(failsWith('CONFIG_FILE'));
  folderWith({ 'policy-note.json': '{}' }, home);
  expect(() => start({})).toThrow(failsWith('HOME_DAMAGED'));
});

test('a note of the first format opens whole', () => {
  expect(policyNoteOf(join(import.meta.dirname, 'note-1'))).toEqual({
    id: ID,
    folder: 'home:v2',
    configured: '/srv/v1',
    parts: [{ part: 'models: a.json', source: '--model' }],
  });
});
