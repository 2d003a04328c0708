/** The transports that are compared. Each carries messages one way over the loopback, and lets the sender wait when its queue is full. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import { curveKeyPair, Pull, Push } from 'zeromq';
import { createIdentity, openQzmq } from '../../src/qzmq.ts';

/** The receiver's address, and its public key if the sender needs it. */
export interface Contact {
  readonly address: string;
  readonly key?: string;
}

export type Send = (bytes: Buffer) => Promise<unknown> | undefined;

interface Compared {
  listen(onMessage: (bytes: Uint8Array) => void): Promise<Contact>;
  dial(contact: Contact): Promise<Send>;
}

const [sender, receiver] = [createIdentity(Buffer.alloc(32, 1)), createIdentity(Buffer.alloc(32, 2))];
const GROUP = { members: [sender.publicKey, receiver.publicKey], network: 'bench', listen: '127.0.0.1:0' };

const qzmq: Compared = {
  async listen(onMessage) {
    const member = await openQzmq({ ...GROUP, identity: receiver });
    void (async () => {
      for await (const { bytes } of member.subscribe('bench')) onMessage(bytes);
    })();
    return { address: member.address };
  },
  async dial({ address }) {
    const member = await openQzmq({ ...GROUP, identity: sender, peers: [address] });
    await member.ready;
    return (bytes) => member.publish('bench', bytes);
  },
};

/** PUSH and PULL, because they need no frame for a topic, and drop nothing. */
const curve: Compared = {
  async listen(onMessage) {
    const { publicKey, secretKey } = curveKeyPair();
    const socket = new Pull({ curveServer: true, curveSecretKey: secretKey });
    await socket.bind('tcp://127.0.0.1:*');
    void (async () => {
      for await (const [bytes] of socket) onMessage(bytes!);
    })();
    return { address: socket.lastEndpoint!, key: publicKey };
  },
  async dial({ address, key }) {
    const { publicKey, secretKey } = curveKeyPair();
    const socket = new Push({ curveServerKey: key!, curvePublicKey: publicKey, curveSecretKey: secretKey });
    socket.connect(address);
    return (bytes) => socket.send(bytes);
  },
};

/** A shared key spares the benchmark a certificate. The records are those of any TLS 1.3 session. */
const PSK = Buffer.alloc(32, 3);
const TLS = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256', highWaterMark: 256 * 1024 } as const;
const LENGTH_BYTES = 4;

/** Each message follows its length. The messages of one turn are written together, as QZMQ does. */
const tls: Compared = {
  async listen(onMessage) {
    const server = createServer({ ...TLS, pskCallback: () => PSK }, (socket) => {
      let chunks: Buffer[] = [];
      let [held, needed] = [0, LENGTH_BYTES];
      socket.on('error', () => socket.destroy());
      socket.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        held += chunk.length;
        if (held < needed) return;
        const all = Buffer.concat(chunks);
        for (let at = 0; ; at += needed) {
          held = all.length - at;
          needed = LENGTH_BYTES + (held < LENGTH_BYTES ? 0 : all.readUInt32BE(at));
          if (held < needed) break;
          onMessage(all.subarray(at + LENGTH_BYTES, at + needed));
        }
        chunks = [all.subarray(all.length - held)];
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return { address: String((server.address() as AddressInfo).port) };
  },
  async dial({ address }) {
    const keys = { pskCallback: () => ({ psk: PSK, identity: 'bench' }), checkServerIdentity: () => undefined };
    const socket = connect({ ...TLS, ...keys, host: '127.0.0.1', port: Number(address) }).setNoDelay();
    await once(socket, 'secureConnect');
    return (bytes) => {
      if (socket.writableCorked === 0) {
        socket.cork();
        process.nextTick(() => socket.uncork());
      }
      const frame = Buffer.allocUnsafe(LENGTH_BYTES + bytes.length);
      frame.writeUInt32BE(bytes.length);
      frame.set(bytes, LENGTH_BYTES);
      return socket.write(frame) ? undefined : once(socket, 'drain');
    };
  },
};

export const TRANSPORTS = { qzmq, curve, tls } as const;
export type Name = keyof typeof TRANSPORTS;
export const NAMES = Object.keys(TRANSPORTS) as Name[];
/** A message of this length ends a turn. */
export const END_BYTES = 1;

/** CPU time of this process with all its threads, in microseconds. */
export function cpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}
