import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { runPq, SOON, startMembers } from '../../cli/members.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { csvOf, FAMILIES, loans, USUAL } from './loans.ts';

const APPROVES = { input: ['amount'], weights: [0], bias: -5 };
const MODELS = { alice: APPROVES, bob: APPROVES, carol: APPROVES, dave: APPROVES };
const CASINO = { ...USUAL, ...FAMILIES[2] };

/** Every table has large bad loans. Nobody knows loans for the casino. */
const configWith = (setting) => (name, folder) => {
  writeFileSync(join(folder, `${name}.csv`), csvOf(loans(name.charCodeAt(0), 600, 0)));
  return `learn: ${join(folder, `${name}.csv`)}\nforests: {loan: ${setting}}`;
};

const call = (url, method, request) => new HttpNode(url).call(method, request, 30_000);
const hashesAt = async (url) =>
  Object.fromEntries(
    (await call(url, 'Status', { votes: true })).forests.flatMap(({ member, sha256 }) =>
      sha256 ? [[member, sha256]] : [],
    ),
  );

/** Waits until these members have the same forests of each other, and returns their hashes. */
async function exchanged(members, names, isWanted = (_hashes) => true) {
  let hashes = {};
  await expect
    .poll(async () => {
      const all = await Promise.all(names.map((name) => hashesAt(members.apiOf(name))));
      hashes = all[0];
      return isWanted(hashes) && all.every((each) => names.every((name) => each[name] && each[name] === hashes[name]));
    }, SOON)
    .toBe(true);
  return hashes;
}

/** Alice's customers take 30 loans for the casino. They are approved, and she reports them. */
async function reportCasino(members, names) {
  const before = await exchanged(members, names);
  const rows = loans(9, 0, 2).map(({ data }, i) => `casino-${i},${data.amount},${data.age},casino\n`);
  writeFileSync(join(members.folder, 'casino.csv'), `order,amount,age,purpose\n${rows.join('')}`);
  await members.pq('propose casino.csv --kind loan --key order --home alice --out decided.csv');
  expect(members.table('decided.csv').filter(({ decision }) => decision === 'APPROVED').length).toBeGreaterThan(20);
  expect(await members.pq('report casino.csv --key order --all reject --home alice')).toMatchObject({ code: 0 });
  await exchanged(members, names, ({ alice }) => alice !== before.alice);
}

test("after one member's report, all four stop a family that only it has met", async () => {
  const members = await startMembers(MODELS, { configOf: configWith('{every: 1s}') });
  const { names, pq, apiOf } = members;
  await reportCasino(members, names);
  const bob = await members.client('bob');
  expect((await bob.propose({ kind: 'loan', data: USUAL })).decision).toBe('APPROVED');
  const stopped = await bob.propose({ kind: 'loan', data: CASINO });
  expect(stopped).toMatchObject({ decision: 'EXPIRED', act: 'NOT_YET', review: { state: 'OPEN' } });
  const reasonsAt = (name) => call(apiOf(name), 'Explain', { id: stopped.id });
  const verdicts = () =>
    Promise.all(names.map((name) => reasonsAt(name).then(({ verdict, unrecorded }) => unrecorded ?? verdict)));
  await expect.poll(verdicts, SOON).toEqual(['REJECT', 'ABSTAIN', 'ABSTAIN', 'ABSTAIN']);
  const { stdout } = await pq(`explain ${stopped.id} --home bob`);
  expect(stdout).toMatch(/forest of alice: rarity 601\n.*purpose +"casino" +[\d.]+ +reject.*could lie/s);
  expect((await pq('status --home bob')).stdout).toMatch(
    /forest of alice for loan: \d+ s old, alone stopped 1 of 32 records/,
  );
  expect((await pq('model check alice/data/forests/loan.json')).stdout).toContain('150 trees of a forest');

  // Bob stops using Alice's forest, and restarts. The reasons of his vote stay.
  const { policy: _, ...reasons } = await reasonsAt('bob');
  const config = join(members.folder, 'bob', 'config.yaml');
  writeFileSync(config, readFileSync(config, 'utf8').replace('every: 1s', 'without: [alice]'));
  expect((await pq('model reload --home bob')).stderr).toContain('judges with the forests for loan');
  await members.stop('bob');
  members.start('bob');
  await members.ready('bob');
  expect(Object.keys(await hashesAt(apiOf('bob')))).toEqual(['bob', 'carol', 'dave']);
  expect(await reasonsAt('bob')).toMatchObject(reasons);

  // Dave's new home has the same forests as the others.
  const change = await members.rotate('dave', 'dave2');
  await change();
  await members.stop('dave');
  members.start('dave', 'dave2');
  await expect.poll(() => hashesAt(apiOf('dave')).catch(() => ({})), SOON).toEqual(await hashesAt(apiOf('carol')));
});

test('forests decide a pooled kind beside a rule, from the records of a program', async () => {
  const network = await startTestNetwork({
    consensus: 3,
    ...{ api: true, log: () => {}, decide: { loan: 'pooled' }, forests: { loan: { alone: 'reject' } } },
    rules: { loan: [{ when: 'age == 41', verdict: 'reject' }] },
  });
  onTestFinished(() => network.stop());
  for (const [index, family] of [0, 1, 2, undefined].entries())
    for (const { reject, ...input } of loans(index, 600, family))
      expect(network.node(index).addTrainingData({ input, label: reject ? 'reject' : 'approve' })).toBe(true);
  for (const url of network.urls) await expect.poll(async () => Object.keys(await hashesAt(url)).length, SOON).toBe(3);
  const outcomes = await Promise.all(
    [{}, { age: 41 }, ...FAMILIES].map((changes) => network.propose({ kind: 'loan', data: { ...USUAL, ...changes } })),
  );
  expect(outcomes.map(({ decision }) => decision)).toEqual([
    'APPROVED',
    'REJECTED',
    'REJECTED',
    'REJECTED',
    'REJECTED',
  ]);
});

test('pq learn --forests compares the three ways, and refuses what forests cannot do', async () => {
  const folder = temporaryDirectory();
  writeFileSync(join(folder, 'labels.csv'), csvOf([0, 1, 2].flatMap((family) => loans(family, 700, family, 40))));
  writeFileSync(join(folder, 'small.csv'), csvOf(loans(0, 200, 0, 60)));
  const [{ code, stdout }, small, noisy] = await Promise.all(
    ['labels.csv --liars 1 --rounds 100 --json ways.json', 'small.csv', 'labels.csv --epsilon 8'].map((words) =>
      runPq(folder, `learn --forests --kind loan ${words}`),
    ),
  );
  expect([code, stdout]).toEqual([
    0,
    expect.stringMatching(/own trees.*\nforests .*\nshared model .*forests: \{loan: /s),
  ]);
  const { forests, own } = JSON.parse(readFileSync(join(folder, 'ways.json'), 'utf8')).ways[1];
  expect(forests.caught).toBeGreaterThan(own.caught + 0.3);
  expect([small.stderr, noisy.stderr]).toEqual([
    expect.stringContaining('RECORD_FEW'),
    expect.stringContaining('USAGE_LEARN'),
  ]);
});

test('a validator without the setting loads no code of forests', () => {
  const source = (path) => new URL(`../../../src/${path}`, import.meta.url);
  const input = `
    import { registerHooks } from 'node:module';
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
    await import('${source('cli/commands/operator/start.ts')}');
    const { Agent, startNode } = await import('${source('index.ts')}');
    await (await startNode({ agent: new Agent(), log() {} })).stop();`;
  const loaded = execFileSync(process.execPath, ['--input-type=module'], { input, encoding: 'utf8' });
  expect(loaded).toContain('/src/validator/running-node.ts');
  expect(loaded).not.toMatch(/\/src\/(agent\/forest|node\/forests)\//);
});
