import { describe, expect, test } from 'vitest';
import { equalBytes } from '../../src/common/bytes.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { buildBlock, digestKey, refKey, signBlock } from '../../src/protocol/blocks/block.ts';
import { encodeMessage, type Message } from '../../src/protocol/messages.ts';
import type { Certificate, PeerNumber, Round, SignedBlock } from '../../src/protocol/types.ts';
import { makeCommittee, makeProposals } from '../support/chain.ts';
import { Net, type NetNode, signatureOf } from '../support/net.ts';
import { makeUpgrade } from '../support/upgrades.ts';

const kernels = loadKernels();
const genesis = makeCommittee(kernels);
const ALL = [0, 1, 2, 3];

function network(numbers: readonly number[] = ALL): Net {
  const net = new Net(kernels, genesis);
  net.start(...numbers);
  return net;
}
const upgrade = (epoch = 0) =>
  makeUpgrade(kernels, { chainId: genesis.chainId, epoch }, { stakes: [{ author: 1, stake: 2 + epoch }] });
const epochOf = (node: NetNode) => node.consensus.status().epoch;

/** A network in epoch 1 but for validator 2, which hears nothing and is in epoch 0. */
function withLate(): { net: Net; late: NetNode; certificate: Certificate } {
  const net = network();
  const late = net.node(2);
  net.lost = (from, to) => from === late || to === late;
  net.node(0).submit(upgrade());
  net.pass(3_000);
  expect([epochOf(net.node(0)), epochOf(late)]).toEqual([1, 0]);
  net.lost = () => true;
  return { net, late, certificate: net.node(0).certificates.get(net.node(0).consensus.committee.origin.index)! };
}

/** What `node` sends for one message, and what it lets its store answer. */
function answers(net: Net, node: NetNode, from: number, message: Message): Message[] {
  const sent: Message[] = [];
  const before = net.lost;
  net.lost = (sender, _to, each) => {
    if (sender === node) sent.push(each);
    return true;
  };
  node.feed({ type: 'message', peer: from as PeerNumber, bytes: encodeMessage(message) });
  net.pass(0);
  net.lost = before;
  return sent;
}

const kinds = (messages: readonly Message[]) => messages.map(({ kind }) => kind);
const oldBlock = (node: NetNode) => [...node.blocks.values()].find(({ header }) => header.epoch === 0) as SignedBlock;

describe('whoever speaks of an older epoch', () => {
  const { net, late } = withLate();
  const node = net.node(0);
  const { closings } = {
    closings: (messages: readonly Message[]) => messages.filter(({ kind }) => kind === 'closing'),
  };

  test.each<[string, () => Message]>([
    ['a block', () => ({ kind: 'block', bytes: oldBlock(node).bytes })],
    ['a request for rounds', () => ({ kind: 'fetchRounds', epoch: 0, fromRound: 1 as Round })],
    ['a STATUS', () => statusOf(net, late)],
    ['the question itself', () => ({ kind: 'fetchClosing', epoch: 0 })],
  ])('with %s gets the certificate of its last commit', (_, message) => {
    net.nowMs += 1_000;
    const said = answers(net, node, 2, message());
    const certificate = node.certificates.get(node.consensus.committee.origin.index);
    expect(closings(said)).toEqual([{ kind: 'closing', certificate }]);
  });

  test('with a STATUS hears where the others are, too', () => {
    net.nowMs += 1_000;
    expect(answers(net, node, 2, statusOf(net, late))).toContainEqual(
      expect.objectContaining({ kind: 'status', epoch: 1 }),
    );
  });

  test('and sends one block after the other gets no certificate for each', () => {
    net.nowMs += 1_000;
    const block: Message = { kind: 'block', bytes: oldBlock(node).bytes };
    expect(closings(answers(net, node, 2, block))).toHaveLength(1);
    expect(closings(answers(net, node, 2, block))).toHaveLength(0);
    net.nowMs += 101;
    expect(closings(answers(net, node, 2, block))).toHaveLength(1);
  });

  test('with a late answer to something asked before gets none', () => {
    net.nowMs += 1_000;
    expect(answers(net, node, 2, { kind: 'blockReply', bytes: oldBlock(node).bytes })).toEqual([]);
  });

  test('still gets the blocks and commits of then', () => {
    const { ref } = oldBlock(node);
    const blocks = answers(net, node, 2, { kind: 'fetchBlocks', refs: [ref] });
    expect(blocks).toEqual([{ kind: 'blockReply', bytes: node.blocks.get(refKey(ref))!.bytes }]);
    const commits = answers(net, node, 2, { kind: 'fetchCommits', from: 1 as never, count: 32 });
    expect(kinds(commits)).toEqual(['commitsReply']);
  });
});

function statusOf(net: Net, node: NetNode): Message {
  const sent: Message[] = [];
  const before = net.lost;
  net.lost = (from, _to, each) => {
    if (from === node) sent.push(each);
    return true;
  };
  node.feed({ type: 'peerUp', peer: 0 as PeerNumber });
  net.pass(0);
  net.lost = before;
  return sent.find(({ kind }) => kind === 'status')!;
}

describe('a closing certificate', () => {
  test('leads a validator over that has all but it, and none that is short of it anywhere', () => {
    const { net, late, certificate } = withLate();
    const twisted = (change: (entry: Certificate['entries'][number]) => Partial<Certificate['entries'][number]>) => ({
      ...certificate,
      entries: certificate.entries.map((entry) => ({ ...entry, ...change(entry) })),
    });
    const [commit] = certificate.commits;
    const last = certificate.entries.at(-1)!.fields.author;
    const bad: [string, Certificate][] = [
      ['CERTIFICATE_STAKE', { ...certificate, entries: certificate.entries.slice(1) }],
      ['CLOSING_NOT_LAST', { ...certificate, commits: [] }],
      ['CLOSING_NOT_LAST', { ...certificate, commits: [commit!, { ...commit!, index: (commit!.index + 1) as never }] }],
      ['CLOSING_NOT_LAST', { ...certificate, commits: [{ ...commit!, nextCommitteeHash: commit!.committeeHash }] }],
      ['CERTIFICATE_EPOCH', { ...certificate, commits: [{ ...commit!, epoch: 1 }] }],
      ['CERTIFICATE_VOTE_OTHER', { ...certificate, commits: [{ ...commit!, stateRoot: new Uint8Array(32).fill(1) }] }],
      ['CLOSING_SIGNATURE', twisted(({ signature }) => ({ signature: signature.map((byte) => byte ^ 1) }))],
      [
        'CLOSING_SIGNATURE',
        twisted(({ fields, signature }) =>
          fields.author === last ? { signature: signature.map((byte) => byte ^ 1) } : {},
        ),
      ],
    ];
    for (const [code, each] of bad) {
      const before = late.eventsOf('refused').length;
      // A peer that sends a wrong signature is ignored for a moment.
      const peer = each === bad.at(-1)![1] ? 3 : 0;
      late.feed({
        type: 'message',
        peer: peer as PeerNumber,
        bytes: encodeMessage({ kind: 'closing', certificate: each }),
      });
      expect(late.eventsOf('refused').slice(before)).toMatchObject([{ peer, code }]);
    }
    expect(epochOf(late)).toBe(0);
    const [first] = answers(net, late, 1, { kind: 'closing', certificate }).filter(
      ({ kind }) => kind === 'fetchCommits',
    );
    expect(first).toMatchObject({ from: late.consensus.status().executedIndex + 1 });
    net.lost = () => false;
    net.pass(5_000);
    expect(epochOf(late)).toBe(1);
  });

  test('is asked for when a later epoch is heard of, of one peer at a time', () => {
    const { net, late } = withLate();
    const later: Message = { kind: 'fetchRounds', epoch: 1, fromRound: 1 as Round };
    expect(answers(net, late, 1, later)).toEqual([{ kind: 'fetchClosing', epoch: 0 }]);
    expect(answers(net, late, 0, later)).toEqual([]);
    net.nowMs += 101;
    expect(answers(net, late, 3, { kind: 'block', bytes: laterBlock(net) })).toEqual([
      { kind: 'fetchClosing', epoch: 0 },
    ]);
  });

  test('is asked for again and again when more than f are in a later epoch, and not for one liar', () => {
    const { net, late } = withLate();
    const asks: number[] = [];
    net.lost = (from, to, message) => {
      if (from === late && message.kind === 'fetchClosing') asks.push(to.number);
      return true;
    };
    const later: Message = { kind: 'fetchRounds', epoch: 4_000_000_000, fromRound: 1 as Round };
    late.feed({ type: 'message', peer: 1 as PeerNumber, bytes: encodeMessage(later) });
    net.pass(5_000);
    const once = asks.length;
    net.pass(10_000);
    expect([once, asks.length]).toEqual([1, 1]);
    late.feed({ type: 'message', peer: 3 as PeerNumber, bytes: encodeMessage(later) });
    net.pass(20_000);
    expect(asks.length).toBeGreaterThan(3);
    expect(new Set(asks)).toEqual(new Set([1, 3]));
  });
});

function laterBlock(net: Net): Uint8Array {
  net.node(0).submit(makeProposals(kernels, 1, 3, net.nowMs + 30_000)[0]!);
  return [...net.node(0).blocks.values()].find(({ header }) => header.epoch === 1)!.bytes;
}

describe('while the epoch changes', () => {
  test('the signer gets one block at a time, of the old epoch first', () => {
    const net = network();
    const [node] = net.nodes as [NetNode];
    // It does not answer from the third block on: the others go on without this validator.
    let answering = 2;
    net.signs = (each) => each !== node || node.sealed.length <= answering;
    net.node(1).submit(upgrade());
    net.pass(3_000);
    expect(epochOf(node)).toBe(1);
    expect(node.sealed.map(({ header }) => header.epoch)).toEqual([0, 0, 0]);
    node.submit(makeProposals(kernels, 1, 9, net.nowMs + 30_000)[0]!);
    net.pass(1_000);
    expect(node.sealed).toHaveLength(3);
    answering = Number.POSITIVE_INFINITY;
    node.feed({ type: 'sealed', digest: node.sealed[2]!.ref.digest, signature: new Uint8Array(3309) });
    expect(node.sealed[3]!.header).toMatchObject({ epoch: 1, round: 1 });
    net.pass(3_000);
    expect(node.consensus.status().mempool).toBe(0);
    // Nobody was sent the block that came too late.
    expect(net.node(1).blocks.has(refKey(node.sealed[2]!.ref))).toBe(false);
  });

  test('a member that leaves is named when its second block of a round completes the last certificate', () => {
    const net = network();
    const node = net.node(0);
    const last = () => node.commits.find(({ commit }) => !equalBytes(commit.committeeHash, commit.nextCommitteeHash));
    // After the last commit, the node hears only one other validator, so it lacks one header of the certificate.
    net.lost = (from, to, { kind }) =>
      to === node && last() !== undefined && (from !== net.node(1) || kind !== 'block');
    net.node(1).submit(makeUpgrade(kernels, genesis, { leaves: [3] }));
    net.pass(3_000);
    expect(net.nodes.map(epochOf)).toEqual([0, 1, 1, 1]);
    const { commit, digest } = last()!;
    const { header, payload } = [...node.blocks.values()].findLast(({ ref }) => ref.author === 3)!;
    const commitVotes = [{ index: commit.index, digest }];
    const twin = buildBlock(kernels, { ...header, timestampMs: header.timestampMs + 1, commitVotes }, payload);
    const signature = signatureOf(kernels, net.node(3).key, twin.ref.digest);
    const bytes = encodeMessage({ kind: 'block', bytes: signBlock(twin, signature).bytes });
    node.feed({ type: 'message', peer: 3 as PeerNumber, bytes });
    expect(node.consensus.committee).toMatchObject({ epoch: 1, size: 3 });
    expect(node.eventsOf('equivocation')).toMatchObject([{ name: genesis.validators[3]!.name }]);
  });

  test('answers to checks of the old epoch mean nothing in the new one', () => {
    const { net, late, certificate } = withLate();
    const tokens = () => verifies.splice(0).map(({ token }) => token);
    const verifies: { token: number }[] = [];
    const step = late.consensus.step.bind(late.consensus);
    late.consensus.step = (nowMs, input) => {
      const outputs = step(nowMs, input);
      for (const output of outputs) if (output.type === 'verify') verifies.push({ token: output.token });
      return outputs;
    };
    late.feed({ type: 'message', peer: 1 as PeerNumber, bytes: encodeMessage({ kind: 'closing', certificate }) });
    const old = tokens();
    net.lost = () => false;
    net.pass(5_000);
    expect(epochOf(late)).toBe(1);
    net.node(1).submit(makeProposals(kernels, 1, 4, net.nowMs + 30_000)[0]!);
    net.pass(3_000);
    const fresh = tokens();
    expect(Math.min(...fresh)).toBeGreaterThan(Math.max(...old));
  });

  test('a validator that executed another state halts in the old epoch and stays there', () => {
    const net = network();
    const [node] = net.nodes as [NetNode];
    const step = node.consensus.step.bind(node.consensus);
    node.consensus.step = (nowMs, input) =>
      step(
        nowMs,
        input.type === 'executed' && input.index === 2 ? { ...input, stateRoot: new Uint8Array(32).fill(7) } : input,
      );
    net.node(1).submit(upgrade());
    net.pass(10_000);
    expect(net.nodes.map(epochOf)).toEqual([0, 1, 1, 1]);
    expect(node.consensus.status().halted).toBe(true);
    expect(node.eventsOf('alarm').map(({ code }) => code)).toEqual(['DIVERGENT_QUORUM']);
  });

  test('those who are away do not keep the others from it, and those who come late hold up nothing', () => {
    const net = network();
    net.node(3).stop();
    const late = net.node(2);
    const held: { to: number; bytes: Uint8Array }[] = [];
    net.lost = (from, to, message) => {
      if (from !== late || message.kind !== 'block') return false;
      held.push({ to: to.number, bytes: encodeMessage(message) });
      return true;
    };
    net.node(0).submit(upgrade());
    // Everything validator 2 says comes a second late: without it there is no quorum.
    for (let i = 0; i < 30; i++) {
      net.pass(1_000);
      for (const { to, bytes } of held.splice(0)) {
        net.node(to).feed({ type: 'message', peer: 2 as PeerNumber, bytes });
      }
    }
    net.lost = () => false;
    net.pass(3_000);
    expect([0, 1, 2].map((i) => epochOf(net.node(i)))).toEqual([1, 1, 1]);
    net.node(3).start();
    net.pass(5_000);
    expect(net.nodes.map(epochOf)).toEqual([1, 1, 1, 1]);
    const last = Math.min(...net.nodes.map(({ commits }) => commits.length));
    expect(new Set(net.nodes.map(({ commits }) => digestKey(commits[last - 1]!.digest))).size).toBe(1);
  });

  test('junk of whoever is in no committee is refused, and what it may ask is answered', () => {
    const net = network();
    const [node] = net.nodes as [NetNode];
    const stranger = net.add(new Uint8Array(1952));
    stranger.up = true;
    const peer = stranger.number as PeerNumber;
    node.feed({ type: 'peerUp', peer });
    node.feed({ type: 'message', peer, bytes: Uint8Array.of(99, 1, 2) });
    expect(node.eventsOf('refused').at(-1)).toMatchObject({ peer: null, code: 'MESSAGE_KIND' });
    net.node(1).submit(makeProposals(kernels, 1, 2, net.nowMs + 30_000)[0]!);
    net.pass(2_000);
    const [block] = [...node.blocks.values()] as [SignedBlock];
    expect(kinds(answers(net, node, peer, { kind: 'fetchBlocks', refs: [block.ref] }))).toEqual(['blockReply']);
    const count = Math.min(...node.certificates.keys());
    expect(kinds(answers(net, node, peer, { kind: 'fetchCommits', from: 1 as never, count }))).toEqual([
      'commitsReply',
    ]);
    const before = node.consensus.status();
    expect(answers(net, node, peer, { kind: 'block', bytes: block.bytes })).toEqual([]);
    // Only of an epoch that is over there is something to tell.
    expect(answers(net, node, peer, statusOf(net, net.node(1)))).toEqual([]);
    expect(node.consensus.status()).toEqual(before);
  });
});
