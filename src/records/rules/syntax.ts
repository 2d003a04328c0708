/** Reads and builds nodes of the syntax tree of a condition. */
import type { parse } from '@bufbuild/cel';

export type Expr = ReturnType<typeof parse>['expr'];
export type Call = Extract<Expr['exprKind'], { case: 'callExpr' }>['value'];

export function nameOf({ exprKind }: Expr): string | undefined {
  return exprKind.case === 'identExpr' ? exprKind.value.name : undefined;
}

/** Undefined if the expression is no literal. */
export function literalOf({ exprKind }: Expr): unknown {
  if (exprKind.case !== 'constExpr') return undefined;
  const { case: type, value } = exprKind.value.constantKind;
  if (type === 'nullValue') return null;
  return typeof value === 'bigint' ? Number(value) : value;
}

/** The parts of `holder.name` and of `holder["name"]`. */
export function stepOf({ exprKind }: Expr): { readonly holder: Expr; readonly name: string } | undefined {
  if (exprKind.case === 'selectExpr') return { holder: exprKind.value.operand!, name: exprKind.value.field };
  if (exprKind.case !== 'callExpr' || exprKind.value.function !== '_[_]') return undefined;
  const [holder, index] = exprKind.value.args;
  const name = literalOf(index!);
  return typeof name === 'string' ? { holder: holder!, name } : undefined;
}

export function callOf({ exprKind }: Expr): Call | undefined {
  return exprKind.case === 'callExpr' ? exprKind.value : undefined;
}

/** The arguments of a call, after its target if it has one. */
export function partsOf({ target, args }: Call): Expr[] {
  return target === undefined ? args : [target, ...args];
}

/** The parts that the operator has written directly inside an expression. */
export function childrenOf({ exprKind: { case: form, value } }: Expr): Expr[] {
  if (form === 'callExpr') return partsOf(value);
  if (form === 'selectExpr') return [value.operand!];
  if (form === 'listExpr') return value.elements;
  if (form === 'comprehensionExpr') return [value.iterRange!, value.loopStep!];
  if (form !== 'structExpr') return [];
  return value.entries.flatMap(({ keyKind, value: entry }) =>
    keyKind.case === 'mapKey' ? [keyKind.value, entry!] : [],
  );
}

export function numberedCall({ $typeName, id }: Expr, name: string, argument: Expr, number: number): Expr {
  const constantKind = { case: 'int64Value', value: BigInt(number) } as const;
  const constant = { case: 'constExpr', value: { $typeName: 'cel.expr.Constant', constantKind } } as const;
  return callTo(name, argument, { $typeName, id, exprKind: constant });
}

export function callTo(name: string, ...args: [Expr, ...Expr[]]): Expr {
  const [{ $typeName, id }] = args;
  return {
    $typeName,
    id,
    exprKind: { case: 'callExpr', value: { $typeName: 'cel.expr.Expr.Call', function: name, args } },
  };
}
