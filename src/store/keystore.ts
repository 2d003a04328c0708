/** The keystore file: one 32-byte master seed under a password, shaped like EIP-2335 (scrypt, AES-256-GCM). */
import { createCipheriv, createDecipheriv, createHash, randomBytes, randomUUID, scrypt } from 'node:crypto';
import type { Stats } from 'node:fs';
import { open } from 'node:fs/promises';
import { fromHex, toHex } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { equalBytes } from '../crypto/bytes.ts';
import { MASTER_SEED_BYTES, publicKeysOf, type StoredKeys } from '../crypto/identity.ts';
import { type Keystore, parseKeystore } from '../crypto/keystore-format.ts';
import { replaceJsonFile } from '../disk/replace-file.ts';

/** OWASP's recommendation for scrypt: N = 2^17, r = 8, p = 1 (128 MiB). */
const SCRYPT_N = 2 ** 17;
const SCRYPT_R = 8;
const SCRYPT_P = 1;
/** 32 bytes for the cipher and 32 for the checksum, so that neither reveals the other. */
const DERIVED_BYTES = 64;
const IV_BYTES = 12;
const TAG_BYTES = 16;
const FILE_BYTES_MAX = 16 * 1024;

export interface WriteKeystoreOptions {
  /** Cost N of scrypt, a power of two ≥ 2^14. */
  readonly scryptN?: number;
  /** Replace an existing file. Without it an existing file is `KEYSTORE_EXISTS`. */
  readonly overwrite?: boolean;
  readonly description?: string;
  /** See {@link StoredKeys}. */
  readonly signerKey?: Uint8Array | undefined;
}

/** EIP-2335 "Password requirements": NFKD, control codes stripped. */
function passwordBytes(password: string): Buffer {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is stripped
  return Buffer.from(password.normalize('NFKD').replace(/[\u0000-\u001f\u007f-\u009f]/g, ''), 'utf8');
}

function deriveKey(password: string, salt: Uint8Array, n: number, r: number, p: number): Promise<Buffer> {
  // scrypt needs 128·N·r bytes; Node's default limit is 32 MiB.
  const options = { N: n, r, p, maxmem: 128 * n * r + 1024 * 1024 };
  return new Promise((resolve, reject) => {
    scrypt(passwordBytes(password), salt, DERIVED_BYTES, options, (error, key) => {
      if (error === null) resolve(key);
      else reject(error);
    });
  });
}

function checksumOf(derived: Buffer, message: Uint8Array): Buffer {
  return createHash('sha256').update(derived.subarray(32)).update(message).digest();
}

async function encrypt(seed: Uint8Array, password: string, options: WriteKeystoreOptions): Promise<Keystore> {
  const { signerKey } = options;
  const salt = randomBytes(32);
  const iv = randomBytes(IV_BYTES);
  const n = options.scryptN ?? SCRYPT_N;
  const derived = await deriveKey(password, salt, n, SCRYPT_R, SCRYPT_P);
  const cipher = createCipheriv('aes-256-gcm', derived.subarray(0, 32), iv, { authTagLength: TAG_BYTES });
  const message = Buffer.concat([cipher.update(seed), cipher.final(), cipher.getAuthTag()]);
  return {
    crypto: {
      kdf: {
        function: 'scrypt',
        params: { dklen: DERIVED_BYTES, n, r: SCRYPT_R, p: SCRYPT_P, salt: salt.toString('hex') },
        message: '',
      },
      checksum: { function: 'sha256', params: {}, message: checksumOf(derived, message).toString('hex') },
      cipher: { function: 'aes-256-gcm', params: { iv: iv.toString('hex') }, message: message.toString('hex') },
    },
    description: options.description ?? 'photon-quasar validator seed',
    pubkey: nodeIdHex({ seed, signerKey }),
    path: '',
    uuid: randomUUID(),
    ...(signerKey === undefined ? { version: 4 } : { signerKey: toHex(signerKey), version: 5 }),
  };
}

async function decrypt(keystore: Keystore, password: string, path: string): Promise<StoredKeys> {
  const { kdf, checksum, cipher } = keystore.crypto;
  const { n, r, p, salt } = kdf.params;
  const derived = await deriveKey(password, Buffer.from(salt, 'hex'), n, r, p);
  const message = Buffer.from(cipher.message, 'hex');
  if (!equalBytes(checksumOf(derived, message), Buffer.from(checksum.message, 'hex'))) {
    throw new PqError('KEYSTORE_PASSWORD', `wrong password for ${path} (or the file is damaged); try again`, { path });
  }
  const iv = Buffer.from(cipher.params.iv, 'hex');
  const decipher = createDecipheriv('aes-256-gcm', derived.subarray(0, 32), iv, { authTagLength: TAG_BYTES });
  decipher.setAuthTag(message.subarray(message.length - TAG_BYTES));
  const seed = new Uint8Array(decipher.update(message.subarray(0, message.length - TAG_BYTES)));
  try {
    decipher.final();
  } catch (cause) {
    throw damaged(path, cause);
  }
  const keys = { seed, signerKey: keystore.signerKey === undefined ? undefined : fromHex(keystore.signerKey) };
  if (seed.length !== MASTER_SEED_BYTES || nodeIdHex(keys) !== keystore.pubkey) throw damaged(path);
  return keys;
}

function nodeIdHex(keys: StoredKeys): string {
  return toHex(publicKeysOf(keys).nodeId);
}

function damaged(path: string, cause?: unknown): PqError {
  return new PqError('KEYSTORE_DAMAGED', `${path} is damaged; restore it from a backup`, { path }, cause);
}

/**
 * Writes the seed to `path` with mode 0600. Writes and syncs a temporary file first, so that `path` is never incomplete. Throws
 * `CRYPTO_SEED_SIZE`, `KEYSTORE_EXISTS`, or `KEYSTORE_WRITE`.
 */
export async function writeKeystore(
  path: string,
  seed: Uint8Array,
  password: string,
  options: WriteKeystoreOptions = {},
): Promise<void> {
  const keystore = await encrypt(seed, password, options);
  try {
    replaceJsonFile(path, keystore, { mode: 0o600, isNew: options.overwrite !== true });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'EEXIST')
      throw new PqError('KEYSTORE_EXISTS', `${path} exists already: name another file`, { path }, cause);
    throw new PqError(
      'KEYSTORE_WRITE',
      `cannot write ${path}; check the folder, its permissions and the free disk space`,
      { path },
      cause,
    );
  }
}

/**
 * The keys in the file. Throws `KEYSTORE_MISSING`, `KEYSTORE_PERMISSIONS` (see {@link isPrivate}), `KEYSTORE_FORMAT`, `KEYSTORE_PASSWORD`, or `KEYSTORE_DAMAGED`.
 */
export async function readKeys(path: string, password: string): Promise<StoredKeys> {
  return decrypt(parseKeystore(await readPrivateFile(path), path), password, path);
}

/** The master seed of a keystore that has all keys itself. Throws as {@link readKeys} does. */
export async function readKeystore(path: string, password: string): Promise<Uint8Array> {
  const { seed, signerKey } = await readKeys(path, password);
  if (signerKey === undefined) return seed;
  throw new PqError('KEYSTORE_FORMAT', `${path} lacks the signing key, which is in pq signer`, { path });
}

/**
 * True if only the file's owner and a group of this process have access. Kubernetes adds such a group to volumes and secrets. Windows has
 * no such modes.
 */
export function isPrivate({ mode, gid }: Pick<Stats, 'mode' | 'gid'>): boolean {
  if (process.platform === 'win32') return true;
  const isOwnGroup = process.getgroups?.().includes(gid) === true;
  return (mode & (isOwnGroup ? 0o007 : 0o077)) === 0;
}

/** Permissions are read from the opened file, so that nobody can swap it in between. */
async function readPrivateFile(path: string): Promise<string> {
  await using file = await open(path, 'r').catch((cause: unknown) => {
    throw new PqError(
      'KEYSTORE_MISSING',
      `cannot open ${path}: check its path and permissions, or make a first home with \`pq init\``,
      { path },
      cause,
    );
  });
  const { mode, gid, size } = await file.stat();
  if (!isPrivate({ mode, gid })) {
    const found = (mode & 0o777).toString(8);
    throw new PqError('KEYSTORE_PERMISSIONS', `${path} has mode ${found}; run \`chmod 600\` on it`, {
      path,
      mode: found,
    });
  }
  if (size > FILE_BYTES_MAX)
    throw new PqError('KEYSTORE_FORMAT', `${path} is too large for a keystore`, { path, size });
  return await file.readFile('utf8');
}
