/** Members that each train a LightGBM model on their own rows. It needs a Python with the package `lightgbm`. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Source } from '../../src/app/learning/agreed-features.ts';
import { SeededRandom } from '../../src/sim/random.ts';
import type { DataSet } from './data.ts';
import type { Committee } from './simulation.ts';
import { split } from './splits.ts';

const SCRIPT = fileURLToPath(new URL('own-models.py', import.meta.url));
const MAX_ANSWER_BYTES = 2 ** 28;

/** Undefined if `python` can train LightGBM models; else what is wrong, for people. */
export function problemOf(python: string): string | undefined {
  const run = spawnSync(python, ['-c', 'import lightgbm, numpy'], { encoding: 'utf8' });
  if (run.status === 0) return undefined;
  const reason = run.error?.message ?? run.stderr.trim().split('\n').at(-1);
  return `--lightgbm needs a Python with the package lightgbm (pip install lightgbm): ${reason || `${python} failed`}`;
}

/** What each member's model says of the rows that are held out, as log-odds. */
export function ownModels(python: string, { train, test }: DataSet, committee: Committee, seed: number): number[][] {
  const rows = [...train.examples.keys()];
  const parts = split(committee.split, rows, train.targets, committee.members, new SeededRandom(1000 + seed));
  const members = parts.map((own) => ({
    rows: own.map((row) => train.examples[row]!.source),
    labels: own.map((row) => train.targets[row]!),
  }));
  return trees(
    python,
    members,
    test.examples.map(({ source }) => source),
  );
}

/** Trains a model for each member. Returns the log-odds that each gives to the `test` rows. */
export function trees(
  python: string,
  members: readonly { readonly rows: readonly Source[]; readonly labels: readonly number[] }[],
  test: readonly Source[],
): number[][] {
  const input = JSON.stringify({ members, test });
  const run = spawnSync(python, [SCRIPT], { input, encoding: 'utf8', maxBuffer: MAX_ANSWER_BYTES });
  if (run.status !== 0) throw new Error(`${python} cannot train LightGBM models: ${run.error?.message ?? run.stderr}`);
  return JSON.parse(run.stdout) as number[][];
}
