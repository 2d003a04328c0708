/** Reads a proposed change of the committee or the terms from the bodies of its proposals. The node and `pq committee approve` both do. */

import { type Amendment, amendmentIn } from '../../app/amendment.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { concatBytes, fromHex, toHex, utf8 } from '../../common/bytes.ts';
import { sha3_256 } from '../../crypto/bytes.ts';
import { hashesIn, partIn } from '../../protocol/committee/amendment-parts.ts';
import { switchIn } from '../../protocol/committee/switch-gate.ts';
import type { Upgrade } from '../../protocol/committee/upgrade.ts';
import { decodeUpgrade, encodeUpgrade } from '../../protocol/committee/upgrade-codec.ts';
import { fieldsOf } from '../learning/source-reader.ts';

/** A proposer that wants two changes with one id needs 2^80 tries, and anybody else 2^160. */
const ID_BYTES = 20;
/** So many digits to the base 36 hold these bytes. */
const ID_LENGTH = 31;
export const CHANGE_ID = /^[0-9a-z]{31}$/;

/** It covers the chain, the epoch and the whole change. A gate has the id of its switch, and all parts of an amendment have one id. */
export function changeIdOf(upgrade: Upgrade): string {
  const part = partIn(upgrade);
  const content = part
    ? concatBytes(utf8(`pq/amendment ${upgrade.epoch} `), upgrade.chainId, part.list)
    : concatBytes(utf8('pq/change '), encodeUpgrade(switchIn(upgrade) ?? upgrade));
  const hash = toHex(sha3_256(content).subarray(0, ID_BYTES));
  return BigInt(`0x${hash}`).toString(36).padStart(ID_LENGTH, '0');
}

/** `bodies`: in hex, those of parts with one id. Undefined while a part is missing. Throws `AMENDMENT_INVALID`, `JSON_…` and `SSZ_…`. */
export function amendmentFrom(bodies: readonly string[]): Amendment | undefined {
  const parts = bodies.flatMap((body) => partIn(decodeUpgrade(fromHex(body))) ?? []);
  const byHash = new Map(parts.map(({ bytes }) => [toHex(sha3_256(bytes)), bytes]));
  const pieces = hashesIn(parts[0]!).map((hash) => byHash.get(toHex(hash)));
  return pieces.every((piece) => piece !== undefined) ? amendmentIn(concatBytes(...pieces)) : undefined;
}

/** The fields that a shared model reads. A member's gradients can reveal them, so its operator must see them before an approval. */
export function readBy({ features }: SharedModelSpec): string {
  return [...new Set(fieldsOf(features).map(({ path }) => path))].join(', ');
}
