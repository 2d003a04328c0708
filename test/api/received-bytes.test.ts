import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { ReceivedBytes } from '../../src/api/received-bytes.ts';
import { MAX_RECEIVED_BYTES, MAX_REQUEST_BYTES } from '../../src/client/limits.ts';

it('the refusal of a large request also fits a single record', () => {
  const request = Object.assign(new PassThrough(), { headers: {} });
  const messages = [];
  new ReceivedBytes().watch(request, new EventEmitter(), ({ message }) => messages.push(message));
  request.emit('data', Buffer.alloc(MAX_REQUEST_BYTES + 1));
  expect(messages).toEqual([expect.stringContaining('a smaller record')]);
});

it('the bodies that are being received are bounded together, and count no more once they are answered or read', () => {
  const received = new ReceivedBytes();
  const refused: string[] = [];
  /** A request that says no length and has sent so many bytes. */
  const send = (bytes: number): EventEmitter => {
    const request = Object.assign(new PassThrough({ highWaterMark: 2 * MAX_REQUEST_BYTES }), { headers: {} });
    const response = new EventEmitter();
    received.watch(request as unknown as IncomingMessage, response as unknown as ServerResponse, ({ code }) =>
      refused.push(code),
    );
    request.emit('data', Buffer.alloc(bytes));
    return response;
  };
  const held = Array.from({ length: MAX_RECEIVED_BYTES / MAX_REQUEST_BYTES }, () => send(MAX_REQUEST_BYTES));
  expect(refused).toEqual([]);
  send(1);
  expect(refused).toEqual(['NODE_BUSY']);
  held[0]!.emit('close');
  const next = send(MAX_REQUEST_BYTES);
  expect(refused).toEqual(['NODE_BUSY']);
  next.emit('close');
  send(MAX_REQUEST_BYTES + 1);
  expect(refused).toEqual(['NODE_BUSY', 'API_BIG']);
});
