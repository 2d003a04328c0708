import { join } from 'node:path';
import { expect, test } from 'vitest';
import { listSteps } from '../../src/cli/operator/list-steps.ts';
import { DISPUTED } from '../../src/records/rules/held-list.ts';
import { withPolicy } from '../../src/validator/policy/equip.ts';
import { listsHeldIn } from '../../src/validator/policy/held-lists.ts';
import { openRules } from '../../src/validator/policy/rules.ts';
import { lastPolicyOf } from '../../src/validator/policy/tests.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { fileOf } from '../tables/files.ts';

const HOME = join(import.meta.dirname, 'fixtures/held-lists-1');
const rules = { card: [{ otherwise: 'approve' }] };
const stepsOf = (home, lists) =>
  withPolicy({ settings: { rules, lists }, genesis: undefined }, async ({ agent, settings }) =>
    listSteps({ home, agent, settings }),
  );

test('the held versions of format 1 go on stopping their entries, in other spellings too', async () => {
  const { rulebook } = await openRules({ rules, lists: { blocked: { entries: ['T-2', 'T-4'], holds: 'ids' } } });
  const list = listsHeldIn(HOME, lastPolicyOf(HOME), rulebook).get('blocked');
  const answers = ['T-1', 'T-2', 'T-3', 'T-4', 'T-5'].map((id) => list.has(id));
  expect(answers).toEqual([DISPUTED, true, DISPUTED, DISPUTED, false]);
  for (const id of ['t1', 'Łódź-7']) expect(typeof list.has(id)).toBe('object');
});

test('before an upgrade, the doctor names a held list, and the lists whose parts will stop records', async () => {
  expect(await stepsOf(HOME, {})).toEqual([expect.stringContaining('The list blocked is held')]);
  const joined = { file: fileOf('id,aliases\n1,Al;Bo\n'), holds: 'names', column: 'aliases' };
  const steps = await stepsOf(temporaryDirectory(), {
    remarked: ['T-11 # stolen'],
    joined,
    plain: ['T-11'],
    typed: { entries: ['T-11 # stolen'], holds: 'ids' },
    whole: { ...joined, split: 'none' },
  });
  expect(steps.map((step) => /list (\w+)/.exec(step)[1])).toEqual(['remarked', 'joined']);
});
