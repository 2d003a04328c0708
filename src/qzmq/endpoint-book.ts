/**
 * The endpoints of the validators. Each validator signs its own endpoint, and all pass on the statements that they get. So one known peer
 * is enough to find all others.
 *
 * Encoding: `nodeId 32 ‖ sequence u64 ‖ length u8 ‖ host:port ‖ ML-DSA-65 signature`
 */
import { equalBytes } from '../crypto/bytes.ts';
import { type Identity, NODE_ID_BYTES } from '../crypto/identity.ts';
import { ML_DSA_SIGNATURE_BYTES } from '../crypto/mldsa.ts';
import { verify } from '../crypto/verify.ts';
import { ENDPOINT_BURST, ENDPOINT_BYTES_MAX, ENDPOINT_RATE_HZ } from './constants.ts';
import { isWildcard, parseEndpoint } from './endpoint.ts';
import type { Member } from './handshake/handshake.ts';
import { TokenBucket } from './token-bucket.ts';

const CONTEXT = 'QZMQ/1 endpoint';
const CLAIM_BYTES_MIN = NODE_ID_BYTES + 8 + 1;

export interface KnownEndpoint {
  readonly member: number;
  /** Grows with every statement of this validator; the highest counts. */
  readonly sequence: number;
  /** host:port. */
  readonly endpoint: string;
  /** The signed statement, to be passed on as it is. */
  readonly bytes: Uint8Array;
}

/** Signs a statement of this node's endpoint. `sequence` must be higher than ever before, even after a restart: use the wall clock. */
export async function signEndpoint(
  identity: Identity,
  chainId: Uint8Array,
  endpoint: string,
  sequence: number,
): Promise<Uint8Array> {
  const text = Buffer.from(endpoint, 'ascii');
  const number = Buffer.alloc(8);
  number.writeBigUInt64BE(BigInt(sequence));
  const claim = Buffer.concat([identity.nodeId, number, Buffer.from([text.length]), text]);
  const signature = await identity.signing.sign(Buffer.concat([chainId, claim]), CONTEXT);
  return new Uint8Array(Buffer.concat([claim, signature]));
}

interface Claim {
  readonly nodeId: Uint8Array;
  readonly sequence: number;
  readonly endpoint: string;
  readonly signed: Uint8Array;
  readonly signature: Uint8Array;
}

function decodeClaim(bytes: Uint8Array): Claim | undefined {
  if (bytes.length < CLAIM_BYTES_MIN + ML_DSA_SIGNATURE_BYTES) return undefined;
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const length = view[NODE_ID_BYTES + 8] ?? 0;
  const end = CLAIM_BYTES_MIN + length;
  if (length > ENDPOINT_BYTES_MAX || bytes.length !== end + ML_DSA_SIGNATURE_BYTES) return undefined;
  const sequence = Number(view.readBigUInt64BE(NODE_ID_BYTES));
  const endpoint = view.toString('ascii', CLAIM_BYTES_MIN, end);
  const parsed = parseEndpoint(endpoint);
  if (!Number.isSafeInteger(sequence) || parsed === undefined || isWildcard(parsed.host)) return undefined;
  return {
    nodeId: view.subarray(0, NODE_ID_BYTES),
    sequence,
    endpoint,
    signed: view.subarray(0, end),
    signature: view.subarray(end),
  };
}

export class EndpointBook {
  #members: readonly Member[];
  readonly #chainId: Uint8Array;
  readonly #known = new Map<number, KnownEndpoint>();
  readonly #buckets = new Map<number, TokenBucket>();

  constructor(members: readonly Member[], chainId: Uint8Array) {
    this.#members = members;
    this.#chainId = chainId;
  }

  /** Replaces the members whose statements are accepted. The endpoints of former members are dropped. */
  setMembers(members: readonly Member[]): void {
    this.#members = members;
    for (const index of this.#known.keys()) {
      if (!members.some((member) => member.index === index)) this.#known.delete(index);
    }
  }

  /** All known endpoints, at most one for each member. */
  get all(): readonly KnownEndpoint[] {
    return [...this.#known.values()];
  }

  /**
   * Checks a statement that member `from` passed on. Returns the endpoint if it is news, `old` if it is not, and `refused` if the statement
   * was not signed by its subject. The check is charged to `from`, so that nobody can use up another member's allowance.
   */
  async learn(bytes: Uint8Array, from: number, nowMs: number): Promise<KnownEndpoint | 'old' | 'refused'> {
    const claim = decodeClaim(bytes);
    const member = claim && this.#members.find(({ nodeId }) => equalBytes(nodeId, claim.nodeId));
    if (claim === undefined || member === undefined) return 'refused';
    if (!this.#isNews(member.index, claim.sequence)) return 'old';
    if (!this.#bucketOf(from).tryTake(nowMs)) return 'refused';
    const signed = Buffer.concat([this.#chainId, claim.signed]);
    if (!(await verify(member.publicKey, signed, CONTEXT, claim.signature))) return 'refused';
    if (!this.#isNews(member.index, claim.sequence)) return 'old';
    const { sequence, endpoint } = claim;
    const known = { member: member.index, sequence, endpoint, bytes: Uint8Array.from(bytes) };
    this.#known.set(member.index, known);
    return known;
  }

  #isNews(member: number, sequence: number): boolean {
    const known = this.#known.get(member);
    return known === undefined || sequence > known.sequence;
  }

  #bucketOf(member: number): TokenBucket {
    return this.#buckets.getOrInsertComputed(member, () => new TokenBucket(ENDPOINT_RATE_HZ, ENDPOINT_BURST));
  }
}
