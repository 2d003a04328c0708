import type { HomePart } from '../../home/part.ts';
import { storedValues } from '../../home/stored-values.ts';

export const REVIEW_PART: HomePart = {
  name: 'findings',
  what: 'who answered a case, and why',
  travel: [storedValues('findings', ['review/findings', 'review/finding', 'review/head', 'review/case'])],
  paths: [],
  storeNames: ['review'],
};
