import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { policySteps } from '../../src/cli/operator/policy-steps.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { Agent, SimpleModel, TreeModel } from '../../src/index.ts';
import { withPeriods } from '../../src/member/policies/periods.ts';
import { folderWith } from './plugins/files.ts';

const APPROVE = { verdict: 'approve', weight: 1 };

function stepsFor(card, change = () => undefined, settings = { models: ['a.json'] }) {
  const agent = new Agent();
  agent.addModel(SimpleModel.of({ kind: 'order', input: ['risk'], weights: [1], bias: 0, ...card }));
  change(agent);
  return policySteps({ agent, settings, home: folderWith({ 'config.yaml': 'models: [a.json]' }) });
}

test('a home with one plain model needs no step', () => {
  expect(stepsFor({})).toEqual([]);
});

test.for([
  ['now add to', {}, undefined, { models: ['a.json', 'b.json'] }],
  [
    'now tightens',
    { thresholds: { approveBelow: 0.3, rejectAbove: 0.6 } },
    (agent) => agent.configure({ confidenceThreshold: 0.9 }),
  ],
  ['has drifted', { metrics: { brier: 0.01 } }],
  ['lacks the fields', { kind: '*' }, (agent) => agent.addModule('all', APPROVE, ['order'])],
  ['without kinds', {}, (agent) => [agent.addModule('all', APPROVE), agent.addCheck('any', () => true, ['order'])]],
])('the doctor names only the step "%s" for its set-up', ([words, ...setUp]) => {
  expect(stepsFor(...setUp)).toEqual([expect.stringContaining(words)]);
});

test('the doctor says that LightGBM now approves new categories', async () => {
  const trees = await TreeModel.open(join(import.meta.dirname, '../agent/fixtures/trees/000-lightgbm-plain/model.txt'));
  expect(stepsFor({}, (agent) => agent.addModel(trees))).toEqual([expect.stringContaining('new category')]);
});

test('the doctor names the parts of the last start that its settings lack', () => {
  const home = folderWith({});
  const { policies } = homePaths(home);
  const last = new Agent();
  last.addCheck('limit', () => true, ['order']);
  last.addModule('no-model', { verdict: 'abstain', weight: 0 }, []);
  mkdirSync(policies, { recursive: true });
  withPeriods(policies, (periods) => periods.begin(last.policy, 1));
  const stepsOf = (agent) => policySteps({ agent, settings: {}, home });
  expect(stepsOf(new Agent())).toEqual([expect.stringContaining('lacks: the check or module limit. ')]);
  expect(stepsOf(last)).toEqual([]);
});
