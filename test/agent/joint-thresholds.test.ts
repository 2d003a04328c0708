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
