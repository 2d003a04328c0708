/** Converts the messages of `Report` and `ReportMany`. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { clientMessageOf } from '../client/file-names.ts';
import { PqError } from '../common/errors.ts';
import type { LabelResult, NamedLabel } from '../service/labels.ts';
import { escapeControls } from './escape.ts';
import {
  type ReportManyRequest_Item,
  ReportManyResponse_Change,
  type ReportManyResponse_ResultSchema,
  ReportRequest_Label,
} from './gen/pq/v1/pq_pb.ts';

/** Throws `REPORT_LABEL`. */
export function isReject(label: ReportRequest_Label): boolean {
  if (label === ReportRequest_Label.APPROVE || label === ReportRequest_Label.REJECT)
    return label === ReportRequest_Label.REJECT;
  throw new PqError('REPORT_LABEL', 'Say what should have become of the proposal: "label": "APPROVE" or "REJECT".');
}

/** Throws `REPORT_LABEL` and `PROPOSAL_ID`. */
export function namedLabelOf({ id, kind, key, label }: ReportManyRequest_Item): NamedLabel {
  const isByKey = kind !== '' || key !== '';
  if (isByKey && id !== '') throw new PqError('PROPOSAL_ID', 'Give either "id", or "kind" and "key".');
  return { which: isByKey ? { kind, key } : id, reject: isReject(label) };
}

export function labelResultOf(result: LabelResult): MessageInitShape<typeof ReportManyResponse_ResultSchema> {
  if (result instanceof PqError) return problemOf(result);
  const { id, change, models, published, isPublishedWrong, problem } = result;
  return {
    ...{ id, change: ReportManyResponse_Change[change], publishedWrong: isPublishedWrong },
    ...{ models: [...models], published: [...published] },
    taughtAgain: result.isTaughtAgain,
    lacksConsent: result.lacksConsent,
    otherMember: result.isOfOtherMember === true,
    ...(problem && problemOf(problem)),
  };
}

function problemOf(error: PqError): { readonly code: string; readonly message: string } {
  return { code: error.code, message: escapeControls(clientMessageOf(error)) };
}
