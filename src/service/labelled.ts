import { type JsonRecord, recordProposal } from '../app/record-format.ts';
import { equalBytes, toHex } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { unpublishable } from '../member/labels/publishing.ts';
import { encodeProposal, identifyProposal } from '../protocol/blocks/proposal.ts';
import type { DecisionRules, IdentifiedProposal } from '../protocol/types.ts';

/** A record with the salt and the expiry that its proposal had. `propose` returns the last two. */
export interface ReportedRecord {
  readonly record: JsonRecord;
  readonly salt: Uint8Array;
  /** Milliseconds since 1970. */
  readonly expiryMs: number;
}

/**
 * The whole proposal that a label is about: the one that the node holds, or the caller's record if its body is deleted. Throws
 * `PROPOSAL_UNKNOWN` without either, `REPORT_RECORD`, `REPORT_PRIVATE`, and the codes of `recordProposal`.
 */
export function labelledOf(
  kernels: Kernels,
  rules: DecisionRules,
  held: IdentifiedProposal,
  publish: boolean,
  given: ReportedRecord | undefined,
): IdentifiedProposal {
  const id = toHex(held.id);
  const proposal = given && recordProposal(kernels, given.record, given.salt, given.expiryMs, rules);
  const made = proposal && identifyProposal(kernels, encodeProposal(proposal));
  if (made !== undefined && !equalBytes(made.id, held.id)) {
    const message =
      'Record, salt and expiry do not make this id: send the record as it was proposed, with the salt and the expiry of that answer.';
    throw new PqError('REPORT_RECORD', message, { id });
  }
  if (held.proposal.deletedBytes === undefined) return held;
  if (made === undefined) {
    const message =
      'This node has the decision, but no longer the content. For a record, send it with the label, and its salt and expiry.';
    throw new PqError('PROPOSAL_UNKNOWN', message, { id });
  }
  if (!publish) return made;
  throw unpublishable(id);
}
