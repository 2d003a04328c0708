/** Converts cases to the messages of the schema. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import type { ReviewCase } from '../client/review.ts';
import {
  Case_Cause_Type,
  type Case_FindingSchema,
  Case_Source,
  type CaseSchema,
  Review_Answer,
} from './gen/pq/v1/pq_pb.ts';
import { proposalOf } from './messages.ts';

export function caseMessageOf(shown: ReviewCase): MessageInitShape<typeof CaseSchema> {
  const { finding, findings = [], causes = [], sender = '', needsSender = false, ...outcome } = shown;
  return {
    sender,
    needsSender,
    causes: causes.map((cause) => ({ ...cause, type: Case_Cause_Type[cause.type] })),
    proposal: proposalOf(outcome),
    ...(finding && { finding: findingOf(finding) }),
    findings: findings.map((each) => findingOf({ ...each, source: 'PERSON' })),
  };
}

function findingOf(finding: NonNullable<ReviewCase['finding']>): MessageInitShape<typeof Case_FindingSchema> {
  const { answer, source, atMs, overruled = [], ...texts } = finding;
  const time = atMs === undefined ? {} : { time: timestampFromMs(atMs) };
  return { ...texts, ...time, overruled: [...overruled], answer: Review_Answer[answer], source: Case_Source[source] };
}
