/**
 * Shows that the simulator finds broken rules: breaks one at a time in a copy of the sources and counts the seeds until
 * something no longer holds.
 *
 *   node scripts/sim-mutants.ts [TEXT]     only mutants whose file or name contains TEXT
 *
 * Prints one line per mutant; exits with 1 when one is not found within 200 seeds, or no longer fits the source. A seed that also fails
 * without the mutant shows nothing.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { isViolation, type Outcome, type Violation } from '../src/sim/sweep.ts';
import { SIMULATED_MUTANTS, type SimulatedMutant } from './mutants/simulated.ts';
import { withBreakage, withCopy } from './mutants/tree.ts';

const SEEDS = 200;

interface Found {
  readonly seeds: number;
  readonly violation: Violation | undefined;
  /** True if that run also fails with the unbroken sources. */
  readonly failsAnyway?: boolean;
}

/** Runs seeds one after the other until the first violation. */
function search(copy: string, { scenario, twin }: SimulatedMutant, seeds = `1..${SEEDS}`): Found {
  const chosen = scenario === 'turns' ? [] : ['--scenario', scenario];
  const main = join(copy, 'src', 'cli', 'main.ts');
  const args = [main, 'sim', '--seeds', seeds, ...chosen, '--jobs', '1', '--first', '--json'];
  const env = { ...process.env, ...(twin ? { PQ_KERNELS: 'twin' } : {}) };
  const run = spawnSync(process.execPath, args, { env, encoding: 'utf8', maxBuffer: 2 ** 28 });
  if (run.stdout === '') throw new Error(`the simulator did not run: ${run.stderr}`);
  const printed = JSON.parse(run.stdout) as Outcome | { runs: number; violations: readonly Violation[] };
  if ('violations' in printed) return { seeds: printed.runs, violation: printed.violations[0] };
  // A single run prints its own outcome.
  return { seeds: 1, violation: isViolation(printed) ? printed : undefined };
}

async function tryMutant(copy: string, mutant: SimulatedMutant): Promise<Found | undefined> {
  const result = await withBreakage(copy, mutant, () => search(copy, mutant));
  if (result?.violation === undefined) return result;
  const { scenario, seed } = result.violation;
  const unbroken = search(copy, { ...mutant, scenario }, `${seed}..${seed}`);
  return { ...result, failsAnyway: unbroken.violation !== undefined };
}

async function main(): Promise<void> {
  const wanted = process.argv[2] ?? '';
  const mutants = SIMULATED_MUTANTS.filter(({ file, name }) => `${file} ${name}`.includes(wanted));
  let found = 0;
  await withCopy(async (copy) => {
    for (const mutant of mutants) {
      const result = await tryMutant(copy, mutant);
      if (result?.violation !== undefined && !result.failsAnyway) found += 1;
      console.log(`${verdictOf(result).padEnd(50)} ${mutant.file}: ${mutant.name}`);
    }
  });
  console.log(`${found} of ${mutants.length} mutants were found within ${SEEDS} seeds`);
  process.exitCode = found === mutants.length ? 0 : 1;
}

function verdictOf(result: Found | undefined): string {
  if (result === undefined) return 'does not fit';
  const { seeds, violation, failsAnyway } = result;
  if (violation === undefined) return `NOT FOUND in ${seeds} seeds`;
  if (failsAnyway) return `FAILS WITHOUT IT in seed ${violation.seed}`;
  return `seed ${String(seeds).padStart(3)}  ${violation.scenario}: ${violation.code}`;
}

await main();
