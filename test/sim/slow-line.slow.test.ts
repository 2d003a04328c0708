import { expect, test } from 'vitest';
import { decodeMessage } from '../../src/protocol/messages.ts';
import { CALM } from '../../src/sim/settings.ts';
import type { Stage } from '../../src/sim/stage.ts';
import { seeds } from '../support/seeds.ts';
import { simulate } from './run.ts';

const STOP_MS = 500;
const TRAFFIC_ENDS_MS = 12_000;
const START_MS = 14_000;
const END_MS = 200_000;

/** Stops the last validator during traffic, and starts it behind a limited line. */
async function catchUp({ kbit, epochs = 0, recordEveryMs = 0, isOneSilent = false }) {
  let missingBytes = 0;
  let receivedBytes = 0;
  let isLevel = false;
  let epoch = 0;
  const script = (stage: Stage): void => {
    const [first, , , returning] = stage.validators;
    stage.lag(() => 20, true);
    stage.at(STOP_MS, () => stage.crash(returning, 'kill', START_MS - STOP_MS));
    stage.at(START_MS - 1, () => stage.limit(returning, kbit));
    for (let atMs = STOP_MS; atMs < TRAFFIC_ENDS_MS; atMs += 400) stage.at(atMs, () => stage.submitRecord(first));
    for (let i = 1; i <= epochs; i++)
      stage.at(i * 3_000, () => stage.upgrade({ stakes: [{ author: i % 3, stake: 1 + i }] }));
    if (recordEveryMs > 0) stage.every(recordEveryMs, () => isLevel || stage.submitRecord(first));
    if (isOneSilent) {
      const isReply = (bytes) => bytes[0] < 128 && decodeMessage(bytes).kind.endsWith('Reply');
      stage.tamper((from, bytes) => (from === 0 && stage.elapsedMs > START_MS && isReply(bytes) ? null : bytes));
    }
    stage.every(100, () => {
      const own = returning.node?.consensus();
      if (stage.elapsedMs < START_MS || !own) return;
      isLevel ||= !own.starting && own.executedIndex >= first.node.consensus().executedIndex;
      epoch = own.epoch;
      receivedBytes = stage.receivedBytes(returning);
    });
  };
  const clients = { ...CALM.clients, proposals: 0 };
  const simulation = simulate(1, { ...CALM, leadersPerRound: 0, hostileMs: END_MS, clients, script }, (at, event) => {
    if (at === 0 && event.type === 'accepted' && event.block.ref.author !== 3) missingBytes += event.block.bytes.length;
  });
  await simulation.measure();
  return { isLevel, epoch, ratio: receivedBytes / missingBytes };
}

test.each(
  seeds(
    [
      ['at 1 Mbit/s', { kbit: 1_000 }],
      ['at 256 kbit/s', { kbit: 256 }],
      ['at 100 Mbit/s', { kbit: 100_000 }],
      ['at 1 Mbit/s while traffic goes on', { kbit: 1_000, recordEveryMs: 6_000 }],
      ['at 1 Mbit/s through three epochs', { kbit: 1_000, epochs: 3 }],
      ['at 1 Mbit/s although a peer answers no request', { kbit: 1_000, isOneSilent: true }],
    ],
    { gate: 1 },
  ),
)('a validator that catches up %s receives at most twice the missing blocks', async (_, scene) => {
  const { isLevel, epoch, ratio } = await catchUp(scene);
  expect(isLevel).toBe(true);
  expect(epoch).toBe(scene.epochs ?? 0);
  expect(ratio).toBeGreaterThan(0.9);
  expect(ratio).toBeLessThan(2);
});
