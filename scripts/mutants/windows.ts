/** Breakages of windows and of published labels. The simulator's naive count notices them. */
import type { SimulatedMutant } from './simulated.ts';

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
