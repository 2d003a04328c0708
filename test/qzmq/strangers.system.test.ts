/** Limits for connections to a listener that strangers can reach: places, time, file descriptors. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test, vi } from 'vitest';
import { type ClientSession, connectClient } from '../../src/qzmq/client.ts';
import { FRAME_BYTES_MAX } from '../../src/qzmq/constants.ts';
import { hostOf } from '../../src/qzmq/endpoint.ts';
import { Listener } from '../../src/qzmq/listener.ts';
import type { ConnectionId } from '../../src/qzmq/wire/wire.ts';
import { portOf, startNode, stopNodes, until } from './network.ts';
import { CHAIN, MEMBERS } from './parties.ts';
import { zmtp3 } from './zmtp.ts';

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function open(connectionsMax: number) {
  const listener = await Listener.open({ listen: { host: '0.0.0.0', port: 0 }, connectionsMax });
  const frames: [ConnectionId, number][] = [];
  const gone: ConnectionId[] = [];
  listener.start({
    onFrame: (connection, frame) => frames.push([connection, frame.length]),
    onConnected: () => undefined,
    onDisconnected: (connection) => gone.push(connection),
  });
  closers.push(() => listener.close());
  return { listener, frames, gone };
}

/** A connection that says that it is a CLIENT socket, and then what it is told to. Resolves when it is accepted. */
async function dial(listener: Listener, from = '127.0.0.1'): Promise<Socket> {
  const socket = connect({ port: portOf(listener.address), host: '127.0.0.1', localAddress: from });
  socket.on('error', () => undefined);
  closers.push(() => socket.destroy());
  await once(socket, 'data');
  socket.resume().write(zmtp3('CLIENT'));
  return socket;
}

/** True if this machine has the address. The loopback of macOS has only 127.0.0.1. */
function hasAddress(host: string): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(0, host, () => server.close(() => resolve(true)));
  });
}

test('when there is no room, the address with most connections loses its oldest one', async ({ skip }) => {
  const found = await Promise.all(['127.0.0.2', '127.0.0.3', '127.0.0.4'].map(hasAddress));
  skip(found.includes(false), 'the loopback lacks the addresses 127.0.0.2 to 127.0.0.4');
  const { listener, gone } = await open(4);
  await dial(listener, '127.0.0.2');
  for (let i = 0; i < 6; i++) await dial(listener, '127.0.0.3');
  await dial(listener, '127.0.0.4');
  await until(() => gone.length === 4);
  expect(gone).toEqual([2, 3, 4, 5]);
});

test('a connection with a session is never given up for a stranger', async () => {
  const { listener, gone } = await open(2);
  await dial(listener);
  listener.setStanding(1, 'member');
  for (let i = 0; i < 4; i++) await dial(listener);
  await until(() => gone.length === 3);
  expect(gone).toEqual([2, 3, 4]);
  listener.setStanding(1, 'stranger');
  await dial(listener);
  await until(() => gone.length === 4);
  expect(gone).toEqual([2, 3, 4, 5]);
});

test('a stranger may not send a frame that is larger than those of the handshake', async () => {
  const { listener, frames, gone } = await open(4);
  const socket = await dial(listener);
  socket.write(Buffer.concat([Buffer.from([2, 0, 0, 0, 0, 0, 0, 0x20, 0]), Buffer.alloc(0x2000)]));
  await until(() => frames.length > 0);
  expect(frames).toEqual([[1, 0x2000]]);
  socket.write(Buffer.from([2, 0, 0, 0, 0, 0, 0, 0x20, 1]));
  await until(() => gone.length > 0);
});

test('a member may send frames that no client may send', async () => {
  const { listener, frames, gone } = await open(4);
  const head = (length: number) => Buffer.from([2, 0, 0, 0, 0, 0, length >> 16, (length >> 8) & 255, length & 255]);
  const [member, client] = [await dial(listener), await dial(listener)];
  listener.setStanding(1, 'member');
  listener.setStanding(2, 'client');
  member.write(Buffer.concat([head(FRAME_BYTES_MAX.member), Buffer.alloc(FRAME_BYTES_MAX.member)]));
  client.write(Buffer.concat([head(FRAME_BYTES_MAX.client), Buffer.alloc(FRAME_BYTES_MAX.client)]));
  await until(() => frames.length === 2);
  expect(new Map(frames)).toEqual(
    new Map([
      [1, FRAME_BYTES_MAX.member],
      [2, FRAME_BYTES_MAX.client],
    ]),
  );
  client.write(head(FRAME_BYTES_MAX.client + 1));
  await until(() => gone.length === 1);
  member.write(head(FRAME_BYTES_MAX.member + 1));
  await until(() => gone.length === 2);
  expect(gone).toEqual([2, 1]);
});

test('a connection that gets no session in six seconds is ended', async () => {
  const { listener, gone } = await open(4);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  closers.push(() => vi.useRealTimers());
  const idle = await dial(listener);
  const closed = new Promise((resolve) => idle.once('close', resolve));
  await dial(listener);
  listener.setStanding(2, 'client');
  vi.advanceTimersByTime(6000);
  await closed;
  expect(gone).toEqual([1]);
});

test('half of the connections are for clients: of the address with most, the one that is silent longest is sent away', async () => {
  const node = await startNode(0, { connectionsMax: 6 });
  closers.push(stopNodes);
  const closed: number[] = [];
  const clients: ClientSession[] = [];
  const come = async (name: number): Promise<void> => {
    const onClose = () => void closed.push(name);
    const options = { endpoint: node.transport.address, chainId: CHAIN, members: MEMBERS, onClose };
    clients[name] = await connectClient({ ...options, onMessage: () => undefined });
    closers.push(() => clients[name]?.close());
  };
  for (const name of [0, 1, 2]) await come(name);
  clients[0]!.send(Buffer.from('here'));
  await until(() => node.fromClients.length === 1);
  await come(3);
  await until(() => closed.length === 1);
  expect(closed).toEqual([1]);
  expect(node.clients.size).toBe(3);
});

test('IPv6 addresses of one network count as one host', () => {
  expect(hostOf('::ffff:192.0.2.7')).toBe('192.0.2.7');
  expect(hostOf('2001:db8:1:2:3:4:5:6')).toBe(hostOf('2001:db8:1:2::9'));
  expect(hostOf('2001:db8:1:2::9')).not.toBe(hostOf('2001:db8:1:3::9'));
  expect(hostOf('::1')).toBe('0:0:0:0');
});

test.skipIf(process.platform === 'win32')(
  'thousands of idle connections leave descriptors for the store, and a place for a client',
  async () => {
    const script = fileURLToPath(new URL('./listener.ts', import.meta.url));
    const child = spawn('sh', ['-c', `ulimit -n 256; exec "${process.execPath}" "${script}"`], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    closers.push(() => child.kill());
    const lines = createInterface({ input: child.stdout });
    const [address] = (await once(lines, 'line')) as [string];
    const ask = async (question: string): Promise<string> => {
      child.stdin.write(`${question}\n`);
      return String((await once(lines, 'line'))[0]);
    };
    expect(await ask('open 50 files')).toBe('ok');
    for (let i = 0; i < 2000; i++) {
      const socket = connect(portOf(address), '127.0.0.1').on('error', () => undefined);
      closers.push(() => socket.destroy());
      socket.resume().write(zmtp3('CLIENT'));
      if (i % 100 === 0) expect(await ask('open 50 files')).toBe('ok');
    }
    const echo = Promise.withResolvers<void>();
    const onMessage = () => echo.resolve();
    const options = { endpoint: address, chainId: CHAIN, members: MEMBERS, timeoutMs: 30_000 };
    const client = await connectClient({ ...options, onMessage, onClose: () => undefined });
    client.send(Buffer.from('still there?'));
    await echo.promise;
    await client.close();
    expect(await ask('open 50 files')).toBe('ok');
  },
);
