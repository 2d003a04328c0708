/** Proofs of single proposals. They are made from stored commits or from the archive when somebody asks. */
import type { Kernels } from '../../kernels/kernels.ts';
import { decodeDecisionLeaf, splitLeaves } from '../../protocol/blocks/commit.ts';
import { merklePath } from '../../protocol/proofs/merkle-path.ts';
import { encodeProof } from '../../protocol/proofs/proof.ts';
import { encodeArchiveProof } from '../../protocol/proofs/seal.ts';
import type { Certificate } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';
import type { Archivist } from '../archive/archivist.ts';
import type { Cursor } from '../archive/segment.ts';
import type { Certificates } from './certificates.ts';

export interface ProofSources {
  readonly kernels: Kernels;
  readonly store: Pick<Store, 'commit'>;
  readonly certificates: Pick<Certificates, 'of'>;
  readonly archivist: Pick<Archivist, 'seals' | 'kept'>;
}

/**
 * The encoded proof of the decision at a cursor; undefined while there is none. It has a certificate as long as the block log has one,
 * because verifiers of earlier releases read only these. `prefersSeal`: it is an archive proof as soon as there is a seal. Throws
 * `ARCHIVE_DAMAGED`.
 */
export function proofAt(sources: ProofSources, cursor: Cursor, prefersSeal = false): Uint8Array | undefined {
  const { kernels, store, certificates, archivist } = sources;
  const fromLog = (): Uint8Array | undefined => {
    const stored = store.commit(cursor.commit);
    return (
      stored && certifiedProof(kernels, certificates.of(cursor.commit), splitLeaves(stored.leaves), cursor.position)
    );
  };
  const fromSeal = (): Uint8Array | undefined => {
    const proof = archivist.seals.proofOf(cursor);
    return proof && encodeArchiveProof(proof);
  };
  const proof = prefersSeal ? (fromSeal() ?? fromLog()) : (fromLog() ?? fromSeal());
  const kept = proof === undefined ? archivist.kept(cursor.commit) : undefined;
  return kept === undefined ? proof : certifiedProof(kernels, kept.certificate, kept.leaves, cursor.position);
}

/** The encoded proof of one of a commit's decision leaves; undefined without a certificate. */
export function certifiedProof(
  kernels: Kernels,
  certificate: Certificate | undefined,
  leaves: readonly Uint8Array[],
  position: number,
): Uint8Array | undefined {
  if (certificate === undefined) return undefined;
  const path = merklePath(kernels, leaves, position);
  return encodeProof({ certificate, decided: decodeDecisionLeaf(leaves[position]!), path });
}
