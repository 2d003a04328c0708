/**
 * Format 1 kept each page under a key of its own in the database. Backups still have that form. A stored page is its time of deletion and
 * then its numbers, each as a little-endian float64.
 */
import { HASH_BYTES } from '../../../records/windows/counter.ts';
import type { StoredPage } from './entry.ts';
import { NewestEntries } from './merge.ts';
import type { Run } from './run.ts';

/** The first byte of each such key. */
const TABLE = 'w';
export const [FIRST_PAGE, BEHIND_PAGES] = [Buffer.from(TABLE), Buffer.from('x')];

/** The key of a page that stands alone. Those of marks have a letter or `@` behind their hash. */
export function pageKeyOf(group: string, series: number, span: number): string {
  return `${group}${series}.${span}`;
}

/** Undefined for the key of a mark. */
export function pagePlaceOf(key: string): { group: string; series: number; span: number } | undefined {
  const [, series, span] = /^(\d+)\.(\d+)$/.exec(key.slice(HASH_BYTES)) ?? [];
  return series === undefined
    ? undefined
    : { group: key.slice(0, HASH_BYTES), series: Number(series), span: Number(span) };
}

export function databaseKeyOf(key: string): Buffer {
  return Buffer.from(TABLE + key, 'latin1');
}

export function keyInDatabase(stored: Buffer): string {
  return stored.toString('latin1', TABLE.length);
}

export function decodePage(value: Uint8Array, series: number, span: number): StoredPage {
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  const numbers: number[] = [];
  for (let at = 8; at < value.length; at += 8) numbers.push(view.getFloat64(at, true));
  return { series, span, untilMs: view.getFloat64(0, true), numbers };
}

function encodePage({ untilMs, numbers }: StoredPage): Buffer {
  const value = Buffer.allocUnsafe(8 * (numbers.length + 1));
  for (const [i, number] of [untilMs, ...numbers].entries()) value.writeDoubleLE(number, 8 * i);
  return value;
}

/** The pages of some runs as keys and values of the database. Throws `WINDOWS_DAMAGED` and the codes of the disk. */
export function* singlePagesOf(runs: readonly Run[]): Generator<readonly [key: Buffer, value: Buffer]> {
  const entries = new NewestEntries(runs);
  /** A page inside of its group hides an expired one that stands alone. Such a key follows that of the group. */
  let inside = new Set<string>();
  for (let cursor = entries.peek(); cursor !== undefined; cursor = entries.peek()) {
    const [key, pages] = [cursor.bytes.keyOf(cursor.at), cursor.bytes.pagesOf(cursor.at)];
    entries.pass(cursor);
    if (key.length > HASH_BYTES) {
      if (pages[0] !== undefined && !inside.has(key)) yield [databaseKeyOf(key), encodePage(pages[0])];
      continue;
    }
    inside = new Set();
    for (const page of pages.filter(({ series }) => series > 0)) {
      inside.add(pageKeyOf(key, page.series, page.span));
      yield [databaseKeyOf(pageKeyOf(key, page.series, page.span)), encodePage(page)];
    }
  }
}
