import { describe, expect, test } from 'vitest';
import { START_ASK_AGAIN_MS, START_QUIET_MS, START_WAIT_MS } from '../../src/consensus/limits.ts';
import type { Message } from '../../src/protocol/messages.ts';
import type { PeerNumber } from '../../src/protocol/types.ts';
import { makeCommittee, makeFullRounds } from '../support/chain.ts';
import { committee, driver, kernels, recordOf, submit } from '../support/consensus-bench.ts';
import type { ConsensusDriver } from '../support/consensus-driver.ts';
import { makeHistory } from '../support/history.ts';

const full = makeFullRounds(kernels, committee, 8);
const own = (round: number) => full[round - 1]![0]!;

function status(peer: number, highestRound: number, more = {}) {
  const last = full[highestRound - 1]?.[peer]?.ref ?? committee.genesisRefs[peer]!;
  return { kind: 'status', epoch: 0, index: 0, digest: committee.chainId, highestRound, last, ...more } as Message;
}

/** Validator 0 after a restart, with `rounds` whole rounds on its disk and a proposal that waits. */
function restarted(rounds = 2, options = {}) {
  const consensus = driver({ checksStart: true, ...options });
  consensus.feed({ type: 'reload', blocks: full.slice(0, rounds).flat() });
  consensus.start(recordOf(own(rounds)));
  consensus.connect(1, 2, 3);
  submit(consensus);
  return consensus;
}

const hasSigned = (consensus: ConsensusDriver) => consensus.all('seal').length > 0;

describe('after a start, a validator', () => {
  test('signs nothing before a quorum has reported, whatever blocks it holds or gets', () => {
    const consensus = restarted();
    consensus.tell(1, status(1, 2));
    for (const block of full[2]!.slice(1)) consensus.deliver(block);
    consensus.pass(20_000);
    expect([hasSigned(consensus), consensus.consensus.status().starting]).toEqual([false, true]);
    consensus.tell(2, status(2, 2));
    consensus.pass(START_WAIT_MS - 1);
    expect(hasSigned(consensus)).toBe(false);
    consensus.pass(1);
    expect([hasSigned(consensus), consensus.consensus.status().starting]).toEqual([true, false]);
  });

  test('signs at once when all members have reported nothing new', () => {
    const consensus = restarted();
    for (const peer of [1, 2, 3]) consensus.tell(peer, status(peer, 2));
    expect(consensus.sealing?.ref.round).toBe(3);
  });

  test('signs at once if it is the only member', () => {
    const consensus = driver({ checksStart: true }, makeCommittee(kernels, { validators: 1 }));
    consensus.start();
    submit(consensus);
    expect(hasSigned(consensus)).toBe(true);
  });

  test('waits without a time limit for rounds that more than f of the stake report', () => {
    const consensus = restarted();
    for (const peer of [1, 2]) consensus.tell(peer, status(peer, 8));
    consensus.pass(20_000);
    expect(hasSigned(consensus)).toBe(false);
    consensus.tell(1, { kind: 'blockReply', bytes: own(3).bytes });
    expect(consensus.alarms).toEqual(['OWN_BLOCK_UNKNOWN']);
  });

  test('waits without a time limit for an epoch that more than f of the stake report', () => {
    const consensus = restarted();
    for (const peer of [1, 2]) consensus.tell(peer, status(peer, 0, { epoch: 1 }));
    consensus.pass(20_000);
    expect(hasSigned(consensus)).toBe(false);
  });

  test('finds a lost block that only the last member to report holds, and that no block links', () => {
    const consensus = restarted();
    for (const peer of [1, 2]) consensus.tell(peer, status(peer, 2));
    consensus.pass(START_WAIT_MS - 1);
    const outputs = consensus.tell(3, status(3, 3));
    expect(consensus.sent('fetchRounds', outputs)).toContainEqual({
      to: 3,
      message: { kind: 'fetchRounds', epoch: 0, fromRound: 3 },
    });
    consensus.pass(200);
    consensus.tell(3, { kind: 'blockReply', bytes: full[2]![3]!.bytes });
    consensus.pass(START_QUIET_MS - 1);
    consensus.tell(3, { kind: 'blockReply', bytes: own(3).bytes });
    expect([hasSigned(consensus), consensus.alarms]).toEqual([false, ['OWN_BLOCK_UNKNOWN']]);
  });

  test('asks only for the rounds in which it may sign, if its record is far below them', () => {
    const everybody = committee.validators.map(({ index }) => index);
    const { rounds } = makeHistory(kernels, committee, 100, everybody.slice(1), 100);
    const consensus = driver({ checksStart: true });
    consensus.start();
    consensus.connect(1, 2, 3);
    for (const block of rounds.flat()) consensus.deliver(block, 1);
    expect(consensus.consensus.status().gcRound).toBeGreaterThan(0);
    for (const peer of [1, 2, 3]) consensus.tell(peer, status(peer, 100));
    expect(consensus.sent('fetchRounds').map(({ message }) => message.fromRound)).toEqual([100, 100, 100]);
    submit(consensus);
    consensus.pass(3 * START_WAIT_MS);
    expect(consensus.all('seal')[0]!.block.ref.round).toBeGreaterThanOrEqual(100);
  });

  test('waits for the end of an answer that pauses between two blocks', () => {
    const consensus = restarted();
    for (const peer of [1, 2]) consensus.tell(peer, status(peer, 2));
    consensus.tell(3, status(3, 3));
    consensus.tell(3, { kind: 'blockReply', bytes: full[2]![3]!.bytes });
    consensus.pass(START_WAIT_MS / 2);
    consensus.tell(3, { kind: 'blockReply', bytes: own(3).bytes });
    expect([hasSigned(consensus), consensus.alarms]).toEqual([false, ['OWN_BLOCK_UNKNOWN']]);
  });

  test('waits for the next block of an answer, if the peer has sent another status before the answer', () => {
    const consensus = restarted();
    for (const peer of [1, 2]) consensus.tell(peer, status(peer, 2));
    consensus.tell(3, status(3, 3));
    // This status was on its way before the request arrived, so it does not mark the end of the answer.
    consensus.tell(3, status(3, 3));
    consensus.tell(3, { kind: 'blockReply', bytes: full[2]![3]!.bytes });
    consensus.pass(START_QUIET_MS - 1);
    consensus.tell(3, { kind: 'blockReply', bytes: own(3).bytes });
    expect([hasSigned(consensus), consensus.alarms]).toEqual([false, ['OWN_BLOCK_UNKNOWN']]);
  });

  test('signs soon after the status that ends an answer', () => {
    const consensus = restarted();
    for (const peer of [1, 2]) consensus.tell(peer, status(peer, 2));
    const asked = consensus.tell(3, status(3, 3)).filter(({ type, to }) => type === 'send' && to === 3);
    const peer = driver({ self: 3 });
    peer.feed({ type: 'reload', blocks: [...full.slice(0, 2).flat(), full[2]![3]!] });
    peer.start(recordOf(full[2]![3]!));
    const answers = asked.flatMap(({ bytes }) => peer.feed({ type: 'message', peer: 0, bytes }));
    for (const { type, to, bytes } of answers) {
      if (type === 'send' && to === 0) consensus.feed({ type: 'message', peer: 3, bytes });
    }
    consensus.pass(START_QUIET_MS);
    expect(hasSigned(consensus)).toBe(true);
  });

  test.each([
    [true, false, ['OWN_BLOCK_UNKNOWN']],
    [false, true, []],
  ])('waits for the check of a block in its name, whose signature is valid: %s', (valid, signs, alarms) => {
    const consensus = restarted(2, { verifies: false });
    for (const peer of [1, 2]) consensus.tell(peer, status(peer, 2));
    consensus.tell(3, status(3, 3));
    consensus.tell(3, { kind: 'blockReply', bytes: own(3).bytes });
    consensus.pass(3 * START_WAIT_MS);
    expect(hasSigned(consensus)).toBe(false);
    consensus.feed({ type: 'verified', token: consensus.all('verify')[0]!.token, valid });
    expect([hasSigned(consensus), consensus.alarms]).toEqual([signs, alarms]);
  });

  test.each([
    ['a round that does not exist', { highestRound: 1_000_000 }],
    ['an epoch that does not exist', { epoch: 9 }],
    ['a block that does not exist', { highestRound: 3, last: full[7]![3]!.ref }],
  ])('is not silenced by a liar that reports %s, and connects again and again', (_, lie) => {
    const consensus = restarted();
    for (const peer of [1, 2]) consensus.tell(peer, status(peer, 2));
    for (let ms = 0; ms < 2 * START_WAIT_MS; ms += 50) {
      consensus.feed({ type: 'peerDown', peer: 3 as PeerNumber });
      consensus.connect(3);
      consensus.tell(3, status(3, 2, lie));
      consensus.tell(3, { kind: 'blockReply', bytes: full[0]![3]!.bytes });
      consensus.pass(50);
    }
    expect(hasSigned(consensus)).toBe(true);
  });

  test('does not wait for rounds that a peer has lost since its report', () => {
    const consensus = restarted();
    for (const peer of [1, 3]) consensus.tell(peer, status(peer, 8));
    consensus.tell(1, status(1, 2));
    consensus.pass(2 * START_WAIT_MS);
    expect(hasSigned(consensus)).toBe(true);
  });

  test('asks again for a lost status, and does not take such a request for a report', () => {
    const [consensus, peer] = [restarted(), driver({ self: 1 })];
    consensus.pass(START_ASK_AGAIN_MS);
    const { message: request } = consensus.sent('status').findLast(({ to }) => to === 1)!;
    peer.start();
    expect(peer.sent('status', peer.tell(0, request)).map(({ to }) => to)).toEqual([0]);
    for (const from of [1, 2, 3]) consensus.tell(from, request);
    consensus.pass(20_000);
    expect(hasSigned(consensus)).toBe(false);
  });
});

test('a validator is behind while more than f of the stake is far ahead, even if nobody answers its requests', () => {
  const consensus = restarted();
  const ahead = (peer: number) => consensus.tell(peer, status(peer, 500, { index: 400 }));
  ahead(1);
  expect(consensus.consensus.status()).toMatchObject({ behind: false, stranded: false });
  ahead(2);
  expect(consensus.consensus.status()).toMatchObject({ behind: true, stranded: false });
  for (const peer of [1, 2]) consensus.tell(peer, { kind: 'pruned', first: 300 } as Message);
  expect(consensus.consensus.status()).toMatchObject({ behind: true, stranded: true, syncing: false });
});
