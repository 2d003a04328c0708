/** Converts cases to the messages of the schema. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { Case_Source, type CaseSchema, Review_Answer } from './gen/pq/v1/pq_pb.ts';
import { proposalOf } from './messages.ts';
import type { ReviewCase } from './review.ts';

export function caseMessageOf({ finding, ...outcome }: ReviewCase): MessageInitShape<typeof CaseSchema> {
  const found = finding && { ...finding, answer: Review_Answer[finding.answer], source: Case_Source[finding.source] };
  return { proposal: proposalOf(outcome), ...(found && { finding: found }) };
}
