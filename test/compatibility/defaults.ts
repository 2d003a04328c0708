/** The results of fixed arguments. The fixture `defaults.json` came from this file, with imports from the release's build. */
import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { Command } from 'commander';
import { policyOf } from '../../src/agent/policy.ts';
import { NO_PARTS } from '../../src/agent/policy-parts.ts';
import { COLUMNS_WITH_REASONS, printedOutput } from '../../src/bulk/propose/output.ts';
import { addModelCommand } from '../../src/cli/commands/model.ts';
import { addGenesisCommand } from '../../src/cli/commands/operator/genesis.ts';
import { addRehearseCommand } from '../../src/cli/commands/rehearse.ts';
import { addTestnetCommand } from '../../src/cli/commands/testnet.ts';
import { devnetHomes } from '../../src/devnet/homes.ts';
import { members } from '../../src/devnet/testnet-layout.ts';
import { defaultRules, withConsensus } from '../../src/home/new-genesis.ts';
import { Agent, createGenesis, NeuralModel, SimpleModel, validatorEntry } from '../../src/index.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { chainIdOf } from '../../src/protocol/committee/genesis.ts';
import { readSchemas } from '../../src/records/schema.ts';
import { readWindowSets } from '../../src/records/windows/window-set.ts';
import { devnetGenesis, withOpenMs } from '../../src/validator/devnet.ts';
import { policySettings } from '../../src/validator/policy/flags.ts';
import { openRules } from '../../src/validator/policy/rules.ts';

const timeMs = 1e12;
const validators = ['alice', 'bob'].map((name, i) =>
  validatorEntry(new Uint8Array(32).fill(i + 1), { name, endpoint: `${name}.example:5001` }),
);
const example = (path) => join(import.meta.dirname, '../../examples', path);
const json = (file) => JSON.parse(readFileSync(file, 'utf8'));
const genesisWith = (details) => createGenesis({ chainName: 'orders', timeMs, validators, ...details });

function summaryOf(genesis) {
  const chainId = Buffer.from(chainIdOf(loadKernels(), genesis)).toString('hex');
  return { chainId, sha256: hash('sha256', JSON.stringify(genesis)), parameters: genesis.parameters };
}

/** Runs a command in this process and its working folder. Returns the standard output. */
async function pq(...args) {
  const program = new Command('pq').exitOverride();
  for (const add of [addGenesisCommand, addTestnetCommand, addModelCommand, addRehearseCommand]) add(program);
  const pieces = [];
  process.stdout.write = (piece) => pieces.push(piece) > 0;
  process.stderr.write = () => true;
  try {
    await program.parseAsync(args, { from: 'user' });
  } finally {
    delete process.stdout.write;
    delete process.stderr.write;
  }
  return pieces.join('');
}

/** An object, so that a table may gain columns at its end. */
const columnsOf = (table) => ({ ...table.split(/\r?\n/)[0].split(',') });

/** The example as release 0.13.0 had it, so that a change of the example hides no change of the product. */
const ruleBook = (name) => example(`../test/compatibility/fixtures/rule-book/${name}`);

export const DEFAULTS = {
  createGenesis() {
    const numbers = {
      kind: 'order',
      input: ['amount', 'year', "equal(country, 'DE')"],
      ranges: { year: [1990, 2030] },
    };
    const text = { kind: 'note', input: 'text-ngrams/1', parameters: { field: 'text' } };
    const shared = [SimpleModel, NeuralModel].map((type) => [type.untrained(numbers), type.untrained(text)]);
    const details = [{}, { consensus: 3 }, ...shared.map((sharedModels) => ({ sharedModels }))];
    return { documents: details.map(genesisWith).map(summaryOf), models: shared.flat().map(({ sha256 }) => sha256) };
  },

  async 'pq genesis create'() {
    for (const entry of validators) writeFileSync(`${entry.name}.json`, JSON.stringify(entry));
    await pq('genesis', 'create', 'alice.json', 'bob.json', '--chain', 'orders');
    return summaryOf({ ...json('genesis.json'), timeMs });
  },

  // test/cli/devnet-homes.system.test.ts shows that the command makes its network from these parts.
  'pq node': () =>
    [devnetGenesis(1), devnetGenesis(4), withOpenMs(devnetGenesis(3), 9000)].map((genesis) => ({
      ...summaryOf(withConsensus(genesis, defaultRules(genesis.validators.length))),
      homes: devnetHomes(genesis).slice(0, 2),
    })),

  async 'pq testnet'() {
    await pq('testnet', 'init');
    return {
      ...summaryOf(json('.pq/testnet/genesis.json')),
      homes: members().map(({ launch }) => relative('.', launch.home)),
    };
  },

  async 'the example models'() {
    const files = [
      'loan.json',
      'payment/risk.json',
      'start/model.txt',
      'tutorial/alice.txt',
      'fraud.onnx',
      '../models/origin-1.onnx',
    ];
    const agent = new Agent();
    try {
      for (const file of files) await agent.loadModel(example(file));
      return agent.models().map((model) => ({
        sha256: model.sha256,
        policy: policyOf(NO_PARTS, { models: [model] }).id,
      }));
    } finally {
      await agent.close();
    }
  },

  async 'the example policies'() {
    const idOf = async (settings, windowFiles = []) => {
      const windows = await readWindowSets(windowFiles);
      const { rulebook } = await openRules(settings, {}, windows);
      return policyOf({ ...NO_PARTS, windows, rulebook, schemas: await readSchemas(settings.schemas) }).id;
    };
    const rules = policySettings({ rules: ruleBook('rules.yaml') }, 0, []);
    // The example of release 0.6.0 lacked this setting.
    delete rules.lists.sanctioned.remark;
    return {
      rules: await idOf(rules, [ruleBook('windows.json')]),
      start: await idOf(policySettings({ rules: example('start/policy.yaml') }, 0, [])),
      gate: await idOf(policySettings({ rules: example('mcp-gate/rules.yaml') }, 0, [])),
    };
  },

  async "the commands' tables"() {
    const payments = example('rules/payments.csv');
    const policy = ['--rules', ruleBook('rules.yaml'), '--windows', ruleBook('windows.json')];
    await pq('rehearse', payments, ...policy, '--out', 'tried.csv');
    const proposed = [];
    printedOutput((text) => proposed.push(text));
    return {
      score: columnsOf(await pq('model', 'score', example('tutorial/alice.txt'), example('tutorial/today.csv'))),
      features: columnsOf(await pq('model', 'features', payments, ...policy)),
      rehearse: columnsOf(readFileSync('tried.csv', 'utf8')),
      propose: columnsOf(proposed.join('')),
      reasons: { ...COLUMNS_WITH_REASONS },
    };
  },
};
