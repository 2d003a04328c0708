import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { POLICY_SETTINGS } from '../../src/validator/settings.ts';
import { freeRange } from './free-range.ts';
import { rowsOf, runPq, startMembers } from './members.ts';
import { folderWith } from './plugins/files.ts';

const modelOf = (kind, bias) => JSON.stringify({ kind, input: ['amount'], weights: [0.01], bias });
const schema = {
  type: 'object',
  required: ['amount'],
  properties: { amount: { type: 'number' }, card: { type: 'string' } },
};
const FILES = {
  'a.json': modelOf('loan', -9),
  'b.json': modelOf('loan', -8),
  'shadow.json': modelOf('loan', 0),
  'check.mjs':
    "export default ({ agent }) => agent.addCheck('odd', ({ data }) => data.amount !== 13, ['loan'], { windows: [] });",
  'schema.json': JSON.stringify(schema),
  'windows.json': JSON.stringify({ kind: 'loan', windows: { seen: { by: 'card', over: '1h', value: 'count' } } }),
  'own.secret': 'ab'.repeat(32),
  'tests.csv': 'card,amount,expect\nA,1,approve\nB,13,reject\nX,1,reject\n',
  'table.csv': 'ref,time,card,amount\nL-1,2026-03-02T08:00:00Z,A,1\nL-2,2026-03-02T08:01:00Z,B,13\n',
};
/** Each of these settings changes the id of the policy. */
const NAMED = {
  models: ['home:a.json', 'home:b.json'],
  plugins: ['home:check.mjs'],
  schemas: { loan: 'home:schema.json', 'masked.card': 'home:schema.json' },
  masks: { 'masked.card': { open: ['amount'], secret: 'home:own.secret' } },
  windows: ['home:windows.json'],
  confidenceThreshold: 0.8,
  thresholds: { loan: { approveBelow: 0.2, rejectAbove: 0.6 } },
  combine: { loan: 'worst' },
  rules: { loan: [{ when: 'card in blocked', verdict: 'reject' }] },
  lists: { blocked: { entries: ['X'], holds: 'ids' } },
};
const TESTS = { loan: 'home:tests.csv' };
/** The id does not cover these settings. Every command must notice a wrong value. */
const WRONG = {
  shadowModels: [['home:gone.json'], 'MODEL_FILE_MISSING'],
  reject: [['toxic'], 'MODEL_CLASSES'],
  allowOperator: [[{ name: 'Loop' }], 'CONFIG_VALUE'],
  timeoutPhase: ['soon', 'CONFIG_'],
  tests: [{ loan: 'home:gone.csv' }, 'CONFIG_TESTS'],
  review: [{ loan: { limit: 0 } }, 'CONFIG_'],
  limits: [{ loan: { name: 'daily' } }, 'CONFIG_'],
  forests: [{ loan: { every: 'never' } }, 'CONFIG_'],
};

const yamlOf = (settings) =>
  Object.entries(settings)
    .map(([name, value]) => `${name}: ${JSON.stringify(value)}\n`)
    .join('');
const write = (folder, settings) => folderWith({ ...FILES, 'config.yaml': yamlOf(settings) }, folder);

function project(settings) {
  const folder = folderWith({});
  write(join(folder, 'p'), settings);
  onTestFinished(async () => void (await runPq(folder, 'testnet stop')));
  const pq = (words) => runPq(folder, words);
  const start = async (flags = '--policy p') =>
    pq(`testnet start --validators 1 --first-port ${await freeRange(2)} ${flags}`);
  return { folder, pq, start };
}

const idAt = async (pq, home) => JSON.parse((await pq(`policy show --json --home ${home}`)).stdout).id;

test('these tests name every setting of a policy', () => {
  expect(Object.keys({ ...NAMED, ...WRONG }).sort()).toEqual(POLICY_SETTINGS.toSorted());
});

test('a start, a reload, the tests, a rehearsal, a diff and a test network get the same policy from one folder', async () => {
  const settings = { ...NAMED, tests: TESTS };
  const { pq, start } = project({
    ...settings,
    shadowModels: ['home:shadow.json'],
    timeoutPhase: '4s',
    allowOperator: ['Loop'],
    review: { loan: {} },
  });
  const table = 'p/table.csv --kind loan --time time --json';
  const { new: id } = JSON.parse((await pq(`policy diff p p ${table}`)).stdout).policies;
  expect(await pq('policy test --home p')).toMatchObject({ code: 0, stdout: '3 of 3 tests have passed.\n' });
  const rehearsed = JSON.parse((await pq(`rehearse --policy p ${table}`)).stdout);
  expect(rehearsed.members[0]).toEqual({
    name: `member 1: policy ${id.slice(0, 8)}`,
    approved: 1,
    rejected: 1,
    undecided: 0,
  });

  const members = await startMembers(
    { alice: {} },
    {
      configOf(name, home) {
        write(join(home, name), {});
        return yamlOf({ models: ['home:a.json'], plugins: NAMED.plugins });
      },
    },
  );
  const ofHome = readFileSync(join(members.folder, 'alice/config.yaml'), 'utf8').replace(
    /^(models|plugins):.*\n/gm,
    '',
  );
  folderWith({ 'alice/config.yaml': ofHome + yamlOf(settings) }, members.folder);
  expect((await members.pq('policy diff alice alice alice/table.csv --kind loan --time time')).stdout).toContain(
    'has last voted by another policy',
  );
  expect(await members.pq('model reload --home alice')).toMatchObject({ code: 0 });
  expect(await idAt(members.pq, 'alice')).toBe(id);
  await members.stop('alice');
  members.start('alice');
  await members.ready('alice');
  expect(await idAt(members.pq, 'alice')).toBe(id);
  expect((await members.pq('policy diff alice alice alice/table.csv --kind loan --time time')).stdout).not.toContain(
    'has last voted',
  );

  expect(await start()).toMatchObject({ code: 0, stdout: expect.stringContaining('has passed 3 tests') });
  const node = '.pq/testnet/node-1';
  const [shown, ofAlice] = await Promise.all([
    pq(`policy show --json --home ${node}`),
    members.pq('policy show --json --home alice'),
  ]);
  // The nodes of a test network have modules of their own, which approve changes of the committee and sample labels.
  const withoutOwn = ({ manifest }) =>
    JSON.parse(manifest).with(
      2,
      JSON.parse(manifest)[2].filter(({ name }) => !name.startsWith('devnet-')),
    );
  expect(withoutOwn(JSON.parse(shown.stdout))).toEqual(withoutOwn(JSON.parse(ofAlice.stdout)));
  expect(rowsOf((await pq('propose p/table.csv --key ref --kind loan')).stdout).map(({ act }) => act)).toEqual([
    'YES',
    'NO',
  ]);
  expect((await pq(`status --json --home ${node}`)).stdout).toContain('shadow.json');
  expect(JSON.parse((await pq('review list --json')).stdout).kinds).toEqual(['loan']);
});

test.for(Object.entries(WRONG))(
  'a wrong value of %s is noticed by the tests, a rehearsal and a test network',
  async ([name, [value, code]]) => {
    const { pq, start } = project({ models: ['home:a.json'], tests: TESTS, [name]: value });
    for (const result of [await pq('policy test --home p'), await pq('rehearse p/table.csv --policy p'), await start()])
      expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining(`error ${code}`) });
  },
);

test('a test network remembers its folder, and neither starts nor reloads a policy that fails its tests', async () => {
  const sound = { ...NAMED, tests: TESTS };
  const loose = { ...sound, rules: { loan: [{ when: 'card in blocked && amount > 5', verdict: 'reject' }] } };
  const { folder, pq, start } = project(loose);
  const failed = { code: 2, stderr: expect.stringMatching(/TESTS_FAILED.*line 4/) };
  expect(await start()).toMatchObject(failed);
  expect((await pq('testnet status')).stdout).not.toContain('running');
  expect((await pq('rehearse p/table.csv --policy p --kind loan --time time')).stderr).toMatch(
    /warn TESTS_FAILED.*line 4/,
  );

  write(join(folder, 'p'), sound);
  expect(await pq('testnet start --policy p')).toMatchObject({ code: 0 });
  write(join(folder, 'p'), loose);
  expect((await pq('model reload --home .pq/testnet/node-1')).stderr).toMatch(/MODEL_KEPT.*TESTS_FAILED/s);
  await pq('testnet stop');
  expect(await pq('testnet start')).toMatchObject(failed);
});

test('--rules is refused if it would leave out a setting that no other option gives', async () => {
  const { pq, start } = project({
    rules: { loan: [{ otherwise: 'approve' }] },
    windows: NAMED.windows,
    tests: TESTS,
    api: 8080,
  });
  const rehearse = 'rehearse p/table.csv --rules p/config.yaml';
  const refused = { code: 2, stderr: expect.stringContaining('--rules does not take: windows. ') };
  expect(await pq(rehearse)).toMatchObject(refused);
  expect(await start('--rules p/config.yaml')).toMatchObject(refused);
  expect(await pq(`${rehearse} --windows p/windows.json --time time`)).toMatchObject({ code: 0 });
});

test('beside --policy, each --member adds its own model, in a rehearsal and in a test network', async () => {
  const { folder, pq } = project({ rules: { loan: [{ when: 'amount == 13', verdict: 'reject' }] } });
  const flags = '--policy p --member p/a.json --member p/shadow.json';
  expect(JSON.parse((await pq(`rehearse p/table.csv ${flags} --json`)).stdout).members).toEqual([
    { name: 'member 1: a.json', approved: 1, rejected: 1, undecided: 0 },
    { name: 'member 2: shadow.json', approved: 0, rejected: 1, undecided: 1 },
  ]);
  expect(await pq(`testnet start --first-port ${await freeRange(4)} ${flags}`)).toMatchObject({ code: 0 });
  write(join(folder, 'p'), { rules: { loan: [{ when: 'amount == 14', verdict: 'reject' }] } });
  expect(await pq('model reload --home .pq/testnet/node-2')).toMatchObject({ code: 0 });
  const shown = async (node) => (await pq(`policy show --home .pq/testnet/node-${node}`)).stdout;
  expect([...new Set((await shown(1)).match(/\b(?:a|shadow)\.json|amount == \d+/g))].sort()).toEqual([
    'a.json',
    'amount == 13',
  ]);
  expect([...new Set((await shown(2)).match(/\b(?:a|shadow)\.json|amount == \d+/g))].sort()).toEqual([
    'amount == 14',
    'shadow.json',
  ]);
});
