import { describe, expect, it } from 'vitest';
import { CHANNEL, decodeBatch, type Item } from '../../../src/qzmq/session/batch.ts';
import { Outbox, type OutboxOwner } from '../../../src/qzmq/session/outbox.ts';
import { INNER } from '../../../src/qzmq/session/records.ts';
import type { Session } from '../../../src/qzmq/session/session.ts';
import type { SendResult } from '../../../src/qzmq/wire/wire.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));
const item = (value: number): Item => ({ channel: CHANNEL.SYNC, bytes: Uint8Array.of(value) });

/** An outbox over a session whose connection answers as told; batches instead of records. */
function outboxOver(answer: () => SendResult, onSent: () => void = () => undefined, limitBytes = 1000) {
  const sent: number[][] = [];
  const state: { current: Session | undefined; unusable: number } = { current: undefined, unusable: 0 };
  const session = {
    isFull: false,
    seal: (inner: number, body: Uint8Array) => [Buffer.of(inner), Buffer.from(body)],
    transmit: ([inner, body]: readonly [Buffer, Buffer]) => {
      const result = answer();
      const bodies = inner[0] === INNER.BATCH ? (decodeBatch(body) ?? []).map(({ bytes }) => bytes) : [body];
      if (result === 'ok') sent.push(bodies.map((bytes) => bytes[0] ?? -1));
      onSent();
      return result;
    },
  } as unknown as Session;
  state.current = session;
  const owner: OutboxOwner = {
    get current() {
      return state.current;
    },
    onUnusable: () => {
      state.unusable++;
      state.current = undefined;
    },
  };
  return { outbox: new Outbox(owner, limitBytes), sent, state, session };
}

describe('outbox', () => {
  it('sends what one turn queued as one record, in order', async () => {
    const { outbox, sent } = outboxOver(() => 'ok');
    for (const value of [1, 2, 3]) outbox.push(item(value));
    expect(sent).toEqual([]);
    await turn();
    await turn();
    expect(sent).toEqual([[1, 2, 3]]);
    expect(outbox.bytes).toBe(0);
  });

  it('sends a long message as a record of its own, in its place', async () => {
    const { outbox, sent } = outboxOver(() => 'ok', undefined, 1e6);
    const long = (value: number): Item => ({ channel: CHANNEL.SYNC, bytes: Buffer.alloc(100_000, value) });
    for (const next of [item(1), item(2), long(3), long(4), item(5)]) outbox.push(next);
    while (outbox.bytes > 0) await turn();
    expect(sent).toEqual([[1, 2], [3], [4], [5]]);
  });

  it('sends a message that comes while a record is sent', async () => {
    let pushed = false;
    const { outbox, sent } = outboxOver(
      () => 'ok',
      () => {
        if (!pushed) outbox.push(item(2));
        pushed = true;
      },
    );
    outbox.push(item(1));
    await turn();
    await turn();
    expect(sent).toEqual([[1], [2]]);
  });

  it('sends at once on request, and nothing twice', async () => {
    const { outbox, sent } = outboxOver(() => 'ok');
    outbox.push(item(1), true);
    expect(sent).toEqual([[1]]);
    await turn();
    expect(sent).toEqual([[1]]);
  });

  it('waits while the connection is full, and then uses the session that is current by then', async () => {
    const { outbox, sent, state, session } = outboxOver(() => 'ok');
    Object.assign(session, { isFull: true });
    outbox.push(item(1));
    await turn();
    outbox.push(item(2), true);
    const next = outboxOver(() => 'ok');
    state.current = next.session;
    while (next.sent.length === 0) await turn();
    expect([sent, next.sent]).toEqual([[], [[1, 2]]]);
  });

  it('says full at its bound, and waits for a session', async () => {
    const { outbox, sent, state, session } = outboxOver(() => 'ok');
    state.current = undefined;
    for (let i = 0; i < 250; i++) expect(outbox.push(item(i % 200))).toBe('ok');
    expect(outbox.push(item(0))).toBe('full');
    await turn();
    expect(sent).toEqual([]);
    state.current = session;
    outbox.flush();
    while (sent.length === 0) await turn();
    expect(sent.flat().length).toBe(250);
    expect(outbox.push(item(0))).toBe('ok');
  });

  it('tells when the connection is gone', async () => {
    const { outbox, state } = outboxOver(() => 'gone');
    outbox.push(item(1));
    await turn();
    await turn();
    expect(state.unusable).toBe(1);
  });
});
