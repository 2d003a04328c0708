/** Tries the first step of a handshake, to check a peer. It opens no session, so it does not disturb a running validator with the same keys. */
import type { Identity } from '../crypto/identity.ts';
import { requireEndpoint } from './endpoint.ts';
import { gateKey } from './handshake/gate.ts';
import { localParty, type Member } from './handshake/handshake.ts';
import { Initiator } from './handshake/initiator.ts';
import { DialedSocket } from './wire/dialed-socket.ts';

/** How long a connected peer may take to answer. Milliseconds. */
const ANSWER_MS = 3_000;

export type Greeted =
  | { readonly result: 'answered' }
  | { readonly result: 'unreachable'; readonly reason: string }
  /** The peer speaks ZeroMQ's protocol, but belongs to another chain or has another version. */
  | { readonly result: 'other-network' }
  /** The peer belongs to the chain, and ignores this validator: the clocks differ, or it does not know these keys. */
  | { readonly result: 'ignored' };

/** Greets a peer as a client, and with `keys` also as a validator. Only a validator's greeting depends on the clock. */
export async function greet(
  endpoint: string,
  chainId: Uint8Array,
  keys?: { readonly identity: Identity; readonly member: Member },
): Promise<Greeted> {
  const asClient = new Initiator(localParty({ chainId }), { mode: 'client', responders: [] }, Date.now());
  const candidates = keys && [{ member: keys.member, gate: await gateKey(keys.identity, keys.member, 'initiator') }];
  const asValidator =
    candidates &&
    new Initiator(localParty({ chainId, identity: keys.identity }), { mode: 'validator', candidates }, Date.now());
  const { promise, resolve, reject } = Promise.withResolvers<Greeted>();
  let otherwise: Greeted = { result: 'other-network' };
  let timer: NodeJS.Timeout | undefined;
  const take = async (frame: Buffer): Promise<void> => {
    if ((await asValidator?.receive(frame))?.kind === 'reply') return resolve({ result: 'answered' });
    const { kind } = await asClient.receive(frame);
    if (kind !== 'reply' && kind !== 'membersOnly') return;
    if (asValidator) otherwise = { result: 'ignored' };
    else resolve({ result: 'answered' });
  };
  // An initiator takes one frame at a time.
  let taken = Promise.resolve();
  const socket = new DialedSocket(requireEndpoint(endpoint), {
    onUp: () => {
      for (const hello of [...(asValidator?.hellos ?? []), ...asClient.hellos]) socket.send(hello);
      timer = setTimeout(() => resolve(otherwise), ANSWER_MS);
    },
    onFrame: (frame) => {
      const copy = Buffer.from(frame);
      taken = taken.then(() => take(copy)).catch(reject);
    },
    onDown: () => resolve(otherwise),
    onUnreachable: (reason) => resolve({ result: 'unreachable', reason }),
  });
  return promise.finally(() => {
    clearTimeout(timer);
    socket.close();
  });
}
