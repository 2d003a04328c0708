import type { Carrier, HomePart } from '../stored/part.ts';
import { storedValues } from '../stored/stored-values.ts';
import { FindingLog, previousFindingsIn } from './finding-log.ts';
import { mergeWithinLogs } from './within-log.ts';

const FINDINGS: Carrier = {
  // Format 1 kept findings only in their cases.
  ...storedValues(
    'findings',
    ['review/findings', 'review/finding', 'review/head', 'review/case'],
    (theirs, own, { finalKey, nowMs }) => new FindingLog(own).inherit(previousFindingsIn(theirs, finalKey, nowMs)),
  ),
  lose: ({ store }) => new FindingLog(store).distrustEarlierHomes(),
};

export const REVIEW_PART: HomePart = {
  name: 'findings',
  what: 'who answered a case, and why',
  travel: [storedValues('deadlines', ['review/within', 'review/head'], mergeWithinLogs), FINDINGS],
  setting: 'review',
  warning: {
    code: 'FINDINGS_NOT_MOVED',
    message: 'This home may lack findings, so earlier cases count as unanswered here, unless they were rejected.',
  },
  paths: [],
  storeNames: ['review'],
};
