import { describe, expect, test } from 'vitest';
import { loadKernels } from '../../src/kernels/load.ts';
import { decodeBlock, digestKey } from '../../src/protocol/blocks/block.ts';
import type { IdentifiedProposal } from '../../src/protocol/types.ts';
import { makeCommittee, makeProposals } from '../support/chain.ts';
import { Net, type NetNode } from '../support/net.ts';
import { makeUpgrade } from '../support/upgrades.ts';

const kernels = loadKernels();
const genesis = makeCommittee(kernels);
const upgrade = makeUpgrade(kernels, genesis, { stakes: [{ author: 1, stake: 2 }] });

function network(...numbers: readonly number[]): Net {
  const net = new Net(kernels, genesis);
  net.start(...numbers);
  return net;
}
const someProposal = (net: Net, seed: number) => makeProposals(kernels, 1, seed, net.nowMs + 30_000)[0]!;
const epochOf = (node: NetNode) => node.consensus.status().epoch;
const closingOf = ({ commits }: NetNode) =>
  commits.find(({ commit }) => digestKey(commit.committeeHash) !== digestKey(commit.nextCommitteeHash));
/** From the first block on that lists the last commit of the epoch, nothing reaches this node. */
function keepTheEndFrom(net: Net, deaf: NetNode): void {
  let isOver = false;
  net.lost = (_from, to, message) => {
    if (to !== deaf || isOver) return isOver && to === deaf;
    if (message.kind !== 'block' && message.kind !== 'blockReply') return false;
    const { commitVotes } = decodeBlock(kernels, message.bytes).header;
    isOver = commitVotes.some(({ index }) => net.nodes.some((node) => closingOf(node)?.commit.index === index));
    return isOver;
  };
}

describe('between the last commit of an epoch and its certificate', () => {
  test('what clients bring waits for the next epoch', () => {
    const net = network(0, 1, 2, 3);
    const brought: IdentifiedProposal[] = [];
    const before = new Map<NetNode, number>();
    // Clients come to each node when that commit is ordered, and again when it is executed. The block that votes for it is made in between.
    net.sees = (node, event) => {
      if (event.type !== 'committed' && event.type !== 'executed') return;
      if (![...event.decisions].some(({ id }) => digestKey(id) === digestKey(upgrade.id))) return;
      if (event.type === 'committed') before.set(node, node.sealed.length);
      brought.push(someProposal(net, 10 + brought.length));
      node.submit(brought.at(-1)!);
    };
    net.node(0).submit(upgrade);
    net.pass(5_000);
    expect(net.nodes.map(epochOf)).toEqual([1, 1, 1, 1]);
    expect(brought.length).toBe(8);
    const later = net.nodes.flatMap((node) => node.sealed.slice(before.get(node)));
    const old = later.filter(({ header }) => header.epoch === 0);
    expect(old.length).toBeGreaterThan(0);
    expect(old.every(({ payload }) => payload.count === 0)).toBe(true);
    for (const proposal of brought) expect(net.node(0).decisionOn(proposal)).toBe('APPROVED');
  });

  test('what is out and not opened goes out again in the next epoch', () => {
    const net = network(0, 1, 2, 3);
    const brought: IdentifiedProposal[] = [];
    net.node(0).submit(upgrade);
    // Something new with every message: some of it is in blocks that no commit of the epoch orders.
    net.lost = (_from, to) => {
      if (epochOf(to) > 0 || brought.length === 100) return false;
      const proposal = someProposal(net, 100 + brought.length);
      brought.push(proposal);
      to.submit(proposal);
      return false;
    };
    net.pass(10_000);
    expect(net.nodes.map(epochOf)).toEqual([1, 1, 1, 1]);
    const said = brought.map((proposal) => net.node(0).decisionOn(proposal));
    expect(said).not.toContain(undefined);
    expect(said).toContain('APPROVED');
    expect(net.nodes.map(({ consensus }) => consensus.status().mempool)).toEqual([0, 0, 0, 0]);
  });

  test('a proposal does not expire by the clock of a node in the old epoch, because the next one may approve it', () => {
    const net = network(0, 1, 2, 3);
    const deaf = net.node(3);
    keepTheEndFrom(net, deaf);
    const sent: IdentifiedProposal[] = [];
    net.sees = (node, event) => {
      if (node !== deaf || event.type !== 'emitted' || epochOf(deaf) > 0) return;
      sent.push(makeProposals(kernels, 1, 30 + sent.length, net.nowMs + 4_000)[0]!);
      deaf.submit(sent.at(-1)!);
    };
    net.node(0).submit(upgrade);
    net.pass(1_000);
    for (const proposal of sent) net.node(0).submit(proposal);
    net.pass(5_000);
    expect([epochOf(deaf), net.node(0).decisionOn(sent.at(-1)!)]).toEqual([0, 'APPROVED']);
    expect(deaf.eventsOf('lapsed')).toEqual([]);
  });

  test('nobody makes blocks to pass the time, whatever waits, while one of a quorum executes slowly', () => {
    const net = network(0, 1, 2);
    const slow = net.node(2);
    const step = slow.consensus.step.bind(slow.consensus);
    const isLast = ({ id }: IdentifiedProposal) => digestKey(id) === digestKey(upgrade.id);
    slow.consensus.step = (nowMs, input) =>
      step(nowMs, input).filter((output) => output.type !== 'execute' || ![...output.execution.proposals].some(isLast));
    net.node(0).submit(upgrade);
    net.pass(3_000);
    expect([0, 1].map((i) => closingOf(net.node(i)) === undefined)).toEqual([false, false]);
    net.node(0).submit(someProposal(net, 20));
    net.node(1).submit(someProposal(net, 21));
    net.pass(1_000);
    const sealed = net.nodes.map((node) => node.sealed.length);
    net.pass(20_000);
    expect(net.nodes.map((node) => node.sealed.length)).toEqual(sealed);
    expect([0, 1, 2].map((i) => epochOf(net.node(i)))).toEqual([0, 0, 0]);
  });

  test.each([0, 1, 2, 3])(
    'validator %i, which voted and hears nothing more, asks by itself how the epoch ended',
    (i) => {
      const net = network(0, 1, 2, 3);
      const deaf = net.node(i);
      keepTheEndFrom(net, deaf);
      net.node(0).submit(upgrade);
      net.pass(5_000);
      expect(net.nodes.map(epochOf)).toEqual([0, 1, 2, 3].map((other) => (other === i ? 0 : 1)));
      net.lost = () => false;
      net.pass(5_000);
      expect(epochOf(deaf)).toBe(1);
    },
  );
});

describe('after the last commit of an epoch', () => {
  test('a validator that comes late to the next one begins with its first round all the same', () => {
    const net = network(0, 1, 2, 3);
    const late = net.node(2);
    keepTheEndFrom(net, late);
    net.node(0).submit(upgrade);
    net.pass(3_000);
    const roundOf = (node: NetNode) => node.consensus.status().highestRound;
    for (let seed = 40; roundOf(net.node(0)) < 10; seed++) {
      net.node(0).submit(someProposal(net, seed));
      net.pass(100);
    }
    expect(net.nodes.map(epochOf)).toEqual([1, 1, 0, 1]);
    net.lost = () => false;
    net.node(0).submit(someProposal(net, 39));
    net.pass(5_000);
    expect(late.eventsOf('synced')).toEqual([]);
    const rounds = late.sealed.filter(({ header }) => header.epoch === 1).map(({ ref }) => ref.round as number);
    expect(rounds.length).toBeGreaterThan(10);
    expect(rounds).toEqual(rounds.map((_, i) => i + 1));
  });

  test('a validator that has lost its store and its last block signs again in the epoch of its record', () => {
    const net = network(0, 1, 2, 3);
    net.node(0).submit(upgrade);
    net.pass(3_000);
    const node = net.node(3);
    // Nobody gets the first block of the next epoch.
    net.lost = (from) => from === node;
    node.submit(someProposal(net, 50));
    net.pass(10);
    node.stop();
    expect(node.record).toMatchObject({ epoch: 1, round: 1 });
    for (const kept of [node.blocks, node.certificates, node.pending]) kept.clear();
    for (const kept of [node.commits, node.sealed]) kept.length = 0;
    net.lost = () => false;
    net.node(0).submit(someProposal(net, 51));
    net.pass(1_000);
    node.start();
    net.pass(3_000);
    const own = someProposal(net, 52);
    node.submit(own);
    net.pass(3_000);
    expect(net.node(0).decisionOn(own)).toBe('APPROVED');
  });

  test.each([
    ['the same epoch', 0, 'COMMIT_AFTER_CLOSING'],
    ['an epoch after the next one', 2, 'REPLAY_EPOCH'],
  ])('a stored commit that claims to be of %s is refused', (_, epoch, code) => {
    const net = network(0, 1, 2, 3);
    net.node(0).submit(upgrade);
    net.pass(3_000);
    net.node(0).submit(someProposal(net, 30));
    net.pass(3_000);
    const node = net.node(3);
    node.stop();
    const at = closingOf(node)!.commit.index as number;
    const next = node.commits[at]!;
    expect(next.commit.epoch).toBe(1);
    node.commits[at] = { ...next, commit: { ...next.commit, epoch } };
    expect(() => node.start()).toThrow(expect.objectContaining({ code }));
  });
});
