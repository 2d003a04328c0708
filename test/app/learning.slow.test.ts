import { describe, expect, test } from 'vitest';
import { type Member, RECEIPT, type VotingContext } from '../../src/app/application.ts';
import { rowLength } from '../../src/app/learning/agreed-features.ts';
import { batchOf, kernelsFor, MAX_EXAMPLES } from '../../src/app/learning/evidence.ts';
import { Learning } from '../../src/app/learning/learning.ts';
import {
  ADOPTION_KIND,
  encodeBody,
  GRADIENT_KIND,
  LABEL_KIND,
  LEARNING_CONTEXT,
  type LearningBody,
  learningDigest,
  learningProposal,
  ROLLBACK_KIND,
} from '../../src/app/learning/learning-format.ts';
import { liarsAmong } from '../../src/app/learning/liars.ts';
import type { SharedModelSpec } from '../../src/app/learning/model-spec.ts';
import { toHex } from '../../src/common/bytes.ts';
import { mlDsa } from '../../src/crypto/mldsa.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { encodeProposal, identifyProposal } from '../../src/protocol/blocks/proposal.ts';
import { SIGNATURE_BYTES } from '../../src/protocol/constants.ts';
import { bytesOf } from '../../src/protocol/proofs/model-state.ts';
import type { IdentifiedProposal } from '../../src/protocol/types.ts';
import { seeded } from '../support/random.ts';

const kernels = loadKernels();
const CHAIN_ID = new Uint8Array(32).fill(5);
const MEMBERS = Array.from({ length: 4 }, (_, i) => ({ name: `member ${i}`, stake: 1 }));
const signers = Array.from({ length: MEMBERS.length }, (_, i) => mlDsa.keyPair(new Uint8Array(32).fill(i + 1)));
const SPEC: SharedModelSpec = {
  name: 'origins',
  kind: 'transaction',
  features: { type: 'ngrams', field: 'origin', size: 64, lengths: [2, 3] },
  intervalMs: 100,
  ratePerMille: 4000,
  rejectPercent: 50,
};
const state = { models: [SPEC] };
const context: VotingContext = {
  publicKeyOf: (author) => signers[author]?.publicKey,
  dataOf: async (id, member) => (id[0] === 9 && member === 2 ? { origin: 'metamask-login.example' } : undefined),
};

function started(): Learning {
  const learning = new Learning({ kernels, chainId: CHAIN_ID });
  learning.initChain(state);
  return learning;
}

async function propose(body: LearningBody, author: number | null, signer = author): Promise<IdentifiedProposal> {
  const proposal = learningProposal(body, author, 1000);
  const digest = learningDigest(kernels, CHAIN_ID, proposal);
  const signature = signer === null ? new Uint8Array(0) : await signers[signer]!.sign(digest, LEARNING_CONTEXT);
  return identifyProposal(kernels, encodeProposal({ ...proposal, signature }));
}

/** Origins with `x` should be rejected. */
function examples(seed: number, count: number): { source: [string]; reject: boolean }[] {
  const random = seeded(seed);
  return Array.from({ length: count }, () => {
    const reject = random.below(2) === 1;
    const letters = Array.from({ length: 8 }, () => 'abcdefgh'[random.below(8)]).join('');
    return { source: [reject ? `xx${letters}` : letters], reject };
  });
}

const member = kernelsFor(kernels, SPEC, 64);
/** The gradient that a member computes of its examples at the head. */
function gradientOf(learning: Learning, seed: number, scale = 1): LearningBody {
  const { head } = learning.models[0]!;
  const { gradient } = member.network.gradient(head.state.weights, batchOf(SPEC, examples(seed, 64)));
  const code = member.aggregator.encode(gradient.map((value) => value * scale));
  return { kind: GRADIENT_KIND, model: 0, state: head.hash, code };
}

let index = 0;
function run(
  learning: Learning,
  approved: readonly IdentifiedProposal[],
  timestampMs = 0,
  members: readonly Member[] = MEMBERS,
): number[] {
  index += 1;
  const { receipts } = learning.finalizeBlock({ index, timestampMs, approved, members });
  return receipts;
}

function accuracy(learning: Learning): number {
  const held = examples(99, 64);
  const logits = member.network.logits(learning.models[0]!.head.state.weights, batchOf(SPEC, held).inputs);
  return held.filter(({ reject }, i) => logits[i]! > 0 === reject).length / held.length;
}

describe('a shared model', () => {
  test('learns from the gradients of three members although the fourth sends the opposite, ten times as long', async () => {
    const learning = started();
    for (let round = 1; round <= 40; round++) {
      const bodies = [0, 1, 2, 3].map((author) => gradientOf(learning, 10 * round + author, author === 0 ? -10 : 1));
      const approved = await Promise.all(bodies.map((body, author) => propose(body, author)));
      expect(run(learning, approved, round * 100)).toEqual([0, 0, 0, 0]);
      expect(learning.models[0]!.head.state).toMatchObject({ round, contributors: [0, 1, 2, 3] });
    }
    expect(accuracy(learning)).toBeGreaterThan(0.95);
  });

  test('ends a round when its time is over and three of four have sent a gradient of its head', async () => {
    const learning = started();
    const model = learning.models[0]!;
    const [first, second, third] = await Promise.all(
      [0, 1, 2].map((author) => propose(gradientOf(learning, author), author)),
    );
    expect(run(learning, [first!, first!, second!], 500)).toEqual([RECEIPT.OK, RECEIPT.MODEL_MOVED_ON, RECEIPT.OK]);
    expect(model.head.state.round).toBe(0);
    run(learning, [third!], 600);
    expect(model.head.state).toMatchObject({ round: 1, timeMs: 600 });
    const late = await propose({ ...gradientOf(learning, 3), state: new Uint8Array(32) } as LearningBody, 3);
    const next = await Promise.all([0, 1, 2].map((author) => propose(gradientOf(learning, author), author)));
    expect(run(learning, [late, ...next], 699)).toEqual([RECEIPT.MODEL_MOVED_ON, 0, 0, 0]);
    expect(model.head.state.round).toBe(1);
    run(learning, [], 700);
    expect(model.head.state.round).toBe(2);
  });

  test('changes who votes only by adoption, which silence does not hold up, and can be rolled back', async () => {
    const learning = started();
    const model = learning.models[0]!;
    const before = model.inForce.hash;
    for (let round = 1; round <= 100; round++) {
      const approved = await Promise.all(
        [0, 1, 2].map((author) => propose(gradientOf(learning, round + author), author)),
      );
      run(learning, approved, round * 100);
    }
    expect(toHex(model.inForce.hash)).toBe(toHex(before));
    const learned = model.candidate!.hash;
    const adoption = await propose({ kind: ADOPTION_KIND, model: 0, state: learned }, 0);
    index += 1;
    learning.finalizeBlock({
      index,
      timestampMs: 0,
      approved: [],
      unapproved: [{ proposal: adoption, outcome: 'undecided' }],
      members: MEMBERS,
    });
    expect(toHex(model.inForce.hash)).toBe(toHex(learned));
    expect(run(learning, [adoption])).toEqual([RECEIPT.MODEL_MOVED_ON]);
    expect(run(learning, [await propose({ kind: ROLLBACK_KIND, model: 0, state: before }, null)])).toEqual([
      RECEIPT.OK,
    ]);
    expect(toHex(model.inForce.hash)).toBe(toHex(before));
    expect(model.head.state).toMatchObject({ round: 101, weights: model.inForce.state.weights });
    expect(model.earlier.map(({ hash }) => toHex(hash))).toEqual([toHex(learned)]);
  });
});

describe('a proposal of the learning module', () => {
  test('is approved only if a member signed it and it is what it says', async () => {
    const learning = started();
    const gradient = gradientOf(learning, 1) as Extract<LearningBody, { kind: typeof GRADIENT_KIND }>;
    const code = (proposal: IdentifiedProposal) => learning.checkTx(proposal, context);
    expect(await code(await propose(gradient, 2))).toEqual({ ok: true });
    expect(await code(await propose(gradient, 2, 1))).toMatchObject({ ok: false, code: 'BAD_SIGNATURE' });
    expect(await code(await propose(gradient, 7, 1))).toMatchObject({ ok: false, code: 'BAD_SIGNATURE' });
    // A liar could foresee the id of an unsigned adoption, and have it rejected before the others know the state.
    const adoption = { kind: ADOPTION_KIND, model: 0, state: gradient.state } as const;
    expect(await code(await propose(adoption, 2))).toEqual({ ok: true });
    expect(await code(await propose(adoption, 2, 1))).toMatchObject({ ok: false, code: 'BAD_SIGNATURE' });
    expect(learning.keys((await propose(adoption, null)).proposal)).toEqual({ wellFormed: false });
    const wrong = { ok: false, code: 'MALFORMED' };
    expect(await code(await propose({ ...gradient, code: gradient.code.subarray(1) }, 2))).toMatchObject(wrong);
    expect(await code(await propose({ ...gradient, model: 1 }, 2))).toMatchObject(wrong);
    const label = { kind: LABEL_KIND, model: 0, proposal: new Uint8Array(32).fill(9), reject: true } as const;
    const source = '["metamask-login.example"]';
    expect(await code(await propose({ ...label, source }, 2))).toEqual({ ok: true });
    expect(await code(await propose({ ...label, source: '["other.example"]' }, 2))).toMatchObject(wrong);
    expect(await code(await propose({ ...label, proposal: new Uint8Array(32), source }, 2))).toMatchObject(wrong);
  });

  test('claims the place of its author in the round, or of its author among the labels of a proposal', async () => {
    const learning = started();
    const keyOf = async (body: LearningBody, author: number | null) => {
      const keys = learning.keys((await propose(body, author)).proposal);
      return keys.wellFormed ? keys.keys.map(toHex) : keys;
    };
    const [one, other] = [gradientOf(learning, 1), gradientOf(learning, 2)];
    expect(await keyOf(one, 1)).toEqual(await keyOf(other, 1));
    expect(await keyOf(one, 1)).not.toEqual(await keyOf(one, 2));
    const { proposal } = await propose(one, 1);
    expect(learning.keys({ ...proposal, body: encodeBody(one).subarray(1) })).toEqual({ wellFormed: false });
    expect(learning.keys({ ...proposal, signature: new Uint8Array(0) })).toEqual({ wellFormed: false });
  });
});

test('agreed examples referee the gradients once there are 128 of each label', async () => {
  const learning = started();
  const agreed = examples(5, 600);
  const labels = await Promise.all(
    agreed.map(({ source, reject }, i) => {
      const proposal = Uint8Array.of(i & 255, i >> 8, ...new Uint8Array(30));
      return propose(
        { kind: LABEL_KIND, model: 0, proposal, reject, source: JSON.stringify(source) },
        i % MEMBERS.length,
      );
    }),
  );
  run(learning, labels);
  // All members lie now; the examples still know better.
  for (let round = 1; round <= 30; round++) {
    const approved = await Promise.all(
      [0, 1, 2, 3].map((author) => propose(gradientOf(learning, round + author, author === 3 ? 1 : -10), author)),
    );
    run(learning, approved, round * 100);
  }
  expect(accuracy(learning)).toBeGreaterThan(0.9);
});

/** What a member says of `count` origins; one that lies says the opposite. */
function labelsOf(author: number, count: number, lies = false): IdentifiedProposal[] {
  const signature = new Uint8Array(SIGNATURE_BYTES);
  return examples(100 + author, count).map(({ source, reject }, i) => {
    const proposal = new Uint8Array(32).fill(author);
    new DataView(proposal.buffer).setUint32(0, i);
    const said = { proposal, reject: reject !== lies, source: JSON.stringify(source) };
    const label = learningProposal({ kind: LABEL_KIND, model: 0, ...said }, author, 1000);
    return identifyProposal(kernels, encodeProposal({ ...label, signature }));
  });
}

describe('a member that labels without end', () => {
  test('does not become the only referee of the gradients', async () => {
    const learning = started();
    run(learning, labelsOf(3, 400, true));
    for (let round = 1; round <= 30; round++) {
      const approved = await Promise.all(
        [0, 1, 2].map((author) => propose(gradientOf(learning, round + author), author)),
      );
      run(learning, approved, round * 100);
    }
    expect(accuracy(learning)).toBeGreaterThan(0.9);
  });

  test('replaces its own labels only', () => {
    const learning = started();
    const model = learning.models[0]!;
    run(learning, [...labelsOf(0, 100), ...labelsOf(1, 100)]);
    run(learning, labelsOf(0, 100));
    expect(model.examples.length).toBe(200);
    const endless = labelsOf(3, MAX_EXAMPLES);
    run(learning, endless);
    const countOf = (author: number) => model.examples.filter((each) => each.author === author).length;
    expect([0, 1, 3].map(countOf)).toEqual([100, 100, MAX_EXAMPLES - 200]);
    // The same proposals again, long after their conflict keys were released.
    run(learning, endless.slice(-50));
    expect([0, 1, 3].map(countOf)).toEqual([100, 100, MAX_EXAMPLES - 200]);
    run(learning, labelsOf(3, 1, true));
    expect(model.examples.at(-1)).toMatchObject({ author: 3, reject: !examples(103, 1)[0]!.reject });
  });
});

test('what a member said stays its own when an upgrade changes its place, and is void when it leaves', async () => {
  const learning = started();
  const model = learning.models[0]!;
  const first = [0, 1].map((author) => propose(gradientOf(learning, author), author));
  run(learning, [...(await Promise.all(first)), ...labelsOf(0, 3), ...labelsOf(2, 5)], 100);
  const places = [MEMBERS[2]!, { name: 'new', stake: 1 }, MEMBERS[1]!, MEMBERS[3]!];
  run(learning, [], 200, places);
  expect(model.examples.map(({ author }) => author)).toEqual([0, 0, 0, 0, 0]);
  expect([0, 1, 2, 3].map((author) => model.hasGradientOf(author))).toEqual([false, false, true, false]);
  const approved = await Promise.all([0, 3].map((author) => propose(gradientOf(learning, author), author)));
  run(learning, approved, 300, places);
  expect(model.head.state).toMatchObject({ round: 1, contributors: [0, 2, 3] });
});

test('members count as liars by their stake, the smallest first', () => {
  const liars = (...stakes: readonly number[]) => liarsAmong(stakes.map((stake) => ({ name: '', stake })));
  expect([liars(1), liars(1, 1, 1), liars(1, 1, 1, 1), liars(...Array(10).fill(2))]).toEqual([0, 0, 1, 3]);
  expect(liars(10, 10, 10, 10, 1, 1, 1)).toBe(4);
  expect(liars(2 ** 51, 2 ** 51, 2 ** 51, 1)).toBe(1);
});

test('no gradient stops a commit or makes weights that are no numbers, whatever its bytes', async () => {
  const learning = started();
  const random = seeded(7);
  const { codeBytes } = member.aggregator;
  const blocks = codeBytes - (rowLength(SPEC.features) + 1);
  for (let round = 1; round <= 60; round++) {
    const { head } = learning.models[0]!;
    const bodies = [0, 1, 2, 3].map((author): LearningBody => {
      if (author === 0) return gradientOf(learning, round);
      const code = random.bytes(codeBytes);
      // Exponents up to the greatest, and numbers of every kind.
      for (let i = 0; i < blocks; i++) code[i] = random.below(34);
      if (random.chance(300)) code.fill(127, blocks);
      return { kind: GRADIENT_KIND, model: 0, state: head.hash, code };
    });
    const approved = await Promise.all(bodies.map((body, author) => propose(body, author)));
    for (const receipt of run(learning, approved, round * 100))
      expect([RECEIPT.OK, RECEIPT.MALFORMED, RECEIPT.MODEL_MOVED_ON]).toContain(receipt);
  }
  const { state } = learning.models[0]!.head;
  expect(state.round).toBeGreaterThan(5);
  expect(state.weights.every(Number.isFinite)).toBe(true);
});

test('a snapshot can be restored whatever the members are called', () => {
  const [learning, restored] = [started(), started()];
  // Decoders drop U+FEFF at the beginning of a text unless they are told not to.
  const members = ['alice', 'bob', '\ufeffcarol'].map((name) => ({ name, stake: 1 }));
  learning.finalizeBlock({ index: 1, timestampMs: 1, approved: [], members });
  restored.restore(learning.snapshot().pieces, learning.info());
  expect(restored.info()).toEqual(learning.info());
});

test('a snapshot brings back the whole state, and learning goes on to the same weights', async () => {
  const learning = started();
  const approved = await Promise.all([0, 1, 2].map((author) => propose(gradientOf(learning, author), author)));
  run(learning, approved, 100);
  const label = {
    kind: LABEL_KIND,
    model: 0,
    proposal: new Uint8Array(32),
    reject: true,
    source: '["a.example"]',
  } as const;
  run(learning, [await propose(label, 0), await propose(gradientOf(learning, 4), 1)], 100);
  const restored = started();
  const before = learning.info();
  const snapshot = learning.snapshot();
  const ahead = await propose(gradientOf(learning, 5), 3);
  // Pieces are written while the node goes on.
  run(learning, [ahead], 100);
  expect(learning.info().stateRoot).not.toEqual(before.stateRoot);
  const pieces = [...snapshot.pieces];
  restored.restore(pieces, before);
  expect(restored.info()).toEqual(before);
  index += 1;
  const same = { timestampMs: 100, approved: [ahead], members: MEMBERS };
  restored.finalizeBlock({ ...same, index });
  learning.finalizeBlock({ ...same, index, approved: [] });
  expect(restored.info()).toEqual(learning.info());
  const next = await Promise.all([0, 2].map((author) => propose(gradientOf(learning, author), author)));
  index += 1;
  const block = { index, timestampMs: 300, approved: next, members: MEMBERS };
  expect(restored.finalizeBlock(block)).toEqual(learning.finalizeBlock(block));
  expect(restored.models[0]!.head.state.round).toBe(2);
  const invalid = expect.objectContaining({ code: 'APP_SNAPSHOT_INVALID' });
  expect(() => restored.restore(pieces.slice(0, 1), before)).toThrow(invalid);
  // Each byte of each part counts: the examples are JSON, the gradients a code.
  for (const [i, piece] of pieces.entries()) {
    if (piece.length === 0) continue;
    for (const at of [0, piece.length >> 1, piece.length - 1]) {
      const bent = pieces.with(i, piece.with(at, piece[at]! ^ 1));
      expect(() => restored.restore(bent, before)).toThrow(invalid);
    }
  }
  expect(restored.info().stateRoot).toEqual(learning.info().stateRoot);
});

test('a shared model begins with the weights that genesis gives it, and wrong ones are refused', () => {
  const begin = (weights: string): Learning => {
    const learning = new Learning({ kernels, chainId: CHAIN_ID });
    learning.initChain({ models: [{ ...SPEC, weights }] });
    return learning;
  };
  const weights = Float32Array.from({ length: 65 }, (_, i) => i / 8);
  const hex = toHex(bytesOf(weights));
  expect(begin(hex).models[0]!.inForce.state.weights).toEqual(weights);
  const [notANumber, tooGreat] = [Number.NaN, 1e30].map((weight) => toHex(bytesOf(Float32Array.of(weight))));
  // With a weight that the kernels refuse, no node could execute the commit that ends the first round.
  const bent = [notANumber + hex.slice(8), tooGreat + hex.slice(8)];
  for (const wrong of [hex.slice(8), `${hex}00000000`, 'x'.repeat(hex.length), ...bent])
    expect(() => begin(wrong)).toThrow(expect.objectContaining({ code: 'APP_STATE_INVALID' }));
});
