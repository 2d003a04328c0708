/** Cursors as text. A cursor is a commit and a position in it, so it is valid at every node of a network. Texts sort as their cursors do. */
import { PqError } from '../common/errors.ts';

interface Cursor {
  readonly commit: number;
  readonly position: number;
}

/** The cursor before the oldest decision that a node keeps. */
export const BEGINNING = '0';

const MAX_POSITION = 2 ** 24 - 1;

export function cursorText({ commit, position }: Cursor): string {
  return `${String(commit).padStart(12, '0')}-${String(position).padStart(8, '0')}`;
}

/** The cursor directly before that of a decision. Throws `CURSOR_INVALID`. */
export function cursorBefore(text: string): string {
  const { commit, position } = parseCursor(text);
  if (position > 0) return cursorText({ commit, position: position - 1 });
  return commit > 1 ? cursorText({ commit: commit - 1, position: MAX_POSITION }) : BEGINNING;
}

/** The page token of `List` that continues after a cursor, or before it. Every node reads it. `top`: the newest cursor of a list that goes back. */
export function pageTokenOf(direction: 'after' | 'before', cursor: string, top?: string): string {
  return btoa(`${direction} ${cursor}${top === undefined ? '' : ` ${top}`}`).replace(/=+$/, '');
}

/** The cursor of a page token, or its top. Undefined for any text that is no token of this direction. */
export function cursorOfToken(
  direction: 'after' | 'before',
  token: string,
  part: 'cursor' | 'top' = 'cursor',
): string | undefined {
  try {
    const [named, ...cursors] = atob(token.replaceAll('-', '+').replaceAll('_', '/')).split(' ');
    const cursor = cursors[part === 'top' ? 1 : 0] ?? '';
    return named === direction && /^\d{12}-\d{8}$/.test(cursor) ? cursor : undefined;
  } catch {
    return undefined;
  }
}

/** Throws `CURSOR_INVALID`. A text that has lost a digit is refused, because it would name another decision. */
export function parseCursor(text: string): Cursor {
  if (text === BEGINNING) return { commit: 0, position: 0 };
  const [, commit, position] = (typeof text === 'string' && /^(\d{12})-(\d{8})$/.exec(text)) || [];
  if (Number(position) <= MAX_POSITION) return { commit: Number(commit), position: Number(position) };
  const message = `This is no cursor: give the "cursor" of a decision, such as "${cursorText({ commit: 17, position: 2 })}", or "0" for the beginning.`;
  throw new PqError('CURSOR_INVALID', message);
}
