import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { weightsOf } from '../../../src/app/learning/model-spec.ts';
import { Agent } from '../../../src/index.ts';
import { modelFile } from '../../../src/member/learning/learned-model.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

test('an agent loads a model that members have learned together, as it loads other models', async () => {
  const spec = {
    name: 'amounts',
    kind: 'loan',
    features: { type: 'bins', fields: [{ name: 'amount', edges: [0, 100] }] },
    intervalMs: 100,
    ratePerMille: 250,
    rejectPercent: 50,
  } as const;
  const file = join(temporaryDirectory(), 'learned.json');
  writeFileSync(file, modelFile(spec, new Float32Array(weightsOf(spec)).fill(8, 0, 1)));
  const agent = new Agent();
  expect(await agent.loadModel(file)).toMatchObject({ name: file, kind: 'loan' });
  expect(await agent.validateProposal({ kind: 'loan', data: { amount: 100 } })).toMatchObject({ verdict: 'reject' });
  expect(await agent.validateProposal({ kind: 'loan', data: { amount: 0 } })).toMatchObject({ verdict: 'approve' });
  await agent.close();
});
