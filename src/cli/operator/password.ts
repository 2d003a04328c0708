import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { UsageError } from '../../common/errors.ts';
import type { StoredKeys } from '../../crypto/identity.ts';
import { readHomeKeys } from '../../home/home.ts';
import { givenSettings } from '../../validator/given-settings.ts';
import { passwordsIn, unlockWith } from '../../validator/password-file.ts';
import { parseSettings, SETTING_NAMES, type Settings } from '../../validator/settings.ts';

/** Shorter passwords can be guessed fast, in spite of scrypt. */
const MIN_LENGTH = 8;

interface Wanted {
  /** The person chooses the password now, and must type it twice. */
  readonly isNew?: boolean;
  /** Environment variable that may hold it. */
  readonly variable?: string;
  readonly question?: string;
}

/** The keys of a home, whose password comes from `passwordFile`, the settings of the home, PQ_PASSWORD, or a person. */
export async function keysOfHome(home: string, passwordFile?: string): Promise<StoredKeys> {
  return unlock(passwordFile ?? settingsOfHome(home, []).passwordFile, (password) => readHomeKeys(home, password));
}

/** Calls `open` with the password of an existing keystore, which comes from where {@link passwordFrom} takes it. */
export async function unlock<Opened>(
  file: string | undefined,
  open: (password: string) => Promise<Opened>,
  wanted: Wanted = {},
): Promise<Opened> {
  return file === undefined ? open(await passwordFrom(file, wanted)) : unlockWith(file, open);
}

/** The settings in the variables and in `config.yaml` of a home. `needed`: see {@link givenSettings}. */
export function settingsOfHome(home: string, needed = SETTING_NAMES): Settings {
  return parseSettings(givenSettings(home, {}, process.env, { needed }));
}

/**
 * A password: the first line of a file, a variable, or what a person types. Throws `PASSWORD_MISSING`, `PASSWORD_SHORT`,
 * `PASSWORD_DIFFERS`, and the errors of reading the file.
 */
export async function passwordFrom(file: string | undefined, wanted: Wanted = {}): Promise<string> {
  const { isNew = false, variable = 'PQ_PASSWORD', question = 'Password of the keystore' } = wanted;
  const given = file === undefined ? process.env[variable] : passwordsIn(file).decoded;
  const password = given ?? (await ask(`${question}: `, variable));
  if (isNew && password.length < MIN_LENGTH) {
    throw new UsageError('PASSWORD_SHORT', `Choose a password of at least ${MIN_LENGTH} characters.`);
  }
  if (isNew && given === undefined && (await ask('The same once more: ', variable)) !== password) {
    throw new UsageError('PASSWORD_DIFFERS', 'The two passwords differ: begin again.');
  }
  return password;
}

/** Asks on the terminal, without showing what is typed. */
async function ask(question: string, variable: string): Promise<string> {
  if (process.stdin.isTTY !== true) {
    const message = `There is no terminal to type the password at: give a file with it (see --help), or the variable ${variable}.`;
    throw new UsageError('PASSWORD_MISSING', message);
  }
  process.stderr.write(question);
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output: nowhere, terminal: true });
  try {
    return await lines.question('');
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'AbortError') throw error;
    throw new UsageError('PASSWORD_MISSING', 'No password was typed, so nothing was done.');
  } finally {
    lines.close();
    process.stderr.write('\n');
  }
}
