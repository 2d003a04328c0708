import { isPqError } from '../common/errors.ts';

/** The result of `work`, or undefined if it throws a PqError. If `code` is given, errors with other codes are thrown on. */
export function orUndefined<Result>(work: () => Result, code?: string): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (isPqError(error, code)) return undefined;
    throw error;
  }
}
