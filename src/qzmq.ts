/**
 * `photon-quasar/qzmq`: publish and subscribe between programs that know each other's keys, over the post-quantum transport of the
 * validators. It needs Node.js, and no validator. docs/library.md has its limits.
 */
import { randomBytes } from 'node:crypto';
import { utf8 } from './common/bytes.ts';
import { PqError } from './common/errors.ts';
import { type NamesOf, requireKnown } from './common/spelling.ts';
import { sha3_256 } from './crypto/bytes.ts';
import { MASTER_SEED_BYTES } from './crypto/identity.ts';
import { type Endpoint, formatEndpoint, parseEndpoint } from './qzmq/endpoint.ts';
import { Group } from './qzmq/topics/group.ts';
import { identityOf, keysOf, membersOf } from './qzmq/topics/identities.ts';
import type { Qzmq, QzmqIdentity } from './qzmq/topics/qzmq.ts';

export { isPqError, PqError } from './common/errors.ts';
export type { Qzmq, QzmqIdentity, QzmqMessage } from './qzmq/topics/qzmq.ts';

/**
 * Makes the keys of a member. The same `seed` of 32 secret random bytes gives the same keys, so store one to keep an identity after a
 * restart. Without a seed, the keys are new. Throws `CRYPTO_SEED_SIZE`.
 */
export function createIdentity(seed: Uint8Array = randomBytes(MASTER_SEED_BYTES)): QzmqIdentity {
  if (!(seed instanceof Uint8Array)) throw new PqError('CRYPTO_SEED_SIZE', 'pass a seed of 32 bytes');
  return identityOf(seed);
}

/** The options of {@link openQzmq}. */
export interface QzmqOptions {
  /** This program's keys, from {@link createIdentity}. */
  readonly identity: QzmqIdentity;
  /** The `publicKey` of each member, at most 128, in any order. This program's key may be among them. Nobody else gets a session. */
  readonly members: readonly string[];
  /** A name that all members share. Programs with different names get no session. */
  readonly network: string;
  /** HOST:PORT or tcp://HOST:PORT to listen at. With port 0, the system chooses one. Other members learn this address, unless its host is `0.0.0.0` or `[::]`. */
  readonly listen: string;
  /** Addresses of other members, in the same forms. One is enough if the members can learn the other addresses. Default: wait to be dialed. */
  readonly peers?: readonly string[];
}

const OPTIONS: NamesOf<QzmqOptions> = { identity: true, members: true, network: true, listen: true, peers: true };

/**
 * Listens, and keeps a session with every other member until `close`. A peer that cannot be reached is dialed again, and reported as a
 * warning of the process.
 *
 * Throws `QZMQ_BAD_OPTION`, `QZMQ_BAD_MEMBER`, `QZMQ_BAD_ADDRESS`, `QZMQ_PORT_IN_USE`, `QZMQ_PORT_FORBIDDEN`.
 *
 * @example
 * const [alice, bob] = [createIdentity(), createIdentity()];
 * const group = { members: [alice.publicKey, bob.publicKey], network: 'prices', listen: '127.0.0.1:0' };
 * const one = await openQzmq({ ...group, identity: alice });
 * const two = await openQzmq({ ...group, identity: bob, peers: [one.address] });
 * const prices = two.subscribe('fx.');
 * await one.ready;
 * await one.publish('fx.eur', new TextEncoder().encode('1.08'));
 * console.log((await prices.next()).value.topic); // fx.eur
 * await Promise.all([one.close(), two.close()]);
 */
export async function openQzmq(options: QzmqOptions): Promise<Qzmq> {
  const { identity, members, network, listen, peers = [] }: Partial<QzmqOptions> = options ?? {};
  requireKnown('openQzmq', options ?? {}, OPTIONS);
  if (typeof network !== 'string' || network === '') throw badOption('network', 'a name that all members share');
  if (typeof listen !== 'string') throw badOption('listen', 'HOST:PORT, for example 127.0.0.1:5001');
  if (!isTexts(members)) throw badOption('members', 'a list with the publicKey of each member');
  if (!isTexts(peers)) throw badOption('peers', 'a list of HOST:PORT');
  const keys = keysOf(identity);
  if (keys === undefined) throw badOption('identity', 'a result of createIdentity');
  return Group.open({
    identity: keys,
    members: membersOf(members, identity),
    chainId: sha3_256(utf8(`photon-quasar/qzmq/1 ${network}`)),
    listen: endpointOf(listen, true),
    peers: peers.map((peer) => formatEndpoint(endpointOf(peer, false))),
  });
}

/** Takes ZeroMQ's spelling too. Only a listener may have port 0, or `*` for the host or the port. Throws `QZMQ_BAD_ADDRESS`. */
function endpointOf(given: string, isListener: boolean): Endpoint {
  const plain = given.replace(/^tcp:\/\//, '');
  const text = isListener ? plain.replace(/^\*:/, '0.0.0.0:') : plain;
  const isAnyPort = isListener && /:[0*]$/.test(text);
  const endpoint = parseEndpoint(isAnyPort ? `${text.slice(0, -1)}1` : text);
  if (endpoint !== undefined) return isAnyPort ? { ...endpoint, port: 0 } : endpoint;
  const message = `"${given.slice(0, 80)}" is not HOST:PORT or tcp://HOST:PORT, for example 127.0.0.1:5001. Only listen takes port 0`;
  throw new PqError('QZMQ_BAD_ADDRESS', message, { endpoint: given });
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string');
}

function badOption(option: string, expected: string): PqError {
  return new PqError('QZMQ_BAD_OPTION', `the option ${option} of openQzmq must be ${expected}`, { option });
}
