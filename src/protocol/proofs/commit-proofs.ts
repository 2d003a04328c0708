import { concatBytes } from '../../common/bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { DECISION_LEAF_BYTES } from '../blocks/commit.ts';
import { DIGEST_BYTES } from '../blocks/header.ts';
import { SszWriter } from '../ssz.ts';
import type { Certificate } from '../types.ts';
import { encodeCertificate } from './certificate.ts';
import { requirePosition } from './merkle-path.ts';
import { joinProof, PROOF_FIXED_BYTES } from './proof.ts';

/** See {@link Kernels.merkleRoot}. */
const LEAF_PREFIX = Uint8Array.of(0);
const NODE_PREFIX = Uint8Array.of(1);

/** The proofs of one commit's decisions. They share one Merkle tree and one encoded certificate. */
export class CommitProofs {
  readonly certificate: Uint8Array;
  readonly #leaves: Uint8Array;
  /** The hashes of each level of the tree, from the leaves up. */
  readonly #levels: Uint8Array[] = [];

  constructor(kernels: Kernels, certificate: Certificate, leaves: readonly Uint8Array[]) {
    this.certificate = encodeCertificate(certificate);
    this.#leaves = packed(leaves, DECISION_LEAF_BYTES);
    let hashes = kernels.sha3_256Each(LEAF_PREFIX, leaves);
    while (hashes.length > 1) {
      const level = packed(hashes, DIGEST_BYTES);
      const pairs = Array.from({ length: hashes.length >> 1 }, (_, i) => itemOf(level, i, 2 * DIGEST_BYTES));
      this.#levels.push(level);
      // A last hash without a partner moves up unchanged.
      hashes = kernels.sha3_256Each(NODE_PREFIX, pairs).concat(hashes.slice(2 * pairs.length));
    }
  }

  get byteLength(): number {
    return [this.certificate, this.#leaves, ...this.#levels].reduce((sum, { length }) => sum + length, 0);
  }

  /** The encoded proof of a decision. Throws `PROOF_POSITION`. */
  proofAt(position: number): Uint8Array {
    return joinProof(this.pathAt(position), this.certificate);
  }

  /** As {@link proofAt}, without the bytes of the certificate. */
  pathAt(position: number): Uint8Array {
    const count = this.#leaves.length / DECISION_LEAF_BYTES;
    requirePosition(position, count);
    const fixed = new SszWriter(PROOF_FIXED_BYTES)
      .u32(PROOF_FIXED_BYTES)
      .vector(itemOf(this.#leaves, position, DECISION_LEAF_BYTES), DECISION_LEAF_BYTES)
      .u32(position)
      .u32(count)
      .u32(PROOF_FIXED_BYTES + this.certificate.length);
    const siblings = this.#levels.map((level, height) => itemOf(level, (position >> height) ^ 1, DIGEST_BYTES));
    return concatBytes(fixed.finish(), ...siblings);
  }
}

function packed(items: readonly Uint8Array[], itemBytes: number): Uint8Array {
  const all = new Uint8Array(items.length * itemBytes);
  for (const [i, item] of items.entries()) all.set(item, i * itemBytes);
  return all;
}

/** Empty beyond the last item. */
function itemOf(all: Uint8Array, index: number, itemBytes: number): Uint8Array {
  return all.subarray(index * itemBytes, (index + 1) * itemBytes);
}
