/** The one error type of the project. Any folder may import this file; it imports nothing. */

/**
 * Every error that this package throws. Compare the `code`, which stays the same in later versions: docs/reference/errors.md lists all of them. The
 * `message` says what to do, and `data` has the details for programs.
 */
export class PqError<Code extends string = string> extends Error {
  readonly code: Code;
  readonly data: Readonly<Record<string, unknown>>;

  constructor(code: Code, message: string, data: Readonly<Record<string, unknown>> = {}, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = 'PqError';
    this.code = code;
    this.data = data;
  }
}

/** The command cannot do what it was asked to do, and has done nothing: exit code 2. */
export class UsageError<Code extends string = string> extends PqError<Code> {}

/** True for a {@link PqError}, or one whose code is `code` if given. */
export function isPqError(error: unknown, code?: string): error is PqError {
  return error instanceof PqError && (code === undefined || error.code === code);
}

/** Takes each refusal of a check. If it returns, the check goes on, so that the user sees all refusals at once. @internal */
export type Refuse = (error: PqError) => void;

/** @internal */
export const throwAtOnce: Refuse = (error) => {
  throw error;
};
