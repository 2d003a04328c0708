import { describe, expect, it } from 'vitest';
import type { JsonRecord } from '../../src/app/record-format.ts';
import type { DecisionAnswer } from '../../src/client/messages.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { RecordMaker } from '../../src/node/service/record-maker.ts';

const loan = { kind: 'loan', key: 'loan-1', data: { amount: 5 } };

function makerOf(secret: number, answer: DecisionAnswer = { state: 'pending' }, winner?: Uint8Array): RecordMaker {
  const nothing = { found: false, value: new Uint8Array(0) };
  const book = {
    answer: () => answer,
    votes: async () => undefined,
    query: () => (winner ? { found: true, value: winner } : nothing),
    unjudged: ({ kind }: JsonRecord) => (kind === 'loan' ? null : 'Nobody judges this.'),
    rules: {},
  };
  return new RecordMaker(loadKernels(), book, new Uint8Array(32).fill(secret));
}

describe('the proposal of a record', () => {
  it('has a salt that only this node can make', async () => {
    const makers = [makerOf(1), makerOf(1), makerOf(2)];
    const [first, again, other] = await Promise.all(makers.map((maker) => maker.make(loan, { expiryMs: 1 })));
    expect(again).toEqual(first);
    expect(other!.body).not.toEqual(first!.body);
    expect(other!.body.subarray(16)).toEqual(first!.body.subarray(16));
  });

  it('is the same for the same record under a key, until the node refused it', async () => {
    const maker = makerOf(1);
    const [first, second] = await Promise.all([1000, 2000].map((expiryMs) => maker.make(loan, { expiryMs })));
    expect(second).toEqual(first);
    expect((await maker.make({ ...loan, data: { amount: 6 } }, { expiryMs: 2000 })).expiryMs).toBe(2000);
    maker.forget(first!);
    expect((await maker.make(loan, { expiryMs: 3000 })).expiryMs).toBe(3000);
    const unnamed = { kind: 'loan', data: loan.data };
    for (const expiryMs of [1000, 2000]) expect((await maker.make(unnamed, { expiryMs })).expiryMs).toBe(expiryMs);
  });

  it('is a new one each time for a record without key, salt and expiry', async () => {
    const maker = makerOf(1);
    const made = await Promise.all(Array.from({ length: 50 }, () => maker.make({ kind: 'loan', data: loan.data })));
    expect(new Set(made.map(({ body }) => body.join())).size).toBe(50);
  });

  it('gets no advice to take another key if the approved record may be the same', async () => {
    const error = await makerOf(1, undefined, new Uint8Array(32))
      .make(loan)
      .catch((thrown) => thrown);
    expect(error.code).toBe('KEY_TAKEN');
    expect(error.message).toContain('this may be your own record');
    expect(error.message).not.toContain('another key');
  });

  it('is not made when no model of the node judges the kind', async () => {
    const made = makerOf(1).make({ ...loan, kind: 'order' });
    await expect(made).rejects.toMatchObject({ code: 'KIND_UNJUDGED' });
  });
});
