import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { PqError } from '../../src/common/errors.ts';
import { PeerChannel } from '../../src/node/peer-channel.ts';
import { CHANNEL_KIND, encodeChannelMessage, MAX_CHANNEL_BODY_BYTES } from '../../src/protocol/channel-messages.ts';
import { decodeMessage } from '../../src/protocol/messages.ts';
import { SeededRandom } from '../../src/sim/random.ts';
import { ManualClock } from './manual-clock.ts';

/** Channels 0 and 1, joined by a link that `link.isUp` can cut. */
function pair(handler) {
  const clock = new ManualClock();
  const link = { isUp: true, sent: [], failures: [] };
  const ends = [0, 1].map((own) => {
    const send = (peer, bytes) => {
      link.sent.push(bytes);
      if (link.isUp) queueMicrotask(() => ends[peer].receive(own, bytes));
    };
    return new PeerChannel({ clock, send, onFailed: ({ code }) => link.failures.push(code) });
  });
  ends[1].offer('echo/1', handler);
  const connect = async () => {
    ends[0].peerUp(1);
    ends[1].peerUp(0);
    await nextTurn();
  };
  const pass = async (ms) => {
    for (let passed = 0; passed < ms; passed += 100) {
      clock.advance(100);
      await nextTurn();
    }
  };
  const ask = (...bytes) => ends[0].request(1, 'echo/1', Uint8Array.from(bytes));
  return { clock, link, ends, connect, pass, ask };
}

describe('the channel between validators', () => {
  test('a request reaches a peer only after it has announced the feature', async () => {
    const { ends, connect, ask, clock } = pair((_peer, body) => body.toReversed());
    const announced = [];
    ends[0].onAnnounced((peer) => announced.push(peer));
    expect(await ask(1)).toBeUndefined();
    await connect();
    expect([announced, ends[0].peersWith('echo/1'), ends[1].peersWith('echo/1')]).toEqual([[1], [1], []]);
    expect(await ask(1, 2)).toEqual(Uint8Array.of(2, 1));
    expect(clock.pending).toBe(0);
  });

  test('a peer without the channel gets five announcements, which the decoder of the consensus refuses', async () => {
    const { ends, link, clock, ask } = pair();
    link.isUp = false;
    ends[0].peerUp(1);
    await ask(1);
    clock.advance(3_600_000);
    expect(link.sent).toHaveLength(5);
    expect(() => decodeMessage(link.sent[0])).toThrow(expect.objectContaining({ code: 'MESSAGE_KIND' }));
  });

  test('a request ends without an answer at its time limit, at a lost session, and at a stop', async () => {
    const { ends, connect, ask, clock } = pair(() => new Promise(() => undefined));
    for (const end of [() => clock.advance(10_000), () => ends[0].peerDown(1), () => ends[0].close()]) {
      await connect();
      const answer = ask(1);
      end();
      expect(await answer).toBeUndefined();
    }
  });

  test('only the peer that was asked can answer', async () => {
    const { ends, connect, ask } = pair(() => Uint8Array.of(1));
    await connect();
    const answer = ask();
    ends[0].receive(2, encodeChannelMessage({ type: 'answer', id: 0, body: Uint8Array.of(9) }));
    expect(await answer).toEqual(Uint8Array.of(1));
  });

  test('a peer gets about 16 MiB a second, and its other requests are answered later', async () => {
    let served = 0;
    const piece = new Uint8Array(1024 * 1024);
    const { connect, ask, pass } = pair(() => {
      served += 1;
      return piece;
    });
    await connect();
    const answers = Array.from({ length: 40 }, () => ask());
    await pass(1000);
    expect(served).toBeLessThanOrEqual(16 + 4 + 8);
    await pass(3000);
    expect((await Promise.all(answers)).map((answer) => answer.length)).toEqual(new Array(40).fill(piece.length));
  });

  test('a handler that fails costs only its request, and only a fault of this node is reported', async () => {
    const { ends, connect, ask, link } = pair((_peer, [how]) => {
      if (how === 0) throw new PqError('SSZ_LENGTH', 'wrong');
      if (how === 1) throw new TypeError('bug');
      return new Uint8Array(MAX_CHANNEL_BODY_BYTES + 1);
    });
    await connect();
    expect(await Promise.all([ask(0), ask(1), ask(2)])).toEqual([undefined, undefined, undefined]);
    expect(link.failures).toEqual(['CHANNEL_HANDLER_FAILED', 'CHANNEL_BODY_BYTES']);
    const random = new SeededRandom(1);
    for (let i = 0; i < 2000; i++) {
      const rest = Array.from({ length: random.below(12) }, () => random.below(7));
      ends[1].receive(0, Uint8Array.of(CHANNEL_KIND, ...rest));
    }
    await nextTurn();
    expect(link.failures).toHaveLength(2);
  });
});
