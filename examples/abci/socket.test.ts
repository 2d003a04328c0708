import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { AbciSocket } from './socket.ts';

const FAULTS = [
  { name: 'half an answer', bytes: [9, 1], timeoutMs: 50, error: /took too long/ },
  { name: 'a huge answer', bytes: [255, 255, 255, 127], error: /too large/ },
  { name: 'an endless length', bytes: [255, 255, 255, 255, 255], error: /too large/ },
  { name: 'an exception', bytes: [6, 10, 4, 10, 2, ...Buffer.from('no')], error: /info has failed: no/ },
];

for (const { name, bytes, timeoutMs, error } of FAULTS) {
  test(`a call over TCP fails on ${name}`, async (context) => {
    const server = createServer((peer) =>
      peer.on('error', () => {}).once('data', () => peer.write(Buffer.from(bytes))),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const socket = new AbciSocket({ host: '127.0.0.1', port: (server.address() as AddressInfo).port }, timeoutMs);
    context.after(() => {
      socket.close();
      server.close();
    });
    await assert.rejects(socket.call('info', {}), error);
  });
}
