import { join } from 'node:path';
import { expect, test } from 'vitest';
import { TreeModel } from '../../src/agent/tree-model.ts';

test('withFacts of release 0.5.0 gives the same trees with other entries in their card', async () => {
  const model = await TreeModel.open(join(import.meta.dirname, '../../examples/tutorial/alice.txt'));
  const thresholds = { approveBelow: 0.011, rejectAbove: 0.77 };
  expect(await model.withFacts({ thresholds })).toMatchObject({ thresholds, sha256: model.sha256, trees: model.trees });
  expect(model.thresholds).not.toEqual(thresholds);
});
