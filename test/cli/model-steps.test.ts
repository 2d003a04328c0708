import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { modelSteps } from '../../src/cli/operator/model-steps.ts';
import { Agent, createGenesis, SimpleModel, TreeModel, validatorEntry } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const ALICE = join(import.meta.dirname, '../../examples/tutorial/alice.txt');
const reads = (field) => SimpleModel.of({ kind: 'card', input: [field], weights: [1], bias: 0 }, field);

function stepsOf(models, { combine = {}, genesis = undefined } = {}) {
  const agent = new Agent();
  agent.configure({ combine });
  for (const model of models) agent.addModel(model);
  return modelSteps({ home: temporaryDirectory(), genesis, agent });
}

test('several models of a kind get a step, unless combine names their kind', () => {
  expect(stepsOf([reads('x')])).toEqual([]);
  expect(stepsOf([reads('x'), reads('y')])).toEqual([expect.stringContaining('combine: {"card": mean}')]);
  expect(stepsOf([reads('x'), reads('y')], { combine: { '*': 'worst' } })).toEqual([]);
});

test('trees get a step only if they have no sample', async () => {
  const bare = join(temporaryDirectory(), 'bare.txt');
  copyFileSync(ALICE, bare);
  expect(stepsOf([await TreeModel.open(ALICE)])).toEqual([]);
  expect(stepsOf([await TreeModel.open(bare)])).toEqual([expect.stringContaining('gap')]);
});

test('an own model beside a shared one gets a step', () => {
  const validators = [validatorEntry(new Uint8Array(32).fill(1), { name: 'alice' })];
  const sharedModels = [SimpleModel.untrained({ kind: 'card', input: ['x'] })];
  const genesis = createGenesis({ consensus: 3, chainName: 'cards', validators, sharedModels });
  expect(stepsOf([reads('x')], { genesis })).toEqual([expect.stringContaining('only what x approves')]);
});
