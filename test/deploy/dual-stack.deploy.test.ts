import { expect, test } from 'vitest';
import { requireKernel, startIsolated } from './namespaces.ts';

/** Gives localhost both addresses, as in a pod. */
const SETUP = `ip link set lo up; printf '127.0.0.1 localhost\\n::1 localhost\\n' > /run/hosts; mount --bind /run/hosts /etc/hosts; exec "$@"`;
const PROGRAM = `
import { openZmqWire } from '${new URL('../../src/qzmq/wire/wire.ts', import.meta.url)}';
const node = await openZmqWire({ listen: { host: process.argv[1], port: 5001 } });
const client = await openZmqWire({});
node.start({ onFrame: (connection, frame) => node.send(connection, Buffer.from(frame)), onDisconnected() {} });
client.start({
  onConnected: (connection) => client.send(connection, Buffer.from('echo')),
  onFrame(_, frame) {
    console.log(String(frame));
    return Promise.all([client.close(), node.close()]);
  },
});
client.dial('localhost:5001');`;

test.for(['0.0.0.0', '::1', '::'])(
  'a client reaches a node at %s by a name with both kinds of address',
  async (host, context) => {
    await requireKernel(context, 'IPv6', ['test', '-e', '/proc/net/if_inet6']);
    const program = startIsolated([
      'sh',
      '-ec',
      SETUP,
      'sh',
      process.execPath,
      '--input-type=module',
      '-e',
      PROGRAM,
      host,
    ]);
    await expect.poll(() => program.output).toBe('echo\n');
    expect(await program.exited).toBe(0);
  },
);
