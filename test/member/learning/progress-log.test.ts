import { expect, test } from 'vitest';
import { kernelsFor } from '../../../src/app/learning/evidence.ts';
import { ADOPTION_KIND, learningProposal } from '../../../src/app/learning/learning-format.ts';
import { SharedModel } from '../../../src/app/learning/shared-model.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { ProgressLog } from '../../../src/member/learning/progress-log.ts';
import { DecisionList } from '../../../src/protocol/blocks/decisions.ts';
import { SIGNATURE_BYTES } from '../../../src/protocol/constants.ts';
import { ORIGINS } from '../../../src/validator/devnet.ts';

test('the log says when a model advances, and once when its candidate is refused or adopted', () => {
  const model = new SharedModel(loadKernels(), ORIGINS);
  const lines = [];
  const log = new ProgressLog(
    ({ data }) => lines.push(`${data.change} ${data.round}`),
    () => [model],
  );
  log.skip();
  const code = kernelsFor(loadKernels(), ORIGINS, 1).aggregator.encode(new Float32Array(2049));
  for (let round = 1; round <= 100; round++) {
    model.takeGradient(0, model.head.hash, code);
    model.endRound(1000 * round, 0);
    log.executed(DecisionList.of([]));
  }
  expect(lines.splice(0)).toEqual([1, 10, 20, 30, 40, 50, 60, 70, 80, 90, 100].map((round) => `advanced ${round}`));
  const rejected = (number, state) => {
    const id = new Uint8Array(32).fill(number);
    const proposal = learningProposal({ kind: ADOPTION_KIND, model: 0, state }, 0, 0);
    log.proposed({ id, proposal: { ...proposal, signature: new Uint8Array(SIGNATURE_BYTES) } });
    log.executed(DecisionList.of([{ id, decision: 'REJECTED', reason: 'NONE', confidence: 0 }]));
    return lines.splice(0);
  };
  expect(rejected(1, new Uint8Array(32))).toEqual([]);
  expect(rejected(2, model.candidate.hash)).toEqual(['refused 100']);
  expect(rejected(3, model.candidate.hash)).toEqual([]);
  model.adopt(model.candidate.hash);
  log.executed(DecisionList.of([]));
  expect(lines).toEqual(['adopted 100']);
});
