import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { openWindows } from '../../src/member/windows/database.ts';
import { WindowBook } from '../../src/member/windows/window-book.ts';
import { numbersOf } from '../member/windows/pages.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { filesOf } from './release.ts';

test('windows of format 2 keep their moved pages, each until its own time', async () => {
  const home = temporaryDirectory();
  const input = brotliDecompressSync(readFileSync(filesOf('windows-2-moved').path('home.tar.br')));
  execFileSync('tar', ['-x', '-C', home], { input });
  const book = new WindowBook(await openWindows(home), () => expect.unreachable());
  onTestFinished(() => book.close());
  const spans = [...Array(40).keys()];
  const pagesOf = (group) => spans.map((span) => numbersOf(book.pages.read(group.padStart(12, 'é'), 1, span)));
  const written = spans.map((span) => Array(10).fill(span));
  expect(pagesOf('0')).toEqual(written.with(5, Array(300).fill(-1)));
  expect(pagesOf('1')).toEqual(written.with(7, [-2]));
  // The time of each page is 1000 plus its span.
  book.store.expire();
  while (book.tidy(1020));
  for (const group of ['0', '1']) expect(pagesOf(group)).toEqual(written.map((page, span) => (span < 20 ? [] : page)));
});
