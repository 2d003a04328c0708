/** Makes invented blocks in the form of Ethereum's `eth_getBlockByNumber`. Their hashes and signatures are arbitrary bytes. */
import { createHash } from 'node:crypto';

export const ETHER = 1e18;
export const GWEI = 1e9;

export type Transaction = Record<string, string>;
export type Block = { [field: string]: string | Transaction[]; number: string; transactions: Transaction[] };

export const quantity = (number: number): string => `0x${BigInt(Math.round(number)).toString(16)}`;

/** The same name always gives the same bytes. */
function bytesOf(name: string, outputLength: number): string {
  return `0x${createHash('shake128', { outputLength }).update(name).digest('hex')}`;
}

/** A number from 0 to 1. */
const shareOf = (name: string): number => Number(bytesOf(name, 4)) / 2 ** 32;

/** A block of usual transactions, each of about 1 KB. Another `builder` gives another block for the same height. */
export function blockAt(height: number, transactions = 150, builder = 'first'): Block {
  const hash = bytesOf(`${builder} ${height}`, 32);
  const number = quantity(height);
  return {
    number,
    hash,
    parentHash: bytesOf(`first ${height - 1}`, 32),
    miner: bytesOf(builder, 20),
    timestamp: quantity(1_800_000_000 + 12 * height),
    gasLimit: quantity(30_000_000),
    transactions: Array.from({ length: transactions }, (_, i) => ({
      blockHash: hash,
      blockNumber: number,
      transactionIndex: quantity(i),
      ...transactionOf(`${hash} ${i}`),
    })),
  };
}

function transactionOf(name: string): Transaction {
  return {
    hash: bytesOf(name, 32),
    from: bytesOf(`${name} from`, 20),
    to: bytesOf(`${name} to`, 20),
    nonce: quantity(500 * shareOf(`${name} nonce`)),
    value: quantity(2 * ETHER * shareOf(`${name} value`) ** 3),
    gas: quantity(21_000 + 150_000 * shareOf(`${name} gas`)),
    gasPrice: quantity((20 + 20 * shareOf(`${name} price`)) * GWEI),
    input: bytesOf(`${name} input`, 228),
    v: '0x25',
    r: bytesOf(`${name} r`, 32),
    s: bytesOf(`${name} s`, 32),
  };
}
