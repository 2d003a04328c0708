import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { Agent, startNode } from '../../src/index.ts';
import { openWindows } from '../../src/member/windows/database.ts';
import { ImportLog } from '../../src/member/windows/import-log.ts';
import { ImportsNote } from '../../src/member/windows/imports-note.ts';
import { HEAD_KEY, headOfFormat1, WindowBook } from '../../src/member/windows/window-book.ts';
import { idFormOf } from '../../src/records/windows/series.ts';
import { numbersOf } from '../member/windows/pages.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { filesOf } from './release.ts';

test('windows of format 1 keep their imported history, and know its records again', async () => {
  // The windows are a week long, so the test runs on the day after the fixture was written.
  vi.useFakeTimers({ toFake: ['Date'], now: Date.parse('2026-12-27'), shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const folder = temporaryDirectory();
  const input = brotliDecompressSync(readFileSync(filesOf('windows-1').path('home.tar.br')));
  execFileSync('tar', ['-x', '-C', folder], { input });
  const options = { home: join(folder, 'home'), windows: [join(folder, 'windows.json')], api: 0, log: () => {} };
  const node = await startNode({ agent: new Agent(), ...options });
  onTestFinished(() => node.stop());
  const call = (method, request) => new HttpNode(node.api).call(method, { kind: 'card', ...request }, 30_000);
  const record = { key: 'k2', data: { customer: 7, amount: 20, shop: 's0', at: '2020-01-02T00:00:00Z' } };
  expect(await call('ImportWindows', { rows: [{ record, label: 'REJECT' }] })).toEqual({ known: 1 });
  const keyless = { data: { customer: 8, amount: 5, at: '2019-12-01T00:00:00Z' } };
  expect(await call('ImportWindows', { rows: [{ record: keyless }] })).toEqual({ known: 1 });
  const { windows } = await call('ShowWindows', { data: { customer: 7 }, time: '2020-01-05T00:00:00Z' });
  expect(windows.map(({ value }) => value)).toEqual([4, 25, 2, 86_400, 1]);
});

test('windows of format 2 keep their groups, their marks, and their pages that stand alone', async () => {
  const home = temporaryDirectory();
  const input = brotliDecompressSync(readFileSync(filesOf('windows-2').path('home.tar.br')));
  execFileSync('tar', ['-x', '-C', home], { input });
  const book = new WindowBook(await openWindows(home), () => expect.unreachable());
  onTestFinished(() => book.close());
  const name = (i) => String(i).padStart(12, 'é');
  for (let i = 0; i < 200; i++)
    expect(numbersOf(book.pages.read(name(i), 1, 5))).toEqual(i === 7 ? [7, 0.5, -1] : [i, 0.5]);
  for (let span = 0; span < 70; span++) expect(numbersOf(book.pages.read(name(0), 2, span))).toEqual([span]);
  expect(book.pages.readMark(`${name(1)}m`)).toEqual([1, 2, 3]);
  book.store.expire();
  while (book.tidy(1100));
  expect([99, 100].map((i) => numbersOf(book.pages.read(name(i), 1, 5)))).toEqual([[], [100, 0.5]]);
});

test.each([undefined, 0])('windows of format 3 read both kinds of runs (kept guides: %s)', async (keptGuideBytes) => {
  const home = temporaryDirectory();
  const input = brotliDecompressSync(readFileSync(filesOf('windows-3').path('home.tar.br')));
  execFileSync('tar', ['-x', '-C', home], { input });
  const limits = { generation: 300, changedEntries: 40, changedNumbers: 1e6, keptGuideBytes };
  const book = new WindowBook(Object.assign(await openWindows(home), { limits }), () => expect.unreachable());
  onTestFinished(() => book.close());
  const name = (i) => String(i).padStart(12, 'é');
  const groups = [...Array(1000).keys()];
  const read = () => groups.map((i) => numbersOf(book.pages.read(name(i), 1, 5)).join());
  const written = groups.map((i) => (i >= 900 ? [] : Array(i === 700 ? 20_000 : 100).fill(i < 500 ? i : -i)).join());
  expect(read()).toEqual(written);
  while (book.tidy(0));
  expect(read()).toEqual(written);
  expect(book.pages.readMark(`${name(1)}m`)).toEqual([1, 2, 3]);
});

test('windows of format 4 keep both series, and their limit holds for another spelling', async () => {
  // The window is a week long, so the test runs on the day after the fixture was written.
  vi.useFakeTimers({ toFake: ['Date'], now: Date.parse('2027-01-10'), shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const folder = temporaryDirectory();
  const input = brotliDecompressSync(readFileSync(filesOf('windows-4').path('home.tar.br')));
  execFileSync('tar', ['-x', '-C', folder], { input });
  const home = join(folder, 'home');
  const book = new WindowBook(await openWindows(home), () => expect.unreachable());
  const stored = book.head.progress.map(({ series }) => idFormOf(series));
  await book.close();
  expect(stored).toEqual(['exact', 'loose']);
  const rules = { card: [{ when: 'spent + amount > 1000', verdict: 'veto' }, { otherwise: 'approve' }] };
  const windows = [join(folder, 'windows.json')];
  const node = await startNode({ agent: new Agent(), home, windows, rules, api: 0, log: () => {} });
  onTestFinished(() => node.stop());
  const shown = await new HttpNode(node.api).call('ShowWindows', { kind: 'card', data: { card: 'ab-1' } }, 30_000);
  expect(shown.windows[0].value).toBe(900);
  const pay = (amount) => node.propose({ kind: 'card', data: { card: 'Ab1', amount } });
  expect(await pay(101)).toMatchObject({ act: 'NO', cause: { code: 'VETO' } });
  expect(await pay(100)).toMatchObject({ act: 'YES' });
});

test('windows of format 5 know the rows of both kinds of marks, and give them to a new window', async () => {
  // The test runs on the day after the fixture was written, while its pages are kept.
  vi.useFakeTimers({ toFake: ['Date'], now: Date.parse('2027-01-11'), shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const folder = temporaryDirectory();
  const input = brotliDecompressSync(readFileSync(filesOf('windows-5').path('home.tar.br')));
  execFileSync('tar', ['-x', '-C', folder], { input });
  const file = join(folder, 'windows.json');
  const set = JSON.parse(readFileSync(file, 'utf8'));
  set.windows.added = { by: 'card', over: '20d', value: 'sum(amount)' };
  writeFileSync(file, JSON.stringify(set));
  const node = await startNode({
    agent: new Agent(),
    home: join(folder, 'home'),
    windows: [file],
    api: 0,
    log: () => {},
  });
  onTestFinished(() => node.stop());
  const call = (method, request) => new HttpNode(node.api).call(method, { kind: 'card', ...request }, 30_000);
  for (const [i, table] of JSON.parse(readFileSync(join(folder, 'tables.json'), 'utf8')).entries())
    expect(await call('ImportWindows', { ...table, run: 100 + i })).toEqual({ known: table.rows.length });
  const values = async () => {
    const { windows } = await call('ShowWindows', { data: { card: 'A', shop: 'S' }, time: '2020-01-07T00:00:00Z' });
    return windows.map(({ value }) => value);
  };
  await expect.poll(values, { timeout: 30_000 }).toEqual([13, 4063, 12, 4063]);
});

test('only windows with packed marks have format 5, also in a backup', async () => {
  const database = await openWindows(temporaryDirectory());
  const book = new WindowBook(database, () => new Uint8Array(16));
  onTestFinished(() => book.close());
  const formats = async () => {
    await book.flush();
    const stored = database.get(HEAD_KEY);
    return [stored, headOfFormat1(stored)].map((head) => JSON.parse(Buffer.from(head).toString()).format);
  };
  expect(await formats()).toEqual([4, 1]);
  book.beginImport();
  expect(await formats()).toEqual([5, 5]);
});

test('a note of imports of format 1 tells new windows of an unfinished table', async () => {
  const home = temporaryDirectory();
  mkdirSync(homePaths(home).data);
  copyFileSync(filesOf('imports-1').path('window-imports.json'), homePaths(home).windowImports);
  const book = new WindowBook(await openWindows(home), () => new Uint8Array(16));
  onTestFinished(() => book.close());
  const table = { fromMs: Date.parse('2020-01-01'), toMs: Date.parse('2020-01-03'), rows: 3 };
  expect(book.head.imports).toMatchObject([{ kind: 'card', unfinished: [table] }]);
});

test('windows whose imports were repeated under release 0.2.0 lack nothing of the note', () => {
  const home = temporaryDirectory();
  mkdirSync(homePaths(home).data);
  const note = new ImportsNote(home);
  const periods = (run, fromMs) => ({ kind: 'card', nextSeries: 2, keyed: { run, fromMs, toMs: 9 } });
  note.keep([{ ...periods(1, 5), tally: { changes: 2000, days: {} }, logged: 2 }]);
  expect(note.missingIn([periods(2, 5)])).toEqual([]);
  expect(note.missingIn([periods(2, 6)])).toHaveLength(1);
});

test('imported rows of format 1 are read until their time has passed', () => {
  const home = temporaryDirectory();
  cpSync(filesOf('rows-1').path('window-rows'), homePaths(home).windowRows, { recursive: true });
  const log = new ImportLog(home);
  const calls = [...log.callsOf('card')];
  const record = { kind: 'card', data: { customer: 'Zoë', amount: 10.25 } };
  const rows = [[{ record, timeMs: 500 }], [{ record: { ...record, key: 'k' }, reject: true, timeMs: 600 }]];
  expect(calls.map((call) => log.rowsOf(call))).toEqual(rows);
  log.deleteBefore(2000);
  expect(calls.map((call) => log.rowsOf(call))).toEqual([undefined, rows[1]]);
  log.deleteBefore(2001);
  expect(log.rowsOf(calls[1])).toBeUndefined();
  expect(readdirSync(homePaths(home).windowRows)).toEqual(['2-2000-7-card.json.gz']);
});
