import { expect, test } from 'vitest';
import { publicInterface } from '../../scripts/public-interface.ts';
import { releasedLines } from './release.ts';

test('every export, argument, command, flag, call and field of release 5bab973 still exists', async () => {
  const present = new Set(await publicInterface());
  // A type that has become a value too is no break.
  const missing = releasedLines('interface.txt').filter(
    (line) => !present.has(line) && !present.has(line.replace(/^type /, 'export ')),
  );
  expect(missing).toEqual([]);
});
