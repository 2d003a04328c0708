/** The proofs that come with the answers of `Propose`, `ProposeMany` and `GetMany`. */

import { MAX_ANSWER_CERTIFICATE_BYTES, MAX_PAGE_PROOFS } from '../client/limits.ts';
import type { FinalOutcome, Outcome } from '../client/outcome.ts';
import { isPqError } from '../common/errors.ts';
import type { Proofs } from '../node/history/proofs.ts';
import { parseCursor } from '../protocol/cursor.ts';

interface SharedProofs {
  readonly certificates: Uint8Array[];
  /** The path of each outcome. `certificate` is an index of `certificates`. */
  readonly paths: ReadonlyMap<Outcome | undefined, { readonly path: Uint8Array; readonly certificate: number }>;
}

/** True if the proof of the decision alone shows a final outcome, without those of a ruling or a winner. */
export function isPlain(outcome: Outcome | undefined): outcome is FinalOutcome {
  if (outcome?.state !== 'FINAL' || outcome.cursor === undefined) return false;
  return outcome.review === undefined && outcome.winner === undefined;
}

/** A failed proof must not look like the refusal of a record that was taken. The client asks `Get`, and learns the reason there. */
export function withoutProof(error: unknown): undefined {
  if (!isPqError(error)) throw error;
}

/** The proofs of the plain outcomes, with each certificate once. */
export function sharedProofsOf(
  proofs: Pick<Proofs, 'ofCommit'>,
  outcomes: readonly (Outcome | undefined)[],
): SharedProofs {
  const certificates: Uint8Array[] = [];
  const paths = new Map<Outcome, { path: Uint8Array; certificate: number }>();
  const byCommit = Map.groupBy(outcomes.filter(isPlain), ({ commit }) => commit);
  let bytes = 0;
  try {
    for (const [commit, decided] of byCommit.entries().take(MAX_PAGE_PROOFS)) {
      const shared = proofs.ofCommit(commit);
      if (shared === undefined) continue;
      bytes += shared.certificate.length;
      if (bytes > MAX_ANSWER_CERTIFICATE_BYTES) break;
      const certificate = certificates.push(shared.certificate) - 1;
      for (const outcome of decided) {
        paths.set(outcome, { path: shared.pathAt(parseCursor(outcome.cursor).position), certificate });
      }
    }
  } catch (error) {
    withoutProof(error);
  }
  return { certificates, paths };
}
