/** A liar shows an equivocation to all validators but one, and gives this one its late blocks. */
import { expect, test } from 'vitest';
import { loadKernels } from '../../src/kernels/load.ts';
import { makeCommittee, makeProposals } from '../support/chain.ts';
import { Liar } from '../support/liar.ts';
import { Net } from '../support/net.ts';

const kernels = loadKernels();
const VICTIM = 0;
/** How many rounds the liar's blocks are late: an honest validator never is without a reason. */
const LATE_ROUNDS = 3;

/** The last validator is the liar. It does nothing until `strikes` is called. */
function makeNet(validators: number) {
  const net = new Net(kernels, makeCommittee(kernels, { validators }));
  net.latencyMs = () => 3;
  net.workMs = 2;
  let isStriking = false;
  let round = 0;
  const liar = new Liar(net, validators - 1, () => {
    const late = net.node(VICTIM).consensus.status().highestRound - LATE_ROUNDS;
    if (!isStriking || late < round + 2) return;
    if (round === 0) {
      const others = liar.others.filter((other) => other !== VICTIM);
      for (const timestampMs of [1, 2]) {
        liar.last = undefined;
        liar.say(others, liar.block(late, { timestampMs }));
      }
      liar.last = undefined;
    } else liar.say([VICTIM], liar.block(late));
    round = late;
  });
  liar.start();
  let made = 0;
  /** Gives each honest validator a proposal every 50 ms. */
  const work = (ms: number) => {
    const given = [];
    for (const untilMs = net.nowMs + ms; net.nowMs < untilMs; net.pass(50)) {
      for (const number of liar.others) {
        const [proposal] = makeProposals(kernels, 1, made++, Math.floor(net.nowMs) + 60_000);
        net.node(number).submit(proposal!);
        given.push({ number, proposal: proposal! });
      }
    }
    return given;
  };
  return { net, work, strikes: () => (isStriking = true) };
}

test('a validator that alone was not shown an equivocation gets its proposals decided', () => {
  const { net, work, strikes } = makeNet(7);
  work(300);
  strikes();
  const given = work(200);
  net.pass(3_000);
  const decisions = given.map(({ number, proposal }) => net.node(number).decisionOn(proposal));
  expect(decisions).toEqual(given.map(() => 'APPROVED'));
});

test('four validators, one of which was not shown an equivocation, go on at their pace', () => {
  const { net, work, strikes } = makeNet(4);
  const commits = () => net.node(1).consensus.status().commitIndex;
  work(300);
  const start = commits();
  work(1_000);
  const before = commits() - start;
  strikes();
  work(1_000);
  const struck = commits();
  work(1_000);
  expect(commits() - struck).toBeGreaterThan(before / 2);
});
