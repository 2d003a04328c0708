import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { connect } from 'node:http2';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { listen } from '../../src/api/listener.ts';

const IDLE_MS = 400;

/** Each client requests `/`, and returns the body of the answer and a promise of the connection's end. */
const CLIENTS = {
  'HTTP/1.1': async (url) => {
    const agent = new Agent({ keepAlive: true });
    onTestFinished(() => agent.destroy());
    const [body] = await once(get(url, { agent }), 'response');
    return { body, closed: new Promise((resolve) => body.socket.once('close', resolve)) };
  },
  'HTTP/2': async (url) => {
    const session = connect(url);
    onTestFinished(() => session.destroy());
    const body = session.request();
    await once(body, 'response');
    return { body, closed: new Promise((resolve) => session.once('close', resolve)) };
  },
};

describe.for(Object.keys(CLIENTS))('a connection of %s', (version) => {
  async function openStream() {
    const { promise, resolve } = Promise.withResolvers();
    const handler = (_request, response) => {
      response.write('first ');
      resolve(response);
    };
    const listener = await listen('127.0.0.1', 0, handler, { idleTimeoutMs: IDLE_MS, requestTimeoutMs: 4 * IDLE_MS });
    onTestFinished(() => listener.close());
    const client = await CLIENTS[version](`http://127.0.0.1:${listener.port}`);
    return { ...client, response: await promise };
  }

  test('stays open while its stream is silent, and is closed when it is idle afterwards', async () => {
    const { body, closed, response } = await openStream();
    const received = text(body);
    await delay(5 * IDLE_MS);
    response.end('second');
    expect(await received).toBe('first second');
    await closed;
  });

  test('is closed if its client stops reading a stream', async () => {
    const { body, response } = await openStream();
    body.on('error', () => undefined);
    await delay(2 * IDLE_MS);
    let isClosed = false;
    response.once('close', () => (isClosed = true));
    response.write(Buffer.alloc(32 * 1024 * 1024));
    await expect.poll(() => isClosed, { timeout: 30_000 }).toBe(true);
  });
});
