/** A deposit: how it is read from the source chain, and its one spelling as a record. */
import { isDeepStrictEqual } from 'node:util';
import type { JsonRecord } from 'photon-quasar';
import { type Address, type Hash, isAddressEqual, parseAbi, parseEventLogs, type TransactionReceipt } from 'viem';

export const KIND = 'deposit';
export const VAULT_ABI = parseAbi([
  'function deposit(address recipient) payable',
  'event Deposited(address indexed recipient, uint256 amount)',
  'error BadDeposit()',
]);
const WEI_PER_GWEI = 10n ** 9n;

/** The two ends of the bridge. Each member has them in its own settings. */
export interface Route {
  readonly sourceChainId: number;
  readonly vault: Address;
  readonly targetChainId: number;
  readonly payout: Address;
}

export interface Deposit {
  readonly transaction: Hash;
  /** The log's place in its transaction. Its place in the block would change if the transaction moved to another block. */
  readonly logIndex: number;
  readonly recipient: Address;
  /** Wei. */
  readonly amount: bigint;
}

/** A recent block of the source chain. The deposit's confirmations are counted up to it. */
export interface Head {
  readonly number: bigint;
  readonly hash: Hash;
}

/** The deposits that a transaction has made in the vault. Another contract can emit the same event, so the address counts. */
export function depositsIn(receipt: TransactionReceipt, { vault }: Route): Deposit[] {
  if (receipt.status !== 'success') return [];
  return receipt.logs.flatMap((log, logIndex) => {
    if (!isAddressEqual(log.address, vault)) return [];
    const events = parseEventLogs({ abi: VAULT_ABI, logs: [log], strict: true });
    return events.map(({ args }) => ({ transaction: receipt.transactionHash, logIndex, ...args }));
  });
}

export function recordOf(route: Route, deposit: Deposit, head: Head): JsonRecord & { readonly key: string } {
  return {
    kind: KIND,
    key: `${deposit.transaction}:${deposit.logIndex}`.toLowerCase(),
    data: {
      route: `${route.sourceChainId}:${route.vault}>${route.targetChainId}:${route.payout}`.toLowerCase(),
      recipient: deposit.recipient.toLowerCase(),
      // A JSON number loses digits above 2^53, so the amount to pay is text. Windows add numbers, and get it in gwei, rounded up.
      amount: String(deposit.amount),
      gwei: Number((deposit.amount + WEI_PER_GWEI - 1n) / WEI_PER_GWEI),
      head: `${head.number}:${head.hash}`.toLowerCase(),
    },
  };
}

/** The claims of a record. Undefined unless the record is exactly the one that {@link recordOf} writes for them on this route. */
export function claimOf(route: Route, record: JsonRecord): { deposit: Deposit; head: Head } | undefined {
  const [, transaction, logIndex] = partsOf(record.key, /^(0x[0-9a-f]{64}):(\d{1,9})$/);
  const [, number, hash] = partsOf(record.data.head, /^(\d{1,15}):(0x[0-9a-f]{64})$/);
  const [recipient] = partsOf(record.data.recipient, /^0x[0-9a-f]{40}$/);
  const [amount] = partsOf(record.data.amount, /^\d{1,77}$/);
  if (!transaction || !number || !recipient || !amount) return undefined;
  const deposit = {
    transaction: transaction as Hash,
    logIndex: Number(logIndex),
    recipient: recipient as Address,
    amount: BigInt(amount),
  };
  const head = { number: BigInt(number), hash: hash as Hash };
  return isDeepStrictEqual(record, recordOf(route, deposit, head)) ? { deposit, head } : undefined;
}

function partsOf(value: unknown, pattern: RegExp): readonly string[] {
  return (typeof value === 'string' && pattern.exec(value)) || [];
}
