/**
 * Proves from their texts that one condition is stricter than another: a tighter limit, a longer list, or a further alternative.
 *
 * A condition is true, false, or cannot be computed. So the proof is about one result: whenever the first condition has it, the second has
 * it too. It follows `!`, `&&`, `||` and loops down to the comparisons and look-ups. All other parts must be equal.
 *
 * Tighter limits, longer lists to block, shorter lists to allow, further alternatives and further demands of a schema count as stricter.
 * Other changes do not, such as those to a window or to the choices of `anyOf`.
 */
import type { EntryList } from '../../records/rules/entry-list.ts';
import { constantOf } from '../../records/rules/roles.ts';
import { TextIndex } from '../../records/rules/sorted-texts.ts';
import { type Call, callOf, type Expr, literalOf, nameOf } from '../../records/rules/syntax.ts';

/** The things that the names in a policy's conditions stand for. */
export interface Names {
  readonly lists: ReadonlyMap<string, EntryList>;
  /** Adds the definitions of the lists, windows and computed fields that a text names. */
  readonly spelledOut: (text: string) => string;
}

export class Implication {
  readonly #from: Names;
  readonly #to: Names;

  constructor(from: Names, to: Names) {
    this.#from = from;
    this.#to = to;
  }

  /** True if `to` has this result on every record on which all of `known` have it. False if that is not proven. */
  follows(known: readonly Expr[], to: Expr, result: boolean): boolean {
    const [all, either] = result ? ['_&&_', '_||_'] : ['_||_', '_&&_'];
    const parts = argumentsOf(to, all);
    if (parts !== undefined) return parts.every((part) => this.follows(known, part, result));
    const isImpliedBy = (from: Expr): boolean =>
      argumentsOf(from, all)?.some(isImpliedBy) ??
      argumentsOf(from, either)?.every((part) => this.follows([part], to, result)) ??
      this.#followsAlone(from, to, result);
    return (
      known.some(isImpliedBy) || argumentsOf(to, either)?.some((part) => this.follows(known, part, result)) === true
    );
  }

  #followsAlone(from: Expr, to: Expr, result: boolean): boolean {
    if (this.#isSame(from, to)) return true;
    const { exprKind: one } = from;
    const { exprKind: other } = to;
    if (one.case === 'comprehensionExpr' && other.case === 'comprehensionExpr') {
      const { loopStep, ...loop } = one.value;
      const { loopStep: otherStep, ...otherLoop } = other.value;
      const isTest = typeof literalOf(loop.accuInit!) === 'boolean';
      return isTest && this.#isSame(loop, otherLoop) && this.follows([loopStep!], otherStep!, result);
    }
    if (one.case !== 'callExpr' || other.case !== 'callExpr') return false;
    const [first, second] = one.value.args as [Expr, Expr];
    const [otherFirst, otherSecond] = other.value.args as [Expr, Expr];
    const shared = one.value.function === other.value.function && one.value.function;
    if (shared === '!_') return this.follows([first], otherFirst, !result);
    if (shared === '@in') return this.#isSame(first, otherFirst) && this.#looksUpAlike(second, otherSecond, result);
    const order = orderOf(one.value, result);
    const otherOrder = orderOf(other.value, result);
    if (order === undefined || otherOrder === undefined) return false;
    const room = this.#rise(order.high, otherOrder.high, 1) + this.#rise(order.low, otherOrder.low, -1);
    return room > 0 || (room === 0 && (order.isStrict || !otherOrder.isStrict));
  }

  /** The least amount by which `to` is above `from`, or below it if `sign` is -1. NaN if it is not known. */
  #rise(from: Expr, to: Expr, sign: 1 | -1): number {
    if (this.#isSame(from, to)) return 0;
    const [test, ...choices] = argumentsOf(from, '_?_:_') ?? [];
    const [otherTest, ...otherChoices] = argumentsOf(to, '_?_:_') ?? [];
    if (test === undefined || otherTest === undefined) return sign * (constantOf(to) - constantOf(from));
    const rises = choices.map((choice, i) => this.#rise(choice, otherChoices[i]!, sign));
    return this.#isSame(test, otherTest) ? Math.min(...rises) : Number.NaN;
  }

  /** A value that a list has is in every longer list. A value that it lacks is in no shorter one. */
  #looksUpAlike(from: Expr, to: Expr, result: boolean): boolean {
    if (from.exprKind.case === 'listExpr' && to.exprKind.case === 'listExpr') {
      const own = new Set(from.exprKind.value.elements.map((element) => textOf(element, this.#from)));
      const others = new Set(to.exprKind.value.elements.map((element) => textOf(element, this.#to)));
      return result ? own.isSubsetOf(others) : own.isSupersetOf(others);
    }
    const list = this.#from.lists.get(nameOf(from) ?? '');
    const other = this.#to.lists.get(nameOf(to) ?? '');
    if (list === undefined || other === undefined) return false;
    return result ? isPartOf(list, other) : isPartOf(other, list);
  }

  #isSame(from: object, to: object): boolean {
    return textOf(from, this.#from) === textOf(to, this.#to);
  }
}

function argumentsOf(expr: Expr, operator: string): Expr[] | undefined {
  const call = callOf(expr);
  return call?.function === operator ? call.args : undefined;
}

/** The meaning of a comparison that has this result: `high` is above `low`, or also equal to it. */
function orderOf(
  { function: name, args }: Call,
  result: boolean,
): { high: Expr; low: Expr; isStrict: boolean } | undefined {
  if (!/^_[<>]=?_$/.test(name)) return undefined;
  const [high, low] = name.includes('>') === result ? args : args.toReversed();
  return { high: high!, low: low!, isStrict: name.includes('=') !== result };
}

/** A part of a syntax tree without the places of its nodes. */
function textOf(part: object, { spelledOut }: Names): string {
  return JSON.stringify(part, (key, value: unknown) => {
    if (key === 'id') return undefined;
    if (typeof value === 'bigint') return String(value);
    return typeof value === 'string' && /^(?:name|field|value)$/.test(key) ? spelledOut(value) : value;
  });
}

/** Both lists must also match in the same way. */
function isPartOf(part: EntryList, whole: EntryList): boolean {
  if ((['match', 'holds', 'remark'] as const).some((key) => part[key] !== whole[key])) return false;
  if (part.size > 0 && part.packed.hasIds !== whole.packed.hasIds) return false;
  const entries = new TextIndex(whole.packed.texts.entries);
  return part.entries().every((entry) => entries.has(entry));
}
