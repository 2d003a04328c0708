import { HOME_LAYOUT } from '../../../disk/home-layout.ts';
import { copyLabels } from '../../home/home.ts';
import type { HomePart } from '../../home/part.ts';

export const LABELS_PART: HomePart = {
  name: 'labels',
  what: 'labels, published or not',
  travel: [{ copy: copyLabels }],
  paths: [HOME_LAYOUT.labels],
  storeNames: ['labels', 'label'],
};
