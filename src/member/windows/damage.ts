/**
 * The error for damaged windows. They need no new keys, because the archive and the imported rows can fill them again.
 *
 * The validator rebuilds damaged windows once in each run.
 */
import { isPqError, PqError } from '../../common/errors.ts';

export const REBUILT =
  'A start fills the windows from the archive and the kept imports. If rows are not kept, pq status asks for pq windows import.';

export function windowsDamaged(folder: string, path = folder, cause?: unknown): PqError {
  const message = `${folder} is damaged. Restart the validator. If the damage stays, stop it, and delete only that folder. ${REBUILT}`;
  return new PqError('WINDOWS_DAMAGED', message, { path }, cause);
}

/** Throws the error again. Damage of the database becomes `WINDOWS_DAMAGED`. */
export function refuseWindows(folder: string, error: unknown): never {
  throw isPqError(error, 'STORE_CORRUPT') ? windowsDamaged(folder, folder, error) : error;
}
