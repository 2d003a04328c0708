import { CHANGES_NAME } from '../../node/history/change-names.ts';
import type { HomePart } from '../stored/part.ts';

export const CHANGES_PART: HomePart = {
  name: 'changes',
  what: 'proposed changes of the committee, and the texts of amendments',
  paths: [],
  storeNames: [CHANGES_NAME],
  travel: { never: 'new keys end the epoch of the proposed changes, and the other members keep the texts' },
};
