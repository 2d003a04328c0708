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
    const records = [recordWith(key), recordWith(undefined), recordWith('K-1')];
    const { results } = await call('ProposeMany', { records, wait: '20s' });
    expect(results[0]).toMatchObject(refusal);
    expect(results.slice(1).map(({ proposal }) => proposal.act)).toEqual(['YES', 'YES']);
  },
);

test('a record of a wrong form fails alone', async () => {
  const { call } = await policyNode({ rules: { card: [{ otherwise: 'approve' }] } });
  const wrong = [
    ['RECORD_KEY', recordWith(17)],
    ['RECORD_KEY', recordWith({ toString: 1 })],
    ['RECORD_KEY', recordWith('\ud800')],
    ['RECORD_KIND', { kind: { toString: 1 }, data: {} }],
    ['RECORD_KIND', null],
    ['RECORD_KIND', 'card'],
    ['RECORD_KIND', [recordWith('K-0')]],
    ['RECORD_VALUE', { kind: 'card' }],
    ['RECORD_VALUE', { kind: 'card', data: [] }],
    ['RECORD_VALUE', { kind: 'card', data: 'text' }],
    ['RECORD_FIELD', { ...recordWith(undefined), kye: 'K-3' }],
    ['RECORD_FIELD', { ...recordWith(undefined), ['__proto__']: {} }],
  ];
  const records = [recordWith('K-1'), ...wrong.map(([, record]) => record), recordWith('K-2')];
  const { results } = await call('ProposeMany', { records, wait: '20s' });
  expect(results.map(({ code, proposal }) => code ?? proposal.act)).toEqual([
    'YES',
    ...wrong.map(([code]) => code),
    'YES',
  ]);
  for (const [code, record] of wrong.filter(([, each]) => each !== null))
    await expect(call('Propose', { record })).rejects.toMatchObject({ code });
});
