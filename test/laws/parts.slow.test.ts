/** The laws about the parts of a policy. */
import { expect, test } from 'vitest';
import { VERDICT_NAMES } from '../../src/agent/opinion.ts';
import { verdictBy } from '../../src/agent/thresholds.ts';
import { explainedOf } from '../../src/node/drive/described.ts';
import { askedCode, judgesOf, law, SEVERITY } from './law.ts';
import { FAULT_NAMES } from './own-code.ts';
import { BAD_PAYEE, LISTS, MODEL_TYPES, STOPPING_RULES } from './policies.ts';
import { Validator, verdictsOf } from './validator.ts';

const NOTHING = { models: [], code: [], rules: [], forests: undefined };
const BARE = { ...NOTHING, kind: 'order', confidenceThreshold: 0.7 };

/** The policy's settings with only these parts. */
const only = (policy, parts) => ({ ...policy, ...NOTHING, labels: undefined, ...parts });

function holdEqual(holds, records, expected, actual, change, exception) {
  for (const [i, record] of records.entries())
    holds(actual[i] === expected[i], { change, record, expected: expected[i], actual: actual[i] }, exception);
}

test.for(MODEL_TYPES)('the drawn model of the class %s votes by its field, which the kernel scans', async (type) => {
  const validator = await Validator.of({ ...BARE, models: [{ type, field: 'x' }] });
  expect(await validator.verdicts([{ x: -2.6 }, { x: 0.1 }, { x: 4.6 }])).toEqual(['approve', 'abstain', 'reject']);
  expect(validator.reading.paths).toEqual({ kernel: 3, twin: 0 });
});

test('the drawn labels set weights, let a model drift, and let the shared model vote', async () => {
  const models = ['a', 'd', 'x'].map((field) => ({ type: 'simple', field, promisesMuch: field === 'x' }));
  const { agent } = await Validator.of({ ...BARE, models, labels: 'shared' });
  expect(agent.stats().models.slice(0, 3)).toMatchObject([
    { weight: 0.7 },
    { hasDrifted: false },
    { hasDrifted: true },
  ]);
  expect(agent.isSharing('order')).toBe(true);
});

test.for([
  { cause: 'worst', combine: 'worst', each: [undefined, undefined] },
  { cause: 'two lists', combine: undefined, each: LISTS },
])('with $cause, the reasons give the rejecting score, although another is higher', async ({ combine, each }) => {
  const models = [
    { type: 'simple', field: 'a', each: each[0], thresholds: { approveBelow: 0.005, rejectAbove: 0.01 } },
    { type: 'simple', field: 'x', each: each[1] },
  ];
  const validator = await Validator.of({ ...BARE, models, combine });
  const scores = { a: Math.log(0.02 / 0.98), x: Math.log(0.1 / 0.9) };
  const [vote] = await validator.vote([{ ...scores, items: [scores], refunds: [scores] }]);
  expect(await validator.reasonsOf(vote)).toMatchObject({ verdict: 'reject', p: expect.closeTo(0.02, 3) });
});

test('the drawn forests approve, hold and reject', async () => {
  const verdicts = await verdictsOf({ ...BARE, forests: 'review' }, [{ rare: 0 }, { rare: 1 }, { rare: 2 }]);
  expect(verdicts).toEqual(['approve', 'abstain', 'reject']);
});

law('law 1: no record is approved if a part fails', ['combine: mean'], async (drawn, holds) => {
  const { policy, records, extra, turn } = drawn;
  const fault = FAULT_NAMES[turn % FAULT_NAMES.length];
  const failing = [
    { code: [...policy.code, { ...extra, kinds: 'own', fault }] },
    { rules: [{ when: 'absent > 1', verdict: 'reject' }, ...policy.rules], kind: 'order' },
    { models: [...policy.models, { type: 'own', field: 'z', fault, isGrouped: extra.edits }], labels: undefined },
  ][turn % 3];
  const changed = { ...policy, ...failing };
  // A short time limit would also end the processes and calls that other policies share.
  const local = changed.models.filter(({ type }) => type === 'own');
  const late = fault === 'late' && { timeoutPhase: 10, models: local, labels: undefined };
  const validator = await Validator.of({ ...changed, ...late });
  for (const vote of await validator.vote(records.slice(0, late ? 2 : 12))) {
    holds(vote.verdict !== 'approve', vote.record);
    const exception = failing.models && policy.combine === 'mean' && 'combine: mean';
    holds((await validator.review(vote)) !== 'approve', { reviewed: vote.record }, exception);
  }
  await validator.agent.close();
});

/** The meaning of the rules that reject, without the product's evaluators. */
const FIRES = {
  'amount > 1000': ({ amount }) => amount > 1000,
  'amount > 4000': ({ amount }) => amount > 4000,
  [`payee == "${BAD_PAYEE}"`]: ({ payee }) => payee === BAD_PAYEE,
  'channel in blocked': ({ channel }) => channel === 3,
  'channel == 3': ({ channel }) => channel === 3,
  'customer in blocked': ({ customer }) => customer === 'barred',
  'has(tip) && tip > 10': ({ tip }) => tip > 10,
  'items.exists(i, i.x > 4)': ({ items }) => items.some(({ x }) => x > 4),
  'spent > 2000': ({ customer }) => customer === 'busy',
  'spent declared': ({ customer, amount }) => (customer === 'busy' ? 3000 : 0) + amount > 3500,
};

law(
  'law 4: a rule or check that objects rejects, and a part that cannot approve never helps',
  [],
  async (drawn, holds) => {
    const { policy, records, extra, turn } = drawn;
    const rules = [...new Set([STOPPING_RULES[turn % STOPPING_RULES.length], ...policy.rules])];
    const before = await verdictsOf(policy, records);
    for (const added of [{ rules }, { code: [{ ...extra, otherwise: 'abstain' }, ...policy.code] }]) {
      const stricter = { ...policy, ...added };
      const limits = askedCode(stricter).flatMap(({ role, limit }) => (role === 'check' ? limit : []));
      for (const [i, verdict] of (await verdictsOf(stricter, records)).entries()) {
        const record = records[i];
        const isStopped =
          record.amount > Math.min(...limits) || stricter.rules.some(({ when }) => FIRES[when]?.(record));
        if (isStopped) holds(verdict === 'reject', { added, record, verdict });
        else if (before[i] !== 'approve') holds(verdict !== 'approve', { added, record });
      }
    }
  },
);

const votesOfEach = (policy, parts, records) =>
  Promise.all(parts.map((part) => verdictsOf(only(policy, part), records)));

law(
  'law 5: an approval needs a part that approves alone, and models that agree say the same together',
  ['a shared model'],
  async ({ policy, records }, holds) => {
    const models = judgesOf(policy);
    const { rules, forests, code, labels } = policy;
    const ofModels = await votesOfEach(
      policy,
      models.map((model) => ({ models: [model] })),
      records,
    );
    const ofOthers = await votesOfEach(
      policy,
      [{ rules }, { forests }, ...code.map((each) => ({ code: [each] }))],
      records,
    );
    const whole = await verdictsOf(policy, records);
    const together = await verdictsOf(only(policy, { models }), records);
    for (const [i, record] of records.entries()) {
      const hasApprover = [...ofModels, ...ofOthers].some((verdicts) => verdicts[i] === 'approve');
      if (!hasApprover) holds(whole[i] !== 'approve', record, labels === 'shared' && 'a shared model');
      const [agreed, other] = new Set(ofModels.map((verdicts) => verdicts[i]));
      if (models.length > 1 && other === undefined) holds(together[i] === agreed, { record, agreed });
    }
  },
);

law('with worst, the vote is never milder than that of one model alone', [], async ({ policy, records }, holds) => {
  const worst = await verdictsOf({ ...policy, combine: 'worst' }, records);
  const asksPerson = policy.rules.some(({ verdict }) => verdict === 'review');
  for (const model of judgesOf(policy).filter(({ isGrouped, type }) => !isGrouped && type !== 'untrained')) {
    const alone = await verdictsOf(only(policy, { models: [model], combine: undefined }), records);
    for (const [i, record] of records.entries()) {
      if (record[model.each]?.length === 0) continue;
      const least = policy.labels && model.promisesMuch ? SEVERITY.abstain : SEVERITY[alone[i]];
      if (least > 0) holds(SEVERITY[worst[i]] >= (asksPerson ? SEVERITY.abstain : least), { model, record });
    }
  }
});

law(
  'law 5: no record is approved that one model would reject',
  ['combine: mean'],
  async ({ policy, records }, holds) => {
    const models = judgesOf(policy).filter(({ promisesMuch }) => !policy.labels || !promisesMuch);
    const whole = await verdictsOf(policy, records);
    for (const model of models) {
      const alone = await verdictsOf(only(policy, { models: [model], code: policy.code, combine: 'mean' }), records);
      for (const [i, record] of records.entries())
        if (alone[i] === 'reject' && record[model.each]?.length !== 0)
          holds(whole[i] !== 'approve', { model, record }, policy.combine === 'mean' && 'combine: mean');
    }
  },
);

law('law 5: a shared model approves no record that the own models stop', [], async ({ policy, records }, holds) => {
  const models = judgesOf(policy).filter(({ type }) => type !== 'llm' && type !== 'untrained');
  const own = await Validator.of({ ...policy, models, labels: 'own' });
  const joint = await verdictsOf({ ...policy, models, labels: 'shared' }, records);
  for (const [i, vote] of (await own.vote(records)).entries())
    if (vote.verdict !== 'approve' && vote.record && (await own.reasonsOf(vote)).p !== null)
      holds(joint[i] !== 'approve', vote.record);
});

law(
  'law 6: other records, order and packaging do not count',
  ['an ensemble with worst'],
  async ({ policy, records }, holds) => {
    const validator = await Validator.of(policy);
    const usual = await validator.verdicts(records);
    const alone = [];
    for (const record of records.slice(0, 8))
      alone.push((await validator.verdicts([{ kind: 'loan', x: 1 }, record]))[1]);
    holdEqual(holds, records.slice(0, 8), usual, alone, 'beside another kind');

    const turned = records.map((record) =>
      Object.fromEntries(Object.entries({ ...record, items: record.items.toReversed() }).reverse()),
    );
    const rules = [...policy.rules.filter(({ when }) => when).reverse(), ...policy.rules.filter(({ when }) => !when)];
    const parts = {
      rules,
      models: policy.models.toReversed(),
      code: policy.code.toReversed(),
      isPlugged: !policy.isPlugged,
    };
    const reversed = await verdictsOf({ ...policy, ...parts }, turned.reverse());
    holdEqual(holds, records, usual, reversed.reverse(), 'order and plugins');

    const packed = (isGrouped) =>
      verdictsOf({ ...policy, models: judgesOf(policy).map((model) => ({ ...model, isGrouped })) }, records);
    holdEqual(
      holds,
      records,
      await packed(false),
      await packed(true),
      'ensemble',
      policy.combine === 'worst' && 'an ensemble with worst',
    );
  },
);

law(
  'law 7: a part judges exactly its kinds, and changes nothing that another reads',
  [],
  async ({ policy, records }, holds) => {
    const models = judgesOf(policy).map((model) => ({ ...model, edits: false }));
    const code = askedCode(policy).map((each) => ({ ...each, edits: false, kinds: 'own' }));
    const ofLoans = { type: 'simple', field: 'x', kind: 'loan' };
    const actual = await verdictsOf({ ...policy, models: [...policy.models, ofLoans] }, records);
    holdEqual(holds, records, await verdictsOf({ ...policy, models, code }, records), actual);
  },
);

law(
  'law 9: the vote, its reasons and the library agree, with the kernel and without',
  [],
  async ({ policy, records }, holds) => {
    const validator = await Validator.of(policy);
    const { agent } = validator;
    const votes = await validator.vote(records);
    const parsed = await (await Validator.of(policy, 'twin')).verdicts(records);
    holdEqual(
      holds,
      records,
      votes.map(({ verdict }) => verdict),
      parsed,
      'without the kernel',
    );
    for (const vote of votes.slice(0, 4)) {
      const { record, verdict } = vote;
      const item = validator.itemOf(vote);
      holds(((await agent.validateProposal(item))?.verdict ?? 'abstain') === verdict, { validated: record });
      const fresh = await agent.explainItem({ ...explainedOf(record, []), item });
      const stored = await validator.reasonsOf(vote);
      for (const reasons of [fresh, stored]) {
        holds(reasons.verdict === verdict, { record, reasons });
        const isByModels = verdict !== 'abstain' && reasons.modules.length === 0 && !reasons.forests;
        if (isByModels) holds(VERDICT_NAMES[verdictBy(reasons.p, reasons.thresholds)] === verdict, { record, reasons });
      }
    }
  },
);
