import { HOME_LAYOUT } from '../../disk/home-layout.ts';
import { mergeReports } from '../learning/reports.ts';
import { dataFolder } from '../stored/carried-files.ts';
import type { HomePart } from '../stored/part.ts';
import { storedValues } from '../stored/stored-values.ts';
import { checkForestFiles } from './check.ts';

export const FORESTS_PART: HomePart = {
  name: 'forests',
  what: 'forests, and their reported records',
  check: checkForestFiles,
  travel: [
    storedValues('forests', ['forest-reports'], (theirs, own) => mergeReports(theirs, own, 'forest-reports')),
    {
      ...dataFolder(HOME_LAYOUT.forests, HOME_LAYOUT.givenForests, (theirs, own) => theirs.mtime > own.mtime),
      isRebuilt: true,
    },
  ],
  loss: 'Its forests may approve frauds that were reported: report these again.',
  warnsOfLaterLoss: true,
  needsListedBackup: true,
  setting: 'forests',
  paths: [HOME_LAYOUT.forests],
  watched: /\.(?:own|peer)$/,
  storeNames: ['forest-reports'],
};
