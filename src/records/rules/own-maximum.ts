/** Finds comparisons such as `amount > 2 * largest`, which never hold if the window `largest` has the record itself. */
import { unparse } from '@bufbuild/cel';
import { hasOwnRecord, type Window } from '../windows/window-set.ts';
import { constantOf } from './roles.ts';
import { callOf, type Expr, nameOf } from './syntax.ts';

/** The windows of these comparisons. `expr` is not rewritten yet. The recursion is as deep as the operator's condition. */
export function ownMaximaIn(expr: Expr, windows: readonly Window[]): Window[] {
  const { function: operator = '', args = [] } = callOf(expr) ?? {};
  if (!/^_[<>]=?_$/.test(operator)) return args.flatMap((part) => ownMaximaIn(part, windows));
  const [larger, smaller] = operator.includes('>') ? args : args.toReversed();
  const product = callOf(smaller!);
  const factors = product?.function === '_*_' ? product.args : [smaller!];
  return windows.filter((window) => {
    if (window.measure !== 'max' || !hasOwnRecord(window)) return false;
    const others = factors.filter((part) => nameOf(part) !== window.name);
    if (others.length === factors.length || unparse(larger!) !== window.field) return false;
    const factor = others.length === 0 ? 1 : constantOf(others[0]!);
    return operator.includes('=') ? factor > 1 : factor >= 1;
  });
}
