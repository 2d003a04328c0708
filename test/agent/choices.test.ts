import { expect, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';

const LOW = { approveBelow: 0.01, rejectAbove: 0.03 };
const HIGH = { approveBelow: 0.2, rejectAbove: 0.5 };

function sharedAgent() {
  const agent = new Agent();
  const first = agent.forPlugin('first');
  first.configure({ thresholds: { order: LOW }, confidenceThreshold: 0.9 });
  agent.forPlugin('second').configure({ thresholds: { loan: LOW } });
  agent.configure({ thresholds: { card: LOW } });
  return { agent, first };
}

test('a plugin changes the thresholds of only the kinds that it names', () => {
  const { agent, first } = sharedAgent();
  first.configure({ thresholds: { lease: HIGH } });
  expect(agent.config.thresholds).toEqual({ order: LOW, loan: LOW, card: LOW, lease: HIGH });
  expect(first.config).toBe(agent.config);
});

test("empty thresholds drop a plugin's own, and keep those of the operator and of other plugins", () => {
  const { agent, first } = sharedAgent();
  first.configure({ thresholds: { card: HIGH } });
  expect(agent.config.thresholds.card).toEqual(HIGH);
  first.configure({ thresholds: {} });
  expect(agent.config.thresholds).toEqual({ loan: LOW, card: LOW });
});

test("a reload replaces the operator's choices, and a plugin's count again when the operator's are gone", async () => {
  const { agent, first } = sharedAgent();
  await agent.changeModels({ add: [], config: { thresholds: { order: HIGH }, confidenceThreshold: 0.8 } });
  first.configure({ thresholds: { lease: LOW } });
  expect(agent.config.thresholds).toEqual({ order: HIGH, loan: LOW, lease: LOW });
  expect(agent.config.confidenceThreshold).toBe(0.8);
  await agent.changeModels({ add: [], config: {} });
  expect(agent.config).toMatchObject({ thresholds: { order: LOW }, confidenceThreshold: 0.9 });
});

test("a program's thresholds replace its earlier ones for all kinds", () => {
  const agent = new Agent();
  agent.configure({ thresholds: { order: LOW } });
  agent.configure({ thresholds: { loan: LOW } });
  expect(agent.config.thresholds).toEqual({ loan: LOW });
});
