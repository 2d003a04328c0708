import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  FETCH_DELAY_MS,
  MAX_VERIFYING_BYTES_PER_PEER,
  MAX_VERIFYING_PER_PEER,
  OWN_PROPOSALS,
  ROUND_WINDOW,
} from '../../src/consensus/limits.ts';
import { Payload } from '../../src/protocol/blocks/payload.ts';
import { encodeProposal, identifyProposals } from '../../src/protocol/blocks/proposal.ts';
import type { CommitIndex, IdentifiedProposal, Ref, Round, SignedBlock } from '../../src/protocol/types.ts';
import { makeBlock, makeFullRounds, makeProposals, ownFirst } from '../support/chain.ts';
import { committee, driver, kernels, TIMEOUT_MS } from '../support/consensus-bench.ts';
import { fillerOf } from '../support/consensus-driver.ts';
import { seeded } from '../support/random.ts';

const NONE = new Uint8Array(0);
const SMALLEST = { version: 1, kind: 0, expiryMs: 0, sender: NONE, body: NONE, signature: NONE };

describe('at the door', () => {
  const rounds = makeFullRounds(kernels, committee, 3);

  test('junk is refused with its code, and costs nothing more', () => {
    const consensus = driver();
    consensus.start();
    const random = seeded(1);
    for (let i = 0; i < 200; i++)
      consensus.feed({ type: 'message', peer: 1 as never, bytes: random.bytes(1 + random.below(200)) });
    expect(consensus.events('refused').length).toBeGreaterThan(150);
    expect(consensus.all('verify')).toEqual([]);
    expect(consensus.alarms).toEqual([]);
  });

  test('after a wrong signature, a peer is ignored for a second', () => {
    const consensus = driver();
    consensus.start();
    const block = rounds[0]![1]!;
    consensus.deliver(makeBlock(kernels, committee, 1, 1, { signature: fillerOf(9) }));
    expect(consensus.events('refused').map(({ code }) => code)).toEqual(['BLOCK_SIGNATURE']);
    consensus.deliver(makeBlock(kernels, committee, 1, 1, { signature: fillerOf(8) }));
    consensus.deliver(block);
    expect(consensus.all('verify')).toHaveLength(1);
    expect(consensus.events('accepted')).toEqual([]);
    consensus.pass(1000);
    consensus.deliver(block);
    expect(consensus.events('accepted').map((event) => event.block.ref)).toEqual([block.ref]);
    consensus.deliver(block);
    expect(consensus.all('verify')).toHaveLength(2);
  });

  test('after a large block that says that it is small, or that is not what its header names, a peer is ignored for a second', () => {
    const consensus = driver();
    consensus.start();
    const payload = identifyProposals(kernels, Array(OWN_PROPOSALS + 1).fill(encodeProposal(SMALLEST)));
    const large = makeBlock(kernels, committee, 1, 1, { payload });
    const liar = large.bytes.slice();
    const [named, sizes] = [Buffer.alloc(8), Buffer.from(liar.buffer)];
    named.writeUInt32LE(large.header.payloadBytes, 0);
    named.writeUInt32LE(large.header.proposals, 4);
    sizes.writeUInt32LE(1, sizes.indexOf(named) + 4);
    const other = large.bytes.slice();
    other[other.length - 20]! ^= 1;
    for (const bytes of [liar, other]) {
      for (let i = 0; i < 3; i++) consensus.deliver({ ...large, bytes });
      consensus.pass(1000);
    }
    const codes = consensus.events('refused').map(({ code }) => code);
    expect(codes).toEqual(['BLOCK_PAYLOAD_COUNT', 'BLOCK_PAYLOAD_ROOT']);
  });

  test('a long block that is held is not read again', () => {
    const consensus = driver();
    consensus.start();
    const payload = identifyProposals(kernels, Array(OWN_PROPOSALS).fill(encodeProposal(SMALLEST)));
    const long = makeBlock(kernels, committee, 1, 1, { payload });
    const read = vi.spyOn(Payload, 'read');
    onTestFinished(() => read.mockRestore());
    for (let i = 0; i < 3; i++) consensus.deliver(long, 2);
    expect(read).toHaveBeenCalledTimes(1);
    expect(consensus.events('accepted')).toHaveLength(1);
  });

  test('a peer has one block checked once at a time, and so many blocks', () => {
    const consensus = driver({ verifies: false });
    consensus.start();
    const block = rounds[0]![1]!;
    for (let i = 0; i < 3; i++) consensus.deliver(block, 2);
    consensus.deliver(block, 3);
    expect(consensus.all('verify')).toHaveLength(2);
    for (let i = 0; i < MAX_VERIFYING_PER_PEER + 5; i++)
      consensus.deliver(makeBlock(kernels, committee, 1, 1, { timestampMs: i }), 2);
    expect(consensus.all('verify')).toHaveLength(1 + MAX_VERIFYING_PER_PEER);
    expect(new Set(consensus.events('refused').map(({ code }) => code))).toEqual(new Set(['PEER_BUSY']));
    for (const { token } of consensus.all('verify')) consensus.feed({ type: 'verified', token, valid: true });
    consensus.feed({ type: 'verified', token: consensus.all('verify')[0]!.token, valid: true });
    expect(consensus.consensus.status().dagBlocks).toBe(2);
  });

  test('the blocks of a peer whose signatures are being checked have 32 MiB at most, and one block more', () => {
    const consensus = driver({ verifies: false });
    consensus.start();
    const [proposal] = makeProposals(kernels, 1) as [IdentifiedProposal];
    const bytes = encodeProposal({ ...proposal.proposal, body: new Uint8Array(8_000) });
    const payload = identifyProposals(kernels, Array(31).fill(bytes));
    let held = 0;
    for (let i = 0; i < 200 && consensus.events('refused').length === 0; i++) {
      const block = makeBlock(kernels, committee, 1, 1, { payload, timestampMs: i });
      consensus.deliver(block, 2);
      if (consensus.events('refused').length === 0) held += block.bytes.length;
    }
    expect(consensus.events('refused')[0]?.code).toBe('PEER_BUSY');
    expect(held).toBeGreaterThanOrEqual(MAX_VERIFYING_BYTES_PER_PEER);
    expect(held).toBeLessThan(MAX_VERIFYING_BYTES_PER_PEER + 300_000);
    for (const { token } of consensus.all('verify')) consensus.feed({ type: 'verified', token, valid: false });
    consensus.deliver(makeBlock(kernels, committee, 1, 1, { payload }), 2);
    expect(consensus.all('verify').length).toBeGreaterThan(held / 300_000);
    expect(consensus.events('refused').filter(({ code }) => code === 'PEER_BUSY')).toHaveLength(1);
  });

  test("an author's third block in one slot is refused unread, unless other blocks need it", () => {
    const consensus = driver();
    consensus.start();
    const twins = [1, 2, 3, 4].map((n) => makeBlock(kernels, committee, 1, 3, { timestampMs: n }));
    for (const twin of twins) consensus.deliver(twin);
    expect(consensus.events('refused').map(({ code }) => code)).toEqual(['BLOCK_SLOT_FULL', 'BLOCK_SLOT_FULL']);
    expect(consensus.events('equivocation')).toHaveLength(1);
    for (const author of [0, 1, 2]) if (author > 0) consensus.deliver(rounds[0]![author]!);
    consensus.deliver(
      makeBlock(kernels, committee, 2, 1, { parents: [rounds[0]![1]!.ref, rounds[0]![2]!.ref, twins[2]!.ref] }),
    );
    // Blocks of an author that signed twice are taken only on request.
    consensus.deliver(twins[2]!, 1);
    expect(consensus.consensus.status().suspended).toBe(1);
    consensus.connect(1);
    consensus.pass(FETCH_DELAY_MS);
    consensus.deliver(twins[2]!, 1);
    expect(consensus.consensus.status()).toMatchObject({ suspended: 0, dagBlocks: 6 });
  });

  test('large payloads of one author are read in one of four rounds, unless a block of another author needs them', () => {
    const consensus = driver();
    consensus.start();
    const payload = identifyProposals(kernels, Array(OWN_PROPOSALS + 1).fill(encodeProposal(SMALLEST)));
    const made = (round: number, author: number, on: readonly SignedBlock[], large = false) =>
      makeBlock(kernels, committee, round, author, {
        ...(on.length === 0
          ? {}
          : {
              parents: ownFirst(
                on.map(({ ref }) => ref),
                author,
              ),
            }),
        payload: large ? payload : [],
      });
    const first = [made(1, 1, []), made(1, 2, []), made(1, 3, [], true)];
    for (const block of first) consensus.deliver(block);
    const large = made(2, 3, first, true);
    const second = [made(2, 1, first), made(2, 2, first), large];
    for (const block of second) consensus.deliver(block);
    const refusals = () => consensus.events('refused').map(({ code }) => code);
    expect(refusals()).toEqual(['BLOCK_LARGE']);
    // That its own author needs it changes nothing.
    consensus.deliver(made(3, 3, second));
    consensus.deliver(large);
    expect(refusals()).toEqual(['BLOCK_LARGE', 'BLOCK_LARGE']);
    consensus.deliver(made(3, 1, second));
    consensus.deliver(large);
    expect(refusals()).toHaveLength(2);
    expect(consensus.consensus.status()).toMatchObject({ suspended: 0 });
    // It was read when the DAG had reached round 2: the next one has its turn at round 6.
    let below = second;
    for (let round = 3; round <= 6; round++) {
      const others = [made(round, 1, below), made(round, 2, below)];
      for (const block of others) consensus.deliver(block);
      if (round === 5) consensus.deliver(made(round, 3, below, true));
      const own = made(round, 3, below, round === 6);
      consensus.deliver(own);
      below = [...others, own];
    }
    expect(refusals()).toHaveLength(3);
    expect(consensus.events('accepted').at(-1)?.block.ref).toEqual(below[2]!.ref);
  });

  test('the commit votes of a suspended block do not count until it is accepted', () => {
    const consensus = driver({ self: null });
    consensus.start(null);
    const certified = () => consensus.events('certified').length;
    const blocks = makeFullRounds(kernels, committee, 5).flat();
    for (const block of blocks.filter(({ ref }) => ref.author > 0 || ref.round < 5)) consensus.deliver(block);
    const { commit, digest } = consensus.all('storeCommit')[0]!;
    const hidden = blocks.find(({ ref }) => ref.author === 0 && ref.round === 5)!;
    const below = blocks.filter(({ ref }) => ref.round === 5).map(({ ref }) => ref);
    for (const author of [1, 2, 3]) {
      const commitVotes = [{ index: commit.index, digest }];
      consensus.deliver(makeBlock(kernels, committee, 6, author, { commitVotes, parents: ownFirst(below, author) }));
    }
    expect([consensus.consensus.status().suspended, certified()]).toEqual([3, 0]);
    consensus.deliver(hidden, 1);
    expect([consensus.consensus.status().suspended, certified()]).toEqual([0, 1]);
  });

  test('a peer cannot make a node send blocks without end', () => {
    const consensus = driver();
    consensus.start();
    for (const author of [1, 2, 3]) consensus.deliver(rounds[0]![author]!);
    let served = 0;
    for (let i = 0; i < 500; i++) {
      served += consensus.sent(
        'blockReply',
        consensus.tell(2, { kind: 'fetchRounds', epoch: 0, fromRound: 1 as Round }),
      ).length;
    }
    expect(served).toBe(1000);
  });

  test('a block of a far round is not held, but its author is known to be there', () => {
    const consensus = driver();
    consensus.start();
    consensus.connect(1, 2, 3);
    const far = ROUND_WINDOW + 1;
    const nowhere = (author: number): Ref => ({
      round: (far - 1) as Round,
      author: author as never,
      digest: new Uint8Array(32).fill(5) as never,
    });
    for (const author of [1, 2]) {
      consensus.deliver(
        makeBlock(kernels, committee, far, author, { parents: ownFirst([1, 2, 3].map(nowhere), author) }),
      );
    }
    expect(consensus.consensus.status().suspended).toBe(0);
    consensus.pass(TIMEOUT_MS);
    expect(consensus.sent('status').filter(({ to }) => to === 'all')).toHaveLength(1);
    consensus.deliver(
      makeBlock(kernels, committee, far - 1, 3, {
        parents: ownFirst(
          [1, 2, 3].map((a) => ({ ...nowhere(a), round: (far - 2) as Round })),
          3,
        ),
      }),
    );
    expect(consensus.consensus.status().suspended).toBe(1);
  });

  test('what a peer asks for and is not here is passed on to the store, bounded', () => {
    const consensus = driver();
    consensus.start();
    for (const author of [1, 2, 3]) consensus.deliver(rounds[0]![author]!);
    const unknown = rounds[2]![1]!.ref;
    const answer = consensus.tell(2, { kind: 'fetchBlocks', refs: [rounds[0]![1]!.ref, unknown] });
    expect(consensus.sent('blockReply', answer)).toHaveLength(1);
    expect(consensus.all('serve').map(({ request }) => request)).toEqual([{ kind: 'fetchBlocks', refs: [unknown] }]);
    consensus.tell(2, { kind: 'fetchCommits', from: 1 as CommitIndex, count: 3 });
    consensus.tell(2, { kind: 'fetchRounds', epoch: 0, fromRound: 0 as Round });
    expect(consensus.all('serve')).toHaveLength(3);
    expect(
      consensus.sent('blockReply', consensus.tell(2, { kind: 'fetchRounds', epoch: 0, fromRound: 1 as Round })),
    ).toHaveLength(3);
    expect(
      consensus.sent('blockReply', consensus.tell(2, { kind: 'fetchRounds', epoch: 0, fromRound: 4e9 as Round })),
    ).toHaveLength(0);
  });
});
