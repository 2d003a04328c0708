/** The saved answers of release 0.1.0-c, and the facts that each one proves. */
import { filesOf } from './release.ts';

export const files = filesOf('4606d6c0');

const APPROVED = { accepted: true, decision: { decision: 'APPROVED' } };
const SPLIT = { accepted: false, decision: { decision: 'EXPIRED', reason: 'SPLIT' } };
const SEALED = { archived: { segment: { first: 1, last: 74 } } };

export const ANSWERS = {
  approved: APPROVED,
  rejected: { accepted: false, decision: { decision: 'REJECTED' } },
  conflict: { accepted: false, decision: { decision: 'CONFLICT' } },
  'next-epoch': { ...APPROVED, epoch: 1 },
  open: SPLIT,
  'ruled-approved': { ...SPLIT, ruling: { answer: 'APPROVE' } },
  'ruled-approved-keyless': { ...SPLIT, ruling: { answer: 'APPROVE' } },
  'ruled-rejected': { ...SPLIT, ruling: { answer: 'REJECT' } },
  claim: APPROVED,
  sealed: { ...SPLIT, ...SEALED, ruling: { answer: 'APPROVE' } },
  covered: { ...SPLIT, ...SEALED, ruling: { answer: 'REJECT' } },
};

/** The fields that a verifier must report for a saved answer. */
export function provedBy(name: string) {
  const { id, record, review } = files.json(`answers/${name}.json`);
  const { decision, ruling, ...rest } = ANSWERS[name];
  return {
    ...rest,
    record,
    decision: { ...decision, id },
    ...(ruling && { ruling: { ...ruling, id: review.ruling } }),
  };
}
