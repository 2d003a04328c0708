import { HOME_LAYOUT } from '../../../disk/home-layout.ts';
import type { HomePart } from '../../home/part.ts';

export const WINDOWS_PART: HomePart = {
  name: 'windows',
  what: 'windows with imported history',
  travel: [],
  paths: [HOME_LAYOUT.windows],
};
