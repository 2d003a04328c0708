import { expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { Counter } from '../../src/agent/windows/counter.ts';
import { parseWindowSet } from '../../src/agent/windows/window-set.ts';
import { openWindows } from '../../src/node/features/windows/database.ts';
import { WindowBook } from '../../src/node/features/windows/window-book.ts';
import { Windows } from '../../src/node/features/windows/windows.ts';
import { HandOver } from '../../src/node/home/hand-over.ts';
import { notePreviousHomes } from '../../src/node/home/previous-home.ts';
import { temporaryDirectory } from '../node/temporary.ts';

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
  return { book, database, count, countOf: (card) => counter.valuesOf(placed(card), { isQuery: true })[0] };
}

test('buckets are deleted by the time of their last change, and not by the time of their records', async () => {
  const { book, count, countOf } = await bookIn(temporaryDirectory());
  for (let card = 0; card < 50; card++) count(card, NOW);
  count(0, NOW + HOUR);
  await book.flush();
  const sweep = (nowMs) => {
    while (!book.sweep(nowMs, 7));
    return Array.from({ length: 50 }, (_, card) => countOf(card));
  };
  expect(sweep(NOW + HOUR)).toEqual([2, ...Array(49).fill(1)]);
  expect(sweep(NOW + 2 * HOUR)).toEqual([2, ...Array(49).fill(0)]);
});

test('after a pass over all pages, new values are hardly looked for on the disk, and stored ones are found', async () => {
  const home = temporaryDirectory();
  const first = await bookIn(home);
  for (let card = 0; card < 500; card++) first.count(card, NOW);
  await first.book.flush();
  await first.book.close();
  const { book, countOf, database } = await bookIn(home);
  while (!book.sweep(NOW, 7));
  const get = vi.spyOn(database, 'get');
  expect(Array.from({ length: 500 }, (_, card) => countOf(500 + card))).toEqual(Array(500).fill(0));
  expect(get.mock.calls.length).toBeLessThan(10);
  expect(Array.from({ length: 500 }, (_, card) => countOf(card))).toEqual(Array(500).fill(1));
});

test('a window that is longer than records are kept is refused', () => {
  expect(() => new Windows({ keepMs: HOUR - 1 }).check([SET])).toThrow(
    expect.objectContaining({ code: 'WINDOWS_INVALID' }),
  );
  expect(() => new Windows({ keepMs: HOUR }).check([SET])).not.toThrow();
});

test('if the database cannot be opened, the windows are unknown and the operator is told', async () => {
  const logs = [];
  const windows = new Windows({
    readers: () => new Agent().readers,
    open: () => Promise.reject(new Error('no disk')),
    log: ({ code }) => logs.push(code),
  });
  await windows.configure([SET]);
  expect(windows.see({}, { kind: 'card', data: { card: 7 } }, true).values).toEqual(['unknown']);
  expect([logs, windows.problems()]).toEqual([['WINDOWS_UNKNOWN'], [expect.stringContaining('no disk')]]);
});

test('an import is refused while a later start may replace the windows by those of the previous home', async () => {
  const home = temporaryDirectory();
  notePreviousHomes(home, [{ home: '../old', key: 'ab' }]);
  const windows = new Windows({ handOver: new HandOver({ home }) });
  await expect(windows.import('card', [], 1)).rejects.toMatchObject({ code: 'HAND_OVER_OPEN' });
});
