/** Divides records into families of similar ones, by k-means on the rows of a shared model. */
import { rowLength, type Source, writeRow } from '../../app/learning/agreed-features.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import { SourceReader } from '../../member/learning/source-reader.ts';

const STARTS = 3;
const STEPS = 20;

/** Gives each member an equal share of the good items, and one family of the bad ones. */
export function dealtUnevenly(
  spec: SharedModelSpec,
  items: readonly TrainingItem[],
  members: number,
  random: () => number,
): TrainingItem[][] {
  const [bad, good] = [items.filter(({ reject }) => reject), items.filter(({ reject }) => !reject)];
  const families = familiesOf(spec, bad.map(sourceReaderOf(spec)), members, random);
  return Array.from({ length: members }, (_, member) => [
    ...good.filter((_, i) => i % members === member),
    ...bad.filter((_, i) => families[i] === member),
  ]);
}

/** Every value of an item that the model cannot read is missing. */
export function sourceReaderOf({ features }: SharedModelSpec): (item: TrainingItem) => Source {
  const sources = new SourceReader(features);
  return ({ kind, data }) => sources.read({ kind, data, text: '' }) ?? sources.reader.fields.map(() => null);
}

/** The family of each source, from 0. Of several random starts, the one with the tightest families counts. */
function familiesOf(
  { features }: SharedModelSpec,
  sources: readonly Source[],
  count: number,
  random: () => number,
): number[] {
  const rows = sources.map((source) => {
    const row = new Float32Array(rowLength(features));
    writeRow(features, source, row, 0);
    return row;
  });
  const tries = Array.from({ length: STARTS }, () => {
    let centres: Float32Array[] = Array.from({ length: count }, () => rows[Math.floor(random() * rows.length)]!);
    let families: number[] = [];
    for (let step = 0; step < STEPS; step++) {
      families = rows.map((row) => {
        const distances = centres.map((centre) => distance(row, centre));
        return distances.indexOf(Math.min(...distances));
      });
      centres = centres.map((centre, family) => meanOf(rows.filter((_, i) => families[i] === family)) ?? centre);
    }
    return { families, spread: rows.reduce((sum, row, i) => sum + distance(row, centres[families[i]!]!), 0) };
  });
  return tries.sort((a, b) => a.spread - b.spread)[0]!.families;
}

function distance(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += (a[i]! - b[i]!) ** 2;
  return sum;
}

function meanOf(rows: readonly Float32Array[]): Float32Array | undefined {
  return rows[0]?.map((_, i) => rows.reduce((sum, row) => sum + row[i]!, 0) / rows.length);
}
