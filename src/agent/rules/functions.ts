/**
 * The functions of conditions: those of CEL, with a count of their work. Some differ from CEL, because records are JSON. Whole and
 * fractional numbers mix, and values of different types cannot be compared, so that no client avoids a rule by the way it writes a value.
 */
import {
  type CelEnv,
  type CelFunc,
  CelScalar,
  type CelValue,
  celEnv,
  celFunc,
  celMethod,
  isCelError,
  isCelList,
  isCelMap,
  isCelUint,
  listType,
} from '@bufbuild/cel';
import { strings } from '@bufbuild/cel/ext';
import type { RE2JS } from '@bufbuild/re2';
import { scalarOf, Unusable } from '../records/values.ts';
import type { EntryList } from './entry-list.ts';
import { CHARACTERS_PER_STEP } from './limits.ts';

const { BOOL, DOUBLE, DYN, INT, STRING } = CelScalar;
const LIST = listType(DYN);
/** The others, such as `replace`, can make a result that is much longer than their arguments. */
const TEXT_FUNCTIONS = ['charAt', 'indexOf', 'lastIndexOf', 'lowerAscii', 'upperAscii', 'split', 'substring', 'trim'];
/** The library makes a date formatter for each call with a time zone. */
const TIME_ZONE_STEPS = 500;
const WITHOUT_ZONE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d:\d\d(?:\.\d+)?))?$/;
const ARITHMETIC: Readonly<Record<string, (left: number, right: number) => number>> = {
  '_+_': (left, right) => left + right,
  '_-_': (left, right) => left - right,
  '_*_': (left, right) => left * right,
  '_/_': (left, right) => left / right,
  '_%_': (left, right) => left % right,
};

/** The steps that the running condition has left. */
export class Meter {
  left = 0;

  spend(steps: number): void {
    this.left -= steps;
    if (this.left < 0) throw new Error('the record needs too many steps');
  }
}

/** The things that a rewritten condition names by their number. */
export interface Operands {
  /** `subject` names the value in an error. */
  readonly lookups: { readonly list: EntryList; readonly subject: string }[];
  readonly patterns: RE2JS[];
}

export function environmentOf(meter: Meter, { lookups, patterns }: Operands): CelEnv {
  const standard = celEnv({ funcs: strings.filter(({ name }) => TEXT_FUNCTIONS.includes(name)) }).funcs;
  const same = (left: CelValue, right: CelValue): boolean => {
    meter.spend(1 + stepsFor(left));
    if (isCelList(left) && isCelList(right))
      return left.size === right.size && [...left].every((each, i) => same(each, right.get(i)!));
    const known = sameScalars(numberOr(left), numberOr(right));
    return known ?? (standard.find('_==_')!.call(0, undefined, [left, right]) as boolean);
  };
  const timestamp = [...standard].find(({ id }) => id === 'timestamp(string)')!;
  const own = [
    ...Object.entries(ARITHMETIC).flatMap(([name, compute]) =>
      [[INT, DOUBLE], [DOUBLE, INT], [DOUBLE, DOUBLE], ...(name === '_/_' ? [[INT, INT]] : [])].map((types) =>
        celFunc(name, [types[0]!, types[1]!], DOUBLE, (left, right) => compute(Number(left), Number(right))),
      ),
    ),
    // The library chains the two lists, which makes each later access slower.
    celFunc('_+_', [LIST, LIST], LIST, (left, right) => [...left, ...right]),
    celFunc('_==_', [DYN, DYN], BOOL, same),
    celFunc('_!=_', [DYN, DYN], BOOL, (left, right) => !same(left, right)),
    celFunc('@in', [DYN, LIST], BOOL, (value, list) => [...list].some((each) => same(value, each))),
    celFunc('double', [STRING], DOUBLE, (text) => {
      const number = scalarOf(text);
      return typeof number === 'number' ? number : Number.NaN;
    }),
    celFunc('timestamp', [STRING], DYN, (text) => {
      const [, day, time = '00:00:00'] = WITHOUT_ZONE.exec(text) ?? [];
      return resultOf(timestamp, undefined, [day === undefined ? text : `${day}T${time}Z`]);
    }),
    celFunc('@listed', [DYN, INT], BOOL, (value, number) => {
      const { list, subject } = lookups[Number(number)]!;
      const found = list.has(isCelList(value) ? [] : numberOr(value));
      if (found instanceof Unusable) throw new Error(`${subject} ${found.problem}`);
      return found;
    }),
    celFunc('@matches', [STRING, INT], BOOL, (text, number) => {
      const pattern = patterns[Number(number)]!;
      meter.spend((text.length * pattern.re2().prog.numInst()) / CHARACTERS_PER_STEP);
      return pattern.test(text);
    }),
    celFunc('@range', [DYN, INT], DYN, (range, stepsOfBody) => {
      if (isCelList(range) || isCelMap(range)) meter.spend(range.size * Number(stepsOfBody));
      return range;
    }),
  ];
  return celEnv({ funcs: [...standard, ...own].map((func) => metered(func, meter)) });
}

function metered(func: CelFunc, meter: Meter): CelFunc {
  const { name, target } = func;
  const least = target?.name === 'google.protobuf.Timestamp' && func.arguments.length > 0 ? TIME_ZONE_STEPS : 1;
  function call(this: CelValue | undefined, ...args: CelValue[]): CelValue {
    meter.spend(args.reduce((sum: number, each) => sum + stepsFor(each), least + stepsFor(this)));
    const result = resultOf(func, this, args);
    // Every comparison with NaN is false, which would silence a rule.
    if (typeof result === 'number' && !Number.isFinite(result))
      throw new Error(/^_[/%]_$/.test(name) ? 'it divides by zero' : 'a result is no finite number');
    meter.spend(stepsFor(result));
    return result;
  }
  return target === undefined
    ? celFunc(name, func.arguments, DYN, call)
    : celMethod(name, target, func.arguments, DYN, call);
}

function resultOf(func: CelFunc, target: CelValue | undefined, args: CelValue[]): CelValue {
  const result = func.call(0, target, args)!;
  if (!isCelError(result)) return result;
  // Errors of conversions quote the value, which must not reach the log.
  throw /^[a-z]\w*$/.test(func.name) ? new Error(`${func.name}() cannot use its value`) : result;
}

function stepsFor(value: CelValue | undefined): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length / CHARACTERS_PER_STEP;
  return isCelList(value) || isCelMap(value) ? value.size / 8 : 0;
}

function numberOr(value: CelValue): unknown {
  const plain = isCelUint(value) ? value.value : value;
  return typeof plain === 'bigint' ? Number(plain) : plain;
}

/** Undefined for two times, durations or types. Throws if nobody can know. */
function sameScalars(left: unknown, right: unknown): boolean | undefined {
  const [one, other] = [typeOf(left), typeOf(right)];
  if (one === 'another value' && other === one) return undefined;
  const [number, text] = typeof left === 'number' ? [left, right] : [right, left];
  const isRounded = typeof number === 'number' && Math.abs(number) > Number.MAX_SAFE_INTEGER;
  if (isRounded && Number(text) === number) throw new Error('a number beyond 2^53 has lost digits: write it as text');
  if (one === other && one !== 'an object') return left === right;
  // The number 4711 equals the text "4711", as it does in lists.
  if (typeof number === 'number' && typeof text === 'string') {
    if (String(number) === text) return true;
    if (scalarOf(text.trim()) !== number) return false;
  }
  throw new Error(`it compares ${one} with ${other}`);
}

function typeOf(value: unknown): string {
  if (typeof value === 'string') return 'text';
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (value === null) return 'null';
  if (isCelList(value)) return 'a list';
  return isCelMap(value) ? 'an object' : 'another value';
}
