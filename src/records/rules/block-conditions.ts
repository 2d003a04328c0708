/** Lets the kernel test the quick conditions of one kind on many records at once. It is unsure where a result needs a list. */
import { type ConditionKernel, type ConditionSteps, STEP, VALUE } from '../../kernels/conditions.ts';
import type { Column } from '../column.ts';
import type { ReadRecord } from '../reader.ts';
import { plainOf, type QuickForm, type QuickVariable } from './quick-condition.ts';
import { callOf, type Expr, literalOf, nameOf } from './syntax.ts';

type Step = readonly [code: number, first?: number, second?: number];

const OPERATORS: Readonly<Record<string, readonly number[]>> = {
  '!_': [STEP.NOT],
  '-_': [STEP.NEGATE],
  '@number': [STEP.AS_NUMBER],
  '@fraction': [STEP.AS_NUMBER],
  '_&&_': [STEP.AND],
  '_||_': [STEP.OR],
  '_==_': [STEP.EQUAL],
  '_!=_': [STEP.EQUAL, STEP.NOT],
  '_<_': [STEP.LESS],
  '_<=_': [STEP.AT_MOST],
  '_>_': [STEP.GREATER],
  '_>=_': [STEP.AT_LEAST],
  '_+_': [STEP.PLUS],
  '_-_': [STEP.MINUS],
  '_*_': [STEP.TIMES],
  '_/_': [STEP.DIVIDE],
};
const UNKNOWN: readonly Step[] = [[STEP.CONSTANT, VALUE.UNKNOWN]];
const ABSENT = Number.POSITIVE_INFINITY;

export class BlockConditions {
  readonly #kernel: ConditionKernel;
  readonly #columns: Column<'value'>[] = [];
  readonly #texts = new Map<string, number>();
  readonly #program: ConditionSteps;

  /** `forms`: one for each rule; undefined for a rule that is not quick. */
  constructor(forms: readonly (QuickForm | undefined)[], kernel: ConditionKernel) {
    const steps = forms.flatMap((form): Step[] => {
      const own = form === undefined ? UNKNOWN : this.#stepsOf(form.root, form.variables);
      const checks = own === UNKNOWN ? [] : form!.variables.map((variable) => this.#checkOf(variable));
      return [...checks, ...own, [STEP.END]];
    });
    const numbers = steps.flatMap(([code, first = 0, second = 0]) => [code, first, second]);
    this.#program = { steps: Float64Array.from(numbers), conditions: forms.length };
    this.#kernel = kernel;
  }

  /** See {@link ConditionKernel}. */
  test(records: readonly ReadRecord[]): Uint8Array {
    const values: number[] = [];
    for (const record of records) for (const cell of record.cells(this.#columns)) this.#append(cell, values);
    return this.#kernel(this.#program, values, records.length);
  }

  #append(cell: unknown, values: number[]): void {
    if (cell === undefined) values.push(VALUE.UNKNOWN, ABSENT);
    else if (plainOf(cell) === undefined) values.push(VALUE.OTHER, 0);
    else if (typeof cell === 'string') values.push(VALUE.TEXT, this.#texts.get(cell) ?? -1);
    else values.push(typeof cell === 'number' ? VALUE.NUMBER : VALUE.TRUTH, Number(cell));
  }

  #placeOf({ column }: QuickVariable): number {
    const known = this.#columns.findIndex(({ key }) => key === column.key);
    return known < 0 ? this.#columns.push(column) - 1 : known;
  }

  /** Only bounds are known of a window at its ceiling. */
  #checkOf(variable: QuickVariable): Step {
    const { isAbsentBeyond = false, value = Number.NaN } = variable.ceiling ?? {};
    return [STEP.REQUIRE, this.#placeOf(variable), isAbsentBeyond ? ABSENT : value];
  }

  /** The recursion is as deep as the operator's condition. */
  #stepsOf(expr: Expr, variables: readonly QuickVariable[]): readonly Step[] {
    const named = variables.find(({ variable }) => variable === nameOf(expr));
    if (named !== undefined) return [[named.isTest ? STEP.HAS : STEP.FIELD, this.#placeOf(named)]];
    const call = callOf(expr);
    if (call === undefined) return this.#constant(literalOf(expr));
    if (call.function === '@in') return this.#membership(call.args[0]!, call.args[1]!, variables);
    const codes = OPERATORS[call.function]?.map((code): Step => [code]);
    return codes === undefined ? UNKNOWN : [...call.args.flatMap((part) => this.#stepsOf(part, variables)), ...codes];
  }

  #constant(value: unknown): readonly Step[] {
    if (typeof value === 'number') return [[STEP.CONSTANT, VALUE.NUMBER, value]];
    if (typeof value === 'boolean') return [[STEP.CONSTANT, VALUE.TRUTH, Number(value)]];
    // A text that begins with a digit may equal another spelling of its number or its time.
    if (typeof value !== 'string' || /^\d/.test(value)) return UNKNOWN;
    if (!this.#texts.has(value)) this.#texts.set(value, this.#texts.size);
    return [[STEP.CONSTANT, VALUE.TEXT, this.#texts.get(value)!]];
  }

  /** Takes only a field and constants. */
  #membership(wanted: Expr, { exprKind: list }: Expr, variables: readonly QuickVariable[]): readonly Step[] {
    const elements = list.case === 'listExpr' ? list.value.elements.map((each) => this.#constant(literalOf(each))) : [];
    if (nameOf(wanted) === undefined || elements.length === 0 || elements.includes(UNKNOWN)) return UNKNOWN;
    const field = this.#stepsOf(wanted, variables);
    const tests = elements.flatMap((element): Step[] => [...field, ...element, [STEP.EQUAL], [STEP.OR]]);
    return [...this.#constant(false), ...tests];
  }
}
