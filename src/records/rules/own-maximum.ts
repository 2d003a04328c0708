/** Finds comparisons such as `amount > 2 * largest`, whose result never changes if the window `largest` has the record itself. */
import { hasOwnRecord, type Window } from '../windows/window-set.ts';
import { pathOf } from './pushes.ts';
import { constantOf } from './roles.ts';
import { callOf, childrenOf, type Expr } from './syntax.ts';

/** The windows of these comparisons. `expr` is not rewritten yet. The recursion is as deep as the operator's condition. */
export function ownMaximaIn(expr: Expr, windows: readonly Window[]): Window[] {
  const { function: operator = '', args = [] } = callOf(expr) ?? {};
  if (!/^_[<>]=?_$/.test(operator)) return childrenOf(expr).flatMap((part) => ownMaximaIn(part, windows));
  return windows.filter((window) => {
    const side = args.findIndex((part) => pathOf(part) === window.field);
    if (window.measure !== 'max' || !hasOwnRecord(window) || side < 0) return false;
    const product = callOf(args[1 - side]!);
    const factors = product?.function === '_*_' ? product.args : [args[1 - side]!];
    const others = factors.filter((part) => pathOf(part) !== window.name);
    if (others.length === factors.length) return false;
    const factor = others.length === 0 ? 1 : constantOf(others[0]!);
    // `amount >= largest` and its opposite ask whether the record is the largest one.
    const asksForLargest = (side === 0 ? ['_>=_', '_<_'] : ['_<=_', '_>_']).includes(operator);
    return asksForLargest ? factor > 1 : factor >= 1;
  });
}
