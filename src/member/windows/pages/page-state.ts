/**
 * The states of a page in the cache. Its first number, the stamp, has both its state and its time of deletion. `assembly/window-page-state.ts`
 * reads the same stamps.
 *
 *   state      stamp        the page
 *   own        time         belongs to its group's entry, and is written with it
 *   absent     −1           is an empty note that no file has this page
 *   borrowed   −2 − time    is a copy of one that is stored outside of its group
 *
 * Only own pages may reach a file. A change makes any page an own one.
 */

export type PageState = 'own' | 'absent' | 'borrowed';

const ABSENT = -1;
const BORROWED = -2;

/** `untilMs` is not negative. */
export function stampOf(state: PageState, untilMs: number): number {
  if (state === 'own') return untilMs;
  return state === 'absent' ? ABSENT : BORROWED - untilMs;
}

export function stateIn(stamp: number): PageState {
  if (stamp >= 0) return 'own';
  return stamp === ABSENT ? 'absent' : 'borrowed';
}

/** 0 for an absent page. */
export function untilMsIn(stamp: number): number {
  if (stamp >= 0) return stamp;
  return stamp === ABSENT ? 0 : BORROWED - stamp;
}
