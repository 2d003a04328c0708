import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { CountedRecords, textOf } from '../../../src/member/windows/counted-records.ts';
import { openWindows } from '../../../src/member/windows/database.ts';
import { WindowBook } from '../../../src/member/windows/window-book.ts';
import { Counter } from '../../../src/records/windows/counter.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { proposalOf } from './block-draws.ts';

const NOW = 1_800_000_000_000;
const DAY_MS = 86_400_000;
const SET = parseWindowSet({
  kind: 'card',
  windows: {
    hourly: { by: 'card', over: '1h', value: 'count' },
    unread: { by: 'shop', over: '1h', value: 'count' },
    weekly: { by: 'card', over: '7d', value: 'count' },
  },
});

async function newBook() {
  const book = new WindowBook(await openWindows(temporaryDirectory()), () => randomBytes(16));
  onTestFinished(() => book.close());
  return book;
}

test('a longer review fills again only the short windows that rules read, and only once', async () => {
  const book = await newBook();
  const progressWith = (reviewMs) => book.progressFor(SET, NOW, { reviewMs, isRead: ({ name }) => name !== 'unread' });
  const before = progressWith(0);
  const after = progressWith(DAY_MS);
  expect(after.map((each, i) => each === before[i])).toEqual([false, true, true]);
  expect(after[0].fromMs).toBe(before[0].fromMs - DAY_MS);
  expect(progressWith(DAY_MS)[0]).toBe(after[0]);
  expect(progressWith(DAY_MS / 2)[0]).toBe(after[0]);
});

test('a record without a key keeps the mark that release 0.8.0 gave it, and another id of it is a new record', async () => {
  const book = await newBook();
  const series = book.progressFor(SET, NOW).map((each) => each.series);
  const counter = new Counter(SET, series, book.pages, book.head.secret);
  const counted = new CountedRecords({ book, clock: { systemMs: () => NOW } }, counter);
  const { proposal } = proposalOf({ card: 1, shop: 1 });
  counted.markOnce(counter.hashOf(textOf(proposal.body)), { timeMs: NOW, places: [0] }, { isMarked: true });
  expect(counted.markedMsOf(counted.markedIdentityOf(proposal))).toBe(NOW);
  const again = { ...proposal, expiryMs: 2 };
  expect(counted.isSurelyNew(again, counted.identityOf(again))).toBe(true);
});
