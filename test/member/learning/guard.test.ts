import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EnsembleModel } from '../../../src/agent/pooling/ensemble-model.ts';
import { SimpleModel } from '../../../src/agent/simple-model.ts';
import { firstWeights } from '../../../src/app/learning/model-spec.ts';
import { unguardedWarning } from '../../../src/member/learning/guard.ts';
import { LearnedModel, modelFile, parseModelFile } from '../../../src/member/learning/learned-model.ts';
import { Agent } from '../../../src/validator/agent.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const untrained = SimpleModel.untrained({ kind: 'card', input: ['amount'] });
const TEXT = SimpleModel.untrained({ kind: 'card', input: 'text-ngrams/1', parameters: { field: 'note' } }).spec;
const fileWith = (weight) => modelFile(untrained.spec, firstWeights(untrained.spec).fill(weight));
const SPEC = parseModelFile(JSON.parse(fileWith(1))).spec;
const simple = (kind = 'card') => SimpleModel.of({ kind, input: ['amount'], weights: [1], bias: -5 });
const MODELS = {
  first: () => opened(fileWith(1)),
  learnedAlone: () => opened(fileWith(2)),
  withFirst: async () => new EnsembleModel([await MODELS.first(), simple()], 'both'),
  untrained: () => untrained,
  own: simple,
  ofOtherKind: () => simple('loan'),
};
const WORST = { card: 'worst' };
const FORESTS = 'Add forests: {card: {}} and review: {card: {}} (';
const OWN = 'Add a model of your own and combine: {card: worst} (';

function opened(content) {
  const file = join(temporaryDirectory(), 'model.json');
  writeFileSync(file, content);
  return LearnedModel.open(file);
}

async function warningOf({ models = [], combine = {}, spec = SPEC, ...facts }) {
  const agent = new Agent();
  for (const name of models) agent.addModel(await MODELS[name]());
  agent.configure({ combine });
  return unguardedWarning(spec, { agent, forestKinds: [], ...facts });
}

test.each([
  ['only the first model', { models: ['first'] }, FORESTS],
  ['only a table', { learn: 'labels.csv' }, FORESTS],
  ['an own model in the mean', { models: ['own'], learn: 'labels.csv' }, FORESTS],
  ['worst, and the first model', { models: ['first'], combine: WORST }, FORESTS],
  ['worst, and an ensemble with the first model', { models: ['withFirst'], combine: WORST }, FORESTS],
  ['worst, and an untrained model', { models: ['untrained'], combine: WORST }, FORESTS],
  ['worst, and a model of another kind', { models: ['ofOtherKind'], combine: WORST, learn: 'labels.csv' }, FORESTS],
  ['forests of another kind', { models: ['first'], forestKinds: ['loan'] }, FORESTS],
  ['privacy', { models: ['first'], privacy: { epsilon: 8 } }, OWN],
  ['the pooled score', { models: ['first'], decide: { card: 'pooled' } }, OWN],
  ['forests beside free text', { spec: TEXT, models: ['untrained'], forestKinds: ['card'] }, OWN],
  ['a shared model for every kind', { spec: { ...SPEC, kind: '*' }, learn: 'labels.csv' }, "combine: {'*': worst}"],
])('a member with %s is told the guard that fits', async (_, given, advice) => {
  expect(await warningOf(given)).toContain(advice);
});

test.each([
  ['forests', { models: ['first'], learn: 'labels.csv', forestKinds: ['card'] }],
  ['worst, and a model that it has learned alone', { models: ['learnedAlone'], combine: WORST, learn: 'labels.csv' }],
  ['worst for every kind, and an own model', { models: ['untrained', 'own'], combine: { '*': 'worst' } }],
  ['no labels for the shared model', { models: ['own'] }],
  ['a table for the forests of another kind', { models: ['own'], learn: 'loans.csv', forestKinds: ['loan'] }],
])('a member with %s gets no warning', async (_, given) => {
  expect(await warningOf(given)).toBeUndefined();
});
