/** Decides whether a model's score is the one that it gave where it was trained. */
import { logit } from './calibration.ts';

/** An export to float32 stays far below this. */
export const TOLERANCE = 0.001;
/** Where bad records are rare, all scores lie within `TOLERANCE` of 0. So their log-odds are compared too. */
export const LOGIT_TOLERANCE = 0.05;
/** Float32 cannot tell scores near 1, or their complements, apart more finely. */
const LEAST_DIFFERENCE = 1e-6;

/** The most that rounding to its written digits can have changed a number. */
function roundingOf(value: number): number {
  const [digits, exponent] = value.toExponential().split('e');
  return 0.5 * 10 ** (Number(exponent) - (digits!.split('.')[1]?.length ?? 0));
}

function differsInOdds(p: number, expected: number): boolean {
  const isRounding = Math.abs(p - expected) <= LEAST_DIFFERENCE + roundingOf(expected);
  return !isRounding && Math.abs(logit(p) - logit(expected)) > LOGIT_TOLERANCE;
}

export function scoresAgree(p: number, expected: number): boolean {
  return Math.abs(p - expected) <= TOLERANCE && !differsInOdds(p, expected);
}
