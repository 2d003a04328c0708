/**
 * Agreed examples: proposals that members of the committee have labelled. Every validator holds the same ones.
 * docs/protocol.md, section 11, has the rules.
 */
import { equalBytes } from '../../common/bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { AggregatorKernel, NeuralNetworkKernel } from '../../kernels/learning/learning.ts';
import { rowLength, type Source, writeRow } from './agreed-features.ts';
import type { SharedModelSpec } from './model-spec.ts';

export interface Example {
  /** Place in the committee of the member that labelled it, or {@link DOUBLE_SIGNERS}. */
  readonly author: number;
  /** Id of the proposal; of the account if it signed two payments with one nonce. */
  readonly proposal: Uint8Array;
  readonly reject: boolean;
  readonly source: Source;
}

/**
 * Stands for no member: the author of examples that accounts gave by signing two different payments with the same nonce. All of them should
 * be rejected, so they never referee gradients by themselves.
 */
export const DOUBLE_SIGNERS = 255;
/**
 * Accounts that signed two payments with one nonce are at most one in so many of the drawn examples that should be rejected. Anybody can open
 * an account and do so on purpose.
 */
const DOUBLE_SIGNER_SHARE = 6;
/** Maximum number of examples per model. */
export const MAX_EXAMPLES = 1024;
/**
 * With this many examples of each label, the agreed examples referee the members' gradients. A member's examples count once it has
 * given an equal share of them.
 */
const REFEREE_EXAMPLES = 128;
/** The smallest share: with fewer examples of each label, a gradient is too noisy. */
const MIN_SHARE = 8;
/** Number of examples of one author that are drawn for one gradient. */
export const DRAWN_EXAMPLES = 64;

/**
 * Returns the examples with a new one added. It replaces its author's earlier example for the same proposal. When there are too
 * many, the oldest example of the author with the most examples is removed, so that nobody can crowd out the others.
 */
export function withExample(examples: readonly Example[], example: Example): readonly Example[] {
  const { author, proposal } = example;
  const kept = examples.filter((each) => each.author !== author || !equalBytes(each.proposal, proposal));
  kept.push(example);
  if (kept.length <= MAX_EXAMPLES) return kept;
  const counts = new Map<number, number>();
  for (const each of kept) counts.set(each.author, (counts.get(each.author) ?? 0) + 1);
  const most = Math.max(...counts.values());
  kept.splice(
    kept.findIndex((each) => counts.get(each.author) === most),
    1,
  );
  return kept;
}

/** The examples of one author, by label. */
interface Witness {
  readonly author: number;
  readonly rejected: readonly Example[];
  readonly others: readonly Example[];
}

/**
 * The authors whose examples referee gradients, in the order of the committee. There must be at least 2 · `liars` + 1 of them.
 * Otherwise a few members could decide alone what everybody learns. Each must have its share of {@link REFEREE_EXAMPLES} of both
 * labels. Otherwise liars could start the referee with their own examples, while honest members have labelled too little to
 * outvote them. Empty until then.
 */
function witnessesAmong(examples: readonly Example[], liars: number): readonly Witness[] {
  const labelled = examples.filter(({ author }) => author !== DOUBLE_SIGNERS);
  const byAuthor = [...Map.groupBy(labelled, ({ author }) => author)].sort(([a], [b]) => a - b);
  const share = Math.max(MIN_SHARE, Math.floor(REFEREE_EXAMPLES / byAuthor.length));
  const witnesses = byAuthor.flatMap(([author, own]): Witness[] => {
    const [rejected, others] = [own.filter(({ reject }) => reject), own.filter(({ reject }) => !reject)];
    return Math.min(rejected.length, others.length) < share ? [] : [{ author, rejected, others }];
  });
  return witnesses.length > 2 * liars ? witnesses : [];
}

interface Evidence {
  readonly examples: readonly Example[];
  /** Number of members that may lie. */
  readonly liars: number;
  readonly weights: Float32Array;
  /** Seed for drawing the examples. */
  readonly seed: Uint8Array;
}

/**
 * Computes the gradient of the agreed examples. It is a robust aggregate of one gradient per author, because authors may give
 * false labels. Null while there are too few examples to referee gradients.
 */
export function agreedGradient(
  spec: SharedModelSpec,
  { network, aggregator }: { readonly network: NeuralNetworkKernel; readonly aggregator: AggregatorKernel },
  { examples, liars, weights, seed }: Evidence,
): Float32Array | null {
  const count = Math.max(1, Math.floor((DRAWN_EXAMPLES * spec.rejectPercent + 50) / 100));
  const signers = examples.filter(({ author }) => author === DOUBLE_SIGNERS);
  const fromSigners = Math.min(signers.length, Math.floor(count / DOUBLE_SIGNER_SHARE));
  const gradients = witnessesAmong(examples, liars).map(({ author, rejected, others }) => {
    const draw = drawer(seed, author);
    const drawn = Array.from({ length: DRAWN_EXAMPLES }, (_, i) =>
      draw(i < fromSigners ? signers : i < count ? rejected : others),
    );
    return network.gradient(weights, batchOf(spec, drawn)).gradient;
  });
  return gradients.length === 0 ? null : aggregator.aggregate(gradients, liars);
}

/** Rows and targets, as the kernels take them. */
export function batchOf(spec: SharedModelSpec, examples: readonly Pick<Example, 'reject' | 'source'>[]) {
  const width = rowLength(spec.features);
  const inputs = new Float32Array(examples.length * width);
  for (const [i, { source }] of examples.entries()) writeRow(spec.features, source, inputs, i * width);
  return { inputs, targets: Float32Array.from(examples, ({ reject }) => Number(reject)) };
}

/** Picks items by a linear congruential generator on 32-bit integers, the same on every machine. */
function drawer(seed: Uint8Array, author: number): <Item>(items: readonly Item[]) => Item {
  let state = new DataView(seed.buffer, seed.byteOffset).getUint32(0, true) ^ author;
  return (items) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return items[(state >>> 8) % items.length]!;
  };
}

export function kernelsFor(kernels: Kernels, spec: SharedModelSpec, maxRows: number) {
  const network = kernels.createNetwork({ inputs: rowLength(spec.features), hidden: spec.hidden ?? [], maxRows });
  return { network, aggregator: kernels.createAggregator({ parameters: network.parameters, maxGradients: 128 }) };
}
