/** One division of a table into training and test rows, and the measurements on it. */
import { DEFAULT_ALARM_BUDGET } from '../../src/agent/training/alarm-budget.ts';
import { generator, shuffle } from '../../src/agent/training/random.ts';
import { numericFields, type Source } from '../../src/app/learning/agreed-features.ts';
import type { Example } from '../../src/app/learning/evidence.ts';
import type { SharedModelSpec } from '../../src/app/learning/model-spec.ts';
import { tryBudget } from '../../src/backtest/learning/budgets.ts';
import { type Column, specOf } from '../../src/backtest/learning/columns.ts';
import { deepSpecOf } from '../../src/backtest/learning/deep.ts';
import { Evaluation, type Scored } from '../../src/backtest/learning/evaluation.ts';
import { dealtUnevenly, sourceReaderOf } from '../../src/backtest/learning/families.ts';
import { learnOffline, type OfflineOptions } from '../../src/backtest/learning/offline.ts';
import { pooledScores } from '../../src/backtest/learning/offline-forests.ts';
import { DEFAULT_ROUNDS, type LearningTask } from '../../src/backtest/learning/task.ts';
import { areaUnderCurve, recallAt } from '../../src/backtest/statistics.ts';
import { requirePrivateRows } from '../../src/cli/learning/labelled-file.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { PRIVATE_ROUNDS, type Privacy } from '../../src/member/learning/privacy/accountant.ts';
import type { TrainingItem } from '../../src/member/learning/private-labels.ts';
import { SharedScorer } from '../../src/member/learning/shared-scorer.ts';
import { trees } from '../robust/own-models.ts';
import { backDoorMeasurements } from './back-door.ts';
import { ruleMeasurements } from './decision-rules.ts';
import { forestMeasurements } from './forests.ts';
import { privateCopyMeasurements } from './private-copy.ts';

export type Figures = Readonly<Record<string, number>>;
type Items = readonly TrainingItem[];
export type Dealing = 'even' | 'uneven';

const MEMBERS = 4;
const LAYERS = [16];
/** Labels of each class that a member publishes. */
const PUBLISHED = 128;
const TEST_SHARE = 0.3;
/** `pq learn` holds out this share of its file, and chooses the thresholds on it. */
const HELD_OUT_SHARE = 0.2;

/** The measurements by name. `python`: one that has the package `lightgbm`. */
export function measurementsOf(python: string | undefined): Record<string, (split: Split) => Promise<Figures>> {
  return {
    ...(python !== undefined && {
      'LightGBM on pooled data': async (split) => split.pooledTrees(python),
      'even own trees': async (split) => split.ownTrees(python, 'even'),
      'uneven own trees': async (split) => split.ownTrees(python, 'uneven'),
      ...ruleMeasurements(python),
    }),
    ...sharedMeasurements('shared model'),
    ...sharedMeasurements('shared network', LAYERS),
    ...sharedMeasurements('deep model', 'deep'),
    'one liar': (split) => split.withLiar(),
    'one liar, epsilon 8': (split) => split.withLiar({ epsilon: 8 }),
    ...forestMeasurements(),
    ...backDoorMeasurements(),
    ...privateCopyMeasurements(),
  };
}

function sharedMeasurements(
  name: string,
  layers?: SharedOptions['layers'],
): Record<string, (split: Split) => Promise<Figures>> {
  return {
    [`even ${name}`]: (split) => split.sharedModel('even', { layers }),
    [`uneven ${name}`]: (split) => split.sharedModel('uneven', { layers }),
    [`even ${name}, 1 of 4 lies: negated mean`]: (split) => split.sharedModel('even', { layers, liars: 1 }),
    [`uneven ${name}, 1 of 4 lies: negated mean`]: (split) => split.sharedModel('uneven', { layers, liars: 1 }),
    [`uneven ${name}, 1 of 4 lies, published labels`]: (split) =>
      split.sharedModel('uneven', { layers, liars: 1, publishes: true }),
  };
}

interface SharedOptions {
  readonly layers: readonly number[] | 'deep' | undefined;
  readonly liars?: number;
  readonly publishes?: boolean;
}

export class Split {
  readonly #seed: number;
  readonly #train: Items;
  readonly test: Items;
  readonly #spec: SharedModelSpec;
  readonly #columns: Parameters<typeof specOf>[1];

  constructor(items: Items, columns: readonly Pick<Column, 'path' | 'isText'>[], seed: number) {
    const mixed = [...items];
    shuffle(mixed, generator(seed));
    this.#seed = seed;
    this.#columns = columns;
    [this.test, this.#train] = divided(mixed, TEST_SHARE);
    this.#spec = specOf(this.#train, columns);
  }

  /**
   * Like `pq learn --liars 1` on the training rows. The figures are those of the state in force, on the test rows. The thresholds are those
   * of the default budget, chosen on other rows.
   */
  async withLiar(privacy?: Privacy): Promise<Figures> {
    const [heldOut, learning] = divided(this.#train, HELD_OUT_SHARE);
    const members = dealt(learning, MEMBERS - 1);
    const task = { spec: this.#spec, members, liars: 1, privacy, rounds: privacy ? PRIVATE_ROUNDS : DEFAULT_ROUNDS };
    if (privacy !== undefined) requirePrivateRows(task);
    const { weights, round } = await this.#learn(task);
    const scored = this.#scores(weights, this.test);
    const { badRejected, badApproved, goodRejected, undecided } = tryBudget(
      DEFAULT_ALARM_BUDGET,
      this.#scores(weights, heldOut),
      scored,
    );
    return { auc: areaUnderCurve(scored)!, inForceRound: round, badRejected, badApproved, goodRejected, undecided };
  }

  /** Four members. The rule allows for one liar even if there is none. A liar sends the negated mean of the honest gradients, and publishes flipped labels. */
  async sharedModel(dealing: Dealing, { layers, liars = 0, publishes }: SharedOptions): Promise<Figures> {
    const spec =
      layers === 'deep' ? deepSpecOf(this.#train, this.#columns).spec : specOf(this.#train, this.#columns, layers);
    const members = this.members(dealing, MEMBERS - liars);
    const lying = Array.from({ length: liars }, () => this.#train.map((item) => ({ ...item, reject: !item.reject })));
    const published = publishes ? publishedBy([...members, ...lying], spec) : [];
    const { weights } = await this.#learn(
      { spec, members, liars, rounds: DEFAULT_ROUNDS },
      { lie: 'negated mean', published },
    );
    return figuresOf(new Evaluation(loadKernels(), spec, this.test).scores(weights));
  }

  /** The scores of `items` by a deep model that these members have learned. */
  async deepScores(members: readonly Items[], items: Items): Promise<number[]> {
    const { spec } = deepSpecOf(this.#train, this.#columns);
    const { weights } = await this.#learn({ spec, members, liars: 0, rounds: DEFAULT_ROUNDS });
    const records = items.map(({ kind, data }) => ({ kind, data, text: '' }));
    return [...(await new SharedScorer(loadKernels(), spec).score(weights, records))];
  }

  specOf(isDeep: boolean): SharedModelSpec {
    return isDeep ? deepSpecOf(this.#train, this.#columns).spec : this.#spec;
  }

  /** The weights after the last round, whether or not the members adopt them. */
  async headOf(spec: SharedModelSpec, members: readonly Items[]): Promise<Float32Array> {
    const task = { spec, members, liars: 0, rounds: DEFAULT_ROUNDS };
    return (await learnOffline(loadKernels(), task, { rule: 'robust', random: generator(this.#seed) })).head.state
      .weights;
  }

  pooledTrees(python: string): Figures {
    return this.figuresOfTest(this.logOdds(python, [this.#train])[0]!);
  }

  /** The pooled score of four members is the mean of the two middle log-odds. */
  ownTrees(python: string, dealing: Dealing): Figures {
    return this.figuresOfTest(pooledScores(this.logOdds(python, this.members(dealing)), this.test, 0));
  }

  /** Each member has an equal share of the good rows. `uneven`: it has seen only one family of bad rows. */
  members(dealing: Dealing, count = MEMBERS): Items[] {
    return dealing === 'even'
      ? dealt(this.#train, count)
      : dealtUnevenly(this.#spec, this.#train, count, generator(this.#seed));
  }

  async #learn(task: Omit<LearningTask, 'heldOut'>, options: Pick<OfflineOptions, 'lie' | 'published'> = {}) {
    return (await learnOffline(loadKernels(), task, { rule: 'robust', ...options, random: generator(this.#seed) }))
      .inForce.state;
  }

  #scores(weights: Float32Array, items: Items): Scored[] {
    return new Evaluation(loadKernels(), this.#spec, items).scores(weights);
  }

  figuresOfTest(scores: readonly number[]): Figures {
    return figuresOf(this.test.map(({ reject }, row) => ({ score: scores[row]!, positive: reject })));
  }

  /**
   * Trains trees for each member, and returns the log-odds that they give to each test row.
   * The trees read numbers unchanged, and one column for each category. They ignore other text fields.
   */
  logOdds(python: string, members: readonly Items[]): number[][] {
    const { features } = this.#spec;
    const parts = features.type === 'joined' ? features.parts : [features];
    const read = sourceReaderOf(this.#spec);
    const rowOf = (item: TrainingItem): Source =>
      read(item).flatMap((value, i) => {
        const part = parts[i]!;
        if (part.type === 'categories') return part.values.map((known) => Number(known === value));
        return numericFields(part).length > 0 ? [value] : [0];
      });
    const tables = members.map((items) => ({
      rows: items.map(rowOf),
      labels: items.map(({ reject }) => Number(reject)),
    }));
    return trees(python, tables, this.test.map(rowOf));
  }
}

/** `caught`: the share of bad rows above the score that 1 % of the good rows exceed. */
function figuresOf(scored: readonly Scored[]): Figures {
  return { auc: areaUnderCurve(scored)!, caught: recallAt(scored, DEFAULT_ALARM_BUDGET.falseAlarms / 100)! };
}

function publishedBy(members: readonly Items[], spec: SharedModelSpec): Example[] {
  const read = sourceReaderOf(spec);
  return members.flatMap((items, author) =>
    byLabel(items)
      .flatMap((some) => some.slice(0, PUBLISHED))
      .map((item, i) => ({ author, proposal: Uint8Array.of(i >> 8, i), reject: item.reject, source: read(item) })),
  );
}

function byLabel(items: Items): [bad: Items, good: Items] {
  return [items.filter(({ reject }) => reject), items.filter(({ reject }) => !reject)];
}

/** The first `share` of each label, and the rest. */
function divided(items: Items, share: number): [Items, Items] {
  const labels = byLabel(items);
  return [
    labels.flatMap((some) => some.slice(0, share * some.length)),
    labels.flatMap((some) => some.slice(share * some.length)),
  ];
}

/** Deals out the items in turn. They are sorted by label, so all members get the same share of both. */
function dealt(items: Items, members: number): Items[] {
  return Array.from({ length: members }, (_, member) => items.filter((_, i) => i % members === member));
}
