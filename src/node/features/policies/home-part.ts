import { HOME_LAYOUT } from '../../../disk/home-layout.ts';
import type { HomePart } from '../../home/part.ts';
import { carryPolicies } from './copy.ts';

export const POLICIES_PART: HomePart = {
  name: 'reasons',
  what: 'the reasons of votes',
  travel: [{ copy: carryPolicies }],
  paths: [HOME_LAYOUT.policies, HOME_LAYOUT.givenPolicies],
};
