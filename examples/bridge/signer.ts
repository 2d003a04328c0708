/** A member's key for the target chain. It signs only releases that the network has provably approved, and needs no connection for that. */
import { type AnswerVerifier, PqError } from 'photon-quasar/verify';
import { type Address, encodePacked, type Hash, type Hex, keccak256, type LocalAccount } from 'viem';
import { claimOf, type Route } from './deposit.ts';

const TYPES = {
  Release: [
    { name: 'sourceChainId', type: 'uint256' },
    { name: 'vault', type: 'address' },
    { name: 'depositId', type: 'bytes32' },
    { name: 'recipient', type: 'address' },
    { name: 'amount', type: 'uint256' },
  ],
} as const;

export interface Release {
  readonly depositId: Hash;
  readonly recipient: Address;
  /** Wei. */
  readonly amount: bigint;
}

export interface SignedRelease {
  readonly release: Release;
  readonly signer: Address;
  readonly signature: Hex;
}

export interface Member {
  readonly account: LocalAccount;
  readonly route: Route;
  /** Made from the member's own copy of the genesis document. */
  readonly verifier: AnswerVerifier;
}

/**
 * Signs the release of the deposit in `answer`, which may come from anybody. The release is made from the proved record alone.
 * Throws `BRIDGE_NOT_APPROVED`, `BRIDGE_OTHER_RECORD`, and the codes of `verifyAnswer`.
 */
export async function signRelease({ account, route, verifier }: Member, answer: object): Promise<SignedRelease> {
  const { verified, act, record } = await verifier.verifyAnswer(answer);
  if (!verified || act !== 'YES')
    throw new PqError('BRIDGE_NOT_APPROVED', 'The proof shows no approval: do not pay this deposit.');
  const claim = record && claimOf(route, record);
  if (claim === undefined) {
    const message = 'The answer proves no deposit of this bridge: check the route, and get the answer with its record.';
    throw new PqError('BRIDGE_OTHER_RECORD', message);
  }
  const { transaction, logIndex, recipient, amount } = claim.deposit;
  const depositId = keccak256(encodePacked(['bytes32', 'uint256'], [transaction, BigInt(logIndex)]));
  const release = { depositId, recipient, amount };
  const signature = await account.signTypedData(typedRelease(route, release));
  return { release, signer: account.address, signature };
}

/** The message of EIP-712 that `Payout` checks. It is valid for one contract on one chain. */
export function typedRelease({ sourceChainId, vault, targetChainId, payout }: Route, release: Release) {
  return {
    domain: { name: 'photon-quasar bridge', version: '1', chainId: targetChainId, verifyingContract: payout },
    types: TYPES,
    primaryType: 'Release',
    message: { sourceChainId: BigInt(sourceChainId), vault, ...release },
  } as const;
}
