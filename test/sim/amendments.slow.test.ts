import { expect, test } from 'vitest';
import { utf8 } from '../../src/common/bytes.ts';
import { CHANNEL_KIND, decodeChannelMessage, encodeChannelMessage } from '../../src/protocol/channel-messages.ts';
import { AMENDMENTS_FEATURE, partsOf } from '../../src/protocol/committee/amendment-parts.ts';
import { CALM } from '../../src/sim/settings.ts';
import { scenario, simulate } from './run.ts';

const SURE = {
  ...CALM,
  clients: { ...CALM.clients, proposals: 0 },
  models: { ...CALM.models, errs: 0, unsure: 0 },
  network: { ...CALM.network, delayMs: [10, 15] },
};

/** Proposes an amendment of one part, and then a record of 15 000 bytes. Returns the decisions, and the first member's status. */
async function amend(amendment, prepare = () => undefined) {
  const script = (stage) => {
    prepare(stage);
    stage.at(200, () => {
      const { world, invariants } = simulation;
      stage.upgrade(partsOf(world.kernels, invariants.committee, utf8(JSON.stringify(amendment)))[0]);
    });
    stage.at(800, () => stage.submitRecord(stage.validators[0], 15_000));
  };
  const simulation = simulate(1, { ...SURE, hostileMs: 1_400, script });
  await simulation.measure();
  const decisions = simulation.invariants.decided.map(({ decision }) => decision);
  return { decisions, status: simulation.validators[0].node.status() };
}

test('a raised limit lets a large record pass in the next epoch', async () => {
  expect(await amend({ maxRecordBytes: 20_000 })).toMatchObject({
    decisions: ['APPROVED', 'APPROVED'],
    status: { epoch: 1, withoutAmendments: [], terms: { amendments: 1, maxRecordBytes: 20_000 } },
  });
});

test('an amendment with a bad value is refused', async () => {
  expect(await amend({ maxRecordBytes: 2_000_000 })).toMatchObject({ decisions: [], status: { epoch: 0 } });
});

test('a member that has not announced amendments blocks one, and the status names it', async () => {
  const hideFeature = (stage) =>
    stage.tamper((from, bytes) => {
      const said = from === 3 && bytes[0] === CHANNEL_KIND ? decodeChannelMessage(bytes) : undefined;
      if (said?.type !== 'announce') return bytes;
      return encodeChannelMessage({ ...said, features: said.features.filter((name) => name !== AMENDMENTS_FEATURE) });
    });
  expect(await amend({ maxRecordBytes: 20_000 }, hideFeature)).toMatchObject({
    decisions: [],
    status: { epoch: 0, withoutAmendments: [3] },
  });
});

test('snapshots go on after an amendment', async () => {
  expect((await scenario('amendments', 10)).counters.amendments).toBeGreaterThan(0);
});
