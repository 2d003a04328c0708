import { HOME_LAYOUT } from '../../../disk/home-layout.ts';
import type { HomePart } from '../../home/part.ts';
import { copyBudgets } from './privacy/budgets-file.ts';

export const LEARNING_PART: HomePart = {
  name: 'learning',
  what: 'reported records of shared models, and spent privacy budgets',
  travel: [{ copy: copyBudgets }],
  paths: [HOME_LAYOUT.givenBudgets],
  storeNames: ['reports', 'rounds', 'privacy'],
};
