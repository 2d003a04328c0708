/**
 * Compares randomly drawn models of LightGBM and XGBoost with Python. It follows the advice of each refusal and warning, and then compares again.
 * A model fails unless it ends up equal to Python and without a warning.
 *
 *     python3 -m venv env && env/bin/pip install lightgbm xgboost pandas scikit-learn
 *     node scripts/compare-trees.ts env/bin/python [COUNT] [FIRST_SEED]
 *
 * The newest releases need Python 3.12. For the old ones, use Python 3.11 with
 * `lightgbm==3.3.5 xgboost==1.7.6 'pandas<2' 'numpy<2' 'scikit-learn<1.4'`. The files of a failed model are kept.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { openModel } from '../src/agent/model-file.ts';
import { withoutSpaces } from '../src/agent/records/spellings.ts';
import type { TreeModel } from '../src/agent/tree-model.ts';
import type { JsonObject } from '../src/app/record-format.ts';
import { isPqError } from '../src/errors.ts';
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

interface Obstacle {
  /** Only a model that is `warned and too low`, `warned and too high` or `wrong` gives a score that Python does not give. */
  readonly kind:
    | 'refused'
    | 'agrees but warns'
    | 'warned and abstains'
    | 'warned and too low'
    | 'warned and too high'
    | 'abstains'
    | 'wrong';
  readonly text: string;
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

/** Null if the model agrees with Python, and does not warn. */
async function obstacleOf({ file, rows, untold }: Drawn): Promise<Obstacle | null> {
  let model: TreeModel;
  try {
    model = (await openModel(file)) as TreeModel;
  } catch (error) {
    if (!isPqError(error)) throw error;
    return { kind: 'refused', text: error.message };
  }
  const items = rows.map(({ data }) => recordData({ kind: 'loan', data }));
  const scores = (await model.score(items, SCORE_MS))!;
  const compared = rows
    .map(({ p }, i) => ({ i, gap: Math.abs(p - scores[i]!), problem: model.reader.missing(items[i]!)[0]?.problem }))
    // By design, a model abstains on a record without any of its fields.
    .filter(({ problem }) => !problem?.includes('so is every other field'));
  const warnings = model.warnings.join(' ');
  const low = compared.find(({ i }) => scores[i]! < rows[i]!.p - TOLERANCE);
  if (low !== undefined) {
    // Only a warning about an entry of which the file may have no sign excuses a risk that is too low.
    const isAsked = [...Object.keys(untold), 'categories'].some((name) => warnings.includes(`"${name}"`));
    return {
      kind: isAsked ? 'warned and too low' : 'wrong',
      text: `Row ${low.i} is too low by ${low.gap}. ${warnings}`,
    };
  }
  const differing = compared.filter(({ gap }) => !(gap <= TOLERANCE));
  const wrong = differing.find(({ problem }) => problem === undefined) ?? differing[0];
  if (wrong !== undefined) {
    const text = `Row ${wrong.i} ${wrong.problem ?? `differs by ${wrong.gap}`}. ${warnings}`;
    if (differing.every(({ i, problem }) => Number.isNaN(scores[i]) && problem !== undefined))
      return { kind: warnings ? 'warned and abstains' : 'abstains', text };
    return { kind: warnings ? 'warned and too high' : 'wrong', text };
  }
  if (warnings) return { kind: 'agrees but warns', text: warnings };
  largest = Math.max(largest, ...compared.map(({ gap }) => gap));
  add('rows that agree', compared.length);
  add('rows without any field of their model', rows.length - compared.length);
  return null;
}

/** Adds the entries that a message asks for to a card, and no others. */
function advisedCard(
  card: JsonObject,
  text: string,
  { input, categories, untold, rounded, options }: Drawn,
): JsonObject {
  const offered: string[] | null = JSON.parse(/"singlePrecision": (\[.+?\]) into/.exec(text)?.[1] ?? 'null');
  const isRounded = (name: string): boolean => rounded.map(withoutSpaces).includes(withoutSpaces(name));
  const named = /The categories of (.*?) are not/.exec(text)?.[1]?.split(', ').map(withoutSpaces);
  const lists = Object.entries(categories).filter(([name, list]) =>
    text.includes('shows as category') ? list !== null : named?.includes(withoutSpaces(name)),
  );
  return {
    ...card,
    ...(text.includes('as "input"') && { input }),
    ...(text.includes('"useTrees": "all"') && { useTrees: options.way === 'wrapper' ? 'best' : 'all' }),
    ...(text.includes('"missingValue"') && { missingValue: untold.missingValue ?? null }),
    ...(offered && { singlePrecision: offered.filter(isRounded) }),
    // An absent field of a drawn row is a missing value.
    ...(text.includes('"absentAsEmpty": []') && { absentAsEmpty: [] }),
    ...(text.includes('write "categories"') && { categories }),
    ...(named &&
      !text.includes('write "categories"') && {
        categories: { ...(card.categories as JsonObject), ...Object.fromEntries(lists) },
      }),
  };
}

/** Returns the outcome in words, or null after printing a failure. */
async function compare(seed: number, folder: string, first: Drawn): Promise<string | null> {
  const changes = {};
  let card: JsonObject = {};
  const obstacles: Obstacle[] = [];
  for (let drawn = first; obstacles.length <= MAX_REMEDIES; ) {
    const obstacle = await obstacleOf(drawn);
    if (obstacle === null) return obstacles[0] ? `${obstacles[0].kind}, and the advice works` : 'agree';
    obstacles.push(obstacle);
    if (obstacle.kind === 'wrong') break;
    const change = Object.entries(RETRAINING).find(([advice]) => obstacle.text.includes(advice))?.[1];
    if (change) drawn = await draw(seed, folder, Object.assign(changes, change));
    else card = advisedCard(card, obstacle.text, drawn);
    if (drawn.untrainable !== undefined) return 'refused, and Python cannot train the advised model on these columns';
    writeFileSync(`${drawn.file}.json`, JSON.stringify(card));
  }
  console.log(`Seed ${seed} fails (${obstacles.at(-1)!.kind}), see ${folder}: ${obstacles.at(-1)!.text}`);
  return null;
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
