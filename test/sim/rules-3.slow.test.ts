import { expect, test } from 'vitest';
import type { NodeEvent } from '../../src/client/events.ts';
import { fromHex } from '../../src/common/bytes.ts';
import { ALL_LEAD } from '../../src/protocol/committee/genesis.ts';
import { isArchiveProof } from '../../src/protocol/proofs/seal.ts';
import { listedBy } from '../../src/sim/rules/archive-rules.ts';
import { CALM, type Settings } from '../../src/sim/settings.ts';
import type { Stage } from '../../src/sim/stage.ts';
import { SEGMENT_COMMITS } from '../../src/sim/validator.ts';
import { simulate } from './run.ts';

const STEADY: Settings = {
  ...CALM,
  leadersPerRound: ALL_LEAD,
  clients: { ...CALM.clients, proposals: 0 },
  network: { ...CALM.network, delayMs: [20, 20.1], calmDelayMs: [20, 20.1] },
  models: { ...CALM.models, ms: [0.1, 0.2], errs: 0, unsure: 0 },
};

test("under rules 3 a lone record takes three commits, and its proposer's late vote is missed nowhere", async () => {
  const RECORDS = 20;
  const waves: NodeEvent[] = [];
  const script = (stage: Stage): void => {
    stage.at(900, () => stage.validators[0]!.node!.service.events.subscribe(['wave'], (event) => waves.push(event)));
    for (let i = 0; i < RECORDS; i++) stage.at(1_000 + 500 * i, () => stage.submitRecord(stage.validators[3]));
  };
  const simulation = simulate(1, { ...STEADY, hostileMs: 1_000 + 500 * RECORDS, script });
  await simulation.measure();
  expect(simulation.invariants.commits).toBe(3 * RECORDS);
  expect(waves).toHaveLength(4 * RECORDS);
  const { validators } = simulation.invariants.committee;
  for (const { node, snapshots } of simulation.validators) {
    const answers = listedBy(node!.service, {});
    const voters = answers.map(({ decision, votes }) => [decision, ...votes!.map(({ validator }) => validator)]);
    // In the first round of an epoch nobody is awaited, so the first record takes one round more.
    expect(voters.slice(1)).toEqual(
      new Array(RECORDS - 1).fill(['APPROVED', ...validators.slice(0, 3).map(({ name }) => name)]),
    );
    const { memberVotes } = node!.status();
    expect(memberVotes.map(({ agreed }) => agreed)).toEqual(new Array(4).fill(RECORDS));
    expect(Object.values(node!.stats().missingVotes!)).toEqual([0, 0, 0, 0, 0]);
    // Snapshots and segments count commits, as under rules 2.
    expect(snapshots.indexes.slice(0, 2)).toEqual([60, 40]);
    const isSealed = answers.map(({ id }) => isArchiveProof(node!.service.proposals.proof(fromHex(id), true)));
    expect(isSealed.filter(Boolean)).toHaveLength(Math.ceil(SEGMENT_COMMITS / 3));
  }
});

test('under rules 3 the end of an epoch expires no record of a busy network', async () => {
  const script = (stage: Stage): void => {
    for (let atMs = 300; atMs < 800; atMs += 5) stage.at(atMs, () => stage.submitRecord());
    stage.at(500, () => stage.upgrade({ stakes: [{ author: 1, stake: 2 }] }));
  };
  const simulation = simulate(1, { ...STEADY, script });
  const { decisions } = await simulation.run();
  expect([simulation.invariants.committee.epoch, decisions.EXPIRED]).toEqual([1, 0]);
});
