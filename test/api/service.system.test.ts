import { describe, expect, it } from 'vitest';
import { recordProposal } from '../../src/app/record-format.ts';
import { toHex } from '../../src/common/bytes.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { encodeProposal, identifyProposal } from '../../src/protocol/blocks/proposal.ts';
import { Verifier } from '../../src/protocol/proofs/verifier.ts';
import { judged, recordsNetwork } from './records-network.ts';

const SOON = { timeout: 20_000 };

describe('the service of a node', () => {
  it('tells the certified decision on a record, with votes, and with a proof that the genesis document verifies', async () => {
    const network = await recordsNetwork(4);
    const { service } = await network.start(0);
    for (const index of [1, 2, 3]) await network.start(index);

    const approved = await service.records.propose({ kind: 'loan', key: 'loan-1', data: judged('approve') }, SOON);
    const expected = { state: 'FINAL', accepted: true, decision: 'APPROVED', reason: 'QUORUM', execution: 'OK' };
    expect(approved).toMatchObject(expected);
    const rejected = await service.records.propose({ kind: 'loan', data: judged('reject') }, SOON);
    expect(rejected).toMatchObject({ state: 'FINAL', accepted: false, decision: 'REJECTED' });
    expect(rejected).not.toHaveProperty('execution');

    const { votes, record, salt, expiryMs, proof } = await service.records.get(approved.id, {
      votes: true,
      proof: true,
    });
    expect(votes!.length).toBeGreaterThanOrEqual(3);
    for (const vote of votes!) {
      expect(vote).toMatchObject({ validator: expect.stringMatching(/^validator-[0-3]$/), verdict: 'APPROVE' });
      expect(vote.model).toMatch(/^[0-9a-f]{16}$/);
      expect(vote.confidence).toBeGreaterThan(0.9);
    }
    const verified = await new Verifier(loadKernels(), network.genesis).verifyProof(proof!, approved.id);
    expect(verified.decision.decision).toBe('APPROVED');
    const again = recordProposal(loadKernels(), record!, salt!, expiryMs!);
    expect(toHex(identifyProposal(loadKernels(), encodeProposal(again)).id)).toBe(approved.id);
  });

  it('makes one proposal of a record that comes again under its key, over a restart too, and refuses another record there', async () => {
    const network = await recordsNetwork(1);
    const { service, node } = await network.start(0);
    const loan = { kind: 'loan', key: 'loan-1', data: judged('approve') };
    const [first, second] = await Promise.all([service.records.submit(loan), service.records.submit(loan)]);
    expect(second).toBe(first);
    expect(await service.records.propose(loan, SOON)).toMatchObject({ id: first, accepted: true });
    expect(await service.records.submit(loan)).toBe(first);
    const other = { ...loan, data: judged('approve', { amount: 2 }) };
    await expect(service.records.submit(other)).rejects.toMatchObject({ code: 'KEY_TAKEN', data: { winner: first } });
    expect(await service.records.submit({ ...other, kind: 'order' })).not.toBe(first);
    await node.stop();

    const later = await network.start(0);
    expect(await later.service.records.submit(loan)).toBe(first);
    await expect(later.service.records.submit(other)).rejects.toMatchObject({
      code: 'KEY_TAKEN',
      data: { winner: first },
    });
  });

  it('lets a record be proposed again that nobody decided', async () => {
    const { service } = await (await recordsNetwork(1)).start(0);
    const loan = { kind: 'loan', key: 'loan-1', data: judged('abstain') };
    const expired = await service.records.propose(loan, SOON);
    expect(expired).toMatchObject({ state: 'FINAL', decision: 'EXPIRED', reason: 'SPLIT', accepted: false });
    expect(await service.records.submit(loan)).not.toBe(expired.id);
  });

  it('makes the same proposal at every node of a record with the same salt and expiry', async () => {
    const network = await recordsNetwork(2);
    const [first, second] = [await network.start(0), await network.start(1)];
    const record = { kind: 'loan', data: judged('approve') };
    const same = { salt: new Uint8Array(16).fill(7), expiryMs: Date.now() + 20_000 };
    const ids = await Promise.all([
      first.service.records.submit(record, same),
      second.service.records.submit(record, same),
    ]);
    expect(ids[1]).toBe(ids[0]);
    expect(await second.service.records.get(ids[0]!, SOON)).toMatchObject({ state: 'FINAL', accepted: true });
    // Counted once each, whichever of the two blocks a validator voted on.
    const { votes } = await first.service.records.get(ids[0]!, { ...SOON, votes: true });
    expect(votes!.map(({ validator }) => validator)).toEqual(['validator-0', 'validator-1']);
    expect(await first.service.records.submit(record)).not.toBe(await second.service.records.submit(record));
  });

  it('answers a batch record by record', async () => {
    const { service } = await (await recordsNetwork(1)).start(0);
    const good = { kind: 'loan', data: judged('approve') };
    const results = await service.records.submitMany([
      good,
      { kind: 'No', data: {} },
      { kind: 'loan', data: { big: 2 ** 60 } },
    ]);
    expect(results).toMatchObject([{ taken: true }, { code: 'RECORD_KIND' }, { code: 'RECORD_VALUE' }]);
    await expect(service.records.submitMany(Array(1001).fill(good))).rejects.toMatchObject({ code: 'BATCH_BIG' });
    await expect(service.records.submitMany([good, good], { salts: [new Uint8Array(16)] })).rejects.toMatchObject({
      code: 'BATCH_SALTS',
    });
  });

  it('answers waiting calls when its node stops', async () => {
    const network = await recordsNetwork(2);
    const { service, node } = await network.start(0);
    const waiting = service.records.propose({ kind: 'loan', data: judged('approve') }, { timeout: 60_000 });
    const unknown = service.records.get('00'.repeat(32), { timeout: 60_000 });
    await expect.poll(() => service.waiting.size, SOON).toBe(2);
    void node.stop();
    expect(await waiting).toMatchObject({
      state: 'PENDING',
      accepted: false,
      id: expect.stringMatching(/^[0-9a-f]{64}$/),
    });
    await expect(unknown).rejects.toMatchObject({ code: 'PROPOSAL_UNKNOWN' });
    await expect(service.records.submit({ kind: 'loan', data: {} })).rejects.toMatchObject({ code: 'NODE_STOPPED' });
  });
});
