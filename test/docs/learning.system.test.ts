import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { follow } from './runner.ts';

test('every command of learning.md prints what the page shows, and its members learn', async () => {
  const { clone } = await follow('learning.md');
  const log = readFileSync(join(clone, '.pq/learning/alice.log'), 'utf8');
  expect(log).toContain('"code":"LEARN');
});
