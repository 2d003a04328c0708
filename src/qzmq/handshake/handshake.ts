/**
 * Types and errors that both roles of the handshake share. The two state machines are pure: they take and return bytes, and the caller
 * supplies time and randomness.
 */

import { PqError } from '../../common/errors.ts';
import { equalBytes } from '../../crypto/bytes.ts';
import type { Identity, PublicIdentity } from '../../crypto/identity.ts';
import { CARRIED_VERSION, SUITE, type Suite } from '../constants.ts';
import { type Ephemerals, systemEphemerals } from './ephemerals.ts';
import type { CommitteeId } from './frames.ts';
import type { TrafficKeys } from './schedule.ts';

/** A validator of the committee with its place in it. */
export interface Member extends PublicIdentity {
  readonly index: number;
}

/** `members` without this node, which need not be one of them. */
export function othersOf(members: readonly Member[], { nodeId }: Pick<Identity, 'nodeId'>): Member[] {
  return members.filter((member) => !equalBytes(member.nodeId, nodeId));
}

/** The data of one side that is the same in all its handshakes. */
export interface LocalParty {
  /** Absent for an anonymous client. */
  readonly identity: Identity | undefined;
  /** 32 bytes. */
  readonly chainId: Uint8Array;
  readonly committee: CommitteeId;
  /** Most wanted first. */
  readonly suites: readonly Suite[];
  readonly ephemerals: Ephemerals;
}

/** The authenticated peer. A client without a key of its own has no nodeId. */
export type Peer =
  | { readonly kind: 'member'; readonly index: number }
  | { readonly kind: 'client'; readonly nodeId: Uint8Array | undefined };

/** A finished handshake: everything a session needs. */
export interface Established {
  readonly role: 'initiator' | 'responder';
  readonly peer: Peer;
  /** The committee that this side named. */
  readonly committee: CommitteeId;
  /** The committee that the peer named. */
  readonly peerCommittee: CommitteeId;
  readonly suite: Suite;
  readonly keys: TrafficKeys;
  readonly ownSid: Uint8Array;
  readonly peerSid: Uint8Array;
  /** Transcript hash: unique to this session; the body of READY. */
  readonly transcript: Uint8Array;
}

/** Why a frame was refused. The peer gets no answer; refusals are counted. */
export type Refusal =
  | 'malformed'
  | 'unexpected'
  | 'other-version'
  | 'wrong-network'
  | 'no-clients'
  | 'unknown-hint'
  | 'bad-mac'
  | 'no-common-suite'
  | 'bad-cookie'
  | 'too-many'
  | 'bad-key'
  | 'bad-box'
  | 'wrong-identity'
  | 'bad-finished'
  | 'bad-signature';

/**
 * The error for the operator when the other side speaks another version of the protocol. `who`: the address of the other side, or a
 * description of it.
 */
export function otherVersion(who: string, version: number): PqError {
  const message =
    `${who} speaks protocol version ${version}; this program speaks version ${CARRIED_VERSION}: ` +
    'run releases of one version in all of the network';
  return new PqError('QZMQ_OTHER_VERSION', message, { version, expected: CARRIED_VERSION });
}

/** The error for a client that has dialed the address for members. */
export function membersOnly(endpoint: string): PqError {
  const message = `only members of the committee may use ${endpoint}: ask its operator for the address for clients (clientListen)`;
  return new PqError('QZMQ_MEMBERS_ONLY', message, { endpoint });
}

/** The error for the operator when the signer, which may be another process or a device, does not sign. */
export function signerFailed(cause: unknown): PqError {
  const message = 'the signer did not sign a handshake; check that it runs and holds the key';
  return new PqError('QZMQ_SIGNER_FAILED', message, {}, cause);
}

export function isSuite(value: number): value is Suite {
  return value === SUITE.AES_256_GCM || value === SUITE.CHACHA20_POLY1305;
}

export const ZERO_ID = new Uint8Array(32);

/** The local side of a handshake. A validator replaces `committee` by its own. */
export function localParty(options: { readonly identity?: Identity; readonly chainId: Uint8Array }): LocalParty {
  return {
    identity: options.identity,
    chainId: Uint8Array.from(options.chainId),
    // A client has no committee, and validators do not check this field.
    committee: { epoch: 0, hash: new Uint8Array(32) },
    suites: [SUITE.AES_256_GCM, SUITE.CHACHA20_POLY1305],
    ephemerals: systemEphemerals,
  };
}
