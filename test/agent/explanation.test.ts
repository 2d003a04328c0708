import { expect, test } from 'vitest';
import { explain } from '../../src/agent/reasons/explanation.ts';

test.each([
  [{ problem: 'The module stock failed.' }, false],
  [{ rules: { failed: [{ name: 'sum', problem: 'no such key' }] } }, false],
  [{}, true],
])('an explanation guesses the cause of a failure only if none is known: %j', async (known, guesses) => {
  const { notes } = await explain({ failed: true, scores: [], ...known }, {}, {});
  expect(notes.at(-1)).toContain('could not be approved');
  expect(notes.join().includes('served model')).toBe(guesses);
});
