/** The home of a signer: `signer.json` with the public key, the records of headers and seals, and a keystore if the key is in one. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { toHex } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { parseJson } from '../common/json.ts';
import { identityFromSeed, MASTER_SEED_BYTES, type Signer } from '../crypto/identity.ts';
import { replaceFile } from '../disk/replace-file.ts';
import { DirectoryLock } from '../store/directory-lock.ts';
import { syncDirectory } from '../store/durable-file.ts';
import { writeKeystore } from '../store/keystore.ts';
import { Guard } from './guard.ts';
import { HeaderRecord } from './header-record.ts';
import { TokenKey, type TokenOptions } from './pkcs11/token-key.ts';
import { openPlugin } from './plugin.ts';
import { SealRecord } from './seal-record.ts';

const VERSION = 1;
/** Has the public key that an unfinished `initSigner` made in a token. */
const NEW_KEY = 'new-key';

/** A key that is not in the signer's home. */
export type OutsideKey = { readonly token: TokenOptions } | { readonly plugin: string };

interface Key extends Pick<Signer, 'publicKey' | 'sign'> {
  close?(): Promise<void> | void;
}

export interface OpenSigner {
  readonly guard: Guard;
  /** True if half of the record cannot be read. */
  readonly isRecordDamaged: boolean;
  close(): Promise<void>;
}

export function signerPaths(home: string): { readonly description: string; readonly keystore: string } {
  return { description: join(home, 'signer.json'), keystore: join(home, 'signer-keystore.json') };
}

/** Throws `HOME_EXISTS` if the folder belongs to a signer or a validator. The two must not be restored together. */
export function requireNewHome(home: string): void {
  const files = [...Object.values(signerPaths(home)), join(home, 'last-signed'), join(home, 'keystore.json')];
  if (!files.some((file) => existsSync(file))) return;
  throw new PqError('HOME_EXISTS', `${home} is a home already: choose another folder.`, { home });
}

/**
 * Makes the home of a signer, and returns the public key. A key that exists already is taken only if `isUnused` says that it has never signed,
 * or if an unfinished call made it for this home. Throws `HOME_EXISTS`, `SIGNER_KEY_EXISTS`, and the codes of the key.
 */
export async function initSigner(
  home: string,
  source: OutsideKey | { readonly password: string },
  isUnused = false,
): Promise<Uint8Array> {
  await mkdir(home, { recursive: true, mode: 0o700 });
  const lock = DirectoryLock.acquire(home);
  const note = join(home, NEW_KEY);
  let key: Key | undefined;
  try {
    requireNewHome(home);
    if ('password' in source) {
      const seed = new Uint8Array(randomBytes(MASTER_SEED_BYTES));
      await writeKeystore(signerPaths(home).keystore, seed, source.password, {
        description: 'photon-quasar signer seed',
      });
      key = identityFromSeed(seed).signing;
    } else if ('plugin' in source) {
      if (!isUnused) throw keyExists();
      key = await openPlugin(source.plugin);
    } else {
      key = await openToken(home, source.token, async (token) => {
        if (isUnused) return;
        if (!(await token.exists())) {
          await token.generate();
          return replaceFile(note, toHex(await token.select()));
        }
        if (!existsSync(note) || (await readFile(note, 'utf8')) !== toHex(await token.select())) throw keyExists();
      });
    }
    await HeaderRecord.create(home);
    await new Guard(key, await HeaderRecord.open(home), await SealRecord.open(home)).check();
    const text = `${JSON.stringify({ version: VERSION, publicKey: toHex(key.publicKey) }, null, 2)}\n`;
    replaceFile(signerPaths(home).description, text, { isNew: true });
    await rm(note, { force: true });
    await syncDirectory(home);
    return key.publicKey;
  } finally {
    try {
      await key?.close?.();
    } finally {
      lock.release();
    }
  }
}

function keyExists(): PqError {
  const message =
    'The key exists already. If it has never signed for a validator, add --unused-key. Otherwise use a new key: this one could sign twice.';
  return new PqError('SIGNER_KEY_EXISTS', message);
}

/**
 * Locks a home, and opens its record and key. `source` is called once the home is known to be whole. Throws `HOME_MISSING`, `HOME_VERSION`,
 * `STORE_LOCKED`, `SIGNER_OTHER_KEY`, and the codes of record and key.
 */
export async function openSigner(
  home: string,
  source: () => Promise<OutsideKey | { readonly seed: Uint8Array }>,
): Promise<OpenSigner> {
  const publicKey = await publicKeyOf(home);
  const lock = DirectoryLock.acquire(home);
  let record: HeaderRecord | undefined;
  let key: Key | undefined;
  let guard: Guard | undefined;
  const close = async (): Promise<void> => {
    await guard?.settled();
    await record?.close();
    try {
      await key?.close?.();
    } finally {
      lock.release();
    }
  };
  try {
    record = await HeaderRecord.open(home);
    const seals = await SealRecord.open(home);
    const given = await source();
    if ('seed' in given) key = identityFromSeed(given.seed).signing;
    else key = await ('plugin' in given ? openPlugin(given.plugin) : openToken(home, given.token));
    if (toHex(key.publicKey) !== publicKey) {
      throw new PqError(
        'SIGNER_OTHER_KEY',
        `${home} was made for another key: give the key options of its pq signer init.`,
        { home },
      );
    }
    guard = new Guard(key, record, seals);
    await guard.check();
    return { guard, isRecordDamaged: record.isDamaged, close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function openToken(
  home: string,
  options: TokenOptions,
  prepare?: (token: TokenKey) => Promise<void>,
): Promise<Key> {
  const token = await TokenKey.open(home, options);
  try {
    await prepare?.(token);
    return {
      publicKey: await token.select(),
      sign: (message, context) => token.sign(message, context),
      close: () => token.close(),
    };
  } catch (error) {
    await token.close();
    throw error;
  }
}

async function publicKeyOf(home: string): Promise<unknown> {
  const path = signerPaths(home).description;
  const { version, publicKey } = await readFile(path, 'utf8')
    .then((text) => ({ ...(parseJson(text) as object) }) as Record<string, unknown>)
    .catch((cause: unknown) => {
      throw new PqError('HOME_MISSING', `Cannot read ${path}: name a home that pq signer init made.`, { path }, cause);
    });
  if (version === VERSION) return publicKey;
  throw new PqError('HOME_VERSION', `${path} is not of version ${VERSION}: run the release that made it.`, { path });
}
