/**
 * The gate of a switch to consensus rules 3. Releases up to 0.2.0 decide the switch as malformed, so it must stay malformed while a member
 * runs one of them. The gate is an upgrade that they all find well-formed and vote against: a join whose keys and consent cannot be valid.
 * Its approval therefore shows that the members know rules 3. docs/protocol.md, section 9, has the argument.
 */
import { equalBytes, utf8 } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from '../constants.ts';
import { SszWriter } from '../ssz.ts';
import type { Proposal } from '../types.ts';
import type { Committee } from './committee.ts';
import { ALL_LEAD, ED25519_KEY_BYTES, GATE_KEY_BYTES } from './genesis.ts';
import type { Upgrade } from './upgrade.ts';
import { decodeUpgrade, encodeUpgrade } from './upgrade-codec.ts';

/** The feature that a validator announces if it knows rules 3 and the gate. */
export const RULES_3_FEATURE = 'rules/3';

/** The logs of earlier releases show this name. */
const GATE_NAME = 'gate of consensus 3';
const CLAIM_PREFIX = utf8('pq/switch-gate/1');
/** The consent of a gate is the length of the switch's body as u16, that body, and zeros. */
const LENGTH_BYTES = 2;

/** True if the upgrade takes this committee from rules 2 to rules 3. */
export function isSwitch({ rules }: Pick<Committee, 'rules'>, { parameters }: Upgrade): boolean {
  return rules === 2 && parameters?.leadersPerRound === ALL_LEAD;
}

/** The gate of a switch that has no join and no new key. Both must be proposed with the same expiry. */
export function gateOf(upgrade: Upgrade): Upgrade {
  const body = encodeUpgrade(upgrade);
  const consent = new Uint8Array(SIGNATURE_BYTES);
  new DataView(consent.buffer).setUint16(0, body.length, true);
  consent.set(body, LENGTH_BYTES);
  const join = {
    name: GATE_NAME,
    stake: 1,
    publicKey: new Uint8Array(PUBLIC_KEY_BYTES),
    ed25519Key: new Uint8Array(ED25519_KEY_BYTES),
    gateKey: new Uint8Array(GATE_KEY_BYTES),
    consent,
  };
  const { chainId, epoch } = upgrade;
  return { chainId, epoch, joins: [join], leaves: [], stakes: [], rotations: [], parameters: null };
}

/** The switch that a gate names. Undefined unless `gate` is exactly what {@link gateOf} gives for an upgrade to rules 3. */
export function switchIn(gate: Upgrade): Upgrade | undefined {
  const [join] = gate.joins;
  if (join?.name !== GATE_NAME) return undefined;
  const { consent } = join;
  try {
    const upgrade = decodeUpgrade(consent.subarray(LENGTH_BYTES, LENGTH_BYTES + consent[0]! + 256 * consent[1]!));
    const isGate = isSwitch({ rules: 2 }, upgrade) && equalBytes(encodeUpgrade(gateOf(upgrade)), encodeUpgrade(gate));
    return isGate ? upgrade : undefined;
  } catch (error) {
    if (!isPqError(error)) throw error;
    return undefined;
  }
}

/**
 * The conflict key that an approved gate claims, from the body and the expiry of its switch. The body names the chain and the epoch. The claim
 * ends when the switch expires.
 */
export function gateClaim(kernels: Kernels, { body, expiryMs }: Pick<Proposal, 'body' | 'expiryMs'>): Uint8Array {
  return kernels.sha3_256(CLAIM_PREFIX, new SszWriter(8).u64(expiryMs).finish(), body);
}
