import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { NodeLearning } from '../../../src/member/learning/node-learning.ts';

test('a vote gets the labels of a member only after its table has been read', async () => {
  const store = { getMeta: () => undefined };
  const learning = new NodeLearning({ store, options: { hasTable: true } });
  const events = [];
  learning.learner.labelsOf = () => events.push('labels');
  const asked = learning.labelsOf({});
  await nextTurn();
  await learning.whileReading(nextTurn().then(() => events.push('table')));
  await asked;
  expect(events).toEqual(['table', 'labels']);
});
