import { expect, it } from 'vitest';
import { RENEW_INTERVAL_MS, SUITE } from '../../../src/qzmq/constants.ts';
import { Counters } from '../../../src/qzmq/counters.ts';
import type { Established } from '../../../src/qzmq/handshake/handshake.ts';
import { Link } from '../../../src/qzmq/session/link.ts';
import { INNER, KEY_LIMITS, RecordOpener } from '../../../src/qzmq/session/records.ts';
import { Session } from '../../../src/qzmq/session/session.ts';
import type { Wire } from '../../../src/qzmq/wire/wire.ts';

it('a peer that asks for new keys all the time gets a handshake in each interval, and no more', () => {
  let nowMs = 0;
  let handshakes = 0;
  const ignore = () => undefined;
  const link = new Link(
    { onUp: ignore, onDown: ignore, onItems: ignore, onDiscarded: ignore, onRenewDue: () => void handshakes++ },
    { clock: { monotonicMs: () => nowMs, wallMs: () => nowMs }, survivingRole: 'initiator', queueBytesMax: 1000 },
  );
  const session = { established: { role: 'initiator' } } as Session;
  link.onConfirmed(session);
  for (; nowMs < 3 * RENEW_INTERVAL_MS; nowMs++) link.onRenew(session);
  expect(handshakes).toBe(3);
});

it('a peer hears of a new committee although the connection was full', () => {
  const [secret, committee] = [new Uint8Array(48).fill(7), { epoch: 1, hash: new Uint8Array(32).fill(1) }];
  const opener = new RecordOpener(secret, SUITE.AES_256_GCM);
  const heard: number[] = [];
  let isFull = true;
  const send = (_: number, ...record: Buffer[]) => {
    heard.push(opener.open(Buffer.concat(record))!.inner);
    return 'ok';
  };
  const ignore = () => undefined;
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  const link = new Link(
    { onUp: ignore, onDown: ignore, onItems: ignore, onDiscarded: ignore, onRenewDue: ignore },
    { clock, survivingRole: 'initiator', queueBytesMax: 1000 },
  );
  const keys = { initiator: Uint8Array.from(secret), responder: new Uint8Array(48) };
  const established = { role: 'initiator', suite: SUITE.AES_256_GCM, keys, peerSid: new Uint8Array(8) };
  const environment = {
    wire: { send, isFull: () => isFull } as unknown as Wire,
    clock,
    counters: new Counters(),
    keyLimits: KEY_LIMITS,
  };
  link.onConfirmed(new Session(established as unknown as Established, 1, link, environment));
  link.announce(committee);
  isFull = false;
  link.tick(100);
  link.tick(200);
  expect(heard).toEqual([INNER.COMMITTEE]);
});
