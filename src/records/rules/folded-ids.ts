/** Finds fields whose capitals a condition ignores, although a window groups by them as written. Each spelling would get the whole limit. */
import type { Window } from '../windows/window-set.ts';
import { tolerancesOf } from './hex-places.ts';
import { callOf, childrenOf, type Expr } from './syntax.ts';

export interface FoldedId {
  readonly path: string;
  readonly window: string;
}

/** `expr` is not rewritten yet. The recursion is as deep as the operator's condition. */
export function foldedIdsIn(expr: Expr, windows: readonly Window[]): FoldedId[] {
  if (!callOf(expr)?.function.endsWith('Ascii')) return childrenOf(expr).flatMap((part) => foldedIdsIn(part, windows));
  return tolerancesOf(expr).flatMap(([path]) =>
    windows.filter(({ by }) => by.includes(path)).map(({ name }) => ({ path, window: name })),
  );
}
