/** The arithmetic of rules. Decimals are computed in whole units of their last place, so that 0.1 + 0.2 is 0.3. */

type Operator = (left: number, right: number) => number;

/** A double holds every decimal of 15 digits. A longer number, such as a third, is computed in binary. */
const MAX_UNITS = 1e15;
/** The largest power of ten that a double holds exactly. */
const MAX_SCALE = 1e22;

/** The least power of ten that makes a number whole; NaN if the number is no short decimal. */
function scaleOf(number: number): number {
  for (let scale = 1; scale <= MAX_SCALE && Math.abs(number * scale) < MAX_UNITS; scale *= 10)
    if (Math.round(number * scale) / scale === number) return scale;
  return Number.NaN;
}

function inCommonUnits(compute: (left: number, right: number, scale: number) => number): Operator {
  return (left, right) => {
    const scale = Math.max(scaleOf(left), scaleOf(right));
    const fits = Math.max(Math.abs(left), Math.abs(right)) * scale < MAX_UNITS;
    return fits ? compute(Math.round(left * scale), Math.round(right * scale), scale) : compute(left, right, 1);
  };
}

function product(left: number, right: number): number {
  const scale = scaleOf(left) * scaleOf(right);
  const units = Math.round(left * right * scale);
  return scale <= MAX_SCALE && Math.abs(units) < MAX_UNITS ? units / scale : left * right;
}

/** The arithmetic of the computed fields that models get. Python gives the same bits. */
export const BINARY_ARITHMETIC: Readonly<Record<string, Operator>> = {
  '_+_': (left, right) => left + right,
  '_-_': (left, right) => left - right,
  '_*_': (left, right) => left * right,
  '_/_': (left, right) => left / right,
  '_%_': (left, right) => left % right,
};

export const ARITHMETIC: Readonly<Record<string, Operator>> = {
  '_+_': inCommonUnits((left, right, scale) => (left + right) / scale),
  '_-_': inCommonUnits((left, right, scale) => (left - right) / scale),
  '_*_': product,
  '_/_': inCommonUnits((left, right) => left / right),
  '_%_': inCommonUnits((left, right, scale) => (left % right) / scale),
};
