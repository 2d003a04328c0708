/** A liar works fast with the validators near to it, and hides its blocks from one that is distant. */
import { expect, test } from 'vitest';
import { loadKernels } from '../../src/kernels/load.ts';
import { makeCommittee, makeProposals } from '../support/chain.ts';
import { Liar } from '../support/liar.ts';
import { Net } from '../support/net.ts';

const kernels = loadKernels();
const DISTANT = 0;
const NEAR = [1, 2];
const LIAR = 3;

test('a distant validator takes part although it must ask for each block of a liar', () => {
  const net = new Net(kernels, makeCommittee(kernels));
  net.latencyMs = (from, to) => (from.number === DISTANT || to.number === DISTANT ? 60 : 3);
  net.workMs = 2;
  let round = 0;
  const liar = new Liar(net, LIAR, () => {
    while (liar.heardAt(round) >= NEAR.length) {
      round += 1;
      liar.say(NEAR, liar.block(round, { commitVotes: liar.listed(1) }));
    }
  });
  liar.answers = false;
  liar.start();
  round = 1;
  liar.say(NEAR, liar.block(1));
  let made = 0;
  const submit = () => {
    const proposals = liar.others.map((number) => {
      const [proposal] = makeProposals(kernels, 1, made++, Math.floor(net.nowMs) + 60_000);
      net.node(number).submit(proposal!);
      return proposal!;
    });
    net.pass(50);
    return proposals;
  };
  for (let i = 0; i < 40; i++) submit();
  // The liar votes on nothing, so each approval needs the distant validator.
  const last = submit();
  for (let i = 0; i < 20; i++) submit();
  expect(last.map((proposal) => net.node(1).decisionOn(proposal))).toEqual(['APPROVED', 'APPROVED', 'APPROVED']);
});
