/** Carries a deposit to the network, and its signatures to the target chain. A relayer cannot change or invent a payment. */
import { type Decisions, isPqError, type JsonRecord, type Outcome } from 'photon-quasar';
import { type PublicClient, parseAbi, parseSignature } from 'viem';
import { type Deposit, type Route, recordOf } from './deposit.ts';
import { CONFIRMATIONS, MAX_HEAD_AGE_MS, withoutUrl } from './guard.ts';
import type { SignedRelease } from './signer.ts';

export const PAYOUT_ABI = parseAbi([
  'function release(bytes32 depositId, address recipient, uint256 amount, (uint8 v, bytes32 r, bytes32 s)[] signatures)',
  'error AlreadyPaid()',
  'error TooFewSignatures()',
  'error MalleableSignature()',
  'error NotAMember()',
  'error SignersNotAscending()',
  'error PaymentFailed()',
]);
const DECISION_MS = 30_000;

/**
 * The record to propose for a deposit; undefined while it has too few confirmations or is not finalized. Each different record counts
 * against the limit. So its head is the block that gave the last confirmation, which is the same for all relayers. If that block is too
 * old, the head is the newest block.
 */
export async function confirmedRecord(
  chain: Pick<PublicClient, 'getBlock' | 'getTransactionReceipt'>,
  route: Route,
  deposit: Deposit,
): Promise<ReturnType<typeof recordOf> | undefined> {
  const { blockNumber } = await chain.getTransactionReceipt({ hash: deposit.transaction }).catch(withoutUrl);
  const [newest, confirmedAt] = [await chain.getBlock().catch(withoutUrl), blockNumber + BigInt(CONFIRMATIONS)];
  const finalized = await chain.getBlock({ blockTag: 'finalized' }).catch(withoutUrl);
  if (newest.number < confirmedAt || finalized.number < blockNumber) return undefined;
  const confirming = await chain.getBlock({ blockNumber: confirmedAt }).catch(withoutUrl);
  const isRecent = Date.now() - Number(confirming.timestamp) * 1000 < MAX_HEAD_AGE_MS - DECISION_MS;
  return recordOf(route, deposit, isRecent ? confirming : newest);
}

/** The network's answer, with its record and its proof. If the deposit was approved earlier, it is that answer. */
export async function decide(network: Decisions, record: JsonRecord & { readonly key: string }): Promise<Outcome> {
  const { kind, key } = record;
  const name = await network.submit(record).catch((error: unknown) => {
    if (isPqError(error, 'KEY_TAKEN')) return { kind, key };
    throw error;
  });
  return network.get(name, { timeout: DECISION_MS, proof: true, votes: true });
}

/** The arguments of `Payout.release`, from the members' signatures on one release. */
export function releaseArguments(signed: readonly SignedRelease[]) {
  const { depositId, recipient, amount } = signed[0]!.release;
  const signatures = signed
    .toSorted((a, b) => (BigInt(a.signer) < BigInt(b.signer) ? -1 : 1))
    .map(({ signature }) => {
      const { r, s, yParity } = parseSignature(signature);
      return { v: 27 + yParity, r, s };
    });
  return [depositId, recipient, amount, signatures] as const;
}
