import type { HomePart } from '../../home/part.ts';
import { storedValues } from '../../home/stored-values.ts';
import { mergeWithinLogs } from './within-log.ts';

export const REVIEW_PART: HomePart = {
  name: 'findings',
  what: 'who answered a case, and why',
  travel: [
    storedValues('deadlines', ['review/within', 'review/head'], mergeWithinLogs),
    storedValues('findings', ['review/findings', 'review/finding', 'review/head', 'review/case']),
  ],
  paths: [],
  storeNames: ['review'],
};
