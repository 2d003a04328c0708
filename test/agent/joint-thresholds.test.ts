import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { VERDICT } from '../../src/agent/opinion.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const RARE = { approveBelow: 0.0001, rejectAbove: 0.002 };

async function agentOf(...contents) {
  const [agent, folder] = [new Agent(), temporaryDirectory()];
  for (const [i, content] of contents.entries()) {
    writeFileSync(join(folder, `${i}.json`), JSON.stringify(content));
    agent.addModel(await SimpleModel.open(join(folder, `${i}.json`)));
  }
  return agent;
}
const verdictsOf = async (agent, items) => [...(await agent.opine(items, 60_000)).verdicts];

test('two models for rare fraud approve what each approves alone', async () => {
  const [a, b] = [-13, -12].map((bias) => ({ input: ['risk'], weights: [9], bias, thresholds: RARE }));
  const items = [0.1, 0.6, 0.9].map((risk) => ({ kind: 'payment', data: { risk } }));
  expect(await verdictsOf(await agentOf(a, b), items)).toEqual([VERDICT.APPROVE, VERDICT.ABSTAIN, VERDICT.REJECT]);
});

test.each([
  ['one kind', ['payment', 'payment']],
  ['two kinds', ['payment', 'visit']],
])('a model without a score for a record does not move its thresholds: %s', async (_, kinds) => {
  const agent = await agentOf(
    { input: ['risk'], weights: [1], bias: 0, thresholds: RARE },
    { input: ['trust'], weights: [1], bias: 0 },
  );
  agent.configure({ combine: { '*': 'mean' } });
  const items = [{ risk: -6 }, { trust: -2 }].map((data, i) => ({ kind: kinds[i], data }));
  expect(await verdictsOf(agent, items)).toEqual([VERDICT.REJECT, VERDICT.APPROVE]);
});

test('a mean is never harsher than all of its models', async () => {
  const severity = [VERDICT.APPROVE, VERDICT.ABSTAIN, VERDICT.REJECT];
  const odds = Array.from({ length: 41 }, (_, i) => i / 2 - 12);
  const items = odds.flatMap((x) => odds.map((y) => ({ kind: 'payment', data: { x, y } })));
  const severitiesOf = async (models, module) => {
    const agent = await agentOf(...models);
    agent.configure({ combine: { payment: 'mean' } });
    if (module) agent.addModule('fixed', module);
    return (await verdictsOf(agent, items)).map((verdict) => severity.indexOf(verdict));
  };
  const x = { kind: 'payment', input: ['x'], weights: [1], bias: 0, thresholds: RARE };
  for (const thresholds of [undefined, { approveBelow: 0.1, rejectAbove: 0.99 }]) {
    const y = { ...x, input: ['y'], thresholds };
    for (const module of [undefined, { verdict: 'approve', weight: 1 }, { verdict: 'reject', weight: 0.3 }]) {
      const alone = [await severitiesOf([x], module), await severitiesOf([y], module)];
      const together = await severitiesOf([x, y], module);
      expect(items.filter((_, i) => together[i] > Math.max(alone[0][i], alone[1][i]))).toEqual([]);
    }
  }
});

test('with combine: mean, a module does not stand in for the only model', async () => {
  const agent = await agentOf({ kind: 'payment', input: ['risk'], weights: [1], bias: -9 });
  agent.configure({ combine: { payment: 'mean' } });
  agent.addModule('eager', { verdict: 'approve', weight: 10 });
  const items = [{ risk: 0 }, { other: 0 }].map((data) => ({ kind: 'payment', data }));
  expect(await verdictsOf(agent, items)).toEqual([VERDICT.APPROVE, VERDICT.ABSTAIN]);
});
