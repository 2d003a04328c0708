import { expect, test } from 'vitest';
import { Focus } from '../../../src/consensus/focus/focus.ts';
import { ReplayGuard } from '../../../src/consensus/focus/replay-guard.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { checkUpgrade, describeUpgrade } from '../../../src/node/drive/upgrades.ts';
import { type Committee, committeeAfter } from '../../../src/protocol/committee/committee.ts';
import { gateOf, switchIn } from '../../../src/protocol/committee/switch-gate.ts';
import { applyUpgrade, emptyUpgrade, keysWithUpgrades, type Upgrade } from '../../../src/protocol/committee/upgrade.ts';
import type { IdentifiedProposal } from '../../../src/protocol/types.ts';
import { makeBlock, makeCommittee, makeVote } from '../../support/chain.ts';
import { allMalformed } from '../../support/proposal-lists.ts';
import { makeJoin, makeUpgrade } from '../../support/upgrades.ts';

const kernels = loadKernels({ kind: 'twin' });
const committee = makeCommittee(kernels);
const TIME_MS = committee.genesisTimeMs;

const switchOf = (of: Committee, more: Partial<Upgrade> = {}): Upgrade => ({
  ...emptyUpgrade(of),
  parameters: { ...of.parameters, leadersPerRound: 0 },
  ...more,
});
const proposed = (upgrade: Upgrade, more = {}) => makeUpgrade(kernels, upgrade, upgrade, more);
const SWITCH = proposed(switchOf(committee));
const GATE = proposed(gateOf(switchOf(committee)));

class Bench {
  readonly focus: Focus;
  readonly guard: ReplayGuard;
  readonly #committee: Committee;
  #round = 0;
  hasEnded = false;

  constructor(of = committee, guard = new ReplayGuard(kernels, new Uint8Array(16))) {
    this.#committee = of;
    this.guard = guard;
    const keysOf = keysWithUpgrades(kernels, of, allMalformed);
    this.focus = new Focus(kernels, of, keysOf, guard);
  }

  /** One commit with the proposals, and with the votes of these authors. Returns its decisions. */
  decide(payload: readonly IdentifiedProposal[], voters = [0, 1, 2], rejects = false): string[] {
    const round = this.#round + 1;
    this.#round += 3;
    const block = makeBlock(kernels, this.#committee, round, 0, { payload });
    const votes = [rejects ? makeVote(block.ref, [true]) : makeVote(block.ref)];
    const voting = voters.map((author) => makeBlock(kernels, this.#committee, round + 1, author, { votes }));
    const leader = { ...block.ref, round: round + 2 };
    const { decisions, upgrade } = this.focus.apply({
      index: round,
      leader,
      timestampMs: TIME_MS,
      blocks: [block, ...voting],
    } as never);
    this.hasEnded = upgrade !== null;
    return Array.from(decisions, ({ decision, reason }) => `${decision} ${reason}`);
  }
}

function withOpenGate(): Bench {
  const bench = new Bench();
  expect(bench.decide([GATE])).toEqual(['APPROVED QUORUM']);
  return bench;
}

test('an approved gate does not end the epoch, and its switch does', () => {
  const bench = withOpenGate();
  expect(bench.hasEnded).toBe(false);
  expect(bench.decide([SWITCH])).toEqual(['APPROVED QUORUM']);
  expect(bench.hasEnded).toBe(true);
});

test('a switch is malformed without a gate, after a rejected one, and in the commit that approves its gate', () => {
  expect(new Bench().decide([SWITCH])).toEqual(['REJECTED MALFORMED']);
  const bench = new Bench();
  expect(bench.decide([GATE], [0, 1], true)).toEqual(['REJECTED QUORUM']);
  expect(bench.decide([SWITCH])).toEqual(['REJECTED MALFORMED']);
  expect(new Bench().decide([GATE, SWITCH])).toEqual(['APPROVED QUORUM', 'REJECTED MALFORMED']);
});

test('a gate holds for no other switch, expiry, epoch or chain', () => {
  const others = [
    proposed(switchOf(committee, { leaves: [3] })),
    proposed(switchOf(committee), { expiryMs: SWITCH.proposal.expiryMs + 1 }),
  ];
  for (const other of others) expect(withOpenGate().decide([other])).toEqual(['REJECTED MALFORMED']);
  const later = committeeAfter(kernels, committee, committee, committee.origin);
  for (const other of [later, { ...committee, chainId: new Uint8Array(32).fill(1) }]) {
    const bench = new Bench(other, withOpenGate().guard);
    expect(bench.decide([proposed(switchOf(other))])).toEqual(['REJECTED MALFORMED']);
  }
});

test('an open gate does not hinder another upgrade', () => {
  expect(withOpenGate().decide([makeUpgrade(kernels, committee, { leaves: [3] })])).toEqual(['APPROVED QUORUM']);
});

test('a snapshot keeps an open gate, and an open switch needs no gate after a snapshot', () => {
  const gated = withOpenGate();
  const restored = new Bench();
  restored.focus.restore(gated.focus.capture(), TIME_MS, () => undefined);
  expect(restored.decide([SWITCH])).toEqual(['APPROVED QUORUM']);

  expect(gated.decide([SWITCH], [])).toEqual([]);
  const forgetful = new Bench();
  forgetful.focus.restore({ ...gated.focus.capture(), remembered: [] }, TIME_MS, () => undefined);
  expect(forgetful.decide([SWITCH])).toEqual(['APPROVED QUORUM']);
});

test('a switch has no join and no new key, and rules 3 have at most 12 members', () => {
  const refusal = (of: Committee, upgrade: Upgrade) => expect(() => applyUpgrade(of, upgrade));
  const apart = expect.objectContaining({ code: 'UPGRADE_SWITCH' });
  refusal(committee, switchOf(committee, { joins: [makeJoin(1)] })).toThrow(apart);
  refusal(committee, switchOf(committee, { rotations: [{ ...makeJoin(1), author: 0 }] })).toThrow(apart);
  const thirteen = makeCommittee(kernels, { validators: 13 });
  refusal(thirteen, switchOf(thirteen)).toThrow(/at most 12/);
  const twelve = committeeAfter(
    kernels,
    thirteen,
    applyUpgrade(thirteen, switchOf(thirteen, { leaves: [0] })),
    thirteen.origin,
  );
  refusal(twelve, { ...emptyUpgrade(twelve), joins: [makeJoin(1)] }).toThrow(/--consensus 2 switches back/);
});

test('a gate with any other byte is an ordinary join, which every validator votes against', async () => {
  const gate = gateOf(switchOf(committee));
  const [join] = gate.joins;
  const changed = [
    { ...gate, leaves: [3] },
    { ...gate, epoch: 1 },
    { ...gate, joins: [{ ...join, stake: 2 }] },
    { ...gate, joins: [{ ...join, consent: join.consent.with(-1, 1) }] },
    { ...gate, joins: [{ ...join, consent: join.consent.with(1, 255) }] },
    gateOf({ ...emptyUpgrade(committee), leaves: [3] }),
  ];
  for (const upgrade of changed) {
    expect(switchIn(upgrade)).toBeUndefined();
    expect(await checkUpgrade(kernels, proposed(upgrade))).toMatchObject({ code: 'UPGRADE_CONSENT' });
  }
});

test('operators approve a gate and its switch with one line, which names no leaders', () => {
  expect(describeUpgrade(GATE, committee)).toEqual(describeUpgrade(SWITCH, committee));
  expect(describeUpgrade(SWITCH, committee).value).toMatch(/^consensus is 3, requiredVotesPerMille is 0, /);
});
