/** The part of a table's results that must be the same with each build. */
import type { HttpNode } from '../../src/client/http/http-node.ts';

/** The score and the windows are compared for one of so many rows. */
const EXPLAINED_SHARE = 20;
/** The last bits of a sum depend on which of its records were still in flight. */
const TOLERANCE = 1e-12;

export type OutputRow = Record<'key' | 'id' | 'decision', string>;

export interface Result {
  readonly key: string;
  readonly decision: string;
  /** The score and the windows, if the row is in the sample. An unknown one is NaN. */
  readonly numbers: readonly number[];
}

interface Explanation {
  readonly p?: number;
  readonly windows?: readonly { readonly value?: number }[];
}

async function numbersOf(id: string, node: HttpNode): Promise<number[]> {
  const { p, windows = [] } = await node.call<Explanation>('Explain', { id }, 0);
  return [p, ...windows.map(({ value }) => value)].map(Number);
}

export async function resultsIn(rows: readonly OutputRow[], node: HttpNode): Promise<Result[]> {
  const results: Result[] = [];
  for (const [i, { key, id, decision }] of rows.entries())
    results.push({ key, decision, numbers: i % EXPLAINED_SHARE === 0 ? await numbersOf(id, node) : [] });
  return results;
}

function isSame(one: Result, other: Result): boolean {
  const isNear = (value: number, i: number): boolean =>
    Math.abs(value - other.numbers[i]!) <= TOLERANCE * Math.abs(value);
  return one.decision === other.decision && one.numbers.length === other.numbers.length && one.numbers.every(isNear);
}

/** Both results of each row that differs, as JSON. */
export function differencesOf(own: readonly Result[], others: readonly Result[]): string[] {
  return own.flatMap((result, i) => (isSame(result, others[i]!) ? [] : JSON.stringify([result, others[i]])));
}
