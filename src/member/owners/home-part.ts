import { HOME_LAYOUT } from '../../disk/home-layout.ts';
import type { HomePart } from '../stored/part.ts';
import { OWNERS_CARRIER } from './owners-file.ts';

export const OWNERS_PART: HomePart = {
  name: 'owners',
  what: 'which client sent which record, and lapsed records',
  travel: [OWNERS_CARRIER],
  warning: {
    code: 'OWNERS_NOT_MOVED',
    message: 'This home may lack owners of records, so clients with a scope may miss older records.',
  },
  paths: [HOME_LAYOUT.givenOwners],
};
