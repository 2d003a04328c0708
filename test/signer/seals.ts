import { loadKernels } from '../../src/kernels/load.ts';
import { encodeSeal, type SealHead, sealDigest } from '../../src/protocol/proofs/seal.ts';

/** An unsigned seal of these commits. */
export function sealOf(first: number, last: number, changes: Partial<SealHead> = {}) {
  const [chainId, lastDigest, root] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));
  const head = {
    chainId,
    signingEpoch: 0,
    epoch: 0,
    first,
    last,
    lastTimeMs: 1,
    entries: 7,
    lastDigest,
    root,
    ...changes,
  } as SealHead;
  return { head, digest: sealDigest(loadKernels(), head), bytes: encodeSeal({ head, signatures: [] }) };
}
