/** Lets a condition read the number of a declared text, such as "60.00", wherever it computes with it. Elsewhere, the field stays a text. */
import { type DeclaredFields, declaredAt } from '../declared-fields.ts';
import { decimalOf } from '../values.ts';
import { keysOf, type Role, type Roles } from './roles.ts';
import { type Call, callOf, callTo, type Expr, nameOf, partsOf, stepOf } from './syntax.ts';

/** Each leaves other values as they are. Equality converts only fractions, because a text of digits may be an id. */
export const CONVERSIONS: Readonly<Record<string, <Value>(value: Value) => Value | number>> = {
  '@number': (value) => decimalOf(value) ?? value,
  '@fraction': (value) => (typeof value === 'string' && value.includes('.') ? (decimalOf(value) ?? value) : value),
};

/** The paths for which the variables of loops stand. The step `*` is any element. */
type Scope = ReadonlyMap<string, string | undefined>;

/** Changes a parsed condition in place, and returns true if it did. Each recursion is as deep as the operator's condition. */
export function convertDecimals(condition: Expr, fields: DeclaredFields, roles: Roles): boolean {
  let isChanged = false;
  function isNumeric(expr: Expr, scope: Scope): boolean {
    const call = callOf(expr);
    const shown = roles.typeAmong([expr]);
    if (shown !== undefined) return shown === 'number';
    if (call?.function === '_+_' || call?.function === '_?_:_')
      return call.args.slice(-2).some((part) => isNumeric(part, scope));
    const { types, decimalPlaces } = declaredAt(fields, pathOf(expr, scope) ?? '') ?? {};
    return decimalPlaces !== undefined || (types?.includes('integer') === true && !types.includes('string'));
  }
  function conversionIn(call: Call, scope: Scope, role: Role | undefined): string | undefined {
    if (role !== undefined) return role === 'number' ? '@number' : undefined;
    const parts = call.function === '@in' ? [call.args[0]!, ...keysOf(call.args[1]!)] : call.args;
    if (/^_(?:[<>]=?|\+)_$/.test(call.function))
      return parts.some((part) => isNumeric(part, scope)) ? '@number' : undefined;
    const compares = /^(?:_[!=]=_|u?int)$/.test(call.function) || (call.function === '@in' && parts.length > 1);
    return compares && parts.every((part) => isNumeric(part, scope)) ? '@fraction' : undefined;
  }
  function visit(expr: Expr, scope: Scope, role?: Role, conversion?: string): void {
    const { case: form, value } = expr.exprKind;
    const isText = declaredAt(fields, pathOf(expr, scope) ?? '')?.types.includes('string');
    if (form === 'selectExpr') visit(value.operand!, scope);
    else if (form === 'listExpr') for (const each of value.elements) visit(each, scope, undefined, conversion);
    else if (form === 'comprehensionExpr') {
      visit(value.loopStep!, new Map(scope).set(value.iterVar, elementOf(value.iterRange!, scope)));
      visit(value.iterRange!, scope);
    } else if (form === 'callExpr') {
      const searches = value.function === 'matches' || (value.function === '@in' && nameOf(value.args[1]!));
      const wanted = searches ? (['text'] as const) : roles.ofParts(value, role);
      const own = value.function === '_?_:_' ? conversion : conversionIn(value, scope, wanted[0]);
      for (const [i, part] of partsOf(value).entries()) visit(part, scope, wanted[i], own);
    }
    if (conversion === undefined || !isText) return;
    expr.exprKind = callTo(conversion, { ...expr }).exprKind;
    isChanged = true;
  }
  // The result of a computed field may be a number.
  if (isNumeric(condition, new Map())) visit(condition, new Map(), 'number', '@number');
  else visit(condition, new Map());
  return isChanged;
}

/** Undefined for an expression that names no part of the record. */
function pathOf(expr: Expr, scope: Scope): string | undefined {
  const name = nameOf(expr);
  if (name !== undefined) return scope.has(name) ? scope.get(name) : name;
  const step = stepOf(expr);
  const call = callOf(expr);
  if (step === undefined) return call?.function === '_[_]' ? elementOf(call.args[0]!, scope) : undefined;
  const holder = pathOf(step.holder, scope);
  return nameOf(step.holder) === 'data' && !scope.has('data') ? step.name : holder && `${holder}.${step.name}`;
}

/** The path of a list's elements. The list may be a result of `filter` or `map`. */
function elementOf(list: Expr, scope: Scope): string | undefined {
  if (list.exprKind.case !== 'comprehensionExpr') return pathOf(list, scope)?.concat('.*');
  const { iterVar, iterRange, loopStep } = list.exprKind.value;
  const step = callOf(loopStep!)!;
  const appending = step.function === '_?_:_' ? callOf(step.args[1]!)! : step;
  const [element] = keysOf(appending.args[1]!);
  return element && pathOf(element, new Map(scope).set(iterVar, elementOf(iterRange!, scope)));
}
