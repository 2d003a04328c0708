import { expect, test } from 'vitest';
import { policyNode } from '../records/policy-node.ts';

const recordWith = (key) => ({ kind: 'card', key, data: { amount: 5 } });

test.each(['', null])(
  'HTTP refuses a record with the key %j as the library does, and takes the others',
  async (key) => {
    const { node, call } = await policyNode({ rules: { card: [{ otherwise: 'approve' }] } });
    const refusal = { code: 'RECORD_KEY' };
    await expect(node.propose(recordWith(key))).rejects.toMatchObject(refusal);
    await expect(call('Propose', { record: recordWith(key) })).rejects.toMatchObject(refusal);
    // A record without data makes the protobuf library read the whole call.
    for (const odd of [[], [{ kind: 'card' }]]) {
      const records = [recordWith(key), recordWith(undefined), recordWith('K-1'), ...odd];
      const { results } = await call('ProposeMany', { records, wait: '20s' });
      expect(results[0]).toMatchObject(refusal);
      expect(results.slice(1, 3).map(({ proposal }) => proposal.act)).toEqual(['YES', 'YES']);
    }
  },
);
