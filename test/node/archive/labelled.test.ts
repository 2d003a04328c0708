import { expect, test } from 'vitest';
import { labelledOf } from '../../../src/service/labelled.ts';
import { Archives, COMMIT_MS, kernels, proposalOf } from './archives.ts';

test('a label for a deleted record needs the record with its salt and expiry, and stays private', async () => {
  const network = new Archives();
  network.members[0]!.options = { keepBodiesMs: COMMIT_MS };
  const whole = proposalOf('a-1');
  const decision = (await network.run([0], 3)).members[0]!.reader.byId(whole.id)!;
  expect(decision.proposal()).toBeUndefined();
  const given = { record: { kind: 'loan', key: 'a-1', data: { amount: 1 } }, salt: new Uint8Array(16), expiryMs: 1 };
  const label = (publish: boolean, record?: typeof given) => () =>
    labelledOf(kernels, {}, decision.withoutBody(), publish, record);
  expect(label(false, given)()).toEqual(whole);
  expect(label(false)).toThrow(expect.objectContaining({ code: 'PROPOSAL_UNKNOWN' }));
  expect(label(false, { ...given, expiryMs: 2 })).toThrow(expect.objectContaining({ code: 'REPORT_RECORD' }));
  expect(label(true, given)).toThrow(expect.objectContaining({ code: 'REPORT_PRIVATE' }));
  expect(labelledOf(kernels, {}, whole, true, given)).toBe(whole);
});
