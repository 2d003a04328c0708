import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { addSettings } from '../../src/cli/operator/settings.ts';
import { Agent, createGenesis, initHome, startNode, validatorEntry } from '../../src/index.ts';
import { approvals } from '../../src/validator/approvals.ts';
import { devnetGenesis, devnetSeed } from '../../src/validator/devnet.ts';
import { flagOf, givenSettings, variableOf } from '../../src/validator/given-settings.ts';
import * as read from '../../src/validator/setting-values.ts';
import { parseSettings, SETTING_NAMES, SETTINGS } from '../../src/validator/settings.ts';
import { temporaryDirectory } from '../node/temporary.ts';

test.each(SETTING_NAMES)('%s has the same value as flag, variable, file entry and option', (name) => {
  const { example, read: reader } = SETTINGS[name];
  const text = reader.shape === 'list' ? String(parse(example)[0]) : example;
  const args = reader.shape === 'switch' ? [flagOf(name)] : [flagOf(name), text];
  const flags = addSettings(new Command()).parse(args, { from: 'user' }).opts();
  const home = temporaryDirectory();
  writeFileSync(join(home, 'config.yaml'), `${name}: ${example}`);
  const option = parseSettings([{ name, values: [parse(example)], source: 'a program' }]);
  expect(Object.keys(option)).toEqual([name]);
  // The folder of a policy would add its own settings.
  const reading = { needed: [] };
  expect(parseSettings(givenSettings(undefined, flags, {}, reading))).toEqual(option);
  expect(parseSettings(givenSettings(undefined, {}, { [variableOf(name)]: text }, reading))).toEqual(option);
  expect(parseSettings(givenSettings(home, {}, {}, reading))).toEqual(option);
});

test.each(['--peer', '--peers'])('a wrong value of %s is refused under that spelling', (flag) => {
  const flags = addSettings(new Command()).parse([flag, 'localhost'], { from: 'user' }).opts();
  expect(() => parseSettings(givenSettings(undefined, flags, {}))).toThrow(`${flag}: `);
});

test('no setting has a variable that Kubernetes sets for a service', () => {
  expect(SETTING_NAMES.map(variableOf).filter((name) => /_(?:PORT|SERVICE_HOST)$/.test(name))).toEqual([]);
});

test('a time of at least a day has its bounds named in days', () => {
  const days = read.duration(86_400_000, 90 * 86_400_000);
  expect(() => days('12h', 'keep')).toThrow('keep takes a time from 1d to 90d, not "12h".');
});

test('a nested value is checked at every depth, and its error names the place', () => {
  const review = read.mapOf(
    read.fieldsOf({ models: read.listOf(read.text), within: read.duration(1, 1e7) }, ['models']),
  );
  expect(review({ loan: { models: 'a.json', within: '2min' } }, 'review')).toEqual({
    loan: { models: ['a.json'], within: 120_000 },
  });
  expect(() => review({ loan: { models: [], within: 'soon' } }, 'review')).toThrow(/^review\.loan\.within takes/);
  expect(() => review({ loan: { model: [] } }, 'review')).toThrow(/models or within, not "model"/);
  expect(() => review({ loan: {} }, 'review')).toThrow('review.loan needs models.');
  for (const wrong of [null, 'loan', [], new Map()]) expect(() => review(wrong, 'review')).toThrow(/keys with values/);
});

test.each([
  { confidenceThreshold: 0.5 },
  { confidenceThreshold: Number.NaN },
  { timeoutPhase: 10n },
  { roundDelay: -1 },
  { joining: 'perhaps' },
  { retain: [1] },
  { models: [{}] },
  { thresholds: { loan: 0.4 } },
])('startNode refuses the option %o', async (wrong) => {
  await expect(startNode({ agent: new Agent(), ...wrong })).rejects.toMatchObject({ code: 'CONFIG_VALUE' });
});

test.each([
  [{ retainbytes: '1G' }, 'write retainBytes'],
  [{ rule: {} }, 'write rules'],
  [{ gensis: {} }, 'write genesis'],
  [{ api: { port: 0, tokn: 'x' } }, 'write token'],
])('startNode refuses the misspelt option %j', async (wrong, advice) => {
  const refusal = { code: 'CONFIG_UNKNOWN', message: expect.stringContaining(advice) };
  await expect(startNode({ agent: new Agent(), ...wrong })).rejects.toMatchObject(refusal);
});

test.each(['listen', 'clientListen', 'advertise', 'peers'])(
  'development keys refuse %s beyond the loopback',
  async (name) => {
    const home = temporaryDirectory();
    const seed = devnetSeed(2);
    await initHome(home, { genesis: devnetGenesis(4), seed });
    const started = startNode({ agent: new Agent(), home, seed, [name]: '0.0.0.0:5001' });
    await expect(started).rejects.toMatchObject({ code: 'DEVNET_LOOPBACK' });
  },
);

test('keys that are not in genesis start only with joining, and then follow', async () => {
  const [member, seed] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
  const genesis = createGenesis({
    consensus: 3,
    chainName: 'loans',
    validators: [validatorEntry(member, { name: 'alice' })],
  });
  const home = temporaryDirectory();
  await initHome(home, { genesis, seed, joining: true });
  await expect(startNode({ agent: new Agent(), home, seed })).rejects.toMatchObject({ code: 'NODE_NOT_A_VALIDATOR' });
  const node = await startNode({ agent: new Agent(), home, seed, joining: true, log: () => {} });
  onTestFinished(() => node.stop());
  expect(await node.status()).toMatchObject({ problem: 'NODE_NOT_SIGNING' });
});

describe('a change of the committee', () => {
  const LINE = 'dave leaves, ends epoch 0';
  const change = { kind: 'protocol/upgrade', data: { value: 'dave leaves', description: 'ends epoch 0' }, text: '' };
  const says = (verdict, weight = 1) => ({ verdict, weight });

  test.each([
    ['is rejected without a line or a module', {}, 'reject', ['APPROVAL_MISSING']],
    ['is approved by a line, also without any model', { line: LINE }, 'approve', []],
    [
      'is not approved by the line of another epoch',
      { line: 'dave leaves, ends epoch 1' },
      'reject',
      ['APPROVAL_MISSING'],
    ],
    ['is not approved by a module without kinds', { any: () => says('approve', 10) }, 'reject', ['APPROVAL_IGNORED']],
    ['is not approved by a fixed verdict without kinds', { any: says('approve', 10) }, 'reject', ['APPROVAL_IGNORED']],
    ['is approved by a line beside such a module', { line: LINE, any: says('approve') }, 'approve', []],
    [
      'is rejected by a module without kinds, in spite of a line',
      { line: LINE, any: says('reject', 10) },
      'reject',
      [],
    ],
    ['is approved by a module that names its kind', { named: says('approve'), any: says('approve') }, 'approve', []],
    ['is not approved if that module abstains', { named: says('abstain'), any: says('approve') }, 'abstain', []],
    [
      'is not approved by a file that is no text',
      { line: Buffer.from('PK\x03\x04') },
      'reject',
      ['APPROVALS_FILE', 'APPROVAL_MISSING'],
    ],
  ])('%s', async (_, { line, any, named }, verdict, codes) => {
    const [home, agent, lines] = [temporaryDirectory(), new Agent(), []];
    agent.guardUpgrades(approvals(home, (logged) => lines.push(logged)));
    if (line) writeFileSync(join(home, 'approvals.txt'), line);
    if (any) agent.addModule('any', any);
    if (named) agent.addModule('named', named, [change.kind]);
    expect(await agent.validateProposal(change)).toMatchObject({ verdict });
    expect(lines.map(({ code }) => code)).toEqual(codes);
    if (codes[0] === 'APPROVAL_IGNORED') expect(lines[0].message).toContain(`"${LINE}"`);
  });

  test('a module without kinds still approves records', async () => {
    const agent = new Agent();
    agent.guardUpgrades(approvals(temporaryDirectory(), () => {}));
    agent.addModule('any', says('approve'));
    expect(await agent.validateProposal({ kind: 'order', data: {} })).toMatchObject({ verdict: 'approve' });
  });
});

test.each(['api', 'signer', 'rules', 'retain'])('the error for a huge value of %s is short', (name) => {
  const parse = () => parseSettings([{ name, values: ['x '.repeat(800_000)], source: 'config.yaml' }]);
  expect(parse).toThrow(/^config\.yaml: .{20,700}$/s);
});
