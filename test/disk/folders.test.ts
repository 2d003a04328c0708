import { appendFileSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { copyFile } from '../../src/disk/folders.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const writer = vi.hoisted(() => ({ write: () => {} }));

// No other process could be sure to write during each try.
vi.mock('node:fs', async (original) => {
  const fs = await original();
  return {
    ...fs,
    readSync(...words) {
      writer.write();
      return fs.readSync(...words);
    },
  };
});

test('a file that changes during each copy is not copied, unless it only grows', () => {
  const folder = temporaryDirectory();
  const [from, to] = [join(folder, 'from'), join(folder, 'to')];
  writeFileSync(from, 'a');
  writeFileSync(to, 'earlier');
  let second = 0;
  writer.write = () => {
    appendFileSync(from, 'b');
    utimesSync(from, 0, ++second);
  };
  expect(() => copyFile(from, to)).toThrow(expect.objectContaining({ code: 'FILE_CHANGING' }));
  expect(readFileSync(to, 'utf8')).toBe('earlier');
  copyFile(from, to, { isLog: true });
  expect(readFileSync(to, 'utf8')).toMatch(/^ab+$/);
});
