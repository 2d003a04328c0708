import { expect, test } from 'vitest';
import { GRADIENT_KIND } from '../../../src/app/learning/learning-format.ts';
import { addApproval } from '../../../src/cli/commands/committee-approve.ts';
import { consentLine, hasConsent } from '../../../src/validator/approvals.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { CrashingStore, SPEC, started } from './member.ts';

const withTerms = (terms, options, store = new CrashingStore(), spec = SPEC) =>
  started(options, 2000, store, 200, { spec, terms: { added: [], retired: [], ...terms } });

test('a member sends gradients for an added model only while its operator approves it', async () => {
  let isApproved = false;
  const { clock, learner, said, endRound } = withTerms({ added: [SPEC.name] }, { isApproved: () => isApproved });
  // The gradients of others do not make it join in.
  endRound();
  learner.wake();
  clock.advance(10_000);
  expect(await said()).toEqual([]);
  expect(learner.problems).toMatchObject([{ code: 'MODEL_UNAPPROVED' }]);

  isApproved = true;
  clock.advance(2_000);
  expect((await said())[0]).toMatchObject({ kind: GRADIENT_KIND });
  expect(learner.problems).toEqual([]);

  isApproved = false;
  clock.advance(2_000);
  await said();
  endRound();
  learner.wake();
  clock.advance(10_000);
  expect(await said()).toEqual([]);
});

test('a consent holds for one model, and not for another one of its name', async () => {
  const home = temporaryDirectory();
  expect(hasConsent(home, SPEC)).toBe(false);
  await addApproval(home, consentLine(SPEC));
  expect(hasConsent(home, SPEC)).toBe(true);
  expect(hasConsent(home, { ...SPEC, features: { ...SPEC.features, field: 'diagnosis' } })).toBe(false);
});

test('records that a retired model has protected are not revealed to its successor', async () => {
  const store = new CrashingStore();
  const first = withTerms({}, { privacy: { epsilon: 8 } }, store);
  first.clock.advance(200);
  expect(await first.said()).toMatchObject([{ kind: GRADIENT_KIND }]);
  const terms = { added: ['next'], retired: [SPEC.name] };
  const next = withTerms(terms, { isApproved: () => true, plainGradients: false }, store, { ...SPEC, name: 'next' });
  next.clock.advance(10_000);
  expect(await next.said()).toEqual([]);
  expect(next.learner.problems).toMatchObject([{ code: 'PRIVACY_SETTING_MISSING' }]);
  expect(next.learner.hasDroppedPrivacy()).toBe(true);
});

test('by default, a member keeps its labels and sends no gradient, also when the others do', async () => {
  const { clock, learner, said, endRound, model } = withTerms({}, { plainGradients: undefined });
  endRound();
  learner.wake();
  clock.advance(10_000);
  expect(await said()).toEqual([]);
  expect(learner.rowsOf(model)).toHaveLength(200);
  const message = expect.stringMatching(/privacy.*plainGradients/);
  expect(learner.problems).toMatchObject([{ code: 'PRIVACY_SETTING_MISSING', message }]);
  // Its forests have a setting of their own.
  expect(learner.hasDroppedPrivacy()).toBe(false);
  expect(started({ plainGradients: undefined }, 2000, undefined, 0).learner.problems).toEqual([]);
});

test.each([{ plainGradients: true }, { privacy: { epsilon: 8 } }, { isTrial: true }])(
  'a member with %o sends gradients',
  async (options) => {
    const { clock, learner, said } = withTerms({}, { plainGradients: undefined, ...options });
    clock.advance(200);
    expect(await said()).toMatchObject([{ kind: GRADIENT_KIND }]);
    expect(learner.problems).toEqual([]);
  },
);

test('a table that is read for an added model does not reach the other models again', () => {
  const { learner } = withTerms({}, {});
  const item = { kind: 'transaction', data: { origin: 'bad.example' }, reject: true };
  expect(learner.teach(item, ['added'])).toMatchObject({ models: 0 });
  expect(learner.teach(item, [SPEC.name])).toMatchObject({ models: 1 });
});
