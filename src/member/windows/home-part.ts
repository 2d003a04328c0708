import { HOME_LAYOUT } from '../../disk/home-layout.ts';
import type { HomePart } from '../stored/part.ts';
import { giveUpImports, IMPORTS_NOTE_CARRIER, noteIn, ROWS_CARRIER, WINDOWS_CARRIER } from './carried-windows.ts';
import { checkWindows, hasDatabase } from './check.ts';

export const WINDOWS_PART: HomePart = {
  name: 'windows',
  what: 'windows with imported history',
  check: checkWindows,
  travel: [IMPORTS_NOTE_CARRIER, WINDOWS_CARRIER, ROWS_CARRIER],
  isBlindIn: (copy) => noteIn(copy) === undefined,
  isBlindAfterDeletion: (home) => noteIn(home) === undefined && !hasDatabase(home),
  needsListedBackup: true,
  giveUp: giveUpImports,
  loss: 'Repeat all imports, also the early ones. Windows that may lack rows are unknown.',
  setting: 'windows',
  warning: { code: 'WINDOWS_NOT_MOVED', message: 'All windows are unknown, because they may lack imported history.' },
  paths: [HOME_LAYOUT.windows, HOME_LAYOUT.windowImports, HOME_LAYOUT.windowRows],
  // The note tells of a deleted database.
  watched: /window-imports\.json$/,
};
