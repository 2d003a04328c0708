/**
 * An amendment changes the application's settings of the genesis document, and ends the epoch. Its text travels in parts, and each part has
 * the form of a gate (switch-gate.ts): earlier releases find it well-formed, and vote against it. So it needs no new encoding.
 */
import { concatBytes, equalBytes } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { DIGEST_BYTES } from '../blocks/header.ts';
import { MAX_LEADERS_PER_ROUND, MAX_VALIDATORS, PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from '../constants.ts';
import type { AuthorIndex } from '../types.ts';
import type { Committee } from './committee.ts';
import { ED25519_KEY_BYTES, GATE_KEY_BYTES, PARAMETER_BOUNDS } from './genesis.ts';
import type { Members } from './members.ts';
import type { Upgrade } from './upgrade.ts';
import { encodeUpgrade } from './upgrade-codec.ts';

/** The feature that a validator announces if it knows amendments. */
export const AMENDMENTS_FEATURE = 'amendments/1';
const PART_NAME = 'part of an amendment';
export const MAX_PARTS = PUBLIC_KEY_BYTES / DIGEST_BYTES;
const BLANK = 0x20;

/** A part lists the hashes of all parts, so each can be checked alone against the line that operators approve. */
export interface AmendmentPart {
  /** The hashes of all parts in order, and then zeros. It takes the place of the public key. */
  readonly list: Uint8Array;
  /** A piece of the text, filled with blanks. It takes the place of the consent. */
  readonly bytes: Uint8Array;
  /** The last part is approved only when all others are, and it ends the epoch. Its stake is 2, and that of the others 1. */
  readonly isLast: boolean;
}

type Place = Pick<Upgrade, 'chainId' | 'epoch' | 'leaves'>;

function upgradeOf({ chainId, epoch, leaves }: Place, { list, bytes, isLast }: AmendmentPart): Upgrade {
  const keys = {
    publicKey: list,
    ed25519Key: new Uint8Array(ED25519_KEY_BYTES),
    gateKey: new Uint8Array(GATE_KEY_BYTES),
  };
  const join = { name: PART_NAME, stake: isLast ? 2 : 1, ...keys, consent: bytes };
  return { chainId, epoch, joins: [join], leaves, stakes: [], rotations: [], parameters: null };
}

/** The upgrades that carry this text, in the order in which they must be approved. Throws `AMENDMENT_INVALID` if it is too long. */
export function partsOf(kernels: Kernels, { chainId, epoch, size, rules }: Committee, text: Uint8Array): Upgrade[] {
  // A join to a full committee is malformed, unless a member leaves. A part removes nobody.
  const isFull = size === (rules === 3 ? MAX_LEADERS_PER_ROUND : MAX_VALIDATORS);
  const place = { chainId, epoch, leaves: isFull ? [0 as AuthorIndex] : [] };
  const count = Math.ceil(text.length / SIGNATURE_BYTES);
  if (count > MAX_PARTS) {
    const message = `An amendment has at most ${MAX_PARTS * SIGNATURE_BYTES} bytes, and this one ${text.length}: add one model at a time.`;
    throw new PqError('AMENDMENT_INVALID', message);
  }
  const filled = concatBytes(text, new Uint8Array(count * SIGNATURE_BYTES - text.length).fill(BLANK));
  const pieces = Array.from({ length: count }, (_, i) => filled.slice(i * SIGNATURE_BYTES, (i + 1) * SIGNATURE_BYTES));
  const list = new Uint8Array(PUBLIC_KEY_BYTES);
  list.set(concatBytes(...pieces.map((piece) => kernels.sha3_256(piece))));
  return pieces.map((bytes, i) => upgradeOf(place, { list, bytes, isLast: i === count - 1 }));
}

/** Undefined unless the upgrade has exactly the form of a part. Its leaves mean nothing. */
export function partIn(upgrade: Upgrade): AmendmentPart | undefined {
  const [join] = upgrade.joins;
  if (join?.name !== PART_NAME) return undefined;
  const part = { list: join.publicKey, bytes: join.consent, isLast: join.stake === 2 };
  return equalBytes(encodeUpgrade(upgradeOf(upgrade, part)), encodeUpgrade(upgrade)) ? part : undefined;
}

/** The piece of a last part, in a part that ends no epoch. Validators take it although the earlier parts are not approved. */
export function asEarlierPart(last: Upgrade): Upgrade {
  return upgradeOf(last, { ...partIn(last)!, isLast: false });
}

export function hashesIn({ list }: AmendmentPart): Uint8Array[] {
  const all = Array.from({ length: MAX_PARTS }, (_, i) => list.subarray(i * DIGEST_BYTES, (i + 1) * DIGEST_BYTES));
  return all.filter((hash) => hash.some((byte) => byte !== 0));
}

/** Released verifiers take an end of an epoch only if the members' hash changes. So an amendment moves maxExpiryMs by one millisecond. */
export function membersAfterAmendment({ validators, parameters }: Committee): Members {
  const { maxExpiryMs } = parameters;
  const isLowered = (maxExpiryMs % 2 === 1 && maxExpiryMs > 1) || maxExpiryMs === PARAMETER_BOUNDS.maxExpiryMs[1];
  return { validators, parameters: { ...parameters, maxExpiryMs: maxExpiryMs + (isLowered ? -1 : 1) } };
}
