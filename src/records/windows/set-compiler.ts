/** Compiles the expressions in a file of windows. This file loads the CEL library, so it is imported on demand. */
import { isPqError } from '../../common/errors.ts';
import { Compiler, type Condition, parsed } from '../rules/conditions.ts';
import type { Lookup } from '../rules/entry-list.ts';
import { withoutDisputes } from '../rules/held-list.ts';
import { inlineFields, resultsOf } from '../rules/inlining.ts';
import { MAX_RECORD_STEPS, MAX_RULE_STEPS } from '../rules/limits.ts';
import { type Lists, Mistake, RECORD, TYPE_NAMES } from '../rules/rewrite.ts';
import { Roles } from '../rules/roles.ts';
import { callOf, childrenOf, type Expr, literalOf, nameOf } from '../rules/syntax.ts';
import { Unusable } from '../values.ts';
import type { ComputedField, Programs } from './computed-fields.ts';
import { type Filter, keepTest } from './filter.ts';

const GIVES_TRUTH = /^(?:_(?:[<>]=?|[!=]=|&&|\|\|)_|!_|@in|@given|has|bool|matches|contains|startsWith|endsWith)$/;
const GIVES_NO_SCALAR = /^(?:timestamp|duration|split|bytes|type)$/;
const NO_LIST = new Unusable('is looked up in a list that is not loaded');

/** Its methods return a text for a mistake. That text continues the name of the field, or the word `where`. */
export class SetCompiler {
  readonly programs: Programs;
  /** The names of the lists that the expressions look into. */
  readonly lists = new Set<string>();
  readonly #fields = new Map<string, NonNullable<ReturnType<Programs['fields']['get']>>>();
  readonly #definitions = new Map<string, string>();
  readonly #windows: readonly string[];
  readonly #fieldSteps: number;

  /** `windows`: their names. `fieldCount`: so many fields share the steps of a record. */
  constructor(windows: readonly string[], fieldCount: number) {
    this.programs = { fields: this.#fields, lists: new Map() };
    this.#windows = windows;
    this.#fieldSteps = Math.min(MAX_RULE_STEPS, MAX_RECORD_STEPS / fieldCount);
  }

  /** The field may read those that were compiled before it. */
  field(name: string, text: string): ComputedField | string {
    return mistakeOr(() => {
      if ([RECORD, ...TYPE_NAMES].includes(name) || !isIdentifier(name))
        throw new Mistake('has a name that CEL reserves: rename it');
      const expr = this.#inlined(text);
      const gives = typeOf(expr, this.#windows);
      const { compiler, condition, lists } = this.#compile(text, expr, { windows: this.#windows });
      const { program, fields: reads, inlined: through } = condition;
      this.#definitions.set(name, text);
      this.#fields.set(name, (record) => program.compute(compiler.inputsOf(compiler.read(record)), this.#fieldSteps));
      return { name, text, reads, through, lists, ...(gives && { gives }) };
    });
  }

  /** Also gives the computed fields and the lists that the condition reads. */
  filter(text: string): ({ readonly filter: Filter } & Pick<ComputedField, 'through' | 'lists'>) | string {
    return mistakeOr(() => {
      const { compiler, condition, lists } = this.#compile(text, this.#inlined(text));
      const { program, fields, inlined: through } = condition;
      const filter = { text, fields };
      keepTest(
        filter,
        (record) =>
          program.quick?.(record) ?? program.test(compiler.inputsOf(compiler.read(record)), MAX_RULE_STEPS, true),
      );
      return { filter, through, lists };
    });
  }

  #inlined(text: string): Expr {
    const expr = parsed(text);
    inlineFields(expr, this.#definitions, parsed);
    return expr;
  }

  #compile(
    text: string,
    expr: Expr,
    values?: { readonly windows: readonly string[] },
  ): { readonly compiler: Compiler; readonly condition: Condition; readonly lists: string[] } {
    const names = [...new Set(listsIn(expr, []))];
    for (const name of names) this.lists.add(name);
    const lists: Lists = new Map(names.map((name) => [name, this.#lookupIn(name)]));
    const compiler = new Compiler(lists, [], { definitions: new Map(this.#definitions), ...(values && { values }) });
    return { compiler, condition: compiler.compile('', text), lists: names };
  }

  /** The lists are loaded after the file of windows, which tells the columns that they need. */
  #lookupIn(name: string): Lookup {
    return withoutDisputes({
      has: (value) => this.programs.lists.get(name)?.has(value) ?? NO_LIST,
      hasName: (field) => this.programs.lists.get(name)?.hasName(field) ?? true,
    });
  }
}

function mistakeOr<Result>(work: () => Result): Result | string {
  try {
    return work();
  } catch (error) {
    const cause = isPqError(error, 'CONFIG_RULE') ? error.cause : error;
    if (cause instanceof Mistake) return cause.message;
    throw error;
  }
}

function isIdentifier(name: string): boolean {
  return mistakeOr(() => nameOf(parsed(name)) === name) === true;
}

/** Each name in `VALUE in name`. After a quoted value, the name is a field. The recursion is as deep as the operator's expression. */
function listsIn(expr: Expr, bound: readonly string[]): string[] {
  const { function: operator, args = [] } = callOf(expr) ?? {};
  const name = operator === '@in' && literalOf(args[0]!) === undefined ? nameOf(args[1]!) : undefined;
  const loop = expr.exprKind.case === 'comprehensionExpr' ? expr.exprKind.value : undefined;
  const inner = childrenOf(expr).flatMap((child) =>
    listsIn(child, child === loop?.loopStep ? [...bound, loop.iterVar] : bound),
  );
  return name === undefined || name === RECORD || bound.includes(name) ? inner : [name, ...inner];
}

/** Throws {@link Mistake} for an expression that plainly gives no single value. */
function typeOf(expr: Expr, windows: readonly string[]): ComputedField['gives'] {
  const types = resultsOf(expr).flatMap((result) => {
    const { case: form, value } = result.exprKind;
    const name = callOf(result)?.function ?? '';
    const start = form === 'comprehensionExpr' ? value.accuInit! : result;
    if (GIVES_NO_SCALAR.test(name) || ['listExpr', 'structExpr'].includes(start.exprKind.case!))
      throw new Mistake('gives no number, text or truth value: take a part of it, as in timestamp(time).getHours()');
    if (GIVES_TRUTH.test(name) || form === 'comprehensionExpr' || typeof literalOf(result) === 'boolean')
      return 'boolean' as const;
    return literalOf(result) === '' ? [] : (new Roles(windows).typeAmong([result]) ?? []);
  });
  if (types.includes('text') && types.some((type) => type !== 'text'))
    throw new Mistake('gives a text for some records, and no text for others: write null for a missing value');
  return types.includes('number') ? 'number' : types[0];
}
