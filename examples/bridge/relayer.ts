/** Carries a deposit to the network, and its signatures to the target chain. A relayer cannot change or invent a payment. */
import { type Decisions, isPqError, type JsonRecord, type Outcome } from 'photon-quasar';
import { parseAbi, parseSignature } from 'viem';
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
