/**
 * Keeps a wrong PIN from being tried twice: a token locks or erases itself after a few tries. An exit code is not enough, because
 * Kubernetes restarts a container whatever its code is. So each refused PIN leaves a file, which is named by its salted hash.
 */
import { randomBytes, scrypt } from 'node:crypto';
import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isPqError, PqError } from '../../common/errors.ts';
import { storageError, syncDirectory } from '../../store/durable-file.ts';

const REFUSED = /^refused-pin-([0-9a-f]{32})-([0-9a-f]{32})$/;
/** An empty file that a refusal renames. Its name has no hash, because the PIN may be the right one. */
const DRAFT = 'pin-attempt';
const WRONG: readonly unknown[] = ['CKR_PIN_INCORRECT', 'CKR_PIN_INVALID', 'CKR_PIN_LEN_RANGE', 'CKR_PIN_EXPIRED'];
/** The cost of the keystore, because a wrong PIN is often close to the right one. */
const SCRYPT = { N: 2 ** 17, maxmem: 256 * 1024 * 1024 } as const;

function hashOf(pin: string, salt: string): Promise<string> {
  return new Promise((resolve, reject) => {
    scrypt(pin, salt, 16, SCRYPT, (error, hash) => (error === null ? resolve(hash.toString('hex')) : reject(error)));
  });
}

/**
 * Calls `logIn`, unless the token has refused this PIN before. Throws `PKCS11_PIN_WRONG`, `PKCS11_PIN_LOCKED`, `STORE_DISK_FULL`,
 * `STORE_IO_FAILED`, and the errors of `logIn`.
 */
export async function tryPin(home: string, pin: string, logIn: () => Promise<void>): Promise<void> {
  const wrong = (reason: string, file: string, cause?: unknown): PqError =>
    new PqError(
      'PKCS11_PIN_WRONG',
      `The token refused this PIN (${reason}), so it is not tried again. Correct the PIN. If it is right by now, delete ${file}.`,
      { file },
      cause,
    );
  const refused = readdirSync(home).flatMap((name) => {
    const [, salt, hash] = REFUSED.exec(name) ?? [];
    return salt === undefined ? [] : [{ file: join(home, name), salt, hash }];
  });
  for (const { file, salt, hash } of refused) {
    if ((await hashOf(pin, salt)) === hash) throw wrong('at an earlier start', file);
  }
  // The note is prepared before the login. Otherwise a full disk, or too little memory for the hash, would cost a try at each restart.
  const salt = randomBytes(16).toString('hex');
  const [draft, note] = [join(home, DRAFT), join(home, `refused-pin-${salt}-${await hashOf(pin, salt)}`)];
  try {
    writeFileSync(draft, '', { mode: 0o600, flush: true });
  } catch (cause) {
    throw storageError(cause, draft, 'create');
  }
  try {
    await logIn();
  } catch (error) {
    const result = isPqError(error) ? error.data.result : undefined;
    if (result === 'CKR_PIN_LOCKED') {
      throw new PqError(
        'PKCS11_PIN_LOCKED',
        'The PIN of the token is locked: its security officer must unlock it.',
        {},
        error,
      );
    }
    if (!WRONG.includes(result)) throw error;
    try {
      renameSync(draft, note);
      await syncDirectory(home);
    } catch (cause) {
      throw wrong(`${result}; the disk failed to note it`, note, cause);
    }
    throw wrong(String(result), note, error);
  } finally {
    rmSync(draft, { force: true });
  }
  for (const { file } of refused) rmSync(file, { force: true });
}
