/**
 * Shows that the tests can fail: breaks one rule at a time in a copy of the sources and runs the tests that must notice.
 *
 *   node scripts/mutants.ts [FIRST..LAST | TEXT]... [--jobs N] [--list]
 *
 * A range chooses mutants by their numbers, and TEXT by their file, name or tests. Each job needs one core; the default is all cores.
 * Prints each mutant with its seconds, and the test that noticed it. Exits with 1 unless all were killed.
 */

import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { runTestFile, type TestRun, testFilesOf } from './mutant-tests.ts';
import { AMENDMENT_MUTANTS } from './mutants/amendments.ts';
import { BODY_MUTANTS } from './mutants/bodies.ts';
import { CORE_MUTANTS } from './mutants/core.ts';
import { DURABILITY_MUTANTS } from './mutants/durability.ts';
import { EPOCH_MUTANTS } from './mutants/epochs.ts';
import { HISTORY_MUTANTS } from './mutants/history.ts';
import { JUDGEMENT_MUTANTS } from './mutants/judgement.ts';
import { LAW_MUTANTS } from './mutants/laws.ts';
import { LEARNING_MUTANTS } from './mutants/learning.ts';
import { LIMIT_MUTANTS } from './mutants/limits.ts';
import { PIPELINE_MUTANTS } from './mutants/pipeline.ts';
import { POLICY_TEST_MUTANTS } from './mutants/policy-tests.ts';
import { RECORD_MUTANTS } from './mutants/records.ts';
import { REVIEW_MUTANTS } from './mutants/reviews.ts';
import { RULE_MUTANTS } from './mutants/rules.ts';
import { RULES_3_MUTANTS } from './mutants/rules-3.ts';
import { SERVICE_MUTANTS } from './mutants/service.ts';
import { STRANGER_MUTANTS } from './mutants/strangers.ts';
import { type Breakage, ROOT, withBreakage, withCopy } from './mutants/tree.ts';
import { WINDOW_MUTANTS } from './mutants/windows.ts';
import { WIRE_MUTANTS } from './mutants/wire.ts';

const MUTANTS = [
  ...CORE_MUTANTS,
  ...PIPELINE_MUTANTS,
  ...RULES_3_MUTANTS,
  ...EPOCH_MUTANTS,
  ...STRANGER_MUTANTS,
  ...WIRE_MUTANTS,
  ...DURABILITY_MUTANTS,
  ...BODY_MUTANTS,
  ...HISTORY_MUTANTS,
  ...JUDGEMENT_MUTANTS,
  ...RULE_MUTANTS,
  ...LEARNING_MUTANTS,
  ...SERVICE_MUTANTS,
  ...RECORD_MUTANTS,
  ...REVIEW_MUTANTS,
  ...LAW_MUTANTS,
  ...POLICY_TEST_MUTANTS,
  ...WINDOW_MUTANTS,
  ...LIMIT_MUTANTS,
  ...AMENDMENT_MUTANTS,
];

export interface Mutant extends Breakage {
  /** Test files under test/, without their ending: at least one of them must fail. */
  readonly tests: readonly string[];
}

interface Outcome {
  readonly verdict: 'killed' | 'looped' | 'SURVIVED' | 'NOT TESTED';
  readonly detail: string;
}

const MAX_UNBROKEN_MS = 900_000;
/** Characters of the line that says why a mutant was killed. */
const MAX_DETAIL = 200;
const VERDICTS = { failed: 'killed', 'timed out': 'looped', 'not run': 'NOT TESTED' } as const;

const interruption = new AbortController();
/** Each test file runs once without a mutant. If it does not pass then, its failure proves nothing. */
const unbrokenRuns = new Map<string, Promise<TestRun>>();

/** A mutant may loop for ever. The limit leaves room for a busy machine, and for a test's own wait of 30 s. */
function loopLimitMs(unbroken: TestRun): number {
  return 45_000 + 4 * unbroken.ms;
}

async function tryMutant(copy: string, mutant: Mutant): Promise<Outcome> {
  const { signal } = interruption;
  const unknown = mutant.tests.find((name) => testFilesOf(name).length === 0);
  if (unknown !== undefined) return { verdict: 'NOT TESTED', detail: `No test file is named ${unknown}.` };
  for (const file of mutant.tests.flatMap(testFilesOf)) {
    if (!unbrokenRuns.has(file)) unbrokenRuns.set(file, runTestFile(copy, file, MAX_UNBROKEN_MS, signal));
    const unbroken = await unbrokenRuns.get(file)!;
    if (unbroken.state !== 'passed') return { verdict: 'NOT TESTED', detail: `Without the mutant: ${unbroken.detail}` };
    const run = await withBreakage(copy, mutant, () => runTestFile(copy, file, loopLimitMs(unbroken), signal));
    if (run === undefined) return { verdict: 'NOT TESTED', detail: 'The mutant does not fit the source.' };
    if (run.state !== 'passed') return { verdict: VERDICTS[run.state], detail: run.detail };
  }
  return { verdict: 'SURVIVED', detail: `These tests pass: ${mutant.tests.join(', ')}` };
}

function numberOf(mutant: Mutant): number {
  return MUTANTS.indexOf(mutant) + 1;
}

function titleOf(mutant: Mutant): string {
  return `${String(numberOf(mutant)).padStart(3)} ${mutant.file}: ${mutant.name}`;
}

function refuse(reason: string): never {
  console.error(reason);
  process.exit(2);
}

function chosenBy(choice: string): Mutant[] {
  const [, first, last = first] = /^(\d+)(?:\.\.(\d+))?$/.exec(choice) ?? [];
  const chosen = MUTANTS.filter(({ file, name, tests }, i) =>
    first === undefined
      ? [file, name, ...tests].some((text) => text.includes(choice))
      : i + 1 >= Number(first) && i < Number(last),
  );
  if (chosen.length === 0)
    refuse(`"${choice}" matches no mutant. Give a range within 1..${MUTANTS.length}, or a part of a name.`);
  return chosen;
}

async function tryAll(mutants: readonly Mutant[], jobs: number): Promise<void> {
  execFileSync(process.execPath, ['scripts/build-wasm.ts'], { cwd: ROOT, stdio: 'inherit' });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort());
  // The mutants of one test file go to one job. Otherwise, all jobs would wait for the same unbroken run.
  const groups = [...Map.groupBy(mutants, ({ tests }) => tests[0]).values()].sort((a, b) => b.length - a.length);
  const failures: string[] = [];
  const job = async (copy: string): Promise<void> => {
    while (groups.length > 0)
      for (const mutant of groups.shift()!) {
        const startedMs = performance.now();
        const { verdict, detail } = await tryMutant(copy, mutant);
        const seconds = ((performance.now() - startedMs) / 1000).toFixed(1).padStart(5);
        console.log(`${verdict.padEnd(10)} ${seconds} s  ${titleOf(mutant)}\n    ${detail.slice(0, MAX_DETAIL)}`);
        if (verdict !== 'killed' && verdict !== 'looped') failures.push(`${verdict} ${titleOf(mutant)}. ${detail}`);
      }
  };
  // All jobs must remove their copies before an error ends this process.
  const ends = await Promise.allSettled(Array.from({ length: Math.min(jobs, groups.length) }, () => withCopy(job)));
  if (interruption.signal.aborted) refuse('The run was interrupted.');
  for (const end of ends) if (end.status === 'rejected') throw end.reason;
  for (const failure of failures) console.log(`failed: ${failure}`);
  console.log(`${mutants.length - failures.length} passed, ${failures.length} failed`);
  process.exitCode = failures.length === 0 ? 0 : 1;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { jobs: { type: 'string' }, list: { type: 'boolean' } },
});
const jobs = Number(values.jobs ?? availableParallelism());
if (!Number.isInteger(jobs) || jobs < 1) refuse('--jobs takes a whole number from 1 on.');
const chosen = positionals.length === 0 ? MUTANTS : [...new Set(positionals.flatMap(chosenBy))];
if (values.list) console.log(chosen.map(titleOf).join('\n'));
else await tryAll(chosen, jobs);
