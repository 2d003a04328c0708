/** Describes the windows of one kind for the kernel. The order of the words is that of the classes in `assembly/window-plan.ts`. */
import { utf8 } from '../../../common/bytes.ts';
import { widthOf } from '../../../records/windows/buckets.ts';
import type { Counter } from '../../../records/windows/counter.ts';
import { bucketMsOf } from '../../../records/windows/series.ts';
import { emptyValueOf, lateMsOf } from '../../../records/windows/window-set.ts';
import type { FlightRows } from '../flight-rows.ts';

const HEAD_WORDS = 15;
const TYPES = ['sums', 'distinct', 'labels'];
const OUTCOMES = [undefined, 'approved', 'rejected'];
const MEASURES = ['count', 'since', 'sum', 'mean', 'min', 'max', 'reported', 'reporters', 'distinct'];

/** The offset of a list or a text, and its length. */
type Part = [offset: number, length: number];

class PlanWriter {
  readonly words = new Array<number>(HEAD_WORDS);

  list(items: readonly (number | readonly number[])[]): Part {
    const offset = 4 * this.words.length;
    for (const word of items.flat()) this.words.push(word);
    return [offset, items.length];
  }

  text(text: string): Part {
    const bytes = utf8(text);
    const words = new Int32Array(Math.ceil(bytes.length / 4));
    new Uint8Array(words.buffer).set(bytes);
    return [this.list([...words])[0], bytes.length];
  }
}

function double(value: number): Int32Array {
  return new Int32Array(Float64Array.of(value).buffer);
}

/** A record's cells are those of `counter.sources.written`. */
export function planOf(counter: Counter, rows: FlightRows, secret: string): Int32Array {
  const { set, sources } = counter;
  const writer = new PlanWriter();
  const groups: number[][] = [];
  const lookups: number[][] = [];
  const numbers: number[][] = [];
  for (const [place, reading] of sources.readings.entries()) {
    const at = rows.places[place]!;
    const head = writer.text(reading.head);
    const isHashed = Number(counter.series[place]!.type === 'distinct');
    if (reading.groupAs === place) groups.push([8 * at.group, ...head, ...writer.list(reading.by)]);
    if (reading.for !== undefined) lookups.push([8 * at.lookup, ...head, ...writer.list(reading.for)]);
    if (reading.numbersAs === place)
      numbers.push(...reading.fields.map((cell, i) => [8 * (at.numbers + i), cell, isHashed]));
  }
  const head = [
    ...double(lateMsOf(set) ?? Number.POSITIVE_INFINITY),
    8 * rows.width,
    8 * (rows.assumedAt - rows.valuesAt),
    sources.written.length,
    set.time === undefined ? -1 : sources.written.length - 1,
    ...writer.text(secret),
    ...writer.list([...groups, ...lookups]),
    groups.length,
    ...writer.list(numbers),
    ...writer.list(counter.series.map((_, place) => seriesWords(counter, rows, place, writer))),
  ];
  return Int32Array.from(writer.words.toSpliced(0, HEAD_WORDS, ...head));
}

function seriesWords(counter: Counter, rows: FlightRows, place: number, writer: PlanWriter): number[] {
  const series = counter.series[place]!;
  const { numbers, match, group, lookup } = rows.places[place]!;
  const windows = counter.places.map(({ window, column }, i) => [
    ...double(emptyValueOf(counter.set.windows[window]!) ?? Number.NaN),
    MEASURES.indexOf(counter.set.windows[window]!.measure),
    column,
    8 * (rows.valuesAt + i),
  ]);
  return [
    ...double(bucketMsOf(series)),
    ...double(series.overMs),
    ...double(counter.keepMsOf(series)),
    series.id,
    TYPES.indexOf(series.type),
    OUTCOMES.indexOf(series.only),
    Number(series.isOwn),
    ...[widthOf(series), numbers, match, group, lookup].map((count) => 8 * count),
    ...writer.list(windows.filter((_, i) => counter.places[i]!.series === place)),
  ];
}
