/** The listening side of handshakes, one for all connections. It stores nothing about an unknown peer before that peer has returned its cookie. */
import type { KeyObject } from 'node:crypto';
import { equalBytes, sha3_256 } from '../../crypto/bytes.ts';
import { CURVE_KEY_BYTES } from '../../crypto/curves.ts';
import { type Identity, nodeIdOf, type PublicIdentity } from '../../crypto/identity.ts';
import { ML_DSA_PUBLIC_KEY_BYTES } from '../../crypto/mldsa.ts';
import {
  CARRIED_VERSION,
  HANDSHAKE_TIMEOUT_MS,
  INIT_BURST_CLIENTS,
  INIT_BURST_PER_VALIDATOR,
  INIT_RATE_CLIENTS_HZ,
  INIT_RATE_PER_VALIDATOR_HZ,
  MODE,
  PENDING_CLIENTS_MAX,
  SID_BYTES,
  type Suite,
} from '../constants.ts';
import { Crowd } from '../crowd.ts';
import { FairRate } from '../fair-rate.ts';
import { TokenBucket } from '../token-bucket.ts';
import { CookieJar } from './cookie.ts';
import {
  type CommitteeId,
  decodeAuth,
  decodeHello,
  decodeInit,
  decodeProof,
  encodeClaim,
  encodeMembersOnly,
  encodeProof,
  encodeRespClear,
  encodeVersion,
  type Hello,
  type Init,
  type Proof,
} from './frames.ts';
import { CLIENT_GATE, HintTable } from './gate.ts';
import { type Established, type LocalParty, type Member, type Peer, type Refusal, ZERO_ID } from './handshake.ts';
import { signProof, verifyProof } from './proof.ts';
import {
  erase,
  eraseHandshakeKeys,
  finishedMac,
  type HandshakeKeys,
  handshakeKeys,
  openOnce,
  prologue,
  sealOnce,
  sha384,
  shortMac,
  trafficKeys,
} from './schedule.ts';

export interface ResponderOptions {
  readonly local: LocalParty & { readonly identity: Identity };
  /** The members whose handshakes are answered. */
  readonly members: readonly Member[];
  /** Gate key of each member as the initiator, by number. */
  readonly gates: ReadonlyMap<number, KeyObject>;
  /** False for connections at an address that is for members only. */
  readonly servesClients: (connection: number) => boolean;
  /** The network address of a connection. The limits for clients are divided by address. */
  readonly hostOf: (connection: number) => string;
}

export type ResponderStep =
  /** `notice`: a frame that tells the caller why. Most callers get no answer. */
  | { readonly kind: 'refused'; readonly reason: Refusal; readonly notice?: Buffer }
  | { readonly kind: 'reply'; readonly frame: Buffer }
  /** The caller speaks another version of the protocol. `frame` tells it. */
  | { readonly kind: 'otherVersion'; readonly version: number; readonly frame: Buffer }
  /** The peer is authenticated. READY is the first record of the session. */
  | { readonly kind: 'accepted'; readonly established: Established };

/** The sender of a HELLO or INIT, as far as the gate key can tell. */
interface Greeting {
  readonly hello: Hello;
  readonly suite: Suite;
  readonly gate: KeyObject;
  /** Undefined for a client. */
  readonly member: number | undefined;
}

/** A handshake that waits for AUTH. */
interface Pending {
  readonly connection: number;
  readonly host: string;
  readonly member: number | undefined;
  readonly expiresMs: number;
  readonly suite: Suite;
  readonly ownSid: Uint8Array;
  readonly peerSid: Uint8Array;
  readonly keys: HandshakeKeys;
  readonly th3: Uint8Array;
  /** The committee that RESP named. */
  readonly committee: CommitteeId;
  attemptsLeft: number;
}

/** AUTHs that are checked for one pending handshake. Only an attacker on the path can send a false one. */
const AUTH_ATTEMPTS = 4;

export class Responder {
  readonly #options: ResponderOptions;
  readonly #netHash: Uint8Array;
  #members: readonly Member[];
  #gates: ReadonlyMap<number, KeyObject>;
  #hints: HintTable;
  readonly #cookies: CookieJar;
  readonly #memberBuckets = new Map<number, TokenBucket>();
  readonly #clientRate = new FairRate(INIT_RATE_CLIENTS_HZ, INIT_BURST_CLIENTS);
  /** The entries of `#pending` that belong to clients. */
  readonly #clients = new Crowd<Pending>();
  /** By own sid, latin1. In order of age. */
  readonly #pending = new Map<string, Pending>();
  /** The one pending handshake of a member: member → own sid. */
  readonly #slots = new Map<number, string>();
  /** Number of the newest INIT of each member. An older INIT is dropped, even if its cryptography takes longer. */
  readonly #latestInit = new Map<number, number>();
  #inits = 0;

  constructor(options: ResponderOptions) {
    this.#options = options;
    this.#netHash = sha3_256(options.local.chainId);
    this.#members = options.members;
    this.#gates = options.gates;
    this.#hints = new HintTable(options.gates, options.local.identity.nodeId);
    this.#cookies = new CookieJar((length) => options.local.ephemerals.bytes(length));
  }

  /** Replaces the members whose handshakes are answered. Handshakes in progress with others fail. */
  setMembers(members: readonly Member[], gates: ReadonlyMap<number, KeyObject>): void {
    this.#members = members;
    this.#gates = gates;
    this.#hints = new HintTable(gates, this.#options.local.identity.nodeId);
  }

  /** Handshakes that wait for AUTH. */
  get pending(): number {
    return this.#pending.size;
  }

  /** Answers with a COOKIE, or with VERSION, and stores nothing. */
  onHello(frame: Uint8Array, connection: number, nowMs: number): ResponderStep {
    const hello = decodeHello(frame);
    if (hello !== undefined && hello.version !== CARRIED_VERSION) {
      const notice = encodeVersion({ echo: hello.nonce.subarray(0, 16), version: CARRIED_VERSION });
      return { kind: 'otherVersion', version: Math.max(1, hello.version), frame: notice };
    }
    const greeting = this.#greet(frame, nowMs);
    if (typeof greeting === 'string') return refused(greeting);
    if (this.#isMisplaced(greeting, connection)) {
      const notice = encodeMembersOnly(greeting.hello.nonce.subarray(0, 16));
      return { kind: 'refused', reason: 'no-clients', notice };
    }
    return { kind: 'reply', frame: this.#cookies.bake(greeting.hello, connection, nowMs) };
  }

  /** Answers an INIT, which returns HELLO and cookie, with a RESP. */
  async onInit(frame: Uint8Array, connection: number, nowMs: number): Promise<ResponderStep> {
    const init = decodeInit(frame);
    if (init === undefined) return refused('malformed');
    const greeting = this.#greet(init.helloFrame, nowMs);
    if (typeof greeting === 'string') return refused(greeting);
    if (this.#isMisplaced(greeting, connection)) return refused('no-clients');
    if (!this.#cookies.accepts(init.cookieFrame, greeting.hello, connection, nowMs)) return refused('bad-cookie');
    if (!equalBytes(init.mac1, shortMac(greeting.gate, 'mac1', init.body))) return refused('bad-mac');
    if (!this.#admit(greeting.member, connection, nowMs) || !this.#cookies.use(init.cookieFrame, nowMs))
      return refused('too-many');
    return this.#respond(init, frame, greeting, connection, nowMs);
  }

  /** Authenticates the peer. If that succeeds, the session exists from here on. */
  async onAuth(frame: Uint8Array, connection: number, nowMs: number): Promise<ResponderStep> {
    const auth = decodeAuth(frame);
    if (auth === undefined) return refused('malformed');
    const name = nameOf(auth.sid);
    const pending = this.#pending.get(name);
    if (pending === undefined || pending.connection !== connection || pending.expiresMs < nowMs) {
      return refused('unexpected');
    }
    if (pending.attemptsLeft-- <= 0) return refused('too-many');
    const plaintext = openOnce(pending.keys.initiator, pending.suite, auth.box, pending.th3);
    const proof =
      plaintext === undefined
        ? undefined
        : decodeProof(plaintext, pending.member === undefined ? 'client' : 'validator');
    if (plaintext === undefined || proof === undefined) return refused('bad-box');
    const peer = await this.#checkProof(proof, pending);
    if (typeof peer === 'string') return refused(peer);
    if (this.#pending.get(name) !== pending) return refused('unexpected');
    const th4 = sha384(pending.th3, plaintext);
    const established: Established = {
      role: 'responder',
      peer,
      committee: pending.committee,
      peerCommittee: { epoch: proof.committee.epoch, hash: Uint8Array.from(proof.committee.hash) },
      suite: pending.suite,
      keys: trafficKeys(pending.keys.handshakeSecret, th4),
      ownSid: pending.ownSid,
      peerSid: pending.peerSid,
      transcript: th4,
    };
    this.#forget(name, pending);
    return { kind: 'accepted', established };
  }

  /** Forgets handshakes that took too long. */
  expire(nowMs: number): void {
    for (const [name, pending] of this.#pending) {
      if (pending.expiresMs > nowMs) break;
      this.#forget(name, pending);
    }
  }

  /** Checks a HELLO without storing anything about it. */
  #greet(frame: Uint8Array, nowMs: number): Greeting | Refusal {
    const hello = decodeHello(frame);
    if (hello === undefined) return 'malformed';
    if (hello.version !== CARRIED_VERSION) return 'other-version';
    if (!equalBytes(hello.netHash, this.#netHash)) return 'wrong-network';
    const suite = this.#options.local.suites.find((own) => hello.suites.includes(own));
    if (suite === undefined) return 'no-common-suite';
    if (hello.mode === MODE.CLIENT) {
      if (!equalBytes(hello.mac0, shortMac(CLIENT_GATE, 'mac0', hello.body))) return 'bad-mac';
      return { hello, suite, gate: CLIENT_GATE, member: undefined };
    }
    const member = this.#hints.find(hello.hint, nowMs);
    const gate = member === undefined ? undefined : this.#gates.get(member);
    if (gate === undefined) return 'unknown-hint';
    if (!equalBytes(hello.mac0, shortMac(gate, 'mac0', hello.body))) return 'bad-mac';
    return { hello, suite, gate, member };
  }

  /** True for a client at an address that is for members only. */
  #isMisplaced({ member }: Greeting, connection: number): boolean {
    return member === undefined && !this.#options.servesClients(connection);
  }

  /** Limits the number of INITs, because each costs a signature. */
  #admit(member: number | undefined, connection: number, nowMs: number): boolean {
    if (member === undefined) {
      return this.#clientRate.take({ session: connection, host: this.#options.hostOf(connection) }, nowMs);
    }
    let bucket = this.#memberBuckets.get(member);
    if (bucket === undefined) {
      bucket = new TokenBucket(INIT_RATE_PER_VALIDATOR_HZ, INIT_BURST_PER_VALIDATOR);
      this.#memberBuckets.set(member, bucket);
    }
    return bucket.tryTake(nowMs);
  }

  async #respond(
    init: Init,
    frame: Uint8Array,
    greeting: Greeting,
    connection: number,
    nowMs: number,
  ): Promise<ResponderStep> {
    const { member, suite } = greeting;
    const serial = ++this.#inits;
    if (member !== undefined) this.#latestInit.set(member, serial);
    const host = this.#options.hostOf(connection);
    const made = await this.#makeResp(init, frame, member, suite);
    if (made === undefined) return refused('bad-key');
    if (member !== undefined && this.#latestInit.get(member) !== serial) return refused('unexpected');
    const expiresMs = nowMs + HANDSHAKE_TIMEOUT_MS;
    this.#remember({ ...made.state, connection, host, member, suite, expiresMs, attemptsLeft: AUTH_ATTEMPTS });
    return { kind: 'reply', frame: made.frame };
  }

  async #makeResp(init: Init, frame: Uint8Array, member: number | undefined, suite: Suite) {
    const { identity, chainId, committee, ephemerals } = this.#options.local;
    const dh = ephemerals.dhKeyPair();
    const ownSid = ephemerals.bytes(SID_BYTES);
    const [kem, dhSecret] = await Promise.all([ephemerals.encapsulate(init.kemKey), dh.agree(init.dhKey)]);
    if (kem === undefined || dhSecret === undefined) return undefined;
    const clear = encodeRespClear({ ciphertext: kem.ciphertext, dhKey: dh.publicKey, sid: ownSid, suite });
    const [mode, idR] = member === undefined ? [MODE.CLIENT, ZERO_ID] : [MODE.VALIDATOR, identity.nodeId];
    const th2 = sha384(prologue(chainId, mode, idR), frame, clear);
    const keys = handshakeKeys(kem.secret, dhSecret, th2);
    erase(kem.secret, dhSecret);
    const claim = encodeClaim(identity.nodeId, committee);
    const signatures = await signProof(identity, 'responder', [th2, claim]);
    const finished = finishedMac(keys.responder, sha384(th2, claim, signatures));
    const plaintext = encodeProof({
      id: identity.nodeId,
      committee,
      signatures,
      clientKeys: new Uint8Array(0),
      finished,
    });
    return {
      frame: Buffer.concat([clear, sealOnce(keys.responder, suite, plaintext, th2)]),
      state: { ownSid, peerSid: Uint8Array.from(init.sid), keys, th3: sha384(th2, plaintext), committee },
    };
  }

  #remember(pending: Pending): void {
    const name = nameOf(pending.ownSid);
    if (pending.member !== undefined) {
      const replaced = this.#slots.get(pending.member);
      if (replaced !== undefined) this.#forget(replaced, this.#pending.get(replaced)!);
      this.#slots.set(pending.member, name);
    } else this.#clients.add(pending);
    this.#pending.set(name, pending);
    const { first } = this.#clients;
    if (first !== undefined && this.#clients.size > PENDING_CLIENTS_MAX) this.#forget(nameOf(first.ownSid), first);
  }

  #forget(name: string, pending: Pending): void {
    eraseHandshakeKeys(pending.keys);
    this.#pending.delete(name);
    this.#clients.delete(pending);
    if (pending.member !== undefined && this.#slots.get(pending.member) === name) this.#slots.delete(pending.member);
  }

  async #checkProof(proof: Proof, pending: Pending): Promise<Peer | Refusal> {
    const claim = encodeClaim(proof.id, proof.committee);
    const expected = finishedMac(
      pending.keys.initiator,
      sha384(pending.th3, claim, proof.clientKeys, proof.signatures),
    );
    if (!equalBytes(proof.finished, expected)) return 'bad-finished';
    const parts = [pending.th3, claim, proof.clientKeys, this.#options.local.identity.nodeId];
    if (pending.member === undefined) return this.#checkClient(proof, parts);
    const member = this.#members.find(({ index }) => index === pending.member);
    if (member === undefined || !equalBytes(member.nodeId, proof.id)) return 'wrong-identity';
    if (!(await verifyProof(member, 'initiator', parts, proof.signatures))) return 'bad-signature';
    return { kind: 'member', index: member.index };
  }

  async #checkClient(proof: Proof, parts: readonly Uint8Array[]): Promise<Peer | Refusal> {
    if (proof.signatures.length === 0) {
      return equalBytes(proof.id, ZERO_ID) ? { kind: 'client', nodeId: undefined } : 'wrong-identity';
    }
    const client = clientIdentity(proof.clientKeys);
    if (!equalBytes(client.nodeId, proof.id)) return 'wrong-identity';
    if (!(await verifyProof(client, 'initiator', parts, proof.signatures))) return 'bad-signature';
    return { kind: 'client', nodeId: client.nodeId };
  }
}

function clientIdentity(keys: Uint8Array): PublicIdentity {
  const copy = Uint8Array.from(keys);
  const publicKey = copy.subarray(0, ML_DSA_PUBLIC_KEY_BYTES);
  const ed25519Key = copy.subarray(ML_DSA_PUBLIC_KEY_BYTES, ML_DSA_PUBLIC_KEY_BYTES + CURVE_KEY_BYTES);
  const gateKey = copy.subarray(ML_DSA_PUBLIC_KEY_BYTES + CURVE_KEY_BYTES);
  return { nodeId: nodeIdOf(publicKey, ed25519Key, gateKey), publicKey, ed25519Key, gateKey };
}

function refused(reason: Refusal): ResponderStep {
  return { kind: 'refused', reason };
}

function nameOf(sid: Uint8Array): string {
  return Buffer.from(sid).toString('latin1');
}
