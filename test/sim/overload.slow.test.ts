/** Whole validators with models of a limited speed, under more load than these can judge. */
import { expect, test } from 'vitest';
import { recordProposal } from '../../src/app/record-format.ts';
import { toHex } from '../../src/common/bytes.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { encodeProposal, identifyProposal } from '../../src/protocol/blocks/proposal.ts';
import { CALM, type ModelSettings, type Settings } from '../../src/sim/settings.ts';
import { Simulation } from '../../src/sim/simulation.ts';
import { IS_FULL_RUN, seeds } from '../support/seeds.ts';

const kernels = loadKernels({ kind: 'wasm' });
const CALL_MS = 200;

/** Records of one kind that are sent to each of these validators, per second. */
interface Load {
  readonly kind: string;
  readonly at: readonly number[];
  readonly perSecond: number;
  /** When the load begins. */
  readonly fromMs?: number;
}

async function run(
  recordMs: ModelSettings['recordMs'] & {},
  loads: readonly Load[],
  hostileMs = 3000,
  validators = 4,
  cpuShare = 1,
) {
  const results = loads.map(() => ({ taken: 0, refused: 0, approved: 0, slowestMs: 0, lastMs: 0 }));
  const sent = new Map<string, { readonly result: (typeof results)[number]; readonly atMs: number }>();
  let [made, missing] = [0, [] as unknown[]];
  const script: Settings['script'] = (stage) => {
    stage.at(hostileMs, () => {
      missing = stage.validators.map(({ node }) => node!.service.stats().missingVotes);
    });
    stage.every(CALL_MS, () => {
      for (const [i, { kind, at, perSecond, fromMs = 0 }] of loads.entries()) {
        if (stage.elapsedMs < fromMs) continue;
        for (const { node, life } of at.map((index) => stage.validators[index]!)) {
          const [result, expiryMs] = [results[i]!, Math.floor(simulation.world.clock.nowMs + 25_000)];
          const proposals = Array.from({ length: (perSecond * CALL_MS) / 1000 }, () => {
            return encodeProposal(
              recordProposal(kernels, { kind, data: { made: made++ } }, new Uint8Array(16), expiryMs),
            );
          });
          for (const bytes of proposals)
            sent.set(toHex(identifyProposal(kernels, bytes).id), { result, atMs: stage.elapsedMs });
          life.do(async () => {
            for (const { taken } of await node!.service.proposals.submit(proposals))
              result[taken ? 'taken' : 'refused'] += 1;
          });
        }
      }
    });
  };
  const settings: Settings = {
    ...CALM,
    validators,
    hostileMs,
    settleMs: 40_000,
    clients: { ...CALM.clients, proposals: 0 },
    network: { ...CALM.network, delayMs: [20, 30], calmDelayMs: [20, 30] },
    models: { ...CALM.models, errs: 0, unsure: 0, recordMs, cpuShare },
    script,
  };
  const simulation = new Simulation({
    ...{ kernels, scenario: 'overload', seed: 1, settings },
    observe: (validator, event, elapsedMs) => {
      for (const { id, decision } of validator === 0 && event.type === 'executed' ? event.decisions : []) {
        const { result, atMs = 0 } = sent.get(toHex(id)) ?? {};
        if (result === undefined) continue;
        sent.delete(toHex(id));
        if (decision === 'APPROVED') result.approved += 1;
        result.slowestMs = Math.max(result.slowestMs, elapsedMs - atMs);
        result.lastMs = elapsedMs;
      }
    },
  });
  await simulation.run();
  return { results, missing };
}

const ALL = [0, 1, 2, 3];

test.runIf(IS_FULL_RUN)(
  'a kind with far too much load is refused at the door, none of it expires, and a fast kind is as quick as alone',
  async () => {
    const recordMs = (_: number, kind: string) => (kind === 'slow' ? 100 : 0.1);
    const fast = { kind: 'fast', at: ALL, perSecond: 20 };
    const [alone] = (await run(recordMs, [fast], 1500)).results;
    const [beside, slow] = (await run(recordMs, [fast, { kind: 'slow', at: ALL, perSecond: 50 }], 4000)).results;
    expect(slow!.refused).toBeGreaterThan(slow!.taken);
    expect(slow!.approved).toBe(slow!.taken);
    // The models can judge ten in a second.
    expect((1000 * slow!.approved) / slow!.lastMs).toBeGreaterThan(8);
    expect(beside).toMatchObject({ refused: 0, approved: beside!.taken });
    expect(beside!.slowestMs).toBeLessThan(1.5 * alone!.slowestMs);
  },
);

test('one validator of four with very slow models does not slow the others down, and counts its missing votes', async () => {
  const load = [{ kind: 'loan', at: [0, 1, 2], perSecond: 100 }];
  const [usual] = (await run(() => 1, load, 2000)).results;
  const { results, missing } = await run((validator) => (validator === 3 ? 400 : 1), load, 2000);
  expect(results[0]).toMatchObject({ refused: 0, approved: usual!.approved });
  expect(results[0]!.slowestMs).toBeLessThan(1.5 * usual!.slowestMs);
  const late = (missing as { late: number }[]).map((counts) => counts.late > 0);
  expect(late).toEqual([false, false, false, true]);
});

test('one validator that fills the models leaves the others their share', async () => {
  const flood = { kind: 'loan', at: [3], perSecond: 500 };
  const [, modest] = (await run(() => 10, [flood, { kind: 'loan', at: [0, 1, 2], perSecond: 15 }])).results;
  expect(modest).toMatchObject({ refused: 0, approved: modest!.taken });
  expect(modest!.slowestMs).toBeLessThan(2000);
});

test.for(
  seeds(
    [
      [4, 20],
      [4, 250],
      [7, 140],
    ],
    { gate: 0 },
  ),
)('with %i validators and %i ms for a record, none expires when floods at all others join a first one', async (row) => {
  const [validators, recordMs] = row;
  const first = { kind: 'loan', at: [0], perSecond: 100 };
  const others = { ...first, at: Array.from({ length: validators - 1 }, (_, i) => i + 1), fromMs: 3000 };
  const { results } = await run(() => recordMs, [first, others], 6000, validators);
  for (const { taken, refused, approved } of results) expect([approved, refused > 0]).toEqual([taken, true]);
});

test('a call with 1000 records loses none although two validators need seconds to judge them', async () => {
  const recordMs = (validator: number) => (validator < 2 ? 0.1 : 4);
  const [call] = (await run(recordMs, [{ kind: 'loan', at: [0], perSecond: 5000 }], CALL_MS + 1)).results;
  expect(call).toMatchObject({ taken: 1000, approved: 1000 });
});

test.for(
  seeds(
    [
      [4, 20],
      [4, 250],
      [7, 100],
    ],
    { gate: 0 },
  ),
)(
  'of %i validators, one has a very fast model, and none of its flood expires at models that need %i ms',
  async (row) => {
    const [validators, othersMs] = row;
    const flood = { kind: 'loan', at: [0], perSecond: 2000 };
    const others = { kind: 'loan', at: [1, 2, 3], perSecond: 300, fromMs: 2000 };
    const { results } = await run(
      (validator) => (validator === 0 ? 0.01 : othersMs),
      [flood, others],
      4000,
      validators,
    );
    for (const { taken, refused, approved } of results) expect([approved, refused > 0]).toEqual([taken, true]);
  },
);

test.for(seeds([5, 40], { gate: 0 }))(
  'models that get a tenth of a core and need %i ms for a record let none expire',
  async (recordMs) => {
    const [flood] = (await run(() => recordMs, [{ kind: 'loan', at: ALL, perSecond: 500 }], 4000, 4, 0.1)).results;
    expect([flood!.approved, flood!.refused > 0]).toEqual([flood!.taken, true]);
  },
);
