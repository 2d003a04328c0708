/**
 * Chooses the implementation of every operation on every platform: the fastest one that computes it correctly. Nothing else in
 * the project makes this choice. Each choice is backed by a row of `npm run bench:wasm`. The signer is not in the table, because
 * `src/validator/signer.ts` leaves that choice to the operator.
 */
import type { Kernels } from './kernels.ts';

/**
 * `core`: WebAssembly. `native`: node:crypto, which is OpenSSL. Where OpenSSL has no ML-DSA, src/crypto uses @noble/post-quantum.
 */
export type By = 'core' | 'native' | 'twin';

interface Choice {
  /** `sha3_256` of messages shorter than {@link LONG_MESSAGE_BYTES}. */
  readonly hash: By;
  /** `sha3_256` of messages of at least {@link LONG_MESSAGE_BYTES}. */
  readonly hashLong: By;
  /** Many hashes in one call: `sha3_256Each`, Merkle roots, paths and trees, `readPayload`. */
  readonly hashMany: By;
  /** ML-DSA-65 verification. */
  readonly verify: By;
  /** The kernels with a state (DAG, tally, conflict set, learning), and SHAKE, which no hot path uses. */
  readonly rest: By;
}

/** From this length on, OpenSSL's faster permutation outweighs its more expensive call. */
export const LONG_MESSAGE_BYTES = 4096;

// The choice follows from `npm run bench:wasm`, whose results are in docs/performance.md.
export const FASTEST = {
  /** Node, with or without SIMD. */
  node: { hash: 'core', hashLong: 'native', hashMany: 'core', verify: 'core', rest: 'core' },
  /** Node with `--jitless` has no WebAssembly, and interprets the twins. */
  nodeWithoutWebAssembly: { hash: 'native', hashLong: 'native', hashMany: 'native', verify: 'native', rest: 'twin' },
  /** Browsers have no native implementation. */
  browser: { hash: 'core', hashLong: 'core', hashMany: 'core', verify: 'core', rest: 'core' },
} as const satisfies Readonly<Record<string, Choice>>;

/** The kernels of each implementation that is available. */
export type Implementations = Readonly<Partial<Record<By, Kernels>>>;

/** Combines the fastest kernels. `all` must contain every implementation that `choice` names. */
export function compose(choice: Choice, all: Implementations): Kernels {
  const [short, long, many, rest] = [
    all[choice.hash]!,
    all[choice.hashLong]!,
    all[choice.hashMany]!,
    all[choice.rest]!,
  ];
  const { sha3_256Each, merkleRoot, merkleRootOfHashes, merkleRootOfRecords } = many;
  const { merklePath, rootOfMerklePath, readPayload, createTree } = many;
  return {
    ...rest,
    sha3_256: short === long ? short.sha3_256 : (...parts) => (isLong(parts) ? long : short).sha3_256(...parts),
    sha3_256Each,
    merkleRoot,
    merkleRootOfHashes,
    merkleRootOfRecords,
    merklePath,
    rootOfMerklePath,
    readPayload,
    createTree,
    verifies: choice.verify !== 'native',
  };
}

function isLong(parts: readonly Uint8Array[]): boolean {
  let length = 0;
  for (const part of parts) length += part.length;
  return length >= LONG_MESSAGE_BYTES;
}
