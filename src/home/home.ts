/**
 * This folder makes, checks, backs up and hands over the home of a validator. It may import `src/member` and the folders above that.
 * This file makes a home, and reads its keys and its genesis document.
 */

import { existsSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { toHex } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { parseJson } from '../common/json.ts';
import { type NamesOf, requireKnown } from '../common/spelling.ts';
import { decodeText } from '../common/text.ts';
import { identityFromSeed, type StoredKeys } from '../crypto/identity.ts';
import { homePaths } from '../disk/home-layout.ts';
import { replaceFile, replaceJsonFile } from '../disk/replace-file.ts';
import { loadKernels } from '../kernels/load.ts';
import { ignoreDebugSignal } from '../node/debug-signal.ts';
import { chainIdOf, type Genesis, parseGenesis } from '../protocol/committee/genesis.ts';
import { PROTOCOL_VERSION } from '../protocol/version.ts';
import { readKeys, writeKeystore } from '../store/keystore.ts';
import { createSignedRecord } from '../store/signed-record.ts';

/** A genesis document of 128 validators has about 0.5 MB, and an application's first state some more. */
const MAX_GENESIS_BYTES = 64 * 1024 * 1024;

/** The path of the genesis document in a home of protocol version 1 (release 0.1.0-a). Undefined for any other folder. */
export function version1Genesis(home: string): string | undefined {
  const path = join(home, 'config', 'genesis.json');
  return existsSync(path) && !existsSync(homePaths(home).genesis) ? path : undefined;
}

/** Throws `HOME_VERSION` for a home of protocol version 1. Call it before anything is written to a home. */
export function refuseVersion1(home: string): void {
  if (version1Genesis(home) === undefined) return;
  const message = `${home} is a home of protocol version 1, whose network cannot continue. Read its history with pq store export --home ${home}, and give a new network another home.`;
  throw new PqError('HOME_VERSION', message, { home, version: 1, expected: PROTOCOL_VERSION });
}

/** Options of {@link initHome}. */
export interface InitHomeOptions {
  readonly genesis: Genesis;
  /** The master seed, 32 bytes, of a validator in `genesis`, if not {@link joining}. */
  readonly seed: Uint8Array;
  /** Allows a key that no validator in `genesis` has. An upgrade must add it to the committee later. */
  readonly joining?: boolean;
  /** Password of the keystore. Absent: no keystore is written, and each start needs the seed. The devnet does so, because it derives its seeds. */
  readonly password?: string;
}

/**
 * Makes a home: directories (mode 0700), genesis document, keystore, and the first last-signed record. Only this function and
 * {@link enterNetwork} make a first record, so a node that starts without one has lost it. Throws `HOME_EXISTS` when there is a genesis document already, `NODE_NOT_A_VALIDATOR`, and
 * the codes of keystore and record.
 *
 * @example
 * const seed = crypto.getRandomValues(new Uint8Array(32));
 * const genesis = createGenesis({ chainName: 'orders', validators: [validatorEntry(seed, { name: 'alice' })] });
 * await initHome('./alice', { genesis, seed, password: 'correct horse battery staple' });
 */
export async function initHome(home: string, options: InitHomeOptions): Promise<void> {
  const known: NamesOf<InitHomeOptions> = { genesis: true, seed: true, password: true, joining: true };
  requireKnown('initHome', options, known);
  const { genesis, seed, password, joining = false } = options;
  refuseVersion1(home);
  const publicKey = toHex(identityFromSeed(seed).signing.publicKey);
  if (!joining && !genesis.validators.some((validator) => validator.publicKey === publicKey)) {
    throw new PqError('NODE_NOT_A_VALIDATOR', 'The seed belongs to no validator of the genesis document.');
  }
  const paths = homePaths(home);
  await mkdir(home, { recursive: true, mode: 0o700 });
  await mkdir(paths.data, { recursive: true, mode: 0o700 });
  if (password !== undefined) await writeKeystore(paths.keystore, seed, password);
  writeGenesis(paths.genesis, genesis);
  await createSignedRecord(paths.record, chainIdOf(loadKernels(), genesis));
}

/** Makes the home of new keys, without a network yet: directories, keystore, and the mark that the keys have never signed. */
export async function initKeys(
  home: string,
  seed: Uint8Array,
  password: string,
  signerKey?: Uint8Array,
): Promise<void> {
  refuseVersion1(home);
  const paths = homePaths(home);
  await mkdir(home, { recursive: true, mode: 0o700 });
  await writeKeystore(paths.keystore, seed, password, { signerKey });
  await mkdir(paths.data, { mode: 0o700 });
  replaceFile(paths.neverSigned, 'The keys of this home have never signed. The first start deletes this file.\n');
}

/**
 * Stores the genesis document in a home that has none. Makes the first last-signed record if the home has the mark of {@link initKeys}, and
 * deletes the mark. Does nothing at later starts.
 */
export async function enterNetwork(home: string, genesis: Genesis): Promise<void> {
  refuseVersion1(home);
  const paths = homePaths(home);
  await mkdir(paths.data, { recursive: true, mode: 0o700 });
  if (!existsSync(paths.genesis)) writeGenesis(paths.genesis, genesis);
  if (!existsSync(paths.neverSigned)) return;
  // The record may exist: an earlier start may have ended between these two steps.
  if (!existsSync(paths.record)) await createSignedRecord(paths.record, chainIdOf(loadKernels(), genesis));
  await rm(paths.neverSigned);
}

/** The genesis document of a home. Throws `HOME_MISSING`, `GENESIS_JSON`, and the codes of `parseGenesis`. */
export async function readGenesis(home: string): Promise<Genesis> {
  refuseVersion1(home);
  const path = homePaths(home).genesis;
  const bytes = await readFile(path).catch((cause: unknown) => {
    throw new PqError(
      'HOME_MISSING',
      `Cannot read ${path}: name the home of a validator that has run, or copy the genesis document there.`,
      { path },
      cause,
    );
  });
  return parseGenesis(genesisJson(bytes, path));
}

/** The keys in the keystore of a home. Throws the codes of the keystore. */
export function readHomeKeys(home: string, password: string): Promise<StoredKeys> {
  ignoreDebugSignal();
  return readKeys(homePaths(home).keystore, password);
}

function genesisJson(bytes: Uint8Array, path: string): unknown {
  if (bytes.length > MAX_GENESIS_BYTES) {
    throw new PqError('GENESIS_JSON', `${path} is larger than ${MAX_GENESIS_BYTES} bytes.`, { path });
  }
  const text = decodeText(bytes, path);
  try {
    return parseJson(text);
  } catch (cause) {
    throw new PqError('GENESIS_JSON', `${path} is not JSON: copy the genesis document again.`, { path }, cause);
  }
}

function writeGenesis(path: string, genesis: Genesis): void {
  try {
    replaceJsonFile(path, genesis, { mode: 0o600, isNew: true });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EEXIST') throw cause;
    const message = `${path} exists: this home is made already; use another directory.`;
    throw new PqError('HOME_EXISTS', message, { path }, cause);
  }
}
