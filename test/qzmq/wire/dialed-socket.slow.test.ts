import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import 'zeromq';
import { Server as ZmqServer } from 'zeromq/lib/draft.js';
import { CONNECT_SILENCE_MS, FRAME_BYTES_MAX } from '../../../src/qzmq/constants.ts';
import { WELCOME } from '../../../src/qzmq/listener.ts';
import { DialedSocket } from '../../../src/qzmq/wire/dialed-socket.ts';
import { oneAtATime } from '../../../src/qzmq/wire/shared-lookup.ts';
import { GREETING, readyOf } from '../../../src/qzmq/zmtp.ts';
import { pause, until } from '../network.ts';

/** A socket option of zmq.h that zeromq.js has no property for. */
const ZMQ_HELLO_MSG = 110;

class WelcomingServer extends ZmqServer {
  constructor() {
    super({ linger: 0 });
    this.setStringOption(ZMQ_HELLO_MSG, WELCOME);
  }
}

const closers: (() => void)[] = [];
afterEach(() => {
  for (const close of closers.splice(0)) close();
});

function dial(port: number) {
  const seen = { up: 0, down: 0, frames: [] as Buffer[] };
  const socket = new DialedSocket(
    { host: '127.0.0.1', port },
    { onUp: () => seen.up++, onDown: () => seen.down++, onFrame: (frame) => seen.frames.push(Buffer.from(frame)) },
  );
  closers.push(() => socket.close());
  return { socket, seen };
}

/** A listener that welcomes its one peer and then reads nothing. */
async function listenPaused(): Promise<{ readonly port: number; readonly peer: Promise<Socket> }> {
  const { promise, resolve } = Promise.withResolvers<Socket>();
  const server = await listen(0, (peer) => {
    peer.write(Buffer.concat([GREETING, readyOf('SERVER'), message(WELCOME)]));
    resolve(peer.pause());
  });
  return { port: portOf(server), peer: promise };
}

async function listen(port: number, onSocket: (socket: Socket) => void): Promise<Server> {
  const server = createServer((socket) => onSocket(socket.on('error', () => undefined).resume()));
  closers.push(() => server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return server;
}

const portOf = (server: Server): number => (server.address() as AddressInfo).port;
const message = (bytes: Buffer): Buffer => Buffer.concat([Buffer.from([0, bytes.length]), bytes]);

it('sockets connect although the name server is slower than their time limit, and share one lookup', async () => {
  const { port } = await listenPaused();
  const seen = { lookups: 0, up: 0 };
  const lookup = oneAtATime(async () => {
    seen.lookups += 1;
    await pause(CONNECT_SILENCE_MS + 100);
    return [{ address: '127.0.0.1', family: 4 }];
  });
  for (let i = 0; i < 2; i++) {
    const handlers = { onUp: () => seen.up++, onDown: () => undefined, onFrame: () => undefined };
    const socket = new DialedSocket({ host: 'slow.invalid', port }, handlers, lookup);
    closers.push(() => socket.close());
  }
  await until(() => seen.up === 2);
  expect(seen.lookups).toBe(1);
});

it('a socket says that a name is not known, and connects once it is', async () => {
  const { port } = await listenPaused();
  const seen: string[] = [];
  const lookup = async () => {
    if (seen.length === 0) throw Object.assign(new Error('unknown'), { code: 'ENOTFOUND' });
    return [{ address: '127.0.0.1', family: 4 }];
  };
  const onUnreachable = (reason: string) => seen.push(reason);
  const handlers = { onUp: () => seen.push('up'), onDown: () => undefined, onFrame: () => undefined, onUnreachable };
  const socket = new DialedSocket({ host: 'late.invalid', port }, handlers, lookup);
  closers.push(() => socket.close());
  await until(() => seen.length === 2);
  expect(seen).toEqual(['the name is not known', 'up']);
});

it('a dialed socket exchanges short and long frames with a SERVER socket of libzmq', async () => {
  const server = new WelcomingServer();
  closers.push(() => server.close());
  await server.bind('tcp://127.0.0.1:*');
  const { socket, seen } = dial(Number((server.lastEndpoint as string).split(':').at(-1)));
  expect(socket.send(Buffer.from('too early'))).toBe('gone');
  await until(() => seen.up === 1);
  socket.setStanding('member');
  for (const length of [0, 255, 256, 100_000]) {
    const frame = Buffer.alloc(length, length % 251);
    expect(socket.send(Buffer.from(frame))).toBe('ok');
    const [received, { routingId }] = await server.receive();
    expect(received.equals(frame)).toBe(true);
    await server.send(frame, { routingId });
    await until(() => seen.frames.length > 0);
    expect(seen.frames.shift()?.equals(frame)).toBe(true);
  }
});

it('a dialed socket tries until somebody welcomes it, and tells once that the connection is lost', async () => {
  const first = await listen(0, (socket) => socket.destroy());
  const port = portOf(first);
  const { socket, seen } = dial(port);
  await once(first, 'connection');
  await new Promise((resolve) => first.close(resolve));
  expect(seen.up).toBe(0);
  let accepted: Socket | undefined;
  await listen(port, (peer) => {
    accepted = peer;
    peer.write(Buffer.concat([GREETING, readyOf('SERVER'), message(WELCOME)]));
  });
  await until(() => seen.up === 1);
  accepted?.destroy();
  await until(() => seen.down === 1);
  expect(socket.send(Buffer.from('late'))).toBe('gone');
});

it('a dialed socket gives up a listener that sends anything else before the welcome', async () => {
  let connections = 0;
  await listen(0, () => undefined).then((server) => {
    server.on('connection', (peer) => {
      connections++;
      peer.write(Buffer.concat([GREETING, readyOf('SERVER'), message(Buffer.from('no welcome')), message(WELCOME)]));
    });
    closers.push(() => server.close());
    return dial(portOf(server));
  });
  await until(() => connections > 1);
});

it('a dialed socket gives up a listener that begins a longer frame than its kind of peer may send', async () => {
  for (const standing of ['stranger', 'member'] as const) {
    const head = Buffer.from([2, 0, 0, 0, 0, 0, 0, 0, 0]);
    head.writeUInt32BE(FRAME_BYTES_MAX[standing] + 1, 5);
    const { promise, resolve } = Promise.withResolvers<Socket>();
    const server = await listen(0, (peer) => {
      peer.write(Buffer.concat([GREETING, readyOf('SERVER'), message(WELCOME)]));
      resolve(peer);
    });
    const { socket, seen } = dial(portOf(server));
    await until(() => seen.up === 1);
    socket.setStanding(standing);
    (await promise).write(head);
    await until(() => seen.down === 1);
  }
});

it('frames that wait for a slow peer are not changed by frames to other peers', async () => {
  const [slow, other] = [await listenPaused(), await listenPaused()];
  const [toSlow, toOther] = [dial(slow.port), dial(other.port)];
  await until(() => toSlow.seen.up === 1 && toOther.seen.up === 1);
  let sent = 0;
  while (!toSlow.socket.isFull) {
    toSlow.socket.send(Buffer.alloc(5_000, 1));
    sent++;
    if (sent % 10 === 0) toOther.socket.send(Buffer.alloc(5_000, 2));
  }
  const expected = GREETING.length + readyOf('CLIENT').length + sent * 5_009;
  const received: Buffer[] = [];
  const peer = await slow.peer;
  peer.on('data', (chunk: Buffer) => received.push(chunk)).resume();
  await until(() => received.reduce((sum, { length }) => sum + length, 0) === expected);
  const frames = Buffer.concat(received).subarray(-sent * 5_009);
  for (let at = 0; at < frames.length; at += 5_009) {
    expect(frames.subarray(at + 9, at + 5_009).equals(Buffer.alloc(5_000, 1)), `frame at ${at}`).toBe(true);
  }
});
