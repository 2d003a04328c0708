import { expect, test } from 'vitest';
import { Agent } from '../../src/index.ts';
import { PROTOCOL_DATA } from '../../src/records/proposals.ts';

const scoring = (p) => async (records) => records.map(() => p);
const APPROVE = { verdict: 'approve', weight: 1 };
const verdictOf = async (agent, kind = 'order') => (await agent.validateProposal({ kind, data: {} })).verdict;

function withPart(add) {
  const agent = new Agent();
  add(agent);
  return agent;
}

test.each([
  ['AGENT_ARGUMENTS', 'thresholds', () => new Agent({ thresholds: {}, children: 1 })],
  ['AGENT_ARGUMENTS', 'timeoutPhase', () => new Agent({ timeoutPhase: 900 })],
  ['CONFIG_UNKNOWN', 'write children', () => new Agent({ childern: 2 })],
  ['MODULE_INVALID', '"Order"', () => withPart((agent) => agent.addModule('m', APPROVE, ['loan', 'Order']))],
  ['MODULE_INVALID', '"protocol/up"', () => withPart((agent) => agent.addModule('m', APPROVE, ['protocol/up']))],
  ['MODEL_INVALID', '"Order"', () => withPart((agent) => agent.addModel({ name: 'm', kind: 'Order', score() {} }))],
  ['MODEL_INVALID', 'undefined', () => withPart((agent) => agent.addModel({ name: 'm', score() {} }))],
])('the error %s names what would be ignored: %s', (code, word, make) => {
  expect(make).toThrow(expect.objectContaining({ code, message: expect.stringContaining(word) }));
});

test('right kinds and options are taken', () => {
  const agent = new Agent({ children: 2 });
  for (const [i, kinds] of [undefined, [], ['*'], 'order', Object.values(PROTOCOL_DATA)].entries())
    agent.addModule(`m${i}`, APPROVE, kinds);
  agent.addModel({ name: 'm', kind: '*', score: scoring(0.1) });
  expect(agent.stats().doubts).toBeUndefined();
});

test('a text in place of a list names whole kinds', async () => {
  const agent = withPart((each) => each.addModule('refunds', APPROVE, 'order-refund, loan'));
  expect(await verdictOf(agent, 'order')).toBe('abstain');
  for (const kind of ['order-refund', 'loan']) expect(await verdictOf(agent, kind)).toBe('approve');
});

test('a frozen model judges, also with private fields, and can be replaced', async () => {
  class Fraud {
    #p = 0.99;
    name = 'fraud';
    kind = 'order';
    async score(records) {
      return records.map(() => this.#p);
    }
  }
  const model = Object.freeze(new Fraud());
  const agent = withPart((each) => each.addModel(model));
  expect(await verdictOf(agent)).toBe('reject');
  await agent.replaceModel(model, Object.freeze({ name: 'mild', kind: 'order', score: scoring(0.01) }));
  expect(await verdictOf(agent)).toBe('approve');
});

test('a copy of a model with another score makes another policy', async () => {
  const model = { name: 'fraud', kind: 'order', score: scoring(0.05) };
  const agent = withPart((each) => each.addModel(model));
  const before = agent.policy.id;
  await agent.replaceModel(model, { ...model, score: async (records) => records.map(() => 0.99) });
  expect(agent.policy.id).not.toBe(before);
});
