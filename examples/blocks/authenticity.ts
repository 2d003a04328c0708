/** Compares a proposed block with the chain. Otherwise, a proposer could leave out a transaction and get a YES under the real hash. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Check } from 'photon-quasar';
import { rpc } from './rpc.ts';

/** Programs for chain nodes differ in their further fields. Add those that your rules and models read. */
const BLOCK_FIELDS = ['hash', 'parentHash', 'number', 'timestamp', 'miner', 'gasUsed'];
const TRANSACTION_FIELDS = ['hash', 'type', 'from', 'to', 'value', 'input', 'nonce', 'gas', 'gasPrice'];
const HASH = /^0x[\da-f]{64}$/i;
const POLL_MS = 100;

type Fields = Readonly<Record<string, unknown>>;

function contentOf(block: Fields): string {
  const { transactions } = block;
  const rows =
    Array.isArray(transactions) && transactions.map((each) => TRANSACTION_FIELDS.map((name) => each?.[name]));
  return JSON.stringify([BLOCK_FIELDS.map((name) => block[name]), rows]).toLowerCase();
}

/** Throws if the chain's node still lacks the block after `waitMs`. It may be behind the proposer's node. */
export async function isAuthentic(url: string, hash: string, block: Fields, waitMs = 0): Promise<boolean> {
  const endMs = performance.now() + waitMs;
  for (;;) {
    const real = await rpc<Fields | null>(url, 'eth_getBlockByHash', hash, true);
    if (real) return contentOf(real) === contentOf(block);
    if (performance.now() >= endMs) throw new Error("this member's chain node lacks the block");
    await delay(POLL_MS);
  }
}

/** A record whose key is no hash makes no claim about the chain. */
export function authenticityCheck(url: string): Check {
  return async ({ data, text }, { deadlineMs }) => {
    const { key } = JSON.parse(text);
    if (!HASH.test(key)) return true;
    return (await isAuthentic(url, key, data, deadlineMs / 2)) || 'The chain has another block under this hash.';
  };
}
