import { describe, expect, test } from 'vitest';
import { MAX_VOTES_BYTES } from '../../src/consensus/limits.ts';
import type { Vertex } from '../../src/consensus/prism/dag.ts';
import { Wave } from '../../src/consensus/wave.ts';
import { OPINION } from '../../src/kernels/kernels.ts';
import { compareRefs } from '../../src/protocol/blocks/block.ts';
import { voteBytes } from '../../src/protocol/blocks/header.ts';
import { MAX_VOTES, POOLED_RECORD_KIND } from '../../src/protocol/constants.ts';
import type { BlockDigest, SignedBlock, Vote } from '../../src/protocol/types.ts';
import { makeBlock, makeCommittee, makeProposals, makeVote } from '../support/chain.ts';
import { hashing } from '../support/hashing.ts';

const committee = makeCommittee(hashing);

function vertexOf(block: SignedBlock, linked = true): Vertex {
  return { key: '', block, linked, committed: false } as unknown as Vertex;
}
function target(round: number, author: number, proposals = 1, linked = true): Vertex {
  return vertexOf(
    makeBlock(hashing, committee, round, author, { payload: makeProposals(hashing, proposals, round) }),
    linked,
  );
}
function opinion(...verdicts: number[]) {
  return { confidence: 7000, verdicts: Uint8Array.from(verdicts) };
}
function formed(
  wave: Wave,
  vertex: Vertex,
  verdicts = [...vertex.block.payload.all()].map(() => OPINION.APPROVE as number),
) {
  wave.consider(vertex);
  wave.formed(vertex.block.ref.digest, opinion(...verdicts));
}

describe('an opinion', () => {
  test('is asked for once, and cast once', () => {
    const wave = new Wave();
    const vertex = target(1, 0);
    expect(wave.consider(vertex)).toBe(true);
    expect(wave.consider(vertex)).toBe(false);
    formed(wave, vertex);
    expect(wave.hasUncast).toBe(true);
    expect(wave.takeVotes().map((vote) => vote.target)).toEqual([vertex.block.ref]);
    expect(wave.takeVotes()).toEqual([]);
    expect(wave.consider(vertex)).toBe(false);
    expect(wave.hasUncast).toBe(false);
  });

  test('becomes one bit per proposal, or none at all', () => {
    const wave = new Wave();
    formed(wave, target(1, 0, 3), [OPINION.APPROVE, OPINION.REJECT, OPINION.ABSTAIN]);
    formed(wave, target(1, 1, 2));
    const [mixed, plain] = wave.takeVotes() as [Vote, Vote];
    expect(mixed).toMatchObject({ confidence: 7000, rejects: { length: 3 }, abstains: { length: 3 } });
    expect([mixed.rejects.bytes[0], mixed.abstains.bytes[0]]).toEqual([2, 4]);
    expect([plain.rejects.length, plain.abstains.length]).toEqual([0, 0]);
  });

  test('carries a logit for each proposal, but not where all are alike or do not fit', () => {
    const votesWith = (...logits: number[]) => {
      const wave = new Wave();
      const vertex = target(1, 0, 2);
      wave.consider(vertex);
      const said = { ...opinion(OPINION.APPROVE, OPINION.APPROVE), logits: Uint8Array.from(logits) };
      wave.formed(vertex.block.ref.digest, said);
      return wave.takeVotes().map((vote) => [...vote.logits]);
    };
    expect(votesWith(100, 90)).toEqual([[100, 90]]);
    expect(votesWith(100, 100)).toEqual([[]]);
    expect(votesWith(100, 90, 80)).toEqual([[]]);
  });

  test('that does not come, or does not fit, is no vote, and waited for no longer', () => {
    const wave = new Wave();
    const [one, two] = [target(1, 0), target(1, 1, 2)];
    wave.consider(one);
    wave.consider(two);
    wave.formed(one.block.ref.digest, null);
    wave.formed(two.block.ref.digest, opinion(OPINION.APPROVE));
    expect(wave.isForming(9)).toBe(false);
    expect(wave.takeVotes()).toEqual([]);
    wave.formed(one.block.ref.digest, opinion(OPINION.REJECT));
    expect(wave.takeVotes()).toEqual([]);
  });

  test.each([
    [OPINION.NONE, OPINION.NONE],
    [OPINION.APPROVE, OPINION.NONE],
    [OPINION.NONE, OPINION.REJECT],
    [OPINION.APPROVE, 4],
    [0x80 | OPINION.REJECT, OPINION.APPROVE],
  ])('with an empty or unknown verdict is no vote, and so no approval: %i, %i', (...verdicts) => {
    const wave = new Wave();
    const whole = target(1, 1);
    formed(wave, target(1, 0, 2), verdicts);
    formed(wave, whole);
    expect(wave.isForming(9)).toBe(false);
    expect(wave.takeVotes(1).map((vote) => vote.target)).toEqual([whole.block.ref]);
  });

  test('stands as it came first', () => {
    const wave = new Wave();
    const vertex = target(1, 0);
    formed(wave, vertex, [OPINION.REJECT]);
    wave.formed(vertex.block.ref.digest, opinion(OPINION.APPROVE));
    expect(wave.takeVotes()[0]?.rejects.length).toBe(1);
  });

  test('is cast when the own history holds its target, however late', () => {
    const wave = new Wave();
    const vertex = target(1, 0, 1, false);
    formed(wave, vertex);
    expect(wave.takeVotes()).toEqual([]);
    vertex.linked = true;
    expect(wave.takeVotes()).toHaveLength(1);
  });

  test('is being formed on rounds below the one in question', () => {
    const wave = new Wave();
    wave.consider(target(4, 0));
    expect([wave.isForming(4), wave.isForming(5)]).toEqual([false, true]);
  });
});

describe('one block', () => {
  test('takes the oldest votes first, sorted by target, as many as fit', () => {
    const wave = new Wave();
    const targets = Array.from({ length: MAX_VOTES + 20 }, (_, i) => target(1 + i, 0));
    for (const vertex of [...targets].reverse()) formed(wave, vertex);
    const votes = wave.takeVotes();
    const refs = votes.map((vote) => vote.target);
    expect(refs).toEqual([...refs].sort(compareRefs));
    expect(votes.length).toBeLessThanOrEqual(MAX_VOTES);
    const rest = wave.takeVotes();
    expect(compareRefs(refs.at(-1)!, rest[0]!.target)).toBeLessThan(0);
    expect(votes.length + rest.length).toBe(new Set(targets.map(({ block }) => block.ref.digest.toString())).size);
  });

  /** In each round, author i sends `counts[i]` proposals that need logits. Returns the votes by round. */
  function votesOn(counts: readonly number[], rounds: number): Vote[][] {
    const wave = new Wave(new Set([POOLED_RECORD_KIND]));
    return Array.from({ length: rounds }, (_, round) => {
      for (const [author, count] of counts.entries()) {
        const ref = { round, author, digest: hashing.sha3_256(Uint8Array.of(round, author)) as BlockDigest };
        const payload = { count, kinds: [POOLED_RECORD_KIND] };
        wave.consider(vertexOf({ ref, payload, bytes: new Uint8Array(0) } as unknown as SignedBlock));
        const verdicts = new Uint8Array(count).fill(OPINION.REJECT);
        wave.formed(ref.digest, { confidence: 1, verdicts, logits: new Uint8Array(count).fill(200) });
      }
      return wave.takeVotes();
    });
  }

  test('takes votes on small payloads at once, however many large ones liars send', () => {
    const [validators, liars] = [64, 21];
    const counts = Array.from({ length: validators }, (_, author) => (author < liars ? 1024 : 1));
    for (const [round, votes] of votesOn(counts, 20).entries()) {
      const onHonest = votes.filter(({ target }) => target.author >= liars);
      expect(onHonest.map(({ target }) => target.round)).toEqual(new Array(validators - liars).fill(round));
      expect(votes.length).toBeGreaterThan(onHonest.length);
    }
  });

  test('takes votes on large payloads in their turn, although liars always have smaller ones', () => {
    const votes = votesOn([1024, ...new Array<number>(63).fill(600)], 40).flat();
    const bytesOf = (author: number) =>
      votes.filter(({ target }) => target.author === author).reduce((sum, vote) => sum + voteBytes(vote), 0);
    expect(bytesOf(0)).toBeGreaterThan(0.7 * bytesOf(1));
  });

  test('takes no more bytes of votes than there is room for', () => {
    const wave = new Wave();
    const payload = makeProposals(hashing, 100);
    const verdicts = payload.map((_, i) => (i === 7 ? OPINION.ABSTAIN : OPINION.REJECT));
    for (let round = 1; round <= MAX_VOTES; round++) {
      formed(wave, vertexOf(makeBlock(hashing, committee, round, 0, { payload })), verdicts);
    }
    const votes = wave.takeVotes();
    const bytes = votes.reduce((sum, vote) => sum + voteBytes(vote), 0);
    expect(bytes).toBeLessThanOrEqual(MAX_VOTES_BYTES);
    expect(bytes + voteBytes(votes[0]!)).toBeGreaterThan(MAX_VOTES_BYTES);
    expect(votes.length).toBeLessThan(MAX_VOTES);
  });

  test('takes logits only where votes leave room for them', () => {
    const wave = new Wave();
    const payload = makeProposals(hashing, 500);
    const verdicts = new Uint8Array(500).fill(OPINION.REJECT);
    const logits = Uint8Array.from(payload, (_, i) => 200 + (i % 2));
    const targets = Array.from({ length: 60 }, (_, i) =>
      vertexOf(makeBlock(hashing, committee, 1 + i, 0, { payload })),
    );
    for (const vertex of targets) {
      wave.consider(vertex);
      wave.formed(vertex.block.ref.digest, { confidence: 1, verdicts, logits });
    }
    const votes = wave.takeVotes();
    expect(votes).toHaveLength(60);
    const told = votes.filter((vote) => vote.logits.length > 0).length;
    const bytes = votes.reduce((sum, vote) => sum + voteBytes(vote), 0);
    expect(told).toBeGreaterThan(0);
    expect(bytes).toBeLessThanOrEqual(MAX_VOTES_BYTES);
    expect(bytes + logits.length).toBeGreaterThan(MAX_VOTES_BYTES);
  });
});

describe('forgetting', () => {
  test('opinions that cannot count any more, but not that a vote was cast while its target may still be met', () => {
    const wave = new Wave();
    const [decided, open, cast] = [target(1, 0), target(2, 1), target(3, 2)];
    formed(wave, cast);
    wave.takeVotes();
    formed(wave, decided);
    formed(wave, open);
    wave.prune((vertex) => vertex !== decided, 2);
    expect(wave.takeVotes().map((vote) => vote.target)).toEqual([open.block.ref]);
    expect(wave.consider(cast)).toBe(false);
    wave.prune(() => true, 3);
    expect(wave.consider(cast)).toBe(true);
  });

  test('targets that were dropped from the DAG', () => {
    const wave = new Wave();
    const vertex = target(1, 0);
    formed(wave, vertex);
    wave.forget([vertex]);
    expect(wave.hasUncast).toBe(false);
  });

  test('not: what an own block from before a restart voted on', () => {
    const wave = new Wave();
    const vertex = target(1, 0);
    wave.consider(vertex);
    wave.wasSent(makeVote(vertex.block.ref), vertex.block.ref.round + 1);
    wave.formed(vertex.block.ref.digest, opinion(OPINION.APPROVE));
    expect(wave.takeVotes()).toEqual([]);
    expect(wave.consider(vertex)).toBe(false);
  });
});

test('a change of the policy withdraws the opinions that wait, but not one that an own block has carried early', () => {
  const wave = new Wave();
  const [early, waiting, forming] = [target(2, 0, 1, false), target(1, 1, 1, false), target(1, 2)];
  formed(wave, early);
  formed(wave, waiting);
  wave.consider(forming);
  expect(wave.takeVotes(2)).toMatchObject([{ target: early.block.ref }]);
  expect(wave.withdraw()).toEqual([waiting.block]);
  early.linked = waiting.linked = true;
  wave.formed(waiting.block.ref.digest, opinion(OPINION.REJECT));
  expect(wave.takeVotes().map(({ rejects }) => rejects.length)).toEqual([1, 0]);
});
