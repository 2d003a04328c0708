import { describe, expect, it } from 'vitest';
import type { SubmitResult } from '../../src/client/messages.ts';
import { LOCAL_CLIENT } from '../../src/qzmq/shares.ts';
import { SubmitQueue } from '../../src/service/submit-queue.ts';
import { listOfNew } from '../support/proposal-lists.ts';

const NONE = new Uint8Array(0);
const proposal = (byte: number) => ({
  version: 1,
  kind: 1,
  expiryMs: 1,
  sender: NONE,
  body: Uint8Array.of(byte),
  signature: NONE,
});

describe('submits of one turn of the event loop', () => {
  it('reach the node as one, and each gets its own results', async () => {
    const submits: number[] = [];
    const queue = new SubmitQueue(async (proposals) => {
      submits.push(proposals.length);
      return Array.from(proposals, (each): SubmitResult => ({ taken: true, id: each.proposal.body }));
    });
    const results = await Promise.all([
      queue.submit(listOfNew([proposal(1)]), LOCAL_CLIENT),
      queue.submit(listOfNew([proposal(2), proposal(3)]), LOCAL_CLIENT),
      queue.submit(listOfNew([proposal(4)]), LOCAL_CLIENT),
    ]);
    expect(results.map((each) => each.map((result) => result.taken && result.id[0]))).toEqual([[1], [2, 3], [4]]);
    expect(submits).toEqual([4]);
    await queue.submit(listOfNew([proposal(5)]), LOCAL_CLIENT);
    expect(submits).toEqual([4, 1]);
  });

  it('stay apart if their callers differ', async () => {
    const submits: [string, number][] = [];
    const queue = new SubmitQueue(async (proposals, { host }) => {
      submits.push([host, proposals.length]);
      return [];
    });
    const other = { session: -16, host: '192.0.2.1' };
    await Promise.all([other, LOCAL_CLIENT, other].map((caller) => queue.submit(listOfNew([proposal(1)]), caller)));
    expect(submits).toEqual([
      ['192.0.2.1', 2],
      ['', 1],
    ]);
  });

  it('all fail when the node cannot take them, and the next ones are tried again', async () => {
    let fails = true;
    const queue = new SubmitQueue(async () => {
      if (fails) throw new Error('the disk is gone');
      return [];
    });
    const both = await Promise.allSettled([
      queue.submit(listOfNew([proposal(1)]), LOCAL_CLIENT),
      queue.submit(listOfNew([proposal(2)]), LOCAL_CLIENT),
    ]);
    expect(both.map(({ status }) => status)).toEqual(['rejected', 'rejected']);
    fails = false;
    expect(await queue.submit(listOfNew([proposal(1)]), LOCAL_CLIENT)).toEqual([]);
  });
});
