import { appendFileSync, cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { csvOf, FAMILIES, loans, USUAL } from '../member/forests/loans.ts';
import { releasedProgram } from '../support/released-program.ts';
import { idsIn } from '../validator/override.ts';
import { runPq, SOON, startMembers } from './members.ts';
import { folderWith } from './plugins/files.ts';
import { mainFile } from './program.ts';

const EXAMPLES = join(import.meta.dirname, '../../examples');

const saying = (words) => expect.stringContaining(words);

test.for(['start', 'rules'])('the tests of examples/%s pass by the command of its page', async (name) => {
  const [, words, tests] = /pq (policy test .*) '(.*)'/.exec(readFileSync(join(EXAMPLES, name, 'README.md'), 'utf8'));
  const result = await runPq(join(EXAMPLES, '..'), [...words.split(' '), tests]);
  expect(result).toMatchObject({ code: 0, stdout: expect.stringMatching(/^(\d+) of \1 tests have passed/) });
});

test('pq policy test needs only a config.yaml, changes nothing, and tells failures from wrong settings', async () => {
  const folder = folderWith({});
  cpSync(join(EXAMPLES, 'start'), folder, { recursive: true });
  const policy = readFileSync(join(folder, 'policy.yaml'), 'utf8');
  const run = (config, ...flags) => {
    writeFileSync(join(folder, 'config.yaml'), `models: [home:model.txt]\n${config}`);
    return runPq(folder, ['policy', 'test', '--home', '.', ...flags]);
  };
  expect(await run(policy)).toMatchObject({ code: 2, stderr: saying('CONFIG_TESTS') });
  const files = readdirSync(folder);
  const tested = `${policy}tests: {masked.card: home:tests.csv}\n`;
  expect(await run(tested)).toMatchObject({ code: 0, stdout: '5 of 5 tests have passed.\n' });
  expect(readdirSync(folder)).toEqual(files);
  const { code, stdout } = await run(tested.replace('C-4711', 'C-4712'));
  expect(code).toBe(1);
  expect(stdout).toMatch(
    /^tests.csv, line 4: expected veto, got approve \(model.txt: p = .*\nNo test reaches.*\n4 of 5 tests/,
  );
  expect(await run(tested, '--tests', '{masked.card: none.csv}')).toMatchObject({ code: 2 });
  expect(await run(tested, '--windows', join(EXAMPLES, 'none.json'))).toMatchObject({ code: 2 });
  folderWith({ 'empty.json': '{"type": "nothing"}' }, folder);
  expect(await run(tested, '--schemas', '{masked.card: empty.json}')).toMatchObject({ code: 2 });
});

test('pq config names both files that state other thresholds for one kind', async () => {
  const thresholds = (rejectAbove) => `thresholds: {loan: {approveBelow: 0.02, rejectAbove: ${rejectAbove}}}\n`;
  const folder = folderWith({ 'config.yaml': thresholds(0.1), 'agreed.yaml': `${thresholds(0.6)}rules: {}` });
  const result = await runPq(folder, ['config', '--home', '.', '--rules', 'agreed.yaml']);
  expect(result).toMatchObject({ code: 2, stderr: saying('agreed.yaml and config.yaml differ in thresholds.loan') });
});

test('four validators with forests and a shared model upgrade, reload and restart with tests', async ({ skip }) => {
  const released = releasedProgram(LAST_RELEASE, skip);
  const casino = { ...USUAL, ...FAMILIES[2] };
  const files = folderWith({
    'large.csv': csvOf(loans(1, 600, 0, 100)),
    'casino.csv': csvOf(loans(2, 600, 2)),
    'blocked.csv': 'purpose\nweapons\n',
    'tests.csv': 'amount,age,purpose,expect\n400,40,car,approve\n400,40,casino,approve\n400,40,weapons,veto\n',
  });
  const learn = 'learn large.csv --kind loan --out shared.json --rounds 10 --members 2';
  expect(await runPq(files, learn)).toMatchObject({ code: 0 });
  const approves = { input: ['amount'], weights: [0], bias: -5 };
  const [metricsPort] = await freePorts(1);
  const members = await startMembers(
    { alice: approves, bob: approves, carol: approves, dave: approves },
    {
      program: released,
      genesis: ['--shared-model', join(files, 'shared.json')],
      // Only the other members' forests object to a loan for the casino, which Alice's tests expect her to approve.
      configOf: (name) => `models: [${name}.json]
learn: ${join(files, name === 'alice' ? 'large.csv' : 'casino.csv')}
forests: {loan: {every: 1s}}
lists: {blocked: {file: ${join(files, 'blocked.csv')}, holds: ids}}
rules: {loan: [{when: purpose in blocked, verdict: veto}]}
${name === 'alice' ? `metricsListen: ${metricsPort}` : ''}`,
    },
  );
  const { folder, names, pq } = members;
  const restart = async (name) => {
    await members.stop(name);
    members.start(name, name, mainFile());
    await members.ready(name);
  };
  const decide = async (data) => (await (await members.client('alice')).propose({ kind: 'loan', data })).decision;
  const status = async (name) => (await pq(`status --home ${name}`)).stdout;
  const metrics = async () => (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();

  for (const name of names) {
    appendFileSync(join(folder, name, 'config.yaml'), `tests: {loan: ${join(files, 'tests.csv')}}\n`);
    await restart(name);
    expect(await decide(USUAL)).toBe('APPROVED');
  }
  await expect.poll(() => status('alice'), SOON).toMatch(/(forest of \w+ for loan: \d.*){3}/s);
  await expect.poll(async () => (await pq('hallucinations --home alice')).stdout, SOON).toMatch(/learned in [1-9]/);
  const { id } = await (await members.client('alice')).propose({ kind: 'loan', data: casino });
  expect((await pq(`explain ${id} --home alice`)).stdout).toMatch(/^REJECT/);

  appendFileSync(join(files, 'blocked.csv'), 'drugs\n');
  for (const name of names) expect(await pq(`model reload --home ${name}`)).toMatchObject({ code: 0 });
  appendFileSync(join(files, 'blocked.csv'), 'ivory\n');
  await restart('alice');
  for (const name of names) expect(members.running.get(name).output).not.toContain('TESTS_FAILED');

  writeFileSync(join(files, 'blocked.csv'), 'purpose\ndrugs\nivory\n');
  expect(await pq('model reload --home alice')).toMatchObject({ code: 2, stderr: saying('TESTS_FAILED') });
  await expect(decide({ ...USUAL, purpose: 'weapons' })).resolves.toBe('REFUSED');
  await expect.poll(() => status('alice'), SOON).toContain('can only stop records');
  expect(await metrics()).toMatch(/^pq_problems\{code="TESTS_FAILED",about="tests".*\} 1$/m);
  const doctor = async () => {
    const { code, stdout } = await pq('doctor --home alice --json');
    return { code, ...JSON.parse(stdout).find(({ about }) => about === 'tests') };
  };
  await restart('alice');
  await expect(decide({ ...USUAL, purpose: 'weapons' })).resolves.toBe('REFUSED');
  expect(await status('alice')).toContain('can only stop records');

  appendFileSync(join(files, 'blocked.csv'), 'weapons\n');
  await restart('alice');
  writeFileSync(join(files, 'blocked.csv'), 'purpose\ndrugs\nivory\n');
  const [override] = idsIn((await pq('model reload --home alice')).stderr);
  expect(await pq(`model reload --home alice --force ${override}`)).toMatchObject({
    stderr: saying('All changes are in force'),
  });
  // The forests are a part of the stored policy, and must not make it look new.
  await restart('alice');
  await expect.poll(() => status('alice'), SOON).toContain('1 of 3 tests has not passed');
  expect(await doctor()).toMatchObject({ code: 0, isWarning: true });
  expect(await decide(USUAL)).toBe('APPROVED');
});
