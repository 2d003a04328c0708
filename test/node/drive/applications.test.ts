import { expect, test } from 'vitest';
import { ADOPTION_KIND, GRADIENT_KIND, learningProposal } from '../../../src/app/learning/learning-format.ts';
import { ADOPTION_ROUNDS } from '../../../src/app/learning/shared-model.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { createApplication } from '../../../src/node/drive/applications.ts';
import { DecisionList } from '../../../src/protocol/blocks/decisions.ts';
import { encodeProposal, identifyProposal } from '../../../src/protocol/blocks/proposal.ts';
import { SIGNATURE_BYTES } from '../../../src/protocol/constants.ts';
import type { DecisionName, IdentifiedProposal, ReasonName } from '../../../src/protocol/types.ts';
import { devnetGenesis } from '../../../src/validator/devnet.ts';
import { listOf } from '../../support/proposal-lists.ts';

const kernels = loadKernels();
const genesis = devnetGenesis(1);
const EXPIRY_MS = 1_000_000;

test('a learned state comes into force without a majority only if a quorum has voted', () => {
  const application = createApplication(genesis, kernels);
  const model = application.sharedModels()[0]!;
  const parameters = model.head.state.weights.length;
  const aggregator = kernels.createAggregator({ parameters, maxGradients: 1 });
  const code = aggregator.encode(new Float32Array(parameters).fill(0.01));
  let index = 1;
  const execute = (proposal: IdentifiedProposal, decision: DecisionName, reason: ReasonName) => {
    const timestampMs = index * 1000;
    index += 1;
    const decisions = DecisionList.of([{ id: proposal.id, decision, reason, confidence: 0 }]);
    const members = [{ name: 'one', stake: 1 as never }];
    application.execute({ index: index as never, timestampMs, decisions, proposals: listOf([proposal]), members });
  };
  for (let round = 0; round < ADOPTION_ROUNDS; round++) {
    const body = { kind: GRADIENT_KIND, model: 0, state: model.head.hash, code } as const;
    const proposal = { ...learningProposal(body, 0, EXPIRY_MS), signature: new Uint8Array(SIGNATURE_BYTES) };
    execute(identifyProposal(kernels, encodeProposal(proposal)), 'APPROVED', 'QUORUM');
  }
  const learned = model.candidate!.hash;
  const adoption = { kind: ADOPTION_KIND, model: 0, state: learned } as const;
  const proposal = { ...learningProposal(adoption, 0, EXPIRY_MS), signature: new Uint8Array(SIGNATURE_BYTES) };
  const identified = identifyProposal(kernels, encodeProposal(proposal));
  // A liar can put the adoption into a block that others cannot judge in time. Then nobody votes against it.
  execute(identified, 'EXPIRED', 'TIMEOUT');
  execute(identified, 'EXPIRED', 'EPOCH');
  execute(identified, 'REJECTED', 'QUORUM');
  expect(model.inForce.hash).not.toEqual(learned);
  execute(identified, 'EXPIRED', 'SPLIT');
  expect(model.inForce.hash).toEqual(learned);
});
