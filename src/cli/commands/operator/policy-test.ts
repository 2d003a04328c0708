/** `pq policy test` runs the tests of the settings. It needs no keys and no other member, and changes nothing. */
import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import type { Agent } from '../../../agent/agent.ts';
import { runTests, type TestResult } from '../../../agent/policy-tests/run.ts';
import { isPqError, UsageError } from '../../../common/errors.ts';
import { harmless } from '../../../common/format.ts';
import { KIND_NAME } from '../../../records/proposals.ts';
import { givenSettings } from '../../../validator/given-settings.ts';
import { withPolicy } from '../../../validator/policy/equip.ts';
import { POLICY_SETTINGS, parseSettings } from '../../../validator/settings.ts';
import { EXIT, type ExitCode, withExitCode } from '../../exit.ts';
import { terminalBeside, writeJson } from '../../json-option.ts';
import { printRemarks } from '../../model/output.ts';
import { readGenesis } from '../../network.ts';
import { addSettings } from '../../operator/settings.ts';
import { checkedSettingsOf, genesisFileFor } from '../../policy-folder.ts';

interface TestOptions extends Readonly<Record<string, unknown>> {
  readonly home?: string;
  readonly policy?: readonly string[];
  readonly genesis?: string;
  readonly json?: true;
}

export function addPolicyTestCommand(policy: Command): void {
  addSettings(policy.command('test'))
    .description('judge the tables of the setting tests; exit code 1 unless all tests pass')
    .argument('[folder]', 'home, or any folder with a config.yaml')
    .option('--home <folder>', 'the same as the argument, but variables such as PQ_RULES count too')
    .option('--json', 'print one JSON object')
    .option('--genesis <file>', 'genesis document, which names the pooled kinds; default: that of the home, or none')
    .action(withExitCode(test));
}

async function test(argument: string | undefined, options: TestOptions): Promise<ExitCode> {
  const folder = argument ?? options.policy?.[0];
  const [home, other] = new Set(
    [argument, ...(options.policy ?? []), options.home].filter((each) => each !== undefined),
  );
  if (other !== undefined) throw new UsageError('USAGE_HOME', `Name one folder: ${home} or ${other}.`);
  if (folder !== undefined) checkedSettingsOf(folder);
  if (home !== undefined && !existsSync(home))
    throw new UsageError('HOME_MISSING', `There is no folder ${home}: name one with a config.yaml.`, { home });
  const settings = parseSettings(
    givenSettings(home, { ...options, policy: undefined }, folder ? {} : process.env, { needed: POLICY_SETTINGS }),
  );
  const { tests = {} } = settings;
  if (Object.keys(tests).length === 0)
    throw new UsageError(
      'CONFIG_TESTS',
      'The settings name no tests: write tests: {card: home:tests.csv} in config.yaml.',
    );
  const genesisFile = genesisFileFor(home, options.genesis);
  const genesis = genesisFile === undefined ? undefined : await readGenesis(genesisFile);
  try {
    return await withPolicy({ settings, genesis }, async ({ agent, warnings, id }) => {
      printRemarks(warnings.map(({ code, message }) => `warn ${code}: ${message}`));
      const results = await runTests(agent.twin(), tests);
      const faults = results.filter(({ state }) => state !== 'passed');
      const terminal = terminalBeside(options.json);
      for (const { text } of faults) terminal.unwrapped(harmless(text));
      const { rules, kinds } = untestedIn(agent, results);
      if (rules.length > 0) terminal.line(`No test reaches: ${rules.join(', ')}.`);
      if (kinds.length > 0) terminal.line(`No tests: ${kinds.join(', ')}.`);
      const passed = results.length - faults.length;
      terminal.line(`${passed} of ${results.length} tests have passed.`);
      const failures = faults.map(({ kind, line, word, state, text }) => ({ kind, line, expected: word, state, text }));
      writeJson(options.json, {
        policy: id,
        tests: results.length,
        passed,
        failures,
        untestedRules: rules,
        untestedKinds: kinds,
      });
      return faults.length === 0 ? EXIT.OK : EXIT.NEGATIVE;
    });
  } catch (error) {
    // The exit code 1 would say that a test has failed.
    throw isPqError(error) ? new UsageError(error.code, error.message, error.data, error.cause) : error;
  }
}

/** The kinds without tests, and the rules of the other kinds that no test fires. */
function untestedIn(agent: Agent, results: readonly TestResult[]): Record<'rules' | 'kinds', string[]> {
  const tested = new Set(results.map(({ kind }) => kind));
  const fired = new Set(results.flatMap((result) => result.fired));
  const { rulebook, reserved } = agent.readers.policy;
  return {
    rules: rulebook.rules.flatMap(({ kind, name }) => (tested.has(kind) && !fired.has(name) ? name : [])),
    kinds: [...agent.judgedKinds().keys()].filter(
      (kind) => KIND_NAME.test(kind) && !tested.has(kind) && !reserved?.has(kind),
    ),
  };
}
