import { HOME_LAYOUT } from '../../disk/home-layout.ts';
import { dataFolder } from '../stored/carried-files.ts';
import type { HomePart } from '../stored/part.ts';
import { checkPolicyFiles } from './check.ts';

const isLog = (name: string): boolean => name.endsWith('.votes');

export const POLICIES_PART: HomePart = {
  name: 'reasons',
  what: 'the reasons of votes',
  check: checkPolicyFiles,
  // A log of votes grows, and the other files are written once.
  travel: [
    dataFolder(
      HOME_LAYOUT.policies,
      HOME_LAYOUT.givenPolicies,
      (theirs, own, name) => isLog(name) && theirs.size > own.size,
      isLog,
    ),
  ],
  warning: { code: 'REASONS_NOT_KEPT', message: 'This home may lack the reasons of earlier votes.' },
  paths: [HOME_LAYOUT.policies, HOME_LAYOUT.givenPolicies],
  watched: /\.(?:votes|policy|reference)$|\/[0-9a-f]{32}\/model\.json$/,
};
