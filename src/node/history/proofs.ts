/** Proofs of single proposals. They are made from stored commits or from the archive when somebody asks. */
import type { Kernels } from '../../kernels/kernels.ts';
import { splitLeaves } from '../../protocol/blocks/commit.ts';
import { CommitProofs } from '../../protocol/proofs/commit-proofs.ts';
import { encodeArchiveProof } from '../../protocol/proofs/seal.ts';
import type { Store } from '../../store/store.ts';
import type { Archivist } from '../archive/archivist.ts';
import type { Cursor } from '../archive/segment.ts';
import type { Certificates } from './certificates.ts';

/** The trees and certificates that stay in memory. A decision takes about 100 bytes. */
const MAX_KEPT_BYTES = 8 * 1024 * 1024;

export interface ProofSources {
  readonly kernels: Kernels;
  readonly store: Pick<Store, 'commit' | 'firstCommitIndex'>;
  readonly certificates: Pick<Certificates, 'of'>;
  readonly archivist: Pick<Archivist, 'seals' | 'kept'>;
}

export class Proofs {
  readonly #sources: ProofSources;
  /** The proofs of each commit, in the order in which they were made. */
  readonly #kept = new Map<number, CommitProofs>();
  #keptBytes = 0;

  constructor(sources: ProofSources) {
    this.#sources = sources;
  }

  /**
   * The encoded proof of the decision at a cursor; undefined while there is none. It has a certificate as long as the block log has one,
   * because verifiers of earlier releases read only these. `prefersSeal`: it is an archive proof as soon as there is a seal. Throws
   * `ARCHIVE_DAMAGED`.
   */
  at(cursor: Cursor, prefersSeal = false): Uint8Array | undefined {
    const { kernels, archivist } = this.#sources;
    const fromLog = (): Uint8Array | undefined => this.ofCommit(cursor.commit)?.proofAt(cursor.position);
    const fromSeal = (): Uint8Array | undefined => {
      const proof = archivist.seals.proofOf(cursor);
      return proof && encodeArchiveProof(proof);
    };
    const proof = prefersSeal ? (fromSeal() ?? fromLog()) : (fromLog() ?? fromSeal());
    if (proof !== undefined) return proof;
    const kept = archivist.kept(cursor.commit);
    return kept?.certificate && new CommitProofs(kernels, kept.certificate, kept.leaves).proofAt(cursor.position);
  }

  /** Undefined unless the block log has the commit and its certificate. */
  ofCommit(commit: number): CommitProofs | undefined {
    const { kernels, store, certificates } = this.#sources;
    const kept = this.#kept.get(commit);
    if (kept !== undefined) return commit < store.firstCommitIndex ? undefined : kept;
    const stored = store.commit(commit);
    const certificate = stored && certificates.of(commit);
    if (stored === undefined || certificate === undefined) return undefined;
    const proofs = new CommitProofs(kernels, certificate, splitLeaves(stored.leaves));
    this.#keptBytes += proofs.byteLength;
    for (const [index, oldest] of this.#kept) {
      if (this.#keptBytes <= MAX_KEPT_BYTES) break;
      this.#kept.delete(index);
      this.#keptBytes -= oldest.byteLength;
    }
    this.#kept.set(commit, proofs);
    return proofs;
  }
}
