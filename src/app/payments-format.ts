import { utf8 } from '../common/bytes.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from '../protocol/constants.ts';
import { putU64, SszWriter } from '../protocol/ssz.ts';
import type { Proposal } from '../protocol/types.ts';
import { PROPOSAL_VERSION } from './application.ts';

/** Kinds of proposals of `payments`. */
export const REGISTER_KIND = 1;
export const TRANSFER_KIND = 2;
/** The kind of data of a transfer, for models and decision rules. */
export const PAYMENT_DATA = 'transaction';
export const ACCOUNT_ID_BYTES = 32;
/** The longest host name of DNS. */
export const MAX_ORIGIN_BYTES = 253;
/** Contexts (FIPS 204, algorithm 2) of the two signatures. */
export const REGISTER_CONTEXT = 'photon-quasar/register/1';
export const TRANSFER_CONTEXT = 'photon-quasar/transfer/1';

/** nonce u64, to 32, amount u64, fee u64, offset of origin. */
const TRANSFER_FIXED_BYTES = 60;
const NONCE_BYTES = 8;
const AMOUNT_AT = NONCE_BYTES + ACCOUNT_ID_BYTES;
const FEE_AT = AMOUNT_AT + 8;
const OFFSET_AT = FEE_AT + 8;
/** Input of the next hash. A new array for each would cost as much as the hash. */
const HEAD = new Uint8Array(11);
const HEAD_VIEW = new DataView(HEAD.buffer);
const NONCE = new Uint8Array(NONCE_BYTES);
const NONCE_VIEW = new DataView(NONCE.buffer);
const ACCOUNT_PREFIX = utf8('pq/account/1');
const NONCE_PREFIX = utf8('pq/nonce/1');
const REGISTER_KEY_PREFIX = utf8('pq/register/1');
const SIGNING_PREFIX = { [REGISTER_KIND]: utf8('pq/registration/1'), [TRANSFER_KIND]: utf8('pq/transfer/1') } as const;
const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Body of a transfer; SSZ container {nonce u64, to bytes32, amount u64, fee u64, origin List[byte, 253]}. */
export interface Transfer {
  /** A number that this account has not used; see `nonce-window.ts`. */
  readonly nonce: number;
  /** Account id. */
  readonly to: Uint8Array;
  /** In the smallest unit. The sum of amount and fee is a safe integer. */
  readonly amount: number;
  readonly fee: number;
  /** The web origin that asked for the transfer; well-formed UTF-8, empty if none. */
  readonly origin: string;
}

/** A proposal that `payments` understands. The sender of both is an account id. */
export type Payment =
  | { readonly kind: typeof REGISTER_KIND; readonly account: Uint8Array; readonly publicKey: Uint8Array }
  | { readonly kind: typeof TRANSFER_KIND; readonly account: Uint8Array; readonly transfer: Transfer };

/** Id of the account of a public key: SHA3-256("pq/account/1" ‖ key). */
export function accountId(kernels: Kernels, publicKey: Uint8Array): Uint8Array {
  return kernels.sha3_256(ACCOUNT_PREFIX, publicKey);
}

/** Throws `SSZ_NUMBER`, `SSZ_LENGTH`. */
export function encodeTransfer({ nonce, to, amount, fee, origin }: Transfer): Uint8Array {
  const writer = new SszWriter(TRANSFER_FIXED_BYTES).u64(nonce).vector(to, ACCOUNT_ID_BYTES).u64(amount).u64(fee);
  return writer.variable(utf8(origin)).finish();
}

/** Decodes a proposal. Returns `undefined` when it is not well-formed. Pure; never throws. */
export function readPayment(kernels: Kernels, proposal: Proposal): Payment | undefined {
  const { version, kind, sender, body, signature } = proposal;
  if (version !== PROPOSAL_VERSION || sender.length !== ACCOUNT_ID_BYTES) return undefined;
  if (signature.length !== SIGNATURE_BYTES) return undefined;
  if (kind === TRANSFER_KIND) {
    return isTransfer(body) ? { kind, account: sender, transfer: new TransferView(body) } : undefined;
  }
  if (kind !== REGISTER_KIND || body.length !== PUBLIC_KEY_BYTES) return undefined;
  const own = accountId(kernels, body);
  return own.every((byte, at) => byte === sender[at]) ? { kind, account: sender, publicKey: body } : undefined;
}

/**
 * A transfer as a view of its encoding. A field is read when it is asked for, because a payment is looked at several times, and each time for
 * other fields.
 */
class TransferView implements Transfer {
  readonly #body: Uint8Array;

  /** `body`: one that {@link isTransfer} accepts. */
  constructor(body: Uint8Array) {
    this.#body = body;
  }

  get nonce(): number {
    return readU64(this.#body, 0);
  }
  get to(): Uint8Array {
    return this.#body.subarray(NONCE_BYTES, AMOUNT_AT);
  }
  get amount(): number {
    return readU64(this.#body, AMOUNT_AT);
  }
  get fee(): number {
    return readU64(this.#body, FEE_AT);
  }
  get origin(): string {
    return text.decode(this.#body.subarray(TRANSFER_FIXED_BYTES));
  }
}

/** True if this is the SSZ encoding of a valid {@link Transfer}. */
function isTransfer(body: Uint8Array): boolean {
  const originBytes = body.length - TRANSFER_FIXED_BYTES;
  if (originBytes < 0 || originBytes > MAX_ORIGIN_BYTES) return false;
  if (readU32(body, OFFSET_AT) !== TRANSFER_FIXED_BYTES || !Number.isSafeInteger(readU64(body, 0))) return false;
  return Number.isSafeInteger(readU64(body, AMOUNT_AT) + readU64(body, FEE_AT)) && isText(body, TRANSFER_FIXED_BYTES);
}

function readU32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

/** Exact for safe integers; all others give a number that is not safe. */
function readU64(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at) + readU32(bytes, at + 4) * 2 ** 32;
}

/** True if the bytes from `start` on are well-formed UTF-8. */
function isText(bytes: Uint8Array, start: number): boolean {
  // Nearly all origins are ASCII, which needs no decoder.
  let bits = 0;
  for (let i = start; i < bytes.length; i++) bits |= bytes[i]!;
  if (bits < 0x80) return true;
  try {
    text.decode(bytes.subarray(start));
    return true;
  } catch {
    return false;
  }
}

/**
 * The conflict key. Of two proposals with the same key, only one can be approved. A transfer claims its nonce, a registration its
 * account.
 */
export function conflictKey(kernels: Kernels, payment: Payment): Uint8Array {
  if (payment.kind === REGISTER_KIND) return kernels.sha3_256(REGISTER_KEY_PREFIX, payment.account);
  putU64(NONCE_VIEW, 0, payment.transfer.nonce);
  return kernels.sha3_256(NONCE_PREFIX, payment.account, NONCE);
}

/**
 * The digest that the account signs: SHA3-256(tag ‖ chain id ‖ version u8 ‖ kind u16 ‖ expiry u64 ‖ sender ‖ body),
 * little-endian, with the tag "pq/transfer/1" or "pq/registration/1". The chain id makes the signature invalid on every other
 * chain.
 */
export function signingDigest(
  kernels: Kernels,
  chainId: Uint8Array,
  proposal: Omit<Proposal, 'signature'>,
): Uint8Array {
  const { version, kind, expiryMs, sender, body } = proposal;
  HEAD_VIEW.setUint8(0, version);
  HEAD_VIEW.setUint16(1, kind, true);
  putU64(HEAD_VIEW, 3, expiryMs);
  const tag = SIGNING_PREFIX[kind === REGISTER_KIND ? REGISTER_KIND : TRANSFER_KIND];
  return kernels.sha3_256(tag, chainId, HEAD, sender, body);
}
