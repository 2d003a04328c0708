import { HOME_LAYOUT } from '../../../disk/home-layout.ts';
import type { HomePart } from '../../home/part.ts';
import { storedValues } from '../../home/stored-values.ts';

export const FORESTS_PART: HomePart = {
  name: 'forests',
  what: 'forests, and their reported records',
  travel: [storedValues('forests', ['forest-reports'])],
  paths: [HOME_LAYOUT.forests],
  storeNames: ['forest-reports'],
};
