/**
 * Compares randomly drawn models of LightGBM and XGBoost with Python. Each gets a card that states how it was trained.
 * After a refusal, the script trains again as advised.
 * A model fails unless it ends up equal to Python and without a warning.
 *
 *     python3 -m venv env && env/bin/pip install lightgbm xgboost pandas scikit-learn
 *     node scripts/compare-trees.ts env/bin/python [COUNT] [FIRST_SEED]
 *
 * For the oldest releases whose files a validator reads, use Python 3.11 with
 * `lightgbm==3.3.5 xgboost==1.7.6 'pandas<2' 'numpy<2' 'scikit-learn<1.4'`. The files of a failed model are kept.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { openModel } from '../src/agent/model-file.ts';
import type { TreeModel } from '../src/agent/tree-model.ts';
import type { JsonObject } from '../src/app/record-format.ts';
import { isPqError } from '../src/common/errors.ts';
import { recordData } from '../src/node/drive/described.ts';

const TOLERANCE = 1e-6;
const MAX_REMEDIES = 6;
const SCORE_MS = 60_000;
/** Advice to train or save again, and the options that follow it. */
const RETRAINING = {
  'without linear_tree': { linear_tree: false },
  // A linear booster ignores its tree_method, which may not suit the other options.
  'with gbtree': { booster: 'gbtree', tree_method: 'hist' },
  'binary:logistic.': { objective: 'binary:logistic' },
  'with binary or': { objective: 'binary' },
  'the objective binary.': { objective: 'binary' },
  'with save_model': { compress: null },
};

interface Drawn {
  /** The library's own error for these options and columns. Nothing else is present then. */
  readonly untrainable?: string;
  readonly library: string;
  readonly options: { readonly way: string };
  readonly file: string;
  readonly input: readonly string[];
  readonly categories: JsonObject;
  /** Entries of a card of which the file may have no sign. */
  readonly untold: JsonObject;
  /** The columns that Python holds as float32. */
  readonly rounded: readonly string[];
  readonly rows: readonly { readonly data: JsonObject; readonly p: number }[];
}

const [program = 'python3', count = '500', firstSeed = '0'] = process.argv.slice(2);
if (!/^[1-9]\d* \d+$/.test(`${count} ${firstSeed}`))
  throw new Error('Give whole numbers: PYTHON [COUNT] [FIRST_SEED].');
const python = spawn(program, [join(import.meta.dirname, 'compare-trees/draw.py')], {
  stdio: ['pipe', 'pipe', 'inherit'],
  env: { ...process.env, OMP_NUM_THREADS: '1', OPENBLAS_NUM_THREADS: '1' },
});
const answers = createInterface(python.stdout)[Symbol.asyncIterator]();
const counts = new Map<string, number>();
let largest = 0;

function add(what: string, more = 1): void {
  counts.set(what, (counts.get(what) ?? 0) + more);
}

async function draw(seed: number, folder: string, changes: object): Promise<Drawn> {
  python.stdin.write(`${JSON.stringify({ seed, folder, changes })}\n`);
  const { value, done } = await answers.next();
  if (done) throw new Error(`Python has ended at seed ${seed}.`);
  writeFileSync(join(folder, 'python.json'), value);
  return JSON.parse(value);
}

/** Says why the model does not agree with Python, or warns. Null if all is well. */
async function obstacleOf({ file, rows }: Drawn): Promise<string | null> {
  let model: TreeModel;
  try {
    model = (await openModel(file)) as TreeModel;
  } catch (error) {
    if (!isPqError(error)) throw error;
    return error.message;
  }
  const items = rows.map(({ data }) => recordData({ kind: 'loan', data }));
  const scores = (await model.score(items, SCORE_MS))!;
  const compared = rows
    .map(({ p }, i) => ({ i, gap: Math.abs(p - scores[i]!), problem: model.reader.missing(items[i]!)[0]?.problem }))
    // By design, a model abstains on a record without any of its fields.
    .filter(({ problem }) => !problem?.includes('so is every other field'));
  const wrong = compared.find(({ gap }) => !(gap <= TOLERANCE));
  if (wrong !== undefined) return `Row ${wrong.i} ${wrong.problem ?? `differs by ${wrong.gap}`}.`;
  if (model.warnings.length > 0) return model.warnings.join(' ');
  largest = Math.max(largest, ...compared.map(({ gap }) => gap));
  add('rows that agree', compared.length);
  add('rows without any field of their model', rows.length - compared.length);
  return null;
}

function cardOf({ input, categories, untold, rounded, options }: Drawn): JsonObject {
  const useTrees = options.way === 'wrapper' ? 'best' : 'all';
  return { input: [...input], categories, useTrees, singlePrecision: [...rounded], ...untold };
}

/** Returns the outcome in words, or null after printing a failure. */
async function compare(seed: number, folder: string, first: Drawn): Promise<string | null> {
  const changes = {};
  let drawn = first;
  for (let remedies = 0; drawn.untrainable === undefined; remedies++) {
    writeFileSync(`${drawn.file}.json`, JSON.stringify(cardOf(drawn)));
    const obstacle = await obstacleOf(drawn);
    if (obstacle === null) return remedies === 0 ? 'agree' : 'refused, and the advice works';
    const change = Object.entries(RETRAINING).find(([advice]) => obstacle.includes(advice))?.[1];
    if (change === undefined || remedies === MAX_REMEDIES) {
      console.log(`Seed ${seed} fails, see ${folder}: ${obstacle}`);
      return null;
    }
    drawn = await draw(seed, folder, Object.assign(changes, change));
  }
  return 'refused, and Python cannot train the advised model on these columns';
}

for (let seed = Number(firstSeed), models = 0; models < Number(count); seed++) {
  const folder = mkdtempSync(join(tmpdir(), `pq-trees-${seed}-`));
  const drawn = await draw(seed, folder, {});
  if (drawn.untrainable === undefined) {
    models++;
    const outcome = await compare(seed, folder, drawn);
    add(`${drawn.library}: ${outcome ?? 'FAILED'}`);
    if (outcome === null) {
      process.exitCode = 1;
      continue;
    }
  } else {
    add('draws that Python itself refuses');
    console.error(`Python refuses seed ${seed}: ${drawn.untrainable}`);
  }
  rmSync(folder, { recursive: true });
}
python.stdin.end();
for (const [what, total] of [...counts].sort()) console.log(`${String(total).padStart(6)} ${what}`);
console.log(`The largest difference among the rows that agree is ${largest.toExponential(1)}.`);
