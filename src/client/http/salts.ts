/** Makes the random salts of records. It runs in a browser too. */
import { SALT_BYTES } from '../../app/record-format.ts';
import { afterTurn } from './shared-calls.ts';

/** One call for random bytes costs more than a record's id, so it makes this many salts. */
const SALTS_PER_CALL = 64;

let unused = new Uint8Array(0);

/** Unused salts are dropped after this turn of the event loop, because copies of a process from one snapshot would repeat them. */
export function randomSalt(): Uint8Array {
  if (unused.length === 0) {
    unused = crypto.getRandomValues(new Uint8Array(SALTS_PER_CALL * SALT_BYTES));
    afterTurn(() => {
      unused = new Uint8Array(0);
    });
  }
  const salt = unused.slice(0, SALT_BYTES);
  unused = unused.subarray(SALT_BYTES);
  return salt;
}
