import { HOME_LAYOUT } from '../../disk/home-layout.ts';
import type { HomePart } from '../stored/part.ts';
import { highest, storedValues } from '../stored/stored-values.ts';
import { copyLabels, mergeLabels } from './carried-labels.ts';
import { checkLabels } from './check.ts';

export const LABELS_PART: HomePart = {
  name: 'labels',
  what: 'labels, published or not',
  check: checkLabels,
  // A start makes the index again, and the counts of passed records follow from blocks.
  travel: [
    { copy: copyLabels, takeOver: ({ from, home }) => mergeLabels(from, home) },
    storedValues('label-order', ['labels/order'], highest(Number)),
    storedValues('label-readers', ['labels/knowing']),
  ],
  paths: [HOME_LAYOUT.labels],
  watched: /\/labels\.jsonl$/,
  storeNames: ['labels', 'label'],
};
