/** Compiles the conditions of rules. This file loads the CEL library, so it is imported on demand. */
import { type CelInput, celError, isCelError, parse, plan, unparse } from '@bufbuild/cel';
import { PqError } from '../../errors.ts';
import type { Field } from '../features/fields.ts';
import type { ProposalData } from '../proposals.ts';
import { isAbsent, Unusable, valueAt } from '../records/values.ts';
import type { EntryList } from './entry-list.ts';
import { environmentOf, Meter, type Operands } from './functions.ts';
import { MAX_RULE_STEPS } from './limits.ts';
import { type Expr, type FieldUse, Mistake, mayBeTruth, Rewriter } from './rewrite.ts';

export interface Condition {
  /** A field is optional if the condition asks for it with `has`. */
  readonly fields: readonly Field[];
  /** A text says why the condition cannot be computed. It never quotes the record. */
  test(data: ProposalData['data'], steps: number): boolean | string;
}

/** Forms of other languages, and their form in CEL. */
const HINTS: readonly (readonly [RegExp, string])[] = [
  [/\bnot\s+in\b/i, 'write !(payee in blocked)'],
  [/\b(?:and|or|not)\b/i, 'write && for and, || for or, and ! for not'],
  [/(?<![=!<>])=(?!=)|===|!==|<>|=>|=</, 'compare with ==, !=, <= or >='],
  [/(?<![&|])[&|](?![&|])/, 'write && for and, and || for or'],
  [/[“”„‘’]/, 'put texts in straight quotes'],
  [/\d[,_]\d/, 'write numbers such as 10000.5'],
];
const FORM = 'write it like amount > 100 && data["card type"] == "debit"';
const TYPE_WORDS: Readonly<Record<string, string>> = { double: 'number', int: 'number', string: 'text', map: 'object' };

export class Compiler {
  readonly #meter = new Meter();
  readonly #operands: Operands = { lookups: [], patterns: [] };
  readonly #env = environmentOf(this.#meter, this.#operands);
  readonly #lists: ReadonlyMap<string, EntryList>;

  constructor(lists: ReadonlyMap<string, EntryList>) {
    this.#lists = lists;
  }

  /** Throws `CONFIG_RULE`. */
  compile(rule: string, when: string): Condition {
    try {
      return this.#compile(parsed(when));
    } catch (cause) {
      if (!(cause instanceof Mistake)) throw cause;
      throw new PqError('CONFIG_RULE', `The rule ${rule} (${when}) ${cause.message}.`, { rule }, cause);
    }
  }

  #compile(expr: Expr): Condition {
    if (!mayBeTruth(expr)) throw new Mistake(`is neither true nor false: ${FORM}`);
    const rewriter = new Rewriter(this.#env, this.#operands, this.#lists);
    rewriter.rewrite(expr);
    for (const call of rewriter.constantCalls) {
      this.#meter.left = MAX_RULE_STEPS;
      if (!isCelError(plan(this.#env, call)())) continue;
      const forms = 'Times look like timestamp("2026-01-31T08:00:00Z") and duration("36h")';
      throw new Mistake(`has ${unparse(call)}, which cannot be computed. ${forms}`);
    }
    const { uses } = rewriter;
    const evaluate = plan(this.#env, expr);
    const readers = uses.map((use) => ({ variable: use.variable, read: readerOf(use) }));
    const test: Condition['test'] = (data, steps) => {
      this.#meter.left = steps;
      const result = withoutStacks(() => {
        const values: Record<string, CelInput> = {};
        for (const { variable, read } of readers) values[variable] = read(data);
        return evaluate(values);
      });
      if (typeof result === 'boolean') return result;
      return isCelError(result) ? problemText(result.message) : 'its result is neither true nor false';
    };
    const fields = Array.from(
      Map.groupBy(uses, ({ path }) => path),
      ([path, own]): Field => ({
        path,
        wants: own.some(({ isNumber }) => isNumber) ? 'number' : 'value',
        isOptional: own.some(({ isTest }) => isTest),
      }),
    );
    return { fields, test };
  }
}

/** A record can cause an error at each step, and a stack trace costs more than the step. */
function withoutStacks<Result>(work: () => Result): Result {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return work();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

function parsed(when: string): Expr {
  try {
    return parse(when).expr;
  } catch (cause) {
    const { location } = cause as { location?: { start: { offset: number } } };
    const bare = when.replace(/"[^"]*"|'[^']*'/g, '""');
    const hint = HINTS.find(([form]) => form.test(bare))?.[1] ?? FORM;
    throw new Mistake(`cannot be read from character ${(location?.start.offset ?? 0) + 1} on: ${hint}`, { cause });
  }
}

/** An error is a value in CEL. It spoils a result only if that depends on it: `false && error` is false. */
function readerOf({ path, isTest }: FieldUse): (data: ProposalData['data']) => CelInput {
  const steps = path.split('.');
  const missing = celError(
    `${path} is missing. If it is a window, name its file in the setting windows. If records may lack it, test has(${spelt(path)}) first`,
  );
  return (data) => {
    const outer = steps.length > 1 ? valueAt(data, steps.slice(0, 1)) : undefined;
    const value = outer instanceof Unusable ? outer : valueAt(data, steps);
    if (value instanceof Unusable) return celError(`${path} ${value.problem}`) as never;
    if (isTest) return value !== undefined;
    return value === undefined ? (missing as never) : inputOf(value);
  };
}

function spelt(path: string): string {
  return /^[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*$/.test(path) ? path : `data[${JSON.stringify(path)}]`;
}

/** Objects become maps, because the library takes an object with `$typeName` for a protobuf message. */
function inputOf(value: unknown): CelInput {
  if (typeof value !== 'object') return value as CelInput;
  const open: (readonly [from: object, to: unknown[] | Map<string, unknown>])[] = [];
  const begun = (inner: unknown): unknown => {
    if (typeof inner !== 'object' || inner === null) return inner;
    open.push([inner, Array.isArray(inner) ? [] : new Map()]);
    return open.at(-1)![1];
  };
  const input = begun(value);
  // The loop also visits the entries that are added while it runs.
  for (const [from, to] of open) {
    for (const [name, inner] of Object.entries(from)) {
      if (Array.isArray(to)) to.push(begun(inner));
      else if (!isAbsent(inner)) to.set(name, begun(inner));
    }
  }
  return input as CelInput;
}

function problemText(message: string): string {
  const [, name, types] = /^found no matching overload for '?(.+?)'? applied to '(.*)'$/.exec(message) ?? [];
  if (name !== undefined) {
    const words = types!.match(/[\w.]*\w/g)!.map((type) => TYPE_WORDS[type] ?? type);
    return `${name.replace(/^[_@]|_$/g, '')} cannot be used on ${words.join(' and ')}`;
  }
  // These may quote a name that the record has chosen.
  return /^(?:field not found|no such key|index|unresolved|map key)/i.test(message)
    ? 'an element or a field inside a value is missing'
    : message;
}
