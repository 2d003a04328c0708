import { expect, test } from 'vitest';
import { Focus } from '../../../src/consensus/focus/focus.ts';
import { CONFIDENCES, poolScores } from '../../../src/consensus/focus/pooled-score.ts';
import type { OrderedCommit } from '../../../src/consensus/prism/prism.ts';
import { BALLOT_CONFIDENCE_BITS, type Kernels, OPINION, TALLY } from '../../../src/kernels/kernels.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import type { AcceptedBlock, CommitIndex } from '../../../src/protocol/types.ts';
import { DecisionOracle } from '../../../src/sim/rules/decision-oracle.ts';
import { makeBlock, makeCommittee, makeVote } from '../../support/chain.ts';
import { keyedProposal, keysOfBody, randomCommits } from '../../support/decisions.ts';

const kernels = loadKernels({ kind: 'twin' });
const four = makeCommittee(kernels);
/** Votes by their logits; null: has not voted. */
const ballots = (...logits: readonly (number | null)[]): Uint16Array =>
  Uint16Array.from(logits, (logit) =>
    logit === null ? 0 : OPINION.APPROVE * 2 ** BALLOT_CONFIDENCE_BITS + 128 + 16 * logit,
  );
const verdictOf = (isWindowOver: boolean, ...logits: readonly (number | null)[]): number =>
  poolScores(ballots(...logits), four, isWindowOver).verdict;

test('the votes decide as soon as no missing one could change the result', () => {
  expect(verdictOf(false, -3, -2, null, null)).toBe(TALLY.OPEN);
  expect(verdictOf(false, -3, -2, -1, null)).toBe(TALLY.APPROVED);
  expect(verdictOf(false, 3, 2, 1, null)).toBe(TALLY.REJECTED);
  // A liar and one honest member approve early; the others, who are against it, are awaited.
  expect(verdictOf(false, -7.9, -3, 2, null)).toBe(TALLY.OPEN);
  expect(verdictOf(false, -7.9, -3, 2, 4)).toBe(TALLY.SPLIT);
});

test('at the end of the window a quorum decides, so a silent member stops nothing', () => {
  expect(verdictOf(false, -3, -2, null, 7.9)).toBe(TALLY.OPEN);
  expect(verdictOf(true, -3, -2, null, 7.9)).toBe(TALLY.APPROVED);
  expect(verdictOf(true, 3, 2, null, -7.9)).toBe(TALLY.REJECTED);
  expect(verdictOf(true, -3, 0.5, null, 7.9)).toBe(TALLY.SPLIT);
  expect(verdictOf(true, -3, -3, null, null)).toBe(TALLY.OPEN);
});

test('one vote of four moves the result no further than the votes of the others reach', () => {
  for (const liar of [-7.9, -1, 0, 1, 7.9]) {
    expect(verdictOf(false, liar, -2, -1.5, -1)).toBe(TALLY.APPROVED);
    expect(verdictOf(false, liar, 2, 1.5, 1)).toBe(TALLY.REJECTED);
  }
});

test('nothing is approved against more than the faulty stake, however sure the others are, nor rejected', () => {
  // A liar, a member whom somebody has fooled, and two who see it.
  expect(verdictOf(false, -7.9, -7.9, 2, 2)).toBe(TALLY.SPLIT);
  expect(verdictOf(false, 7.9, 7.9, -2, -2)).toBe(TALLY.SPLIT);
  // One of the two is in doubt.
  expect(verdictOf(false, -7.9, -7.9, 1, 2)).toBe(TALLY.APPROVED);
  expect(verdictOf(false, 7.9, 7.9, -1, -2)).toBe(TALLY.REJECTED);
});

test('votes count by stake', () => {
  const committee = makeCommittee(kernels, { stakes: [1, 1, 1, 4] });
  const poll = (...logits: readonly (number | null)[]) => poolScores(ballots(...logits), committee, false).verdict;
  expect(poll(3, 3, 3, -3)).toBe(TALLY.SPLIT);
  expect(poll(3, 3, -3, -3)).toBe(TALLY.APPROVED);
});

test('a commit scores the proposals again that got votes, and no others', () => {
  let scored = 0;
  const counting: Kernels = {
    ...kernels,
    createTally: (options) => {
      const tally = kernels.createTally(options);
      const ballots: typeof tally.ballots = (slots) => {
        scored += 1;
        return tally.ballots(slots);
      };
      return new Proxy(tally, {
        get: (target, name) => {
          const value = name === 'ballots' ? ballots : Reflect.get(target, name, target);
          return typeof value === 'function' ? value.bind(target) : value;
        },
      });
    },
  };
  const focus = new Focus(counting, four, keysOfBody, undefined, new Set([1]));
  const payload = Array.from({ length: 50 }, (_, i) =>
    keyedProposal(kernels, 1 + 1000 * i, [], four.genesisTimeMs + 50_000),
  );
  const target = makeBlock(kernels, four, 1, 0, { payload });
  const commit = (index: number, blocks: readonly unknown[]) => {
    const leader = { ...target.ref, round: 2 * index + 1 };
    focus.apply({ index, leader, timestampMs: four.genesisTimeMs + index, blocks } as unknown as OrderedCommit);
  };
  commit(1, [target]);
  for (let index = 2; index < 40; index++) commit(index, []);
  expect(scored).toBe(0);
  const vote = makeVote(target.ref, [], [], new Array(50).fill(60));
  commit(40, [makeBlock(kernels, four, 3, 1, { votes: [vote] })]);
  commit(41, []);
  expect(scored).toBe(50);
});

test('the table of confidences is the logistic function', () => {
  expect(CONFIDENCES).toEqual(
    Array.from({ length: 129 }, (_, steps) => Math.round(10_000 / (1 + Math.exp(-steps / 16)))),
  );
});

test('decisions on random histories are those of the oracle, where some kinds are pooled', () => {
  const stakes = [1, 2, 1, 3, 1];
  const committee = makeCommittee(kernels, { stakes, parameters: { openMs: 2000, maxExpiryMs: 60_000 } });
  const pooledKinds = new Set(Array.from({ length: 1000 }, (_, kind) => kind).filter((kind) => kind % 2 === 0));
  const seen = new Map<string, number>();
  for (let seed = 1; seed <= 30; seed++) {
    const focus = new Focus(kernels, committee, keysOfBody, undefined, pooledKinds);
    const oracle = new DecisionOracle(committee.stakes, committee.parameters, keysOfBody, undefined, pooledKinds);
    for (const [i, { round, addMs, blocks }] of randomCommits(kernels, committee, seed, true).entries()) {
      const leader = blocks.at(-1)!.ref;
      const timestampMs = committee.genesisTimeMs + addMs;
      const ordered = {
        index: (i + 1) as CommitIndex,
        leader,
        timestampMs,
        blocks: blocks as unknown as AcceptedBlock[],
      };
      expect(leader.round).toBeLessThanOrEqual(round);
      const { decisions: list, proposals } = focus.apply(ordered as OrderedCommit);
      const decisions = Array.from(list, ({ receipt: _, ...decision }) => decision);
      expect(decisions).toEqual(oracle.decide(timestampMs, ordered.blocks));
      for (const [k, { decision }] of decisions.entries()) {
        const name = `${decision} ${pooledKinds.has(proposals.kindOf(k))}`;
        seen.set(name, (seen.get(name) ?? 0) + 1);
      }
    }
  }
  for (const decision of ['APPROVED', 'REJECTED', 'CONFLICT', 'EXPIRED'])
    expect(seen.get(`${decision} true`)).toBeGreaterThan(5);
});
