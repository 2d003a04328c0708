import { expect, test } from 'vitest';
import { CALM } from '../../../src/sim/settings.ts';
import { simulate } from '../../sim/run.ts';

const RECORDS = 30;
const RECORD_BYTES = 900_000;
const RETURN_MS = 70_000;

test('a member that fetches 27 MB of missed records at 5 Mbit/s blames no peer', { timeout: 300_000 }, async () => {
  const steps = new Set();
  let receivedBytes = 0;
  const script = (stage) => {
    const returning = stage.validators[3];
    returning.onStep = (step) => steps.add(step);
    stage.lag(() => 20, true);
    stage.at(500, () => stage.crash(returning, 'kill', RETURN_MS - 500));
    for (let i = 0; i < RECORDS; i++)
      stage.at(1000 + 500 * i, () => stage.submitRecord(stage.validators[i % 3], RECORD_BYTES));
    // Small records push the large ones out of the peers' logs.
    for (let ms = 50_000; ms < RETURN_MS; ms += 1000) stage.at(ms, () => stage.submitRecord(stage.validators[0]));
    stage.at(RETURN_MS - 1, () => stage.limit(returning, 5_000));
    stage.every(1000, () => {
      receivedBytes = stage.receivedBytes(returning);
    });
  };
  await simulate(1, {
    ...CALM,
    leadersPerRound: 0,
    maxRecordBytes: 1_000_000,
    history: { retain: 20, snapshotEvery: 20 },
    clients: { ...CALM.clients, proposals: 0 },
    hostileMs: RETURN_MS + 200_000,
    script,
  }).measure();
  expect(steps).toContain('fetched');
  expect(steps).not.toContain('ARCHIVE_PEER_FAILED');
  // Each body arrives from two peers.
  expect(receivedBytes / (RECORDS * RECORD_BYTES)).toBeCloseTo(2, 0);
});
