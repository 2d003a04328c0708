/** Asks a node which network it belongs to. */
import { PqError } from '../common/errors.ts';
import { HANDSHAKE_TIMEOUT_MS } from './constants.ts';
import { localParty, membersOnly, otherVersion } from './handshake/handshake.ts';
import { Initiator } from './handshake/initiator.ts';
import type { ConnectionId } from './wire/wire.ts';
import { openZmqWire } from './wire/wire.ts';

/** How long a listening node may take to accept a connection. Milliseconds. */
const CONNECT_TIMEOUT_MS = 2_000;

/**
 * Returns the position in `chainIds` of the network that the node at `endpoint` belongs to. A node answers only greetings of its own
 * network. The answer proves nothing; the handshake of a session does. Throws `QZMQ_BAD_ADDRESS`, `QZMQ_NO_ANSWER` if no node listens
 * there, `QZMQ_OTHER_NETWORK` if it belongs to none of these networks, `QZMQ_OTHER_VERSION`, and `QZMQ_MEMBERS_ONLY`.
 */
export async function findNetwork(
  endpoint: string,
  chainIds: readonly Uint8Array[],
  connectTimeoutMs = CONNECT_TIMEOUT_MS,
): Promise<number> {
  const greetings = chainIds.map(
    (chainId) => new Initiator(localParty({ chainId }), { mode: 'client', responders: [] }, Date.now()),
  );
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  const answered = async (frame: Uint8Array): Promise<void> => {
    for (const [place, greeting] of greetings.entries()) {
      const step = await greeting.receive(frame);
      if (step.kind === 'reply') return resolve(place);
      if (step.kind === 'otherVersion') return reject(otherVersion(endpoint, step.version));
      if (step.kind === 'membersOnly') return reject(membersOnly(endpoint));
    }
  };
  const wire = await openZmqWire({});
  const refuse = (code: string, message: string): void => reject(new PqError(code, message, { endpoint }));
  let timer = setTimeout(() => {
    refuse(
      'QZMQ_NO_ANSWER',
      `no node answers at ${endpoint}: check that it runs, and that this is not the port of its API`,
    );
  }, connectTimeoutMs);
  const greet = (connection: ConnectionId): void => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      refuse('QZMQ_OTHER_NETWORK', `the node at ${endpoint} belongs to another network: check the genesis document`);
    }, HANDSHAKE_TIMEOUT_MS);
    for (const { hellos } of greetings) for (const hello of hellos) void wire.send(connection, hello);
  };
  try {
    wire.start({ onConnected: greet, onDisconnected: () => {}, onFrame: (_, frame) => void answered(frame) });
    wire.dial(endpoint);
    return await promise;
  } finally {
    clearTimeout(timer);
    await wire.close();
  }
}
