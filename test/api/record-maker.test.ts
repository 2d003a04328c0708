import { describe, expect, it } from 'vitest';
import type { JsonRecord } from '../../src/app/record-format.ts';
import { RecordMaker } from '../../src/node/service/record-maker.ts';
import { Archives, COMMIT_MS, kernels, proposalOf } from '../node/archive/archives.ts';

const loan = { kind: 'loan', key: 'loan-1', data: { amount: 5 } };
/** The archive has approved the keys `a-1`, `a-2`, … and rejected `r-1`, `r-2`, …. It keeps the bodies from commit 4 on. */
const decided = (key: string, amount = 1) => ({ kind: 'loan', key, data: { amount } });
const network = new Archives();
network.members[0]!.options = { keepBodiesMs: 26 * COMMIT_MS };
const { reader: archive, keys } = (await network.run([0], 29)).members[0]!.archivist;

function makerOf(secret: number, requireCurrent = () => undefined): RecordMaker {
  const service = {
    answer: () => ({ state: 'pending' }) as const,
    unjudged: ({ kind }: JsonRecord) => (kind === 'loan' ? null : 'Nobody judges this.'),
    rules: {},
  };
  const saltKey = new Uint8Array(32).fill(secret);
  return new RecordMaker({ kernels, service, archive, keys, requireCurrent, requireNewest: requireCurrent, saltKey });
}

describe('the proposal of a record', () => {
  it('has a salt that only this node can make', () => {
    const [first, again, other] = [1, 1, 2].map((secret) => makerOf(secret).make(loan, { expiryMs: 1 }).proposal);
    expect(again).toEqual(first);
    expect(other!.body).not.toEqual(first!.body);
    expect(other!.body.subarray(16)).toEqual(first!.body.subarray(16));
  });

  it('counts as surely new only if no earlier call or decision can belong to it', () => {
    const maker = makerOf(1);
    const keyless = { kind: 'loan', data: {} };
    expect([maker.isNew(loan, {}), maker.isNew(keyless, {})]).toEqual([true, true]);
    maker.make(loan);
    expect([loan, decided('a-9'), decided('r-9')].filter((record) => maker.isNew(record, {}))).toEqual([]);
    expect(maker.isNew(keyless, { expiryMs: 1 })).toBe(false);
  });

  it('is the same for the same record under a key, until the node refused it', () => {
    const maker = makerOf(1);
    const make = (record: JsonRecord, expiryMs: number) => maker.make(record, { expiryMs }).proposal;
    const first = maker.make(loan, { expiryMs: 1000 });
    expect(make(loan, 2000)).toEqual(first.proposal);
    expect(make({ ...loan, data: { amount: 6 } }, 2000).expiryMs).toBe(2000);
    maker.submitted(first, undefined);
    expect(make(loan, 3000).expiryMs).toBe(3000);
    for (const expiryMs of [1000, 2000])
      expect(make({ kind: 'loan', data: loan.data }, expiryMs).expiryMs).toBe(expiryMs);
  });

  it.each([
    ['taken, then refused', [new Uint8Array(32), undefined]],
    ['refused, then taken', [undefined, new Uint8Array(32)]],
  ])('stays the same after two calls at once: %s', (_, ids) => {
    const maker = makerOf(1);
    const calls = [1000, 2000].map((expiryMs) => maker.make(loan, { expiryMs }));
    for (const [i, call] of calls.entries()) maker.submitted(call, ids[i]);
    expect(maker.make(loan, { expiryMs: 3000 }).proposal).toEqual(calls[0]!.proposal);
  });

  it('is remembered while it is on its way or pending, and no longer', () => {
    const maker = makerOf(1);
    const expiryMs = Date.now() + 60_000;
    const first = maker.make(loan, { expiryMs });
    const isRemembered = (isPending) => {
      maker.dropDecided(() => isPending);
      return maker.make(loan, { expiryMs: expiryMs + 1 }).proposal.expiryMs === expiryMs;
    };
    expect(isRemembered(false)).toBe(true);
    maker.submitted(first, new Uint8Array(32));
    expect([isRemembered(true), isRemembered(false)]).toEqual([true, false]);
  });

  it('is a new one each time for a record without key, salt and expiry', () => {
    const maker = makerOf(1);
    const made = Array.from({ length: 50 }, () => maker.make({ kind: 'loan', data: loan.data }).proposal);
    expect(new Set(made.map(({ body }) => body.join())).size).toBe(50);
  });

  it.each(['a-4', 'a-29', 'r-4', 'r-29'])('is the decided one for the same record under the key %s', (key) => {
    const { id, proposal } = proposalOf(key);
    expect(makerOf(1).make(decided(key))).toEqual({ decidedId: id, proposal });
  });

  it('is a new one after a rejection, for another record or on request', () => {
    expect(makerOf(1).make(decided('r-4', 2)).decidedId).toBeUndefined();
    expect(makerOf(1).make(decided('r-4'), { reconsider: true }).decidedId).toBeUndefined();
    expect(makerOf(1).make(decided('a-4'), { reconsider: true }).decidedId).toEqual(proposalOf('a-4').id);
  });

  it('is not made under a key that only the archive remembers', () => {
    expect(() => makerOf(1).make(decided('a-4', 2))).toThrow(/Another record was approved .* choose another key/);
  });

  it('gets no advice to take another key if the approved record may be the same', () => {
    const message = expect.stringMatching(/this may be your own record\.$/);
    expect(() => makerOf(1).make(decided('a-1'))).toThrow(expect.objectContaining({ code: 'KEY_TAKEN', message }));
  });

  it.each(['a-1', 'r-1'])('is found by its salt after the body under the key %s was deleted', (key) => {
    expect(makerOf(1).make(decided(key), { salt: new Uint8Array(16) }).decidedId).toEqual(proposalOf(key).id);
  });

  it('is not made under a key while the node may be behind, and only an approval is returned then', () => {
    const maker = makerOf(1, () => {
      throw new Error('behind');
    });
    expect(() => maker.make(loan)).toThrow('behind');
    expect(() => maker.make(decided('r-4'))).toThrow('behind');
    expect(maker.make(decided('a-4')).decidedId).toBeDefined();
  });

  it('is not made when no model of the node judges the kind', () => {
    expect(() => makerOf(1).make({ ...loan, kind: 'order' })).toThrow(
      expect.objectContaining({ code: 'KIND_UNJUDGED' }),
    );
  });
});
