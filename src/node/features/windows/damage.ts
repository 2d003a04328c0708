/** The error for damaged windows. They need no new keys, because the archive and the operator's tables can fill them again. */
import { isPqError, PqError } from '../../../errors.ts';

export const REBUILT =
  'A start fills the windows from the archive, which lacks imported history: run each pq windows import again.';

export function windowsDamaged(folder: string, path = folder, cause?: unknown): PqError {
  const message = `${folder} is damaged. Stop the validator, and delete only that folder. ${REBUILT}`;
  return new PqError('WINDOWS_DAMAGED', message, { path }, cause);
}

/** Throws the error again. Damage of the database becomes `WINDOWS_DAMAGED`. */
export function refuseWindows(folder: string, error: unknown): never {
  throw isPqError(error, 'STORE_CORRUPT') ? windowsDamaged(folder, folder, error) : error;
}
