/** Sessions renew their keys by time, also with the last release, whose transport comes from the git history. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { connectClient } from '../../src/qzmq/client.ts';
import { createTransport } from '../../src/qzmq/transport.ts';
import type { SendResult } from '../../src/qzmq/wire/wire.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { pause, startNode, stopNodes, until } from './network.ts';
import { CHAIN, identity, MEMBERS } from './parties.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const RENEWALS = Number(process.env.PQ_RENEWALS ?? 3);
const TIMEOUT = 300_000 + 5_000 * RENEWALS;
const current = { createTransport, connectClient };

async function releasedTransport(): Promise<typeof current | undefined> {
  const paths = ['src/qzmq', 'src/crypto', 'src/common'];
  const archive = spawnSync('git', ['archive', LAST_RELEASE, ...paths], { cwd: ROOT, maxBuffer: 2 ** 24 });
  if (archive.status !== 0) return undefined;
  // Inside the project, so that its imports find node_modules.
  mkdirSync(join(ROOT, '.pq'), { recursive: true });
  const folder = mkdtempSync(join(ROOT, '.pq/release-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  execFileSync('tar', ['-x', '-C', folder], { input: archive.stdout });
  return {
    ...(await import(join(folder, 'src/qzmq/transport.ts'))),
    ...(await import(join(folder, 'src/qzmq/client.ts'))),
  };
}

const released = await releasedTransport();
const closing: { close(): Promise<void> }[] = [];
afterEach(() => Promise.all([stopNodes(), ...closing.splice(0).map((each) => each.close())]));

/** Numbered messages in one direction. */
class Stream {
  sent = 0;
  received = 0;
  readonly faults: string[] = [];
  readonly #sizes: readonly number[];

  constructor(...sizes: number[]) {
    this.#sizes = sizes;
  }

  sendSome(send: (bytes: Uint8Array) => SendResult): void {
    for (let i = 0; i < 20; i++) {
      const bytes = Buffer.alloc(this.#sizes[this.sent % this.#sizes.length]!);
      bytes.writeUInt32BE(this.sent);
      if (send(bytes) !== 'ok') return;
      this.sent++;
    }
  }

  receive(bytes: Uint8Array): void {
    const number = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
    if (number !== this.received) this.faults.push(`${number} came in place of ${this.received}`);
    this.received = number + 1;
  }
}

async function validator(code: typeof current, index: number, incoming: Stream, ageMs: number) {
  const transport = await code.createTransport({
    identity: identity(index),
    chainId: CHAIN,
    epoch: 0,
    committeeHash: new Uint8Array(32),
    members: MEMBERS,
    listen: { host: '127.0.0.1', port: 0 },
    ...(code === current && { keyLimits: { ageMs } }),
    handlers: {
      onMessage: (_, bytes) => incoming.receive(bytes),
      onClientMessage: (_, bytes) => incoming.receive(bytes),
      onPeerUp: () => undefined,
      onPeerDown: () => incoming.faults.push('down'),
      onClientDown: () => incoming.faults.push('down'),
    },
  });
  closing.push(transport);
  return transport;
}

/** Sends until the keys were renewed often enough, and expects every message once and in order. */
async function expectWhole(streams: readonly Stream[], send: () => void, handshakes: () => number): Promise<void> {
  const faults = () => streams.flatMap((stream) => stream.faults);
  while (handshakes() <= RENEWALS && faults().length === 0) {
    send();
    await pause(5);
  }
  await until(() => faults().length > 0 || streams.every(({ sent, received }) => sent === received));
  expect(faults()).toEqual([]);
  for (const { received } of streams) expect(received).toBeGreaterThan(100);
}

async function twoValidators(dialer: typeof current, listener: typeof current, sizes: number[]): Promise<void> {
  const [there, back] = [new Stream(...sizes), new Stream(...sizes)];
  const [a, b] = [await validator(dialer, 0, back, 1_000), await validator(listener, 1, there, 1_000)];
  a.connect(1, b.address);
  const send = () => {
    there.sendSome((bytes) => a.send(1, bytes));
    back.sendSome((bytes) => b.send(0, bytes));
  };
  await expectWhole([there, back], send, () => a.stats().handshakes);
}

async function clientAndValidator(code: typeof current): Promise<void> {
  const [there, back] = [new Stream(40, 300, 5_000), new Stream(40, 300, 5_000)];
  const node = await validator(current, 0, there, 1_000);
  const client = await code.connectClient({
    endpoint: node.address,
    chainId: CHAIN,
    members: MEMBERS,
    identity: identity(3),
    timeoutMs: 30_000,
    onMessage: (bytes) => back.receive(bytes),
    onClose: () => back.faults.push('closed'),
  });
  closing.push(client);
  const send = () => {
    there.sendSome((bytes) => client.send(bytes));
    back.sendSome((bytes) => node.sendClient(1, bytes));
  };
  await expectWhole([there, back], send, () => client.stats().handshakes);
}

describe('keys that are renewed every second lose and repeat no message', { timeout: TIMEOUT }, () => {
  it('between validators whose connection is full', () => twoValidators(current, current, [40, 300, 2_000_000]));
  it('between a client and a validator', () => clientAndValidator(current));

  describe.skipIf(released === undefined)(
    'with the last release (skipped without its commit: git fetch --unshallow)',
    () => {
      it('that dials', () => twoValidators(released!, current, [40, 300, 20_000]));
      it('that listens', () => twoValidators(current, released!, [40, 300, 20_000]));
      it('as a client', () => clientAndValidator(released!));
    },
  );
});

it('an idle session renews its keys, and its peer stays up', async () => {
  const [a, b] = [await startNode(0, { keyLimits: { ageMs: 200 } }), await startNode(1)];
  a.transport.connect(1, b.transport.address);
  await until(() => b.transport.stats().handshakes >= 3);
  expect([a.transport.peers, b.transport.peers]).toEqual([[1], [0]]);
});
