/** The labelled rows that the benchmark of robust learning uses: Ethereum accounts where they are present, else the shipped origins. */
import { existsSync, readFileSync } from 'node:fs';
import {
  type BinnedField,
  type FeatureSpec,
  rowLength,
  type Source,
  writeRow,
} from '../../src/app/learning/agreed-features.ts';
import { SeededRandom } from '../../src/sim/random.ts';
import { quantileEdges } from './quantiles.ts';

export interface Labelled {
  readonly source: Source;
  readonly reject: boolean;
}

export interface DataSet {
  /** For people: which data, and how many rows. */
  readonly title: string;
  readonly features: FeatureSpec;
  /** Learning rate of the agreed step that suits the size of the features. */
  readonly rate: number;
  /** Share of the rows that should be rejected, in percent. */
  readonly rejectPercent: number;
  readonly train: Rows;
  readonly test: Rows;
}

/** Examples with their features, one row after the other. */
export class Rows {
  readonly examples: readonly Labelled[];
  readonly width: number;
  readonly inputs: Float32Array;
  readonly targets: Float32Array;

  constructor(features: FeatureSpec, examples: readonly Labelled[]) {
    this.examples = examples;
    this.width = rowLength(features);
    this.inputs = new Float32Array(examples.length * this.width);
    this.targets = Float32Array.from(examples, ({ reject }) => Number(reject));
    for (const [i, { source }] of examples.entries()) writeRow(features, source, this.inputs, i * this.width);
  }

  /** Copies the features of one row. */
  copy(row: number, out: Float32Array, at: number): void {
    out.set(this.inputs.subarray(row * this.width, (row + 1) * this.width), at);
  }
}

/** Some rows side by side, so that a batch is a window of them and nothing is copied. They must be in random order. */
export class Windows {
  readonly targets: Float32Array;
  readonly #inputs: Float32Array;
  readonly #width: number;

  /** Fewer rows than two windows of `size` are repeated. */
  constructor(rows: Rows, chosen: readonly number[], size: number) {
    const count = Math.max(chosen.length, 2 * size);
    this.#width = rows.width;
    this.#inputs = new Float32Array(count * rows.width);
    this.targets = new Float32Array(count);
    for (let i = 0; i < count; i++) {
      const row = chosen[i % chosen.length]!;
      rows.copy(row, this.#inputs, i * rows.width);
      this.targets[i] = rows.targets[row]!;
    }
  }

  /** A random window. `targets`: in place of the true ones. */
  draw(size: number, random: SeededRandom, targets = this.targets): { inputs: Float32Array; targets: Float32Array } {
    const from = random.below(this.targets.length - size + 1);
    const inputs = this.#inputs.subarray(from * this.#width, (from + size) * this.#width);
    return { inputs, targets: targets.subarray(from, from + size) };
  }
}

const ACCOUNTS = new URL('../../../shared/data/ethereum-accounts.csv', import.meta.url);
const ORIGINS = new URL('../../data/origins.csv', import.meta.url);
const READY_BINS = new URL('../../data/account-model.json', import.meta.url);
const BINS = 16;
const FOLDS = 5;

/** Ledger amounts are integers: a millionth of an ether. Times are in milliseconds, as commit time is. */
const [AMOUNT, MINUTE, ONE] = [1e6, 60_000, 1] as const;
/** Columns of the file by the names of src/app/behaviour.ts, with their units. */
const COLUMNS: readonly (readonly [name: string, column: string, unit: number])[] = [
  ['sent_count', 'Sent tnx', ONE],
  ['sent_sum', 'total Ether sent', AMOUNT],
  ['sent_least', 'min val sent', AMOUNT],
  ['sent_greatest', 'max val sent', AMOUNT],
  ['sent_mean', 'avg val sent', AMOUNT],
  ['sent_interval_ms', 'Avg min between sent tnx', MINUTE],
  ['recipients', 'Unique Sent To Addresses', ONE],
  ['received_count', 'Received Tnx', ONE],
  ['received_sum', 'total ether received', AMOUNT],
  ['received_least', 'min value received', AMOUNT],
  ['received_greatest', 'max value received', AMOUNT],
  ['received_mean', 'avg val received', AMOUNT],
  ['received_interval_ms', 'Avg min between received tnx', MINUTE],
  ['senders', 'Unique Received From Addresses', ONE],
  ['active_ms', 'Time Diff between first and last (Mins)', MINUTE],
  ['balance', 'total ether balance', AMOUNT],
];

/** The Ethereum accounts as records with named fields; undefined where their file is missing. */
export function accountRecords():
  | { readonly kind: string; readonly data: Record<string, unknown>; readonly reject: boolean }[]
  | undefined {
  if (!existsSync(ACCOUNTS)) return undefined;
  const { train, test } = accounts(0);
  return [...train.examples, ...test.examples].map(({ source, reject }) => ({
    ...{ kind: 'account', reject },
    data: Object.fromEntries(COLUMNS.map(([name], i) => [name, source[i]])),
  }));
}

/** One fifth of the rows is held out: part `fold`, 0 … 4. The bins follow from the others alone. */
export function loadData(fold = 0): DataSet {
  return existsSync(ACCOUNTS) ? accounts(fold) : origins(fold);
}

/**
 * One row per address with at least one payment, and one per distinct behaviour: others leak the label. Only the columns that a ledger
 * can keep.
 */
function accounts(fold: number): DataSet {
  const [head, ...lines] = readFileSync(ACCOUNTS, 'utf8').trim().split(/\r?\n/);
  const names = head!.split(',').map((name) => name.trim());
  const at = (name: string): number => names.indexOf(name);
  const ledger = names.flatMap((name, i) => (/^(Index|Address|FLAG)$|ERC20/.test(name) ? [] : [i]));
  const [addresses, behaviours] = [new Set<string>(), new Set<string>()];
  const examples: Labelled[] = [];
  for (const line of lines) {
    const fields = line.split(',');
    const address = fields[at('Address')]!.toLowerCase();
    const isKnown = addresses.has(address);
    addresses.add(address);
    if (isKnown || Number(fields[at('Sent tnx')]) + Number(fields[at('Received Tnx')]) === 0) continue;
    const behaviour = [at('FLAG'), ...ledger].map((i) => fields[i]).join();
    if (behaviours.has(behaviour)) continue;
    behaviours.add(behaviour);
    const source = COLUMNS.map(([, column, unit]) => Math.trunc(Number(fields[at(column)]) * unit));
    examples.push({ source, reject: fields[at('FLAG')] === '1' });
  }
  const [train, test] = split(examples, fold);
  const fields: BinnedField[] = COLUMNS.map(([name], i) => {
    const edges = quantileEdges(
      train.map(({ source }) => source[i] as number),
      BINS,
    );
    return { name: `behaviour.${name}`, edges };
  });
  const features = { type: 'bins', fields } as const;
  const title = `${examples.length} labelled Ethereum accounts, whole lives of them, by ${COLUMNS.length} features that a ledger keeps`;
  return {
    title,
    features,
    rate: 0.25,
    rejectPercent: 18,
    train: new Rows(features, train),
    test: new Rows(features, test),
  };
}

/** The same accounts with the bins that are ready for genesis documents, which no data has made; null for other data. */
export function withReadyBins(data: DataSet): DataSet | null {
  if (data.features.type !== 'bins') return null;
  const { features } = JSON.parse(readFileSync(READY_BINS, 'utf8')) as { features: FeatureSpec };
  const [train, test] = [data.train, data.test].map(({ examples }) => new Rows(features, examples));
  return { ...data, features, train: train!, test: test! };
}

function origins(fold: number): DataSet {
  const lines = readFileSync(ORIGINS, 'utf8').trim().split('\n').slice(1);
  const examples = lines.map((line): Labelled => {
    const [origin, label] = line.split(',');
    return { source: [origin!], reject: label === '1' };
  });
  const [train, test] = split(examples, fold);
  const features = { type: 'ngrams', field: 'origin', size: 512, lengths: [2, 4] } as const;
  const title = `${examples.length} labelled web origins of data/origins.csv`;
  return {
    title,
    features,
    rate: 4,
    rejectPercent: 40,
    train: new Rows(features, train),
    test: new Rows(features, test),
  };
}

function split(examples: readonly Labelled[], fold: number): [train: Labelled[], test: Labelled[]] {
  const mixed = shuffled(examples, new SeededRandom(5));
  return [mixed.filter((_, i) => i % FOLDS !== fold), mixed.filter((_, i) => i % FOLDS === fold)];
}

export function shuffled<Item>(items: readonly Item[], random: SeededRandom): Item[] {
  const left = [...items];
  for (let i = left.length - 1; i > 0; i--) {
    const j = random.below(i + 1);
    [left[i], left[j]] = [left[j]!, left[i]!];
  }
  return left;
}
