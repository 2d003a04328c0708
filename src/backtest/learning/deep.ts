/** The model of `pq learn --deep`: two hidden layers, local steps, and as many bins as fit. */
import { rowLength } from '../../app/learning/agreed-features.ts';
import { fittingLayers, longestRow, seededWeights } from '../../app/learning/hidden-layers.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { toHex } from '../../common/bytes.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import { bytesOf } from '../../protocol/proofs/model-state.ts';
import { type Column, featuresOf, LAYERED_BINS, measuredColumns, specOf } from './columns.ts';

const LAYERS = [16, 8];
/** Narrower layers can get stuck. */
const LEAST_UNITS = 4;
const STEPS = 4;
/** With steps, the members learn a smaller table by heart, and may then adopt nothing. */
const LEAST_RECORDS = 2000;
/** A column has at most 33 edges, and one of them is its commonest value. */
const MOST_BINS = 31;

interface DeepOptions {
  readonly layers?: readonly number[] | undefined;
  readonly isPrivate?: boolean;
}

/** As `specOf`. The `notes` tell the user of the parts that are left out. */
export function deepSpecOf(
  items: readonly TrainingItem[],
  columns: readonly Omit<Column, 'values'>[],
  { layers, isPrivate }: DeepOptions = {},
): { readonly spec: SharedModelSpec; readonly notes: readonly string[] } {
  const measured = measuredColumns(items, columns);
  const coarse = featuresOf(measured, items.length, LAYERED_BINS, layers ?? LAYERS);
  const fitting = fittingLayers(rowLength(coarse), LAYERS);
  const hidden = layers ?? (fitting !== undefined && fitting[0]! >= LEAST_UNITS ? fitting : LAYERS);
  const plain = specOf(items, columns, hidden);
  const notes =
    hidden === layers || hidden[0] === LAYERS[0]
      ? []
      : [`--deep narrows the layers ${LAYERS}, because the columns leave no room for them.`];
  // The model reads private categories as n-grams too, but they are no free text.
  const named = measured.map((column) => ({ ...column, isPrivate: false }));
  const { parts } = featuresOf(named, items.length, LAYERED_BINS, layers ?? LAYERS);
  const texts = parts.flatMap((part) => (part.type === 'ngrams' ? [part.field] : []));
  const causes = [
    isPrivate && '--epsilon adds its noise to single gradients',
    items.length < LEAST_RECORDS &&
      `the members would learn their ${items.length} records by heart, and need ${LEAST_RECORDS} besides the held-out ones. A network keeps this choice, however many records its members have`,
    texts.length > 0 && `they do not suit free text, which --without can leave out: ${texts.join(', ')}`,
  ].filter(Boolean);
  notes.push(...causes.map((cause) => `--deep leaves out the local steps and the finer bins, because ${cause}.`));
  if (causes.length > 0) return { spec: plain, notes };
  let features = coarse;
  for (let fit = LAYERED_BINS, tooMany = MOST_BINS + 1; tooMany - fit > 1;) {
    const bins = Math.floor((fit + tooMany) / 2);
    const finer = featuresOf(measured, items.length, bins, hidden);
    if (rowLength(finer) > longestRow(hidden)) tooMany = bins;
    else [fit, features] = [bins, finer];
  }
  // The output's bias says how common bad records are. Otherwise all units begin by lowering the score, and the highest scores are equal.
  const weights = seededWeights(rowLength(features), hidden);
  const bad = items.filter(({ reject }) => reject).length;
  weights[weights.length - 1] = Math.round(10 * Math.log(bad / (items.length - bad))) / 10;
  return { spec: { ...plain, features, steps: STEPS, weights: toHex(bytesOf(weights)) }, notes };
}
