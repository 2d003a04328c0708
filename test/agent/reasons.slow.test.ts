import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { tryModels } from '../../src/agent/trial.ts';
import { Agent, EnsembleModel, SimpleModel } from '../../src/index.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { CARD, namedColumns, sklearnLogistic, write } from './fixtures.ts';

const TREES = join(import.meta.dirname, 'fixtures/trees/000-lightgbm-plain');
const loan = (data) => ({ kind: 'loan', data });
const linear = (input, weights, more = {}) => SimpleModel.of({ kind: 'loan', input, weights, bias: 0, ...more });

function agentOf(...models) {
  const agent = new Agent();
  for (const model of models) agent.addModel(model);
  onTestFinished(() => agent.close());
  return agent;
}

describe('the fields of an explanation', () => {
  test.each([{}, { income: null }, { income: '' }])('an absent field is a reason: %j', async (data) => {
    const agent = agentOf(linear(['present(income)', 'risk'], [-6, 1], { bias: 2 }));
    const { fields } = await agent.explain(loan({ risk: 0.3, ...data }), [loan({ risk: 0.1, income: 2000 })]);
    expect(fields).toEqual([
      { field: 'income', value: 'null', absent: true, effect: 6 },
      { field: 'risk', value: '0.3', effect: 0.2 },
    ]);
  });

  test('an absent field gets only the wording that the card has for its absence', async () => {
    const codeOf = async (income) => {
      const agent = agentOf(linear(['default(income, 0)'], [-1], { reasons: { income }, reference: { income: 5 } }));
      const both = await Promise.all([{}, { income: 1 }].map((data) => agent.explain(loan(data))));
      return both.map(({ fields }) => fields[0].code);
    };
    expect(await codeOf({ code: 'LOW' })).toEqual([undefined, 'LOW']);
    expect(await codeOf({ code: 'LOW', absent: { code: 'NONE' } })).toEqual(['NONE', 'LOW']);
  });

  test('a calibration that falls reverses the contributions of trees', async () => {
    const effectBy = async (a) => {
      const agent = agentOf();
      await agent.loadModel(join(TREES, 'model.txt'), {
        card: { facts: {}, calibration: { method: 'platt', a, b: 0 } },
      });
      return (await agent.explain(loan({ 'Loan Amount': 500 }))).fields[0].effect;
    };
    expect(await effectBy(-1)).toBe(-(await effectBy(1)));
  });

  test.each([{ threshold: {} }, { rejectAbove: 0.1 }, { Reasons: {} }, { reasons: { dayz: { code: 'R1' } } }])(
    'trees with the card %j are refused',
    async (facts) => {
      await expect(agentOf().loadModel(join(TREES, 'model.txt'), { card: { facts } })).rejects.toMatchObject({
        code: 'MODEL_CARD',
      });
    },
  );

  test('a model abstains on a record that has an optional field with other capitals', async () => {
    const agent = agentOf(linear(['default(amount, 0)', 'x'], [1, -1]));
    const verdictOn = async (data) => (await agent.validateProposal(loan({ x: 9, ...data }))).verdict;
    const records = [{}, { Amount: 48_000 }, { 'amount ': 48_000 }, { Amount: 48_000, amount: 1 }, { Amount: null }];
    expect(await Promise.all(records.map(verdictOn))).toEqual(['approve', 'abstain', 'abstain', 'abstain', 'approve']);
  });

  test('a category of trees is found without its outer blanks', async () => {
    const file = join(temporaryDirectory(), 'model.txt');
    writeFileSync(file, readFileSync(join(TREES, 'model.txt'), 'utf8').replace(/"(C\d+)"/g, '" $1  "'));
    const model = await agentOf().loadModel(file);
    const { rows } = JSON.parse(readFileSync(join(TREES, 'python.json'), 'utf8'));
    const scores = await model.score(
      rows.map(({ data }) => recordData(loan(data))),
      60_000,
    );
    expect([...scores]).toEqual(rows.map(({ p }) => expect.closeTo(p, 6)));
  });

  test('a field inside of an absent object is a reason', async () => {
    const agent = agentOf(linear(['default(applicant.risk, 5)'], [1]));
    const { fields } = await agent.explain(loan({}), [loan({ applicant: { risk: 1 } })]);
    expect(fields).toMatchObject([{ field: 'applicant.risk', absent: true, effect: 4 }]);
  });

  test('a field that an exporter has renamed is named as in the record', async () => {
    const agent = agentOf();
    await agent.loadModel(write(namedColumns(['Order_Amount', 'age'])));
    const { fields } = await agent.explain(loan({ 'Order Amount': 3, age: 1 }), [loan({ 'Order Amount': 1, age: 2 })]);
    expect(fields.map(({ field }) => field).sort()).toEqual(['Order Amount', 'age']);
  });

  test('trees give the contributions of their library, with the wording of the card, and need no approved record', async () => {
    const file = join(temporaryDirectory(), 'model.txt');
    copyFileSync(join(TREES, 'model.txt'), file);
    const wording = { code: 'R7', text: 'The loan is too large.' };
    writeFileSync(`${file}.json`, JSON.stringify({ reasons: { Loan_Amount: wording } }));
    const agent = agentOf();
    const { input } = await agent.loadModel(file);
    const { rows } = JSON.parse(readFileSync(join(TREES, 'python.json'), 'utf8'));
    for (const { data, contributions: expected } of rows) {
      const { contributions, notes } = await agent.explain(loan(data));
      const isWhole = input.every((column) => column.replace('_', ' ') in data);
      expect(notes.filter((note) => isWhole || !/needs the verdict|trained on records without/.test(note))).toEqual([]);
      for (const [i, column] of input.entries()) {
        const name = column.replace('_', ' ');
        const { effect = 0, absent, code } = contributions.find(({ field }) => [name, column].includes(field)) ?? {};
        expect(Math.abs(effect - expected[i])).toBeLessThan(1e-3);
        if (effect !== 0) expect(absent === true).toBe(!(name in data));
        expect(code).toBe(i === 0 && effect > 0 && !absent ? 'R7' : undefined);
      }
    }
  });

  test('the reference is the median of approved records, and further approvals do not move it', async () => {
    const agent = agentOf(linear(['x'], [1]));
    for (const x of [-2, -3, -30]) await agent.validateProposal(loan({ x }));
    const first = await agent.explain(loan({ x: 4 }));
    expect(first).toMatchObject({ fields: [{ effect: 7 }], notes: [expect.stringContaining('3 approved records')] });
    for (let i = 0; i < 20; i++) await agent.validateProposal(loan({ x: -9 }));
    expect(await agent.explain(loan({ x: 4 }))).toEqual(first);
  });

  test('the reference of a card comes before approved records', async () => {
    const agent = agentOf(linear(['x', 'y'], [1, 1], { reference: { x: 1, y: 0 } }));
    await agent.validateProposal(loan({ x: -9, y: 0 }));
    expect(await agent.explain(loan({ x: 4, y: 0 }))).toMatchObject({ fields: [{ field: 'x', effect: 3 }], notes: [] });
  });

  test('several models give the mean of their contributions', async () => {
    const agent = agentOf(linear(['x'], [1]), linear(['x', 'y'], [3, 1]));
    const { fields } = await agent.explain(loan({ x: 1, y: 1 }), [loan({ x: 0, y: 0 })]);
    expect(fields).toMatchObject([{ effect: 2 }, { effect: 0.5 }]);
  });

  test('the causes of a rejection are listed although many stronger fields speak for approval', async () => {
    const names = Array.from({ length: 20 }, (_, i) => `f${i}`);
    const all = (value) => loan(Object.fromEntries(names.map((name) => [name, value])));
    const weights = names.map((_, i) => (i === 0 ? 0.1 : -0.2));
    const { contributions } = await agentOf(linear(names, weights, { bias: 6 })).explain(all(1), [all(0)]);
    expect(contributions).toHaveLength(9);
    expect(contributions.at(-1)).toMatchObject({ field: 'f0', effect: 0.1 });
  });

  test.each([{ code: '' }, { text: 'x'.repeat(201) }, { code: 'R1', sentence: 'Too low.' }, { code: {} }])(
    'a card with the wording %j is refused',
    (wording) => {
      expect(() => linear(['x'], [1], { reasons: { x: wording } })).toThrow(
        expect.objectContaining({ code: 'MODEL_CARD' }),
      );
    },
  );
});

describe('the id of a policy', () => {
  const idOf = async ({ card = CARD, config = {}, module = undefined, name = 'model.onnx' } = {}) => {
    const agent = agentOf();
    await agent.loadModel(write(sklearnLogistic({ zipMap: false }), card, name));
    agent.configure(config);
    if (module) agent.addModule(...module);
    expect(agent.modelId()).toHaveLength(32);
    return agent.policy.id;
  };

  test('it changes with a card, thresholds and modules, and not with a path or a time limit', async () => {
    const others = await Promise.all([
      idOf(),
      idOf({ card: { ...CARD, output: { rejectClasses: [0] } } }),
      idOf({ config: { thresholds: { '*': { approveBelow: 0.1, rejectAbove: 0.2 } } } }),
      idOf({ config: { confidenceThreshold: 0.8 } }),
      idOf({ module: ['limit', { verdict: 'reject', weight: 1 }] }),
      idOf({ module: ['limit', () => ({ verdict: 'reject', weight: 1 })] }),
      idOf({ module: ['limit', () => ({ verdict: 'reject', weight: 2 })] }),
      idOf({ module: ['limit', () => ({ verdict: 'reject', weight: 2 }), ['loan']] }),
    ]);
    expect(new Set(others).size).toBe(others.length);
    const card = { input: CARD.input, kind: CARD.kind };
    expect(await idOf({ card, name: 'other.onnx', config: { timeoutPhase: 99 } })).toBe(others[0]);
  });

  test('it does not depend on the order of the models, and is zero for an agent that does not judge', () => {
    const [a, b] = [linear(['x'], [1]), linear(['x'], [2])];
    expect(agentOf(a, b).policy.id).toBe(agentOf(b, a).policy.id);
    expect(agentOf(new EnsembleModel([a, b])).policy.models).toHaveLength(2);
    expect(agentOf().modelId()).toEqual(new Uint8Array(32));
  });
});

describe('a trial of new models on recent records', () => {
  const recent = [loan({ amount: 1 }), loan({ amount: 2 })].map(recordData);
  const old = [linear(['amount'], [1])];

  test('a model that reads none of them is refused, unless the old one read none either', () => {
    const misspelt = linear(['amuont'], [1]);
    expect(() => tryModels([misspelt], old, recent)).toThrow(expect.objectContaining({ code: 'MODEL_UNREADABLE' }));
    expect(tryModels([misspelt], [], recent)).toEqual([expect.stringContaining('needs amuont')]);
    expect(tryModels([linear(['amuont'], [1], { kind: 'lease' })], old, recent)).toEqual([]);
  });

  test('a model that has lost its card is refused', async () => {
    const file = join(TREES, 'model.txt');
    const [had, has] = await Promise.all(
      [{ card: { facts: {} } }, {}].map((options) => agentOf().loadModel(file, options)),
    );
    expect(() => tryModels([has], [had], [])).toThrow(expect.objectContaining({ code: 'MODEL_CARD_GONE' }));
    expect(tryModels([had], [has], [])).toEqual([]);
  });

  test('an optional field that none of them has gives a warning', () => {
    expect(tryModels([linear(['default(amuont, 0)', 'amount'], [1, 1])], old, recent)).toEqual([
      expect.stringContaining('reads amuont, and'),
    ]);
    expect(tryModels([linear(['amount'], [2])], old, recent)).toEqual([]);
  });
});
