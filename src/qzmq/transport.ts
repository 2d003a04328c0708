/**
 * The transport of a validator: sessions with the other members of the committee, and with clients.
 *
 * A session ends with its connection. A new handshake takes a few milliseconds. Resuming a session would save one round trip, but needs
 * more rules.
 */

import { PqError } from '../common/errors.ts';
import { equalBytes } from '../crypto/bytes.ts';
import { type Identity, nodeIdOf } from '../crypto/identity.ts';
import { type Clock, systemClock } from './clock.ts';
import type { TransportStats } from './counters.ts';
import { formatEndpoint, isWildcard, requireEndpoint } from './endpoint.ts';
import { gatesWith, NO_GATES } from './handshake/gates.ts';
import { localParty, type Member, othersOf } from './handshake/handshake.ts';
import { Hub } from './hub.ts';
import { KEY_LIMITS, type KeyLimits } from './session/records.ts';
import type { SendResult } from './wire/wire.ts';
import { openZmqWire } from './wire/wire.ts';

/** The purpose of a message. Validators with different committees exchange only `sync` messages. */
export type MessageKind = 'consensus' | 'sync';

/** Called by the transport. The receiver may keep and change the bytes that it gets. */
export interface TransportHandlers {
  onMessage(peer: number, bytes: Uint8Array, kind: MessageKind): void;
  /** `sameCommittee`: the peer has the same epoch and committee as this node. Otherwise it gets only `sync` messages. */
  onPeerUp(peer: number, sameCommittee: boolean): void;
  onPeerDown(peer: number): void;
  /** `nodeId` is authenticated; undefined for an anonymous client. `host`: the network address of the client. */
  onClientUp?(client: number, nodeId: Uint8Array | undefined, host: string): void;
  onClientMessage?(client: number, bytes: Uint8Array): void;
  onClientDown?(client: number): void;
  /**
   * Something an operator should know; the transport goes on. Codes: `QZMQ_UNREACHABLE`, `QZMQ_NO_ANSWER`, `QZMQ_NOT_ADVERTISED`,
   * `QZMQ_SIGNER_FAILED`.
   */
  onNotice?(notice: PqError): void;
}

/** The committee that a node has, and the peers that follow from it. */
export interface CommitteeChange {
  readonly epoch: number;
  /** M, 32 bytes. */
  readonly committeeHash: Uint8Array;
  /**
   * All validators that may have a session with this node: members of the committee, and of the committees before and after it. This node
   * may be among them. An index always names the same validator.
   */
  readonly members: readonly Member[];
}

export interface TransportOptions extends CommitteeChange {
  readonly identity: Identity;
  /** 32 bytes. */
  readonly chainId: Uint8Array;
  /** Address to listen at. Port 0: the system chooses a free port. */
  readonly listen: { readonly host: string; readonly port: number };
  /** Address that peers are told to dial, host:port. Default: the listening address. */
  readonly advertise?: string;
  /** Address for clients alone, so that a firewall can close the other one to everybody but members. Default: clients use that of `listen`. */
  readonly clientListen?: { readonly host: string; readonly port: number } | undefined;
  /**
   * Accepted connections held at once; by default as many as the process's file descriptors allow. Half of them may be clients, or a quarter
   * if clients have an address of their own.
   */
  readonly connectionsMax?: number;
  readonly handlers: TransportHandlers;
  readonly clock?: Clock;
  readonly keyLimits?: Partial<KeyLimits>;
}

export interface Transport {
  /** host:port it listens at. */
  readonly address: string;
  /** host:port for clients: {@link address}, or that of `clientListen`. */
  readonly clientAddress: string;
  /** Keeps a session with this member from now on. Throws `QZMQ_UNKNOWN_PEER`, `QZMQ_BAD_ADDRESS`. */
  connect(member: number, endpoint: string): void;
  /** As {@link connect}, for an address whose validator is not known. Throws `QZMQ_BAD_ADDRESS`. */
  connectAddress(endpoint: string): void;
  /**
   * Queues a message for a member. `full`: its queue has reached its limit, try again later. `gone`: there is no session, or only one that
   * admits `sync`. Throws `QZMQ_MESSAGE_SIZE` above 2 MiB. Do not change the bytes afterwards. For a message of 4 KiB or more, `onSealed`
   * is called when they are no longer needed, unless the session is lost before.
   */
  send(peer: number, bytes: Uint8Array, kind?: MessageKind, onSealed?: () => void): SendResult;
  /**
   * Sends to every member that is up, as {@link send} does, without waiting for the end of this turn. Returns how many members queued the
   * message.
   */
  broadcast(bytes: Uint8Array, kind?: MessageKind): number;
  sendClient(client: number, bytes: Uint8Array): SendResult;
  /** Ends a client's session. */
  closeClient(client: number): void;
  /**
   * Changes the committee and the peers of this node. The change is announced at once on every session, before all later messages. Sessions
   * with members that stay go on, and both sides authenticate again. The promise resolves when new members can be reached.
   */
  setCommittee(change: CommitteeChange): Promise<void>;
  /** Numbers of the members that have a session. */
  readonly peers: readonly number[];
  /** The address at which a member is dialed; undefined if none is known. */
  endpointOf(peer: number): string | undefined;
  stats(): TransportStats;
  close(): Promise<void>;
}

/** Listens for connections, and starts the transport. Throws `QZMQ_PORT_IN_USE`, `QZMQ_PORT_FORBIDDEN`, `QZMQ_BAD_ADDRESS`, `QZMQ_BAD_MEMBER`. */
export async function createTransport(options: TransportOptions): Promise<Transport> {
  const { identity, members } = options;
  for (const member of members) requireOwnId(member);
  const committee = { epoch: options.epoch, hash: Uint8Array.from(options.committeeHash) };
  const local = { ...localParty(options), identity, committee };
  const gates = await gatesWith(identity, othersOf(members, identity), NO_GATES, (_, error) => {
    throw error;
  });
  const { listen, clientListen, connectionsMax } = options;
  const wire = await openZmqWire({ listen, clientListen, connectionsMax });
  const hub = new Hub({
    local,
    members,
    gates,
    wire,
    advertise: advertised(options, wire.address),
    handlers: options.handlers,
    clock: options.clock ?? systemClock,
    keyLimits: { ...KEY_LIMITS, ...options.keyLimits },
  });
  await hub.start();
  return hub;
}

/** Checks that a member's nodeId is the hash of its keys. Throws `QZMQ_BAD_MEMBER`. */
function requireOwnId({ nodeId, publicKey, ed25519Key, gateKey, index }: Member): void {
  if (equalBytes(nodeIdOf(publicKey, ed25519Key, gateKey), nodeId)) return;
  const message = `member ${index}: its nodeId is not the hash of its keys; check the genesis`;
  throw new PqError('QZMQ_BAD_MEMBER', message, { index });
}

function advertised(options: TransportOptions, address: string | undefined): string | undefined {
  if (options.advertise !== undefined) return formatEndpoint(requireEndpoint(options.advertise));
  if (address !== undefined && !isWildcard(options.listen.host)) return address;
  options.handlers.onNotice?.(
    new PqError('QZMQ_NOT_ADVERTISED', 'peers cannot learn where this node is; set the address to advertise', {
      listen: options.listen,
    }),
  );
  return undefined;
}
