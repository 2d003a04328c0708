import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Agent } from '../../../src/agent/agent.ts';
import { HandOver } from '../../../src/home/hand-over/hand-over.ts';
import { notePreviousHomes } from '../../../src/home/hand-over/previous-home.ts';
import { WINDOWS_CARRIER } from '../../../src/member/windows/carried-windows.ts';
import { openWindows } from '../../../src/member/windows/database.ts';
import { LARGE_RUN_BYTES, RunDirectory } from '../../../src/member/windows/pages/run-directory.ts';
import { singlePagesOf } from '../../../src/member/windows/pages/single-pages.ts';
import { withStoredWindows } from '../../../src/member/windows/stored-windows.ts';
import { WindowBook } from '../../../src/member/windows/window-book.ts';
import { Windows } from '../../../src/member/windows/windows.ts';
import { Counter } from '../../../src/records/windows/counter.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { listOf } from '../../support/proposal-lists.ts';
import { proposalOf } from './block-draws.ts';
import { numbersOf } from './pages.ts';

const [HOUR, NOW] = [3_600_000, Date.parse('2025-01-01')];
const SET = parseWindowSet({ kind: 'card', time: 'at', windows: { n: { by: 'card', over: '1h', value: 'count' } } });

async function bookIn(home) {
  const database = await openWindows(home);
  const book = new WindowBook(database, () => crypto.getRandomValues(new Uint8Array(16)));
  onTestFinished(() => book.close());
  const series = book.progressFor(SET, NOW).map((each) => each.series);
  const counter = new Counter(SET, series, book.pages, book.head.secret);
  const placed = (card) => counter.place(counter.read({ card, at: '2001-01-01' }), NOW, true);
  const count = (card, nowMs) => counter.count(placed(card), 0, nowMs);
  return { book, count, countOf: (card) => counter.valuesOf(placed(card), { isQuery: true })[0] };
}

test('buckets are deleted by the time of their last change, and not by the time of their records', async () => {
  const { book, count, countOf } = await bookIn(temporaryDirectory());
  for (let card = 0; card < 50; card++) count(card, NOW);
  count(0, NOW + HOUR);
  await book.flush();
  const sweep = (nowMs) => {
    book.store.expire();
    while (book.tidy(nowMs));
    return Array.from({ length: 50 }, (_, card) => countOf(card));
  };
  expect(sweep(NOW + HOUR)).toEqual([2, ...Array(49).fill(1)]);
  expect(sweep(NOW + 2 * HOUR)).toEqual([2, ...Array(49).fill(0)]);
});

test('a flush that pauses stores the head that fits its pages, with the time of any later deletion', async () => {
  const home = temporaryDirectory();
  const { book, count } = await bookIn(home);
  for (let card = 1; card < 10; card++) count(card, NOW);
  const [progress] = book.head.progress;
  let counted = 0;
  const next = () => {
    count(0, NOW);
    progress.cursor = { commit: ++counted, position: 0 };
    book.reach(counted);
  };
  await book.flush(0, { isOver: () => true, next });
  await book.close();
  const restarted = await bookIn(home);
  const { commit } = restarted.book.head.progress[0].cursor;
  expect(commit).toBeLessThan(counted);
  expect(restarted.countOf(0)).toBe(commit);
  expect(restarted.book.head.reachedMs).toBe(counted);
});

test.runIf(process.platform === 'linux')('a large run loses its name at once, and is freed later', async () => {
  const folder = temporaryDirectory();
  const files = new RunDirectory(folder);
  files.write('1.pages', 0, new Uint8Array(LARGE_RUN_BYTES));
  const run = statSync(join(folder, '1.pages'));
  const isOpen = () =>
    readdirSync('/proc/self/fd')
      .map((fd) => statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false }))
      .some((file) => file?.ino === run.ino && file.dev === run.dev);
  files.remove('1.pages');
  expect(files.names()).toEqual([]);
  expect(isOpen()).toBe(true);
  await expect.poll(isOpen, { timeout: 30_000 }).toBe(false);
});

test('pages of format 1 count while they are migrated, and the next start frees their room', async () => {
  const home = temporaryDirectory();
  const database = await openWindows(home);
  const name = (i) => String(i).padStart(12);
  const page = (i) => Buffer.from(Float64Array.of(NOW, ...Array(200).fill(i)).buffer);
  const cards = Array.from({ length: 3000 }, (_, i) => i);
  await database.writeThrough(cards.map((i) => ({ key: Buffer.from(`w${name(i)}1.0`), value: page(i) })));
  await database.close();
  const fileBytes = () => statSync(join(home, 'data/windows/lmdb/data.mdb')).size;
  const before = fileBytes();
  const firstsIn = (book) => cards.map((i) => numbersOf(book.pages.read(name(i), 1, 0))[0]);
  const { book } = await bookIn(home);
  for (let hasMore = true; hasMore; hasMore = book.tidy(0) || book.store.isChanged) {
    expect(firstsIn(book)).toEqual(cards);
    await book.flush();
  }
  await book.close();
  const again = await bookIn(home);
  expect([firstsIn(again.book), again.book.head.secret]).toEqual([cards, book.head.secret]);
  expect(fileBytes()).toBeLessThan(before / 10);
});

test('a home whose large database is due to shrink takes the windows of its previous home', async () => {
  const [from, home] = [temporaryDirectory(), temporaryDirectory()];
  const old = await bookIn(from);
  old.count('A', NOW);
  old.book.head.imports.push({ kind: 'card', nextSeries: 2 });
  await old.book.flush();
  await old.book.close();
  const database = await openWindows(home);
  const key = Buffer.from('w1');
  await database.writeThrough([{ key, value: Buffer.alloc(5_000_000) }]);
  await database.writeThrough([{ key }]);
  await database.close();
  await WINDOWS_CARRIER.takeOver({ from, home });
  expect((await bookIn(home)).countOf('A')).toBe(1);
});

test('a copy has one state of the windows, even if a merge deletes their files meanwhile', async () => {
  const home = temporaryDirectory();
  const { book, count } = await bookIn(home);
  for (let card = 0; card < 5; card++) {
    count(card, NOW);
    await book.flush();
  }
  await withStoredWindows(home, async ({ runs }) => {
    while (book.tidy(0));
    await book.flush();
    expect([runs.length, readdirSync(join(home, 'data/windows/pages')).length]).toEqual([5, 1]);
    expect([...singlePagesOf(runs)]).toHaveLength(5);
  });
});

test('a window that is longer than records are kept is refused', () => {
  expect(() => new Windows({ keepMs: () => HOUR - 1 }).check([SET])).toThrow(
    expect.objectContaining({ code: 'WINDOWS_INVALID' }),
  );
  expect(() => new Windows({ keepMs: () => HOUR }).check([SET])).not.toThrow();
});

test('if the database cannot be opened, the windows are unknown and the operator is told', async () => {
  const logs = [];
  const windows = new Windows({
    readers: () => new Agent().readers,
    open: () => Promise.reject(new Error('no disk')),
    log: ({ code }) => logs.push(code),
  });
  await windows.configure([SET]);
  expect(windows.see(listOf([proposalOf({ card: 7 })]), [{ kind: 'card', data: { card: 7 } }], true)[0].values).toEqual(
    ['unknown'],
  );
  expect([logs, windows.problems()]).toEqual([['WINDOWS_UNKNOWN'], [expect.stringContaining('no disk')]]);
});

test('an import is refused while a later start may replace the windows by those of the previous home', async () => {
  const home = temporaryDirectory();
  notePreviousHomes(home, [{ home: '../old', key: 'ab' }]);
  const windows = new Windows({ handOver: new HandOver({ home }) });
  await expect(windows.import('card', [], 1)).rejects.toMatchObject({ code: 'HAND_OVER_OPEN' });
});
