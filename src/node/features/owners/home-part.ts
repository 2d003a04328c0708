import { HOME_LAYOUT } from '../../../disk/home-layout.ts';
import type { HomePart } from '../../home/part.ts';
import { copyOwners } from './owners-file.ts';

export const OWNERS_PART: HomePart = {
  name: 'owners',
  what: 'which client sent which record',
  travel: [{ copy: copyOwners }],
  paths: [HOME_LAYOUT.givenOwners],
};
