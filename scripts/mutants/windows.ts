/** Breakages of windows and of published labels. */
import type { Mutant } from '../mutants.ts';
import type { SimulatedMutant } from './simulated.ts';

const STORE = ['member/windows/page-store'];
const BOOK = ['member/windows/database'];
const KERNEL = ['member/windows/block-judge'];

export const WINDOW_MUTANTS: readonly Mutant[] = [
  {
    name: 'a restart forgets the undecided records that have their vote',
    file: 'node/drive/counting-queue.ts',
    from: "await this.#add({ payload, kinds, isOwn, occasion: 'recall' });",
    to: '',
    tests: ['member/windows/restart'],
  },
  {
    name: 'a rejected record that is seen after its decision uses up a limit',
    file: 'member/windows/kind-windows.ts',
    from: 'if (decided === undefined) return false;',
    to: 'return false;',
    tests: ['member/windows/late-sighting'],
  },
  {
    name: 'an undecided record uses up no limit',
    file: 'member/windows/kind-windows.ts',
    from: 'if (decided === undefined) return false;',
    to: 'if (decided === undefined) return this.counter.approvedPlaces.length > 0;',
    tests: ['member/windows/late-sighting'],
  },
  {
    name: 'pages: a borrowed page reaches a file',
    file: 'member/windows/pages/entry-table.ts',
    from: "if (this.stateOf(page) !== 'own') continue;",
    to: '',
    tests: STORE,
  },
  {
    name: 'pages: a borrowed page loses its time',
    file: 'member/windows/pages/page-table.ts',
    from: "'borrowed', page.untilMs)",
    to: "'borrowed', 0)",
    tests: STORE,
  },
  {
    name: 'pages: a page that is taken back stays under its own key',
    file: 'member/windows/pages/page-table.ts',
    from: "state === 'borrowed' && cursor.hasPagesAlone",
    to: 'false',
    tests: STORE,
  },
  {
    name: 'pages: a group forgets its moved pages before the last one is deleted',
    file: 'member/windows/pages/old-pages.ts',
    from: 'Math.max(...pages',
    to: 'Math.min(...pages',
    tests: STORE,
  },
  {
    name: 'pages: a read does not look for a moved page',
    file: 'member/windows/pages/page-table.ts',
    from: '!cursor.hasPagesAlone && this.former',
    to: 'this.former',
    tests: STORE,
  },
  {
    name: 'pages: the kernel gets none of the pages that it wants',
    file: 'member/windows/block/block-windows.ts',
    from: 'pages.borrowAll(this.#namesIn(0, this.#call(wanted)));',
    to: '',
    tests: KERNEL,
  },
  {
    name: 'pages: a group borrows the pages of another',
    file: 'member/windows/pages/page-table.ts',
    from: 'at === 0 || entry !== cursor.entry',
    to: 'at === 0',
    tests: KERNEL,
  },
  {
    name: 'pages: a flush moves any number of pages',
    file: 'member/windows/pages/page-table.ts',
    from: 'size < mostEntries',
    to: 'true',
    tests: STORE,
  },
  {
    name: 'pages: a frozen group is read from the log',
    file: 'member/windows/pages/page-table.ts',
    from: 'frozen !== NOWHERE',
    to: 'false',
    tests: STORE,
  },
  {
    name: 'pages: a frozen mark or moved page is read from the log',
    file: 'member/windows/pages/page-table.ts',
    from: ' ?? this.#frozen?.singles.get(key)',
    to: '',
    tests: STORE,
  },
  {
    name: 'pages: the changes of a failed flush are lost',
    file: 'member/windows/pages/page-table.ts',
    from: 'yield* this.#writeFrozen(expiry);\n    if',
    to: 'if',
    tests: STORE,
  },
  {
    name: 'pages: a group that changes during a flush is written twice',
    file: 'member/windows/pages/page-table.ts',
    from: 'entry !== written',
    to: 'true',
    tests: STORE,
  },
  {
    name: 'pages: the stored head is newer than its pages',
    file: 'member/windows/window-book.ts',
    from: 'structuredClone(this.head)',
    to: 'this.head',
    tests: BOOK,
  },
  {
    name: 'pages: the stored head lacks the time of a deletion',
    file: 'member/windows/window-book.ts',
    from: 'reach(frozen, this.head.reachedMs ?? 0);',
    to: '',
    tests: BOOK,
  },
  {
    name: 'pages: the steps of a merge ignore the backlog',
    file: 'member/windows/pages/run-log.ts',
    from: '(1 + backlog)',
    to: '1',
    tests: STORE,
  },
  {
    name: 'pages: a guide is used without its checksum',
    file: 'member/windows/pages/run.ts',
    from: 'this.#readChecked(this.#guidePositionOf(chunk), into,',
    to: 'this.#disk.read(this.#name, this.#guidePositionOf(chunk), into,',
    tests: STORE,
  },
];

/** The simulator's naive count notices these. */
export const SIMULATED_WINDOW_MUTANTS: readonly SimulatedMutant[] = [
  {
    name: 'windows: a record counts again under a new id',
    file: 'member/windows/kind-windows.ts',
    from: 'const due = isRepeat ?',
    to: 'const due = false ?',
    scenario: 'windows',
  },
  {
    name: 'windows: of two labels, the later one counts whatever its order',
    file: 'member/windows/kind-labels.ts',
    from: 'if (order < page[own + 2]!) continue;',
    to: '',
    scenario: 'windows',
  },
  {
    name: 'windows: a record that two members report counts twice',
    file: 'records/windows/counter.ts',
    from: 'if (report.isOnly) addReport(',
    to: 'addReport(',
    scenario: 'windows',
  },
  {
    name: 'windows: the pages are written without the place in the archive',
    file: 'member/windows/window-book.ts',
    from: 'return { key: HEAD_KEY, value: utf8(head) };',
    to: 'return { key: HEAD_KEY, value: utf8(this.#written || head) };',
    scenario: 'windows',
  },
  {
    name: 'windows: a new window is known before it is filled',
    file: 'member/windows/archive-follower.ts',
    from: 'return this.#current.has(progress);',
    to: 'return true;',
    scenario: 'windows-return',
  },
  {
    name: 'windows: a new home counts its own records before it knows its name',
    file: 'member/windows/archive-follower.ts',
    from: 'progress.series.isOwn && this.#parts.name() === undefined',
    to: 'false',
    scenario: 'windows-return',
  },
  {
    name: 'windows: a corrected label is not published',
    file: 'member/labels/outbox.ts',
    from: 'inRecord?.reject === reject && standing',
    to: 'inRecord !== undefined && standing',
    scenario: 'windows',
  },
];
