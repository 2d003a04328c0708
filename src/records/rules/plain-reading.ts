/**
 * Makes the second reading of a rewritten condition, for untidy texts. In it, a test also finds a text by its plain form. A test never loses a
 * match that the written text has, and `size` counts the written text.
 */
import { type Call, callOf, callTo, type Expr, literalOf, partsOf } from './syntax.ts';

const SEARCHES = /^(?:contains|startsWith|endsWith|@matches)$/;
/** These make their own arguments plain. */
const EQUALITIES = /^(?:_[!=]=_|@in|@listed)$/;
const ORDERS = /^[_@][<>]=?_$/;
const FINDS_PLACE = /^(?:indexOf|lastIndexOf)$/;
const TAKES_PLACE = /^(?:substring|charAt)$/;
const DERIVES =
  /^(?:substring|charAt|split|trim|host|address|(?:lower|upper)Ascii|string|u?int|double|@join|@index|_[-+]_|_\?_:_)$/;

const calls = (expr: Expr, names: RegExp): boolean => names.test(callOf(expr)?.function ?? '');
const not = (expr: Expr): Expr => callTo('!_', expr);
/** False if the expression cannot be computed. */
const surely = (expr: Expr): Expr => not(callTo('@not_strictly_false', not(expr)));

/** `asWritten`: the tests that keep their written text. The recursion is as deep as the operator's condition. */
export function plainReading(condition: Expr, asWritten: ReadonlySet<Expr>): Expr {
  let tests = 0;
  function read(expr: Expr): Expr {
    if (expr.exprKind.case === 'comprehensionExpr') {
      const loop = expr.exprKind.value;
      const [range, before] = [read(loop.iterRange!), tests];
      const loopStep = read(loop.loopStep!);
      const iterRange = tests > before ? withParts(range, plainIfDerived) : range;
      return { ...expr, exprKind: { case: 'comprehensionExpr', value: { ...loop, iterRange, loopStep } } };
    }
    const own = withParts(expr, read);
    if (calls(own, ORDERS)) return withParts(own, (part) => plainPlace(plainIfDerived(part)));
    if (own.exprKind.case === 'listExpr' || calls(own, /^@append$/)) return withParts(own, plainIfDerived);
    if (asWritten.has(expr) || !(calls(own, SEARCHES) || calls(own, EQUALITIES))) return own;
    tests += 1;
    if (calls(own, EQUALITIES) && !partsOf(callOf(own)!).some((part) => calls(part, DERIVES)))
      return withParts(own, plainPlace);
    const plain = withParts(own, plainValue);
    return calls(own, /^_!=_$/) ? callTo('_&&_', own, not(surely(not(plain)))) : callTo('_||_', own, surely(plain));
  }
  return read(condition);
}

/** Computes a value from plain texts. `isCut`: it is an argument of a call that cuts a plain text, so places must fit that text. */
export function plainValue(expr: Expr, isCut = false): Expr {
  const literal = literalOf(expr);
  // A lone sign stays as it is: a search for ™ must not find ATM.
  if (literal !== undefined)
    return typeof literal === 'string' && /[\p{L}\p{Nd}]/u.test(literal) ? callTo('@normalized', expr) : expr;
  if (!calls(expr, DERIVES) && !calls(expr, FINDS_PLACE) && !(isCut && calls(expr, /^size$/)))
    return callTo('@plain', expr);
  const derived = withParts(expr, (part) => plainValue(part, isCut || calls(expr, TAKES_PLACE)));
  return calls(expr, /^@index$/) ? callTo('@plain', derived) : derived;
}

function plainIfDerived(expr: Expr): Expr {
  return calls(expr, DERIVES) ? plainIfFound(expr) : expr;
}

function plainPlace(expr: Expr): Expr {
  return calls(expr, FINDS_PLACE) ? plainIfFound(expr) : expr;
}

function plainIfFound(expr: Expr): Expr {
  const plain = plainValue(expr);
  return callTo('_?_:_', surely(callTo('@found', plain)), plain, expr);
}

/** A copy of a call or a list with changed parts. */
function withParts(expr: Expr, change: (part: Expr) => Expr): Expr {
  const { case: form, value } = expr.exprKind;
  const all = (parts: Expr[]): Expr[] => parts.map((part) => change(part));
  if (form === 'listExpr')
    return { ...expr, exprKind: { case: form, value: { ...value, elements: all(value.elements) } } };
  if (form !== 'callExpr') return expr;
  const call: Call = { ...value, args: all(value.args), ...(value.target && { target: change(value.target) }) };
  return { ...expr, exprKind: { case: form, value: call } };
}
