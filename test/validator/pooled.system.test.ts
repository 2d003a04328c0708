import { afterAll, expect, test } from 'vitest';
import { connect } from '../../src/connect.ts';
import { startTestNetwork, type TestNetwork } from '../../src/testing.ts';

let network: TestNetwork | undefined;
afterAll(() => network?.stop());

test('one member in doubt and one that always rejects stop a good record of a quorum kind, not one of a pooled kind', async () => {
  const opinions = ['approve', 'approve', 'abstain', 'reject'] as const;
  const judge = (_: unknown, validator: number) => opinions[validator]!;
  network = await startTestNetwork({ consensus: 3, api: true, judge, decide: { loan: 'pooled', order: 'quorum' } });
  const data = { amount: 50 };
  expect(await network.propose({ kind: 'order', data })).toMatchObject({ decision: 'EXPIRED', reason: 'SPLIT' });
  // Three votes decide whatever the fourth is. So a loan counts the rejection only if that does not come last.
  let verdicts = [];
  for (let n = 1; verdicts.length < 4; n++) {
    const loan = await network.propose({ kind: 'loan', key: `loan ${n}`, data });
    expect(loan).toMatchObject({ accepted: true, decision: 'APPROVED', reason: 'POOLED' });
    verdicts = (await network.get(loan.id, { votes: true })).votes.map(({ verdict }) => verdict);
  }
  expect(verdicts).toEqual(['APPROVE', 'APPROVE', 'ABSTAIN', 'REJECT']);
  // The id of a record depends on how it is decided. A client knows that from the genesis document, or asks a node.
  for (const options of [{ genesis: network.genesis }, {}]) {
    const client = await connect(network.urls, options);
    expect(await client.propose({ kind: 'loan', data })).toMatchObject({ accepted: true, reason: 'POOLED' });
    await expect(client.propose({ kind: 'loan', key: 'loan 1', data: {} })).rejects.toMatchObject({
      code: 'KEY_TAKEN',
    });
  }
});
