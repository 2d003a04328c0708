/** Measures how alike the errors of the members are. */
import { type Opinion, VERDICT } from '../../agent/opinion.ts';

type Verdicts = Pick<Opinion, 'verdicts'>;

/**
 * n · Σ var(eᵢ) / var(Σ eᵢ), at most n, where eᵢ is 1 if the verdict of member i is not the label's. Equal members give 1, and unrelated ones
 * give n. Null if no member's errors vary.
 */
export function independentMembers(opinions: readonly Verdicts[], isBad: readonly boolean[]): number | null {
  const apart = opinions.reduce((sum, opinion) => sum + spreadOfErrors([opinion], isBad), 0);
  return apart === 0 ? null : opinions.length * Math.min(1, apart / spreadOfErrors(opinions, isBad));
}

/** The variance of the number of members that err on a record, times the squared number of records. That is a whole number. */
function spreadOfErrors(opinions: readonly Verdicts[], isBad: readonly boolean[]): number {
  let sum = 0;
  let squares = 0;
  for (const [i, bad] of isBad.entries()) {
    const errors = opinions.filter(({ verdicts }) => verdicts[i] !== (bad ? VERDICT.REJECT : VERDICT.APPROVE)).length;
    sum += errors;
    squares += errors ** 2;
  }
  return isBad.length * squares - sum ** 2;
}
