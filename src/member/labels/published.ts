/**
 * This folder publishes a member's labels as records, and reads those of all members. This file tells which ones are authentic.
 *
 * Published labels travel in records of the reserved kind `pq.labels`, and validators check only their signature. Lists show these records
 * only to a caller that asks for their kind.
 */
import { LABELS_KIND, labelsDigest, type MemberLabels, readLabels } from '../../app/labels-format.ts';
import { LEARNING_CONTEXT } from '../../app/learning/learning-format.ts';
import type { JsonRecord } from '../../app/record-format.ts';
import { PqError } from '../../common/errors.ts';
import { kernelCheck, verifySync } from '../../crypto/verify.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { Proposal } from '../../protocol/types.ts';

export { LABELS_KIND };

/** Released signers sign in no new context. The digest has a prefix of its own. */
export const LABELS_CONTEXT = LEARNING_CONTEXT;
/** Members whose keys the check keeps in expanded form. */
const EXPANDED_KEYS = 8;
const CHECKS = new WeakMap<Kernels, typeof verifySync>();

/**
 * The labels of an approved, carried-out and authentic record of labels. Undefined for every other decision, and once the body is deleted.
 * It checks the signature again, because validators of earlier releases may have approved a client's record of this kind. Throws
 * `ARCHIVE_DAMAGED` as `decision.record()` does, and `NODE_STARTING` while this node does not know the decision's committee.
 */
export function labelsIn(decision: ArchivedDecision): MemberLabels | undefined {
  const record = decision.isCarriedOut && decision.kind === LABELS_KIND ? decision.record() : undefined;
  if (record === undefined) return undefined;
  const { kernels, committee, epoch } = decision;
  if (committee !== undefined) return authenticLabels(kernels, committee, decision.proposal()!.proposal, record);
  throw new PqError('NODE_STARTING', `This node does not know the members of epoch ${epoch} yet: ask again soon.`);
}

/** The labels in a proposal's record, if the member that it names has signed this proposal with its key in `committee`. */
export function authenticLabels(
  kernels: Kernels,
  { chainId, validators }: Pick<Committee, 'chainId' | 'validators'>,
  proposal: Proposal,
  record: JsonRecord,
): MemberLabels | undefined {
  const read = readLabels(record);
  const member = validators.find(({ name }) => name === read?.content.member);
  if (read === undefined || member === undefined || read.content.order > proposal.expiryMs) return undefined;
  const digest = labelsDigest(chainId, proposal, read.content);
  const check = CHECKS.getOrInsertComputed(kernels, () => kernelCheck(kernels, EXPANDED_KEYS) ?? verifySync);
  return check(member.publicKey, digest, LABELS_CONTEXT, read.signature) ? read.content : undefined;
}
