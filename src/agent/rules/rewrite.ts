/**
 * Checks the syntax tree of a condition, and changes it for evaluation. Fields become variables, lists and patterns become numbers, and each
 * loop pays for its work before it begins.
 */
import type { CelEnv, parse } from '@bufbuild/cel';
import { RE2JS } from '@bufbuild/re2';
import type { EntryList } from './entry-list.ts';
import type { Operands } from './functions.ts';

export type Expr = ReturnType<typeof parse>['expr'];
type Call = Extract<Expr['exprKind'], { case: 'callExpr' }>['value'];

/** The name of the whole record, for fields whose names are no identifiers. */
const RECORD = 'data';
const TYPE_NAMES = ['int', 'uint', 'double', 'bool', 'string', 'bytes', 'list', 'map'];
/** Operators that the library evaluates without a function. */
const BUILT_IN = ['_&&_', '_||_', '_?_:_', '_[_]', '@not_strictly_false'];
const NUMERIC = /^_(?:[<>]=?|[-+*/%])_$/;

/** A variable of the rewritten condition: the value of a field, or the answer of `has`. */
export interface FieldUse {
  readonly variable: string;
  readonly path: string;
  readonly isTest: boolean;
  /** True if the condition computes or orders it with a number. */
  isNumber: boolean;
}

/** Its message continues the name of a rule. */
export class Mistake extends Error {}

/** The recursion is as deep as the operator's condition. */
export class Rewriter {
  readonly uses: FieldUse[] = [];
  /** Calls without fields. If one fails, it fails on every record. */
  readonly constantCalls: Expr[] = [];
  readonly #env: CelEnv;
  readonly #operands: Operands;
  readonly #lists: ReadonlyMap<string, EntryList>;
  #nodes = 0;

  constructor(env: CelEnv, operands: Operands, lists: ReadonlyMap<string, EntryList>) {
    this.#env = env;
    this.#operands = operands;
    this.#lists = lists;
  }

  /** Changes `expr` in place. `bound`: the variables of the loops around it. Throws {@link Mistake}. */
  rewrite(expr: Expr, bound: readonly string[] = []): void {
    this.#nodes += 1;
    const path = this.#pathOf(expr, bound);
    const { case: form, value } = expr.exprKind;
    if (path !== undefined) this.#use(expr, path, form === 'selectExpr' && value.testOnly);
    else if (form === 'callExpr') this.#call(expr, value, bound);
    else if (form === 'selectExpr') this.rewrite(value.operand!, bound);
    else if (form === 'listExpr') for (const element of value.elements) this.rewrite(element, bound);
    else if (form === 'structExpr') {
      for (const { keyKind, value: entry } of value.entries) {
        if (keyKind.case !== 'mapKey') throw new Mistake('builds a message, which rules cannot do');
        for (const part of [keyKind.value, entry!]) this.rewrite(part, bound);
      }
    } else if (form === 'comprehensionExpr') {
      this.rewrite(value.iterRange!, bound);
      const before = this.#nodes;
      this.rewrite(value.loopStep!, [...bound, value.iterVar, value.accuVar]);
      value.iterRange = numberedCall(expr, '@range', value.iterRange!, this.#nodes - before);
    }
  }

  #call(expr: Expr, call: Call, bound: readonly string[]): void {
    const { function: name, target, args } = call;
    const parts = target === undefined ? args : [target, ...args];
    const [first, second] = parts;
    const literals = parts.map(literalOf);
    if (name === 'has') {
      const path = parts.length === 1 ? this.#pathOf(first!, bound) : undefined;
      if (path === undefined) throw new Mistake('uses has() without a field: write has(amount)');
      this.#use(expr, path, true);
    } else if (name === '@in' && this.#isFree(second!, bound)) this.#membership(expr, first!, nameOf(second!)!, bound);
    else if (name === 'matches' && parts.length === 2) {
      this.rewrite(first!, bound);
      const number = this.#operands.patterns.push(patternOf(literals[1])) - 1;
      expr.exprKind = numberedCall(expr, '@matches', first!, number).exprKind;
    } else {
      this.#requireFunction(call);
      if (/^_[!=]=_$/.test(name) && literals.some((each) => each === null || each === ''))
        throw new Mistake(
          'compares with null or an empty text, which count as absent: write has(FIELD) or !has(FIELD)',
        );
      const comparesType = parts.some(
        ({ exprKind }) => exprKind.case === 'callExpr' && exprKind.value.function === 'type',
      );
      for (const part of parts) if (!comparesType || !TYPE_NAMES.includes(nameOf(part)!)) this.rewrite(part, bound);
      if (!literals.includes(undefined)) this.constantCalls.push(expr);
      if (!NUMERIC.test(name) || !literals.some((each) => typeof each === 'number')) return;
      for (const use of this.uses) use.isNumber ||= parts.some((part) => nameOf(part) === use.variable);
    }
  }

  /** `value in name`. A misspelt list must not be taken for a field, which a client could send. */
  #membership(expr: Expr, value: Expr, name: string, bound: readonly string[]): void {
    const list = this.#lists.get(name);
    const literal = literalOf(value);
    if (list !== undefined) {
      const subject = this.#pathOf(value, bound) ?? `the value for ${name}`;
      this.rewrite(value, bound);
      const number = this.#operands.lookups.push({ list, subject }) - 1;
      expr.exprKind = numberedCall(expr, '@listed', value, number).exprKind;
    } else if (name === RECORD && typeof literal === 'string') this.#use(expr, literal, true);
    else if (literal !== undefined) this.#use((expr.exprKind.value as Call).args[1]!, name, false);
    else {
      const known = [...this.#lists.keys()].join(', ') || 'none';
      throw new Mistake(
        `names the list ${name}, but the setting lists has ${known}. For a list inside the record, write ${RECORD}.${name}`,
      );
    }
  }

  #requireFunction({ function: name, target, args }: Call): void {
    if (BUILT_IN.includes(name)) return;
    const overloads = [...(this.#env.funcs.find(name) ?? [])];
    if (overloads.some((each) => each.arguments.length === args.length && !each.target === !target)) return;
    const forms = overloads.map(
      (each) => `${each.target ? 'VALUE.' : ''}${name}(${each.arguments.map(() => 'VALUE').join(', ')})`,
    );
    if (forms.length > 0) throw new Mistake(`calls ${name} wrongly: write ${[...new Set(forms)].join(' or ')}`);
    const names = new Set([...this.#env.funcs].map((each) => each.name).filter((each) => /^[a-z]/.test(each)));
    throw new Mistake(
      `calls ${name}, but the functions are has, ${[...names].sort().join(', ')}, and loops such as items.exists(x, x > 1)`,
    );
  }

  #isFree(expr: Expr, bound: readonly string[]): boolean {
    const name = nameOf(expr);
    return name !== undefined && !bound.includes(name);
  }

  /** The field that an expression names, such as `loan.amount`; undefined for any other expression. */
  #pathOf(expr: Expr, bound: readonly string[]): string | undefined {
    const steps: string[] = [];
    let root = expr;
    for (let step = stepOf(root); step !== undefined; step = stepOf(root)) {
      steps.unshift(step.name);
      root = step.holder;
    }
    if (!this.#isFree(root, bound)) return undefined;
    const name = nameOf(root)!;
    if (this.#lists.has(name))
      throw new Mistake(`uses the list ${name} as a value: write FIELD in ${name}, or ${RECORD}.${name} for a field`);
    if (name !== RECORD) return [name, ...steps].join('.');
    if (steps.length > 0) return steps.join('.');
    throw new Mistake(`uses ${RECORD} without the name of a field: write ${RECORD}["card number"]`);
  }

  #use(expr: Expr, path: string, isTest: boolean): void {
    let use = this.uses.find((each) => each.path === path && each.isTest === isTest);
    if (use === undefined) {
      use = { variable: `@${this.uses.length}`, path, isTest, isNumber: false };
      this.uses.push(use);
    }
    expr.exprKind = { case: 'identExpr', value: { $typeName: 'cel.expr.Expr.Ident', name: use.variable } };
  }
}

/** False for an expression whose result is plainly no truth value. */
export function mayBeTruth(expr: Expr): boolean {
  const { case: form, value } = expr.exprKind;
  if (form === 'callExpr') return !/^(?:_[-+*/%]_|-_|size|int|double|string)$/.test(value.function);
  return form === 'constExpr' ? typeof literalOf(expr) === 'boolean' : form !== 'listExpr' && form !== 'structExpr';
}

function nameOf({ exprKind }: Expr): string | undefined {
  return exprKind.case === 'identExpr' ? exprKind.value.name : undefined;
}

/** Undefined if the expression is no literal. */
function literalOf({ exprKind }: Expr): unknown {
  if (exprKind.case !== 'constExpr') return undefined;
  const { case: type, value } = exprKind.value.constantKind;
  if (type === 'nullValue') return null;
  return typeof value === 'bigint' ? Number(value) : value;
}

/** The parts of `holder.name` and of `holder["name"]`. */
function stepOf({ exprKind }: Expr): { readonly holder: Expr; readonly name: string } | undefined {
  if (exprKind.case === 'selectExpr') return { holder: exprKind.value.operand!, name: exprKind.value.field };
  if (exprKind.case !== 'callExpr' || exprKind.value.function !== '_[_]') return undefined;
  const [holder, index] = exprKind.value.args;
  const name = literalOf(index!);
  return typeof name === 'string' ? { holder: holder!, name } : undefined;
}

function patternOf(literal: unknown): RE2JS {
  if (typeof literal !== 'string') throw new Mistake('needs its pattern in quotes: write FIELD.matches("^DE[0-9]+$")');
  try {
    return RE2JS.compile(literal);
  } catch (cause) {
    throw new Mistake(`has a pattern that RE2 refuses (${(cause as Error).message})`, { cause });
  }
}

function numberedCall({ $typeName, id }: Expr, name: string, argument: Expr, number: number): Expr {
  const constantKind = { case: 'int64Value', value: BigInt(number) } as const;
  const constant = { case: 'constExpr', value: { $typeName: 'cel.expr.Constant', constantKind } } as const;
  const args = [argument, { $typeName, id, exprKind: constant }];
  return {
    $typeName,
    id,
    exprKind: { case: 'callExpr', value: { $typeName: 'cel.expr.Expr.Call', function: name, args } },
  };
}
