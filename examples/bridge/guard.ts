/** A validator's judgement of a deposit: a module that asks the member's own chain node, and rules against a drain. */
import { isDeepStrictEqual } from 'node:util';
import { Agent, type JsonRecord, type ModuleVerdict } from 'photon-quasar';
import {
  BaseError,
  BlockNotFoundError,
  createPublicClient,
  http,
  type PublicClient,
  parseEther,
  parseGwei,
  TransactionReceiptNotFoundError,
} from 'viem';
import { claimOf, depositsIn, KIND, type Route, recordOf } from './deposit.ts';

/** Blocks on top of the deposit's block. No depth makes a block final, so the chain must also have finalized it. */
export const CONFIRMATIONS = 3;
/** The most that may cross the bridge within one window, in wei. */
export const WINDOW_LIMIT = parseEther('100');
/**
 * A window counts a record only when it is first proposed. Without this bound, a thief could propose many deposits, wait until the
 * window has passed, and have them all reconsidered. Nobody knows a block's hash in advance, so a record with a recent head is recent.
 */
export const MAX_HEAD_AGE_MS = 5 * 60_000;
/** Time for the chain node to answer all questions about one record. The voting window must be at least twice as long. */
export const CHECK_MS = 2000;

/** No rule approves: only the module does. The windows are in windows.json. */
export const RULES = {
  [KIND]: [{ when: `gwei_sum > ${WINDOW_LIMIT / parseGwei('1')}`, verdict: 'reject', reason: 'The limit is reached.' }],
} as const;

/** The agent of a validator whose node of the source chain is at `url`. */
export function guardAgent(route: Route, url: string): Agent {
  const chain = createPublicClient({ transport: http(url, { retryCount: 0, timeout: CHECK_MS }) });
  const agent = new Agent();
  agent.configure({ timeoutPhase: CHECK_MS });
  // If the chain node is down or slow, the module throws or is late. The validator then logs it, and does not approve.
  agent.addModule('source chain', ({ text }) => check(chain, route, withoutWindows(text)).catch(withoutUrl), [KIND], {
    windows: [],
  });
  return agent;
}

/** The record as its client sent it. A module finds the key only in `text`. */
function withoutWindows(text: string): JsonRecord {
  const record = JSON.parse(text) as JsonRecord;
  const { gwei_sum: _sum, ...data } = record.data;
  return { ...record, data };
}

async function check(chain: PublicClient, route: Route, record: JsonRecord): Promise<ModuleVerdict> {
  const claim = claimOf(route, record);
  if (claim === undefined) return reject('The record is not a deposit of this bridge in its canonical form.');
  const [chainId, head] = await Promise.all([
    chain.getChainId(),
    chain.getBlock({ blockNumber: claim.head.number }).catch(ifMissing),
  ]);
  if (chainId !== route.sourceChainId) return abstain('The chain node serves another chain.');
  if (head?.hash !== claim.head.hash) return abstain('The chain node is behind, or the head is not in its chain.');
  if (Math.abs(Date.now() - Number(head.timestamp) * 1000) > MAX_HEAD_AGE_MS) return reject('The head is not recent.');

  const receipt = await chain.getTransactionReceipt({ hash: claim.deposit.transaction }).catch(ifMissing);
  if (receipt === undefined) return reject('The chain does not have this transaction.');
  if (!depositsIn(receipt, route).some((deposit) => isDeepStrictEqual(recordOf(route, deposit, head), record)))
    return reject('The transaction has no such deposit.');
  if (head.number - receipt.blockNumber < CONFIRMATIONS) return reject('The deposit has too few confirmations.');
  const finalized = await chain.getBlock({ blockTag: 'finalized' });
  if (!(receipt.blockNumber <= finalized.number)) return abstain('The chain node has not finalized the deposit.');
  // During a reorganisation, a node may still serve a receipt of the old branch.
  const block = await chain.getBlock({ blockNumber: receipt.blockNumber });
  if (block.hash !== receipt.blockHash) return abstain('The block of the deposit has left the chain.');
  return { verdict: 'approve', weight: 1 };
}

/** A module's error reaches logs and reviewers. viem's full message quotes the URL, which often has the key of a hosted node. */
export function withoutUrl(error: unknown): never {
  throw new Error(
    error instanceof BaseError ? error.shortMessage : 'The URL or the answer of the chain node is invalid.',
  );
}

function ifMissing(error: unknown): undefined {
  if (error instanceof BlockNotFoundError || error instanceof TransactionReceiptNotFoundError) return undefined;
  throw error;
}

const reject = (reason: string): ModuleVerdict => ({ verdict: 'reject', weight: 1, reason });
const abstain = (reason: string): ModuleVerdict => ({ verdict: 'abstain', weight: 1, reason });
