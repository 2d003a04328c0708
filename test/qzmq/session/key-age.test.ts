import { expect, it, vi } from 'vitest';
import { KEY_AGE_MS, KEY_OVERDUE_MS, SUITE } from '../../../src/qzmq/constants.ts';
import { Counters } from '../../../src/qzmq/counters.ts';
import type { Established } from '../../../src/qzmq/handshake/handshake.ts';
import * as schedule from '../../../src/qzmq/handshake/schedule.ts';
import { CHANNEL } from '../../../src/qzmq/session/batch.ts';
import { Link } from '../../../src/qzmq/session/link.ts';
import { INNER, KEY_LIMITS } from '../../../src/qzmq/session/records.ts';
import { Switchboard } from '../../../src/qzmq/switchboard.ts';
import type { Wire } from '../../../src/qzmq/wire/wire.ts';

/** Both ends of one connection on a virtual clock. Handshakes happen only when the test says so. */
function connection() {
  const state = { nowMs: 0, isFull: false };
  const clock = { monotonicMs: () => state.nowMs, wallMs: () => state.nowMs };
  const end = (role: Established['role']) => {
    const seen = { renewDueMs: [] as number[], downMs: [] as number[], messages: 0, sent: [] as Buffer[] };
    const send = (_: number, ...parts: Buffer[]) => seen.sent.push(Buffer.concat(parts)) && 'ok';
    const wire = { send, isFull: () => state.isFull, setStanding: () => undefined } as unknown as Wire;
    const board = new Switchboard({ wire, clock, counters: new Counters(), keyLimits: KEY_LIMITS });
    const link = new Link(
      {
        onUp: () => undefined,
        onDown: () => seen.downMs.push(state.nowMs),
        onItems: (items) => {
          seen.messages += items.length;
        },
        onRenewDue: () => seen.renewDueMs.push(state.nowMs),
        onDiscarded: (session) => board.discard(session),
      },
      { clock, survivingRole: role, queueBytesMax: 1000 },
    );
    const open = (number: number) => {
      const [sid, transcript] = [new Uint8Array(8).fill(number), new Uint8Array(48)];
      const keys = schedule.trafficKeys(sid, transcript);
      const parts = { role, keys, transcript, ownSid: sid, peerSid: sid, suite: SUITE.AES_256_GCM };
      return board.open({ ...parts, peer: { kind: 'member', index: 0 } } as Established, 1, link);
    };
    const say = () => link.outbox.push({ channel: CHANNEL.SYNC, bytes: Uint8Array.of(1) }, true);
    return { seen, board, link, open, say };
  };
  const [initiator, responder] = [end('initiator'), end('responder')];
  const deliver = () => {
    for (const frame of initiator.seen.sent.splice(0)) responder.board.onFrame(1, frame);
    for (const frame of responder.seen.sent.splice(0)) initiator.board.onFrame(1, frame);
  };
  const handshake = (number: number) => {
    const session = initiator.open(number);
    responder.open(number).confirm();
    return session;
  };
  const run = (ms: number, each = deliver) => {
    for (const endMs = state.nowMs + ms; state.nowMs < endMs;) {
      state.nowMs += 500;
      for (const { link } of [initiator, responder]) link.tick(state.nowMs);
      each();
    }
  };
  return { state, initiator, responder, deliver, handshake, run };
}

it('idle sessions are due between 105 and 120 seconds, and not all at once', () => {
  const times = Array.from({ length: 20 }, () => {
    const { initiator, handshake, run } = connection();
    handshake(1);
    run(KEY_AGE_MS + 500);
    return initiator.seen.renewDueMs[0]!;
  });
  expect(Math.min(...times)).toBeGreaterThanOrEqual(105_000);
  expect(Math.max(...times)).toBeLessThanOrEqual(120_500);
  expect(new Set(times).size).toBeGreaterThan(3);
});

it('the responder closes a session that the initiator never renews', () => {
  const { initiator, responder, handshake, deliver, run } = connection();
  Object.assign(handshake(1), { expiresMs: Infinity });
  deliver();
  run(2 * (KEY_AGE_MS + KEY_OVERDUE_MS));
  expect([initiator.seen.downMs, responder.seen.downMs]).toEqual([[300_000], [300_000]]);
});

it('the keys of a replaced session are overwritten on both sides, and it sends nothing more', () => {
  const made = vi.spyOn(schedule, 'aeadKey');
  const { handshake, deliver, run } = connection();
  const old = handshake(1);
  deliver();
  handshake(2);
  run(6_000);
  const isErased = made.mock.results.map(({ value }) => value.key.every((byte: number) => byte === 0));
  expect(isErased).toEqual([true, true, true, true, false, false, false, false]);
  expect(Object.values(old.established.keys).flatMap((key) => [...key])).toEqual(Array(3 * 48).fill(0));
  expect(old.sendControl(INNER.PING)).toBe(false);
  made.mockRestore();
});

it('a renewal on a full connection loses nothing, although READY takes ten seconds', () => {
  const { state, initiator, responder, handshake, deliver, run } = connection();
  handshake(1);
  deliver();
  state.isFull = true;
  const next = handshake(2);
  state.isFull = false;
  run(10_000, initiator.say);
  deliver();
  expect([responder.seen.messages, initiator.link.current === next]).toEqual([20, true]);
});

it('a later record confirms a session whose READY the responder has dropped', () => {
  const { initiator, responder, handshake, deliver } = connection();
  handshake(1);
  responder.seen.sent.length = 0;
  responder.say();
  deliver();
  expect([initiator.link.up, initiator.seen.messages]).toEqual([true, 1]);
});

it('a session stays up while only the responder sends messages', () => {
  const { responder, handshake, deliver, run } = connection();
  handshake(1);
  run(100_000, () => {
    responder.say();
    deliver();
  });
  expect(responder.seen.downMs).toEqual([]);
});
