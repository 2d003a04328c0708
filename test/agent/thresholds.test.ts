import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { logitByte, VERDICT, verdictOf } from '../../src/agent/opinion.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import {
  parseThresholdsByKind,
  SCALED_THRESHOLD,
  scaledToVote,
  thresholdsOfFile,
  verdictBy,
} from '../../src/agent/thresholds.ts';
import { chooseThresholds, largerBudgets, outcomesOf } from '../../src/agent/training/alarm-budget.ts';

const probability = fc.oneof(fc.double({ min: 0, max: 1, noNaN: true }), fc.constantFrom(0, 0.01, 0.5, 1));
const pair = fc
  .tuple(probability, probability)
  .map(([a, b]) => ({ approveBelow: Math.min(a, b), rejectAbove: Math.max(a, b) }));
const codeOf = (call) => {
  try {
    return call();
  } catch (error) {
    return error.code;
  }
};

describe('thresholds', () => {
  test('the byte of a pooled vote is beyond the margin exactly when p is beyond the threshold', async () => {
    const holds = (p, thresholds) => {
      const verdict = verdictBy(p, thresholds);
      const steps = logitByte(scaledToVote(p, thresholds)) - 128;
      expect([steps <= -20, steps >= 20]).toEqual([verdict === VERDICT.APPROVE, verdict === VERDICT.REJECT]);
      expect(verdictOf(scaledToVote(p, thresholds), SCALED_THRESHOLD)).toBe(verdict);
    };
    await fc.assert(fc.property(probability, pair, holds), { seed: 1, numRuns: 2000 });
  });

  test('the log-odds of a pooled vote are linear in those of the model', () => {
    // The odds of the thresholds are 1:99 and 1:11. Each factor of 3 is 20 steps.
    const steps = (odds) => logitByte(scaledToVote(1 / (1 + odds), { approveBelow: 0.01, rejectAbove: 1 / 12 })) - 128;
    expect([891, 297, 33, 11 / 3].map(steps)).toEqual([-60, -40, 0, 40]);
    expect(scaledToVote(Number.NaN, { approveBelow: 0.01, rejectAbove: 0.1 })).toBeNaN();
  });

  test.each([
    [null],
    [[]],
    [{ approveBelow: 0.1, rejectAbove: 0.2 }],
    [{ loan: { approveBelow: 0.3, rejectAbove: 0.2 } }],
    [{ loan: { approveBelow: 5, rejectAbove: 20 } }],
    [{ loan: { approveBelow: '0.1', rejectAbove: 0.2 } }],
    [{ loan: { approveBelow: 0.1 } }],
    [{ loan: { approveBelow: 0.1, rejectAbove: 0.2, review: 0.15 } }],
    [{ 'protocol/upgrade': { approveBelow: 1, rejectAbove: 1 } }],
  ])('the setting %j is refused', (value) => {
    expect(codeOf(() => parseThresholdsByKind(value))).toBe('THRESHOLDS_INVALID');
  });

  test('a model file may use the field for other facts, but may not misspell a threshold', () => {
    for (const thresholds of [undefined, null, 0.5, [0.1, 0.2], { f1: 0.4 }])
      expect(thresholdsOfFile({ thresholds })).toBeUndefined();
    const misspelt = { thresholds: { approve_below: 0.1, reject_above: 0.2 } };
    expect(codeOf(() => thresholdsOfFile(misspelt))).toBe('THRESHOLDS_INVALID');
  });
});

describe('a budget of false alarms and reviews', () => {
  const apply = (p, isBad, budget) => {
    const thresholds = chooseThresholds(p, isBad, budget);
    const verdicts = p.map((score) => verdictBy(score, thresholds));
    return { thresholds, ...outcomesOf(verdicts, isBad) };
  };

  test('is used up when all scores differ, by thresholds of few digits', () => {
    const p = Array.from({ length: 110 }, (_, i) => i / 1000);
    const isBad = p.map((_, i) => i >= 100);
    expect(apply(p, isBad, { falseAlarms: 7, reviews: 10 })).toEqual({
      thresholds: { approveBelow: 0.0815, rejectAbove: 0.0925 },
      badRejected: 1,
      badApproved: 0,
      goodRejected: 0.07,
      undecided: 0.1,
    });
  });

  test('is never exceeded, also when many scores are equal', async () => {
    const score = fc.oneof(fc.integer({ min: 0, max: 9 }), fc.integer({ min: 0, max: 999 })).map((n) => n / 1000);
    const rows = fc.array(fc.tuple(score, fc.boolean()), { minLength: 1, maxLength: 200 });
    const percent = fc.integer({ min: 0, max: 99 });
    const holds = (labelled, falseAlarms, reviews) => {
      const [p, isBad] = [0, 1].map((column) => [[0.5, false], ...labelled].map((row) => row[column]));
      const { thresholds, goodRejected, undecided } = apply(p, isBad, { falseAlarms, reviews });
      expect(thresholds.approveBelow).toBeLessThanOrEqual(thresholds.rejectAbove);
      expect(goodRejected).toBeLessThanOrEqual(falseAlarms / 100 + 1e-9);
      expect(undecided).toBeLessThanOrEqual(reviews / 100 + 1e-9);
    };
    await fc.assert(fc.property(rows, percent, percent, holds), { seed: 2, numRuns: 500 });
  });

  test('has larger budgets that are smaller in neither part', () => {
    expect(largerBudgets({ falseAlarms: 15, reviews: 25 })).toEqual([
      { falseAlarms: 15, reviews: 30 },
      { falseAlarms: 20, reviews: 40 },
      { falseAlarms: 30, reviews: 50 },
    ]);
  });
});

describe('an agent with thresholds', () => {
  const RARE = { approveBelow: 0.01, rejectAbove: 0.05 };
  /** Its score is the sigmoid of the field x. */
  const model = (more = {}, bias = 0) => SimpleModel.of({ kind: 'loan', input: ['x'], weights: [1], bias, ...more });
  const loan = (p) => ({ kind: 'loan', data: p === undefined ? {} : { x: Math.log(p / (1 - p)) }, text: '' });
  const verdicts = (agent, ...scores) =>
    Promise.all(scores.map(async (p) => (await agent.validateProposal(loan(p))).verdict));
  const agentOf = (models, config = {}) => {
    const agent = new Agent();
    for (const one of models) agent.addModel(one);
    agent.configure(config);
    return agent;
  };

  test('takes them from its settings, then from the file, and votes as before without any', async () => {
    const other = { approveBelow: 0.5, rejectAbove: 0.5 };
    const strict = ['approve', 'abstain', 'reject'];
    const cases = [
      [agentOf([model()]), ['approve', 'approve', 'approve']],
      [agentOf([model()], { thresholds: { order: RARE } }), ['approve', 'approve', 'approve']],
      [agentOf([model({ thresholds: RARE })]), strict],
      [agentOf([model({ thresholds: other })], { thresholds: { '*': RARE } }), strict],
      [agentOf([model()], { thresholds: { '*': other, loan: RARE } }), strict],
    ];
    for (const [agent, expected] of cases) expect(await verdicts(agent, 0.005, 0.02, 0.1)).toEqual(expected);
  });

  test('abstains on a record that its model cannot judge, wherever one half lies', async () => {
    for (const loan of [RARE, { approveBelow: 0.8, rejectAbove: 0.9 }])
      expect(await verdicts(agentOf([model()], { thresholds: { loan } }), undefined)).toEqual(['abstain']);
  });

  test('claims no more confidence in a rejection than its model has', async () => {
    const { confidence, p } = await agentOf([model({ thresholds: RARE })]).validateProposal(loan(0.1));
    expect(p).toBeCloseTo(0.1);
    expect(confidence).toBeCloseTo(0.1);
  });

  test('keeps the weight of its modules', async () => {
    const lenient = agentOf([model({ thresholds: { approveBelow: 0.95, rejectAbove: 0.99 } })]);
    lenient.addModule('sanctions', { verdict: 'reject', weight: 10 });
    expect(await verdicts(lenient, 0.01)).toEqual(['reject']);
    const strict = agentOf([model({ thresholds: RARE })]);
    strict.addModule('trusted', { verdict: 'approve', weight: 10 });
    expect(await verdicts(strict, 0.9)).toEqual(['approve']);
  });

  test('averages the thresholds of several models like their scores', async () => {
    const shifted = { approveBelow: 1 / (1 + 99 * Math.exp(-2)), rejectAbove: 1 / (1 + 19 * Math.exp(-2)) };
    const agent = agentOf([model({ thresholds: RARE }), model({ thresholds: shifted }, 2)]);
    expect(await verdicts(agent, 0.009, 0.011, 0.049, 0.051)).toEqual(['approve', 'abstain', 'abstain', 'reject']);
  });
});
