/**
 * Reads from a condition's syntax tree which tests get a slice of a text, or a field by which a window groups. So a test's result never
 * depends on the tests that ran before it. Each recursion is as deep as the operator's condition.
 */
import { ANYWHERE, DISTANCE, type Place } from './doubtful-matches.ts';
import { RECORD } from './rewrite.ts';
import { callOf, childrenOf, type Expr, nameOf, numberedCall, stepOf } from './syntax.ts';

/** The calls that know hex texts. */
const PLACES = /^(?:_[!=]=_|[_@][<>]=?_|@in|@index|@field|@has|@listed|contains|startsWith|endsWith|substring)$/;
/** The calls whose result keeps the spelling of their arguments. */
const KEEPS_SPELLING =
  /^(?:substring|split|trim|(?:lower|upper)Ascii|string|dyn|_\+_|@(?:join|plain|normalized|required|append|range|field|number|fraction))$/;

/** The children of an expression whose spelling can show in its result. */
function sourcesOf(expr: Expr): Expr[] {
  const name = callOf(expr)?.function;
  const children = childrenOf(expr);
  if (name === '_?_:_') return children.slice(1);
  if (name === '@index' || name === '_[_]') return children.slice(0, 1);
  return name === undefined || KEEPS_SPELLING.test(name) ? children : [];
}

/** For each field that the id of a window is made from, the greatest {@link DISTANCE} of two spellings that still give one id. */
export function tolerancesOf(id: Expr, tolerance: number = DISTANCE.NONE): [path: string, tolerance: number][] {
  const path = pathOf(id);
  if (path !== undefined) return [[path, tolerance]];
  const own = callOf(id)?.function.endsWith('Ascii') ? DISTANCE.CAPITALS : tolerance;
  return sourcesOf(id).flatMap((source) => tolerancesOf(source, own));
}

function pathOf(expr: Expr): string | undefined {
  const step = stepOf(expr);
  if (step === undefined) return nameOf(expr);
  const holder = pathOf(step.holder);
  return holder === RECORD ? step.name : holder && `${holder}.${step.name}`;
}

/**
 * A copy of a rewritten condition in which the last argument of each test names the test's place. That argument is computed just before
 * the test. `tolerances`: those of the condition's variables. Adds the places to `places`.
 */
export function withPlaces(condition: Expr, tolerances: ReadonlyMap<string, number>, places: Place[]): Expr {
  // The plain reading has some parts twice.
  const known = new Map<Expr, Place>();
  const tests: (readonly [Expr, Place])[] = [];

  function originOf(expr: Expr, scope: ReadonlyMap<string, Place>): Place {
    return known.getOrInsertComputed(expr, () => newOriginOf(expr, scope));
  }

  function newOriginOf(expr: Expr, scope: ReadonlyMap<string, Place>): Place {
    const { case: form, value } = expr.exprKind;
    if (form === 'identExpr') return scope.get(value.name) ?? ANYWHERE;
    if (form === 'comprehensionExpr') {
      const inner = new Map(scope).set(value.iterVar, originOf(value.iterRange!, scope));
      const { cuts, tolerance } = originOf(value.loopStep!, inner);
      return { cuts: cuts.map(({ at }) => ({ at, isCollected: true })), tolerance };
    }
    const name = callOf(expr)?.function ?? '';
    const place = joined(childrenOf(expr).map((child) => originOf(child, scope)));
    if (PLACES.test(name)) tests.push([expr, place]);
    const origin = joined(sourcesOf(expr).map((source) => originOf(source, scope)));
    return name === 'substring' ? { ...origin, cuts: [...origin.cuts, { at: place, isCollected: false }] } : origin;
  }

  const copy = structuredClone(condition);
  originOf(copy, new Map(Array.from(tolerances, ([variable, tolerance]) => [variable, { cuts: [], tolerance }])));
  if (tests.every(([, { cuts, tolerance }]) => cuts.length === 0 && tolerance === DISTANCE.DIGITS)) return condition;
  for (const [test, place] of tests) {
    const call = callOf(test)!;
    call.args = call.args.with(-1, numberedCall(test, '@place', call.args.at(-1)!, places.push(place) - 1));
  }
  return copy;
}

function joined(origins: readonly Place[]): Place {
  return {
    cuts: [...new Set(origins.flatMap(({ cuts }) => cuts))],
    tolerance: Math.min(DISTANCE.DIGITS, ...origins.map(({ tolerance }) => tolerance)),
  };
}
