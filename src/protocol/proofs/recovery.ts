/**
 * A recovery ends an epoch that can make no more blocks, because too much stake has lost its data. Operators sign the epoch's last commit
 * offline. Their signatures form an ordinary closing certificate, so verifiers follow it like any other.
 */
import type { Kernels } from '../../kernels/kernels.ts';
import { commitDigest } from '../blocks/commit.ts';
import { DIGEST_BYTES } from '../blocks/header.ts';
import type { AuthorIndex, BlockDigest, Certificate, CertificateEntry, Commit, Ref, Round } from '../types.ts';
import { PROTOCOL_VERSION } from '../version.ts';

/**
 * The round of every offline signature: the highest one. So `pq signer` signs nothing else in this epoch afterwards, and signatures for two
 * different recoveries are evidence of an equivocation.
 */
const RECOVERY_ROUND = 0xffff_ffff as Round;
const ZEROS = new Uint8Array(DIGEST_BYTES);

/** The leader of a recovery commit, which orders no block. `round`: that of the epoch's last leader, or 0. */
export function recoveryLeader(round: number): Ref {
  return { round: round as Round, author: 0 as AuthorIndex, digest: ZEROS as BlockDigest };
}

/** True for a commit that operators have added after the last one of the validators. */
export function isRecoveryCommit({ leader }: Pick<Commit, 'leader'>): boolean {
  return leader.digest.every((byte) => byte === 0);
}

/** True for a closing certificate that was signed offline. Its commit is an ordinary one if the validators had approved an upgrade in it. */
export function isRecovery({ entries }: Certificate): boolean {
  return entries.length > 0 && entries.every(({ fields }) => fields.round === RECOVERY_ROUND);
}

/** The entry by which an operator signs `commit`. No valid block has this header, because it has no parents. */
export function recoveryEntry(
  kernels: Kernels,
  commit: Commit,
  author: AuthorIndex,
  signature: Uint8Array,
): CertificateEntry {
  const { chainId, epoch, index, timestampMs } = commit;
  const empty = { payloadRoot: ZEROS, payloadBytes: 0, proposals: 0, confidence: 0, modelId: ZEROS };
  return {
    fields: { version: PROTOCOL_VERSION, chainId, epoch, round: RECOVERY_ROUND, author, timestampMs, ...empty },
    parentsHash: ZEROS,
    votesHash: ZEROS,
    commitVotes: [{ index, digest: commitDigest(kernels, commit) }],
    signature,
  };
}
