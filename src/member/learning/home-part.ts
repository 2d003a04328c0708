import { HOME_LAYOUT } from '../../disk/home-layout.ts';
import type { HomePart } from '../stored/part.ts';
import { highest, storedValues } from '../stored/stored-values.ts';
import { BUDGETS_CARRIER, BUDGETS_UNKNOWN } from './privacy/budgets-file.ts';
import { mergeReports } from './reports.ts';

export const LEARNING_PART: HomePart = {
  name: 'learning',
  what: 'reported records and past rounds of shared models',
  travel: [
    storedValues('reports', ['reports'], (theirs, own) => mergeReports(theirs, own, 'reports')),
    storedValues(
      'rounds',
      ['rounds'],
      highest<{ readonly round: number }>(({ round }) => round),
    ),
  ],
  paths: [],
  storeNames: ['reports', 'rounds'],
};

export const PRIVACY_PART: HomePart = {
  name: 'privacy',
  what: 'spent privacy budgets',
  travel: [BUDGETS_CARRIER],
  setting: 'privacy',
  warning: BUDGETS_UNKNOWN,
  loss: BUDGETS_UNKNOWN.message,
  paths: [HOME_LAYOUT.givenBudgets],
  storeNames: ['privacy'],
};
