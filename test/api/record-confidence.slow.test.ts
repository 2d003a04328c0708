import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/connect.ts';
import { Agent, SimpleModel, startNode } from '../../src/index.ts';
import { recordConfidenceOf } from '../../src/node/archive/votes.ts';

const sigmoid = (x) => 1 / (1 + Math.exp(-x));

test('records that are sent together each get their own confidence, which no proof covers', async () => {
  const agent = new Agent();
  agent.addModel(SimpleModel.of({ kind: 'loan', input: ['risk'], weights: [1], bias: 0 }));
  const node = await startNode({ agent, api: 0 });
  onTestFinished(() => node.stop());
  const client = await connect(node.api, { genesis: node.genesis });
  const propose = (risk) => client.propose({ kind: 'loan', data: { risk } });
  const risks = [-1.25, -4, 2, 5, -2.5, 1];
  const outcomes = await Promise.all(risks.map(propose));
  for (const [i, { id, recordConfidence, unchecked }] of outcomes.entries()) {
    expect(recordConfidence).toBeCloseTo(sigmoid(Math.abs(risks[i])), 2);
    expect(unchecked).toContain('recordConfidence');
    expect(await client.get(id)).toMatchObject({ recordConfidence, verified: true });
  }
  expect(await propose(0)).not.toHaveProperty('recordConfidence');
});

const APPROVE = 2 ** 14 + 9000;
const REJECT = 2 * 2 ** 14 + 9000;
const noted = (logit) => 129 + 16 * logit;

test.for([
  ['the median of the approvals', 'APPROVED', 'QUORUM', [-7, -1, -2, 7].map(noted), 0.881],
  ['that of the rejections', 'REJECTED', 'QUORUM', [-7, -1, -2, 1].map(noted), 0.731],
  ['that of the block for votes without single scores', 'APPROVED', 'QUORUM', [0, 0, 0, 0], 0.9],
  ['the certified one under pooled score', 'APPROVED', 'POOLED', [0, 0, 0, 0], 0.8],
  ['unknown if the score of a vote is lost', 'APPROVED', 'QUORUM', [-1, noted(-2), noted(-2), 0], undefined],
])("a record's confidence is %s", ([, decision, reason, logits, expected]) => {
  const votes = { validators: 4, ballots: [APPROVE, APPROVE, APPROVE, REJECT], logits };
  expect(recordConfidenceOf({ decision, reason, confidence: 8000 }, votes)).toBe(expected);
});
