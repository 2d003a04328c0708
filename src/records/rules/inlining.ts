/**
 * Puts the expressions of computed fields in place of their names. So a rule treats a field exactly as it treats its expression, also
 * with untidy texts, other spellings in a list, and windows of which only bounds are known.
 */
import { MAX_INLINED_NODES } from './limits.ts';
import { Mistake, RECORD } from './rewrite.ts';
import { callOf, callTo, childrenOf, type Expr, literalOf, nameOf, stepOf } from './syntax.ts';

/** The expressions of computed fields, by name. */
export type Definitions = ReadonlyMap<string, string>;

/** Changes `root` in place, and returns the fields that it reads, also through others. Throws {@link Mistake}. */
export function inlineFields(root: Expr, definitions: Definitions, parse: (text: string) => Expr): string[] {
  const inlined = new Set<string>();
  let nodes = 0;

  /** `outer`: the variables of the loops around the field that `expr` belongs to. The recursion ends at {@link MAX_INLINED_NODES}. */
  function visit(expr: Expr, bound: readonly string[], outer: readonly string[]): void {
    if (inlined.size > 0 && ++nodes > MAX_INLINED_NODES)
      throw new Mistake(`has more than ${MAX_INLINED_NODES} parts with the fields that it reads: simplify them`);
    const free = nameOf(expr);
    if (free !== undefined && !bound.includes(free) && outer.includes(free))
      throw new Mistake(
        `has a loop variable ${free}, and a computed field in that loop reads this name: rename the variable`,
      );
    const tested = testedIn(expr, bound);
    const name = tested ?? fieldIn(expr, bound) ?? '';
    if (definitions.has(name)) {
      inlined.add(name);
      const own = parse(definitions.get(name)!);
      visit(own, [], [...outer, ...bound]);
      if (tested === undefined) failIfMissing(own, name);
      expr.exprKind = (tested === undefined ? own : callTo('@given', own)).exprKind;
      return;
    }
    const loop = expr.exprKind.case === 'comprehensionExpr' ? expr.exprKind.value : undefined;
    for (const child of childrenOf(expr))
      visit(child, child === loop?.loopStep ? [...bound, loop.iterVar] : bound, outer);
  }
  if (definitions.size > 0) visit(root, [], []);
  return [...inlined];
}

/** The field that `name`, `data.name` or `data["name"]` stands for. */
export function fieldIn(expr: Expr, bound: readonly string[]): string | undefined {
  const step = stepOf(expr);
  const name = nameOf(step?.holder ?? expr);
  if (name === undefined || bound.includes(name)) return undefined;
  return step === undefined ? name : name === RECORD ? step.name : undefined;
}

/** The field for which `has(name)`, `has(data.name)` or `"name" in data` asks. */
export function testedIn(expr: Expr, bound: readonly string[]): string | undefined {
  if (expr.exprKind.case === 'selectExpr') return expr.exprKind.value.testOnly ? fieldIn(expr, bound) : undefined;
  const { function: name, args = [] } = callOf(expr) ?? {};
  if (name === 'has' && args.length === 1) return fieldIn(args[0]!, bound);
  const key = name === '@in' && fieldIn(args[1]!, bound) === RECORD ? literalOf(args[0]!) : undefined;
  return typeof key === 'string' ? key : undefined;
}

/** A result that needs a missing value cannot be computed. Each branch is checked by itself, so that the others still show their type. */
function failIfMissing(expr: Expr, name: string): void {
  const call = callOf(expr);
  if (call?.function === '_?_:_') for (const branch of call.args.slice(1)) failIfMissing(branch, name);
  else if (resultsOf(expr).some((result) => literalOf(result) === null || literalOf(result) === '')) {
    const constantKind = { case: 'stringValue', value: name } as const;
    const exprKind = { case: 'constExpr', value: { $typeName: 'cel.expr.Constant', constantKind } } as const;
    expr.exprKind = callTo('@required', { ...expr }, { ...expr, exprKind }).exprKind;
  }
}

/** The parts that can be the result: the branches of `? :`, and the values of a written map or list that the expression looks into. */
export function resultsOf(expr: Expr): Expr[] {
  const { function: name, args = [] } = callOf(expr) ?? {};
  if (name === '_?_:_') return args.slice(1).flatMap(resultsOf);
  const holder = name === '_[_]' ? args[0]!.exprKind : undefined;
  if (holder?.case === 'listExpr') return holder.value.elements.flatMap(resultsOf);
  return holder?.case === 'structExpr' ? holder.value.entries.flatMap(({ value }) => resultsOf(value!)) : [expr];
}
