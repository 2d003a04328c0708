/**
 * Shows that the tests can fail: breaks one rule at a time in a copy of the sources and runs the tests that must notice.
 *
 *   node scripts/mutants.ts [TEXT]     only mutants whose file, name or tests contain TEXT
 *
 * Prints one line per mutant; exits with 1 when one survives, or when a mutant no longer fits the source.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { BODY_MUTANTS } from './mutants/bodies.ts';
import { CORE_MUTANTS } from './mutants/core.ts';
import { DURABILITY_MUTANTS } from './mutants/durability.ts';
import { EPOCH_MUTANTS } from './mutants/epochs.ts';
import { HISTORY_MUTANTS } from './mutants/history.ts';
import { JUDGEMENT_MUTANTS } from './mutants/judgement.ts';
import { LEARNING_MUTANTS } from './mutants/learning.ts';
import { PIPELINE_MUTANTS } from './mutants/pipeline.ts';
import { RECORD_MUTANTS } from './mutants/records.ts';
import { REVIEW_MUTANTS } from './mutants/reviews.ts';
import { RULE_MUTANTS } from './mutants/rules.ts';
import { RULES_3_MUTANTS } from './mutants/rules-3.ts';
import { SERVICE_MUTANTS } from './mutants/service.ts';
import { STRANGER_MUTANTS } from './mutants/strangers.ts';
import { type Breakage, ROOT, withBreakage, withCopy } from './mutants/tree.ts';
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
];

export interface Mutant extends Breakage {
  /** Test files under test/, without their ending: at least one of them must fail. */
  readonly tests: readonly string[];
}

/** A mutant may loop for ever. Its tests count as failed after this time. */
const LOOPS_AFTER_MS = 300_000;

function testsPass(copy: string, tests: readonly string[], timeout?: number): boolean {
  const vitest = join(ROOT, 'node_modules', 'vitest', 'vitest.mjs');
  const files = tests.flatMap((test) => [`test/${test}.test.ts`, `test/${test}.slow.test.ts`]);
  const run = spawnSync(process.execPath, [vitest, 'run', '--bail=1', '--reporter=dot', ...files], {
    cwd: copy,
    stdio: 'ignore',
    // The temporary files of the tests go away with the copy.
    env: { ...process.env, TMPDIR: copy },
    timeout,
  });
  return run.status === 0;
}

function main(): void {
  const wanted = process.argv[2] ?? '';
  const mutants = MUTANTS.filter(({ file, name, tests }) =>
    [file, name, ...tests].some((text) => text.includes(wanted)),
  );
  if (mutants.length === 0) throw new Error(`no mutant has "${wanted}" in its file, name or tests`);
  let killed = 0;
  withCopy((copy) => {
    const all = [...new Set(mutants.flatMap(({ tests }) => tests))];
    if (!testsPass(copy, all)) throw new Error(`the tests fail without any mutant: ${all.join(' ')}`);
    for (const mutant of mutants) {
      const survives = withBreakage(copy, mutant, () => testsPass(copy, mutant.tests, LOOPS_AFTER_MS));
      const verdict = survives === undefined ? 'does not fit' : survives ? 'SURVIVED' : 'killed';
      if (verdict === 'killed') killed += 1;
      console.log(`${verdict.padEnd(12)} ${mutant.file}: ${mutant.name}`);
    }
  });
  console.log(`${killed} of ${mutants.length} mutants were killed`);
  process.exitCode = killed === mutants.length ? 0 : 1;
}

main();
