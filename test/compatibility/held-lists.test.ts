import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DISPUTED } from '../../src/records/rules/held-list.ts';
import { listsHeldIn } from '../../src/validator/policy/held-lists.ts';
import { openRules } from '../../src/validator/policy/rules.ts';
import { lastPolicyOf } from '../../src/validator/policy/tests.ts';

const HOME = join(import.meta.dirname, 'fixtures/held-lists-1');
const rules = { card: [{ otherwise: 'approve' }] };

test('the held versions of format 1 go on stopping their entries, in other spellings too', async () => {
  const { rulebook } = await openRules({ rules, lists: { blocked: { entries: ['T-2', 'T-4'], holds: 'ids' } } });
  const list = listsHeldIn(HOME, lastPolicyOf(HOME), rulebook).get('blocked');
  const answers = ['T-1', 'T-2', 'T-3', 'T-4', 'T-5'].map((id) => list.has(id));
  expect(answers).toEqual([DISPUTED, true, DISPUTED, DISPUTED, false]);
  for (const id of ['t1', 'Łódź-7']) expect(typeof list.has(id)).toBe('object');
});
