import { expect, it } from 'vitest';
import type { PqError } from '../../src/common/errors.ts';
import { RETRY_MAX_MS } from '../../src/qzmq/constants.ts';
import { Dial, type DialEnvironment } from '../../src/qzmq/dial.ts';
import { parseEndpoint } from '../../src/qzmq/endpoint.ts';
import { openZmqWire } from '../../src/qzmq/wire/wire.ts';

it('an address that cannot be dialed is reported and tried again later, and ends nothing', () => {
  let nowMs = 0;
  const failures: PqError[] = [];
  const wire = {
    dial: () => {
      throw new Error('Too many open files');
    },
  };
  const environment = {
    wire,
    clock: { monotonicMs: () => nowMs, wallMs: () => nowMs },
    local: { ephemerals: { bytes: () => Uint8Array.of(128) } },
    onFailed: (_: Dial, error: PqError) => failures.push(error),
  } as unknown as DialEnvironment;
  const dial = new Dial(environment, '127.0.0.1:9', { mode: 'validator', candidates: [] });
  dial.tick(nowMs, true);
  expect(failures.map(({ code }) => code)).toEqual(['QZMQ_CANNOT_DIAL']);
  nowMs += 2 * RETRY_MAX_MS;
  dial.tick(nowMs, true);
  expect(failures).toHaveLength(2);
});

it('what passes for an endpoint can be dialed: peers say where others live', async () => {
  const wire = await openZmqWire({});
  const ignore = () => undefined;
  wire.start({ onConnected: ignore, onDisconnected: ignore, onFrame: ignore });
  const hosts = '- . _ -a .a _a a 7 a- a. a_ 1.2 A..b [::1] [::ffff:127.0.0.1]'.split(' ');
  const endpoints = hosts.map((host) => `${host}:1`).filter((text) => parseEndpoint(text) !== undefined);
  expect(endpoints.length).toBeGreaterThan(5);
  for (const endpoint of endpoints) wire.hangUp(wire.dial(endpoint));
  await wire.close();
});
