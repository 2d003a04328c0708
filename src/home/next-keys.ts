/**
 * Keys change in place. They wait in `next-keys/`, the running validator marks them as agreed, and the next start takes them.
 * `pq start` takes them while it runs. The last-signed record stays: it belongs to an earlier epoch, so the new keys begin with an empty one.
 */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { fromHex, toHex } from '../common/bytes.ts';
import { parseUserJson } from '../common/json.ts';
import { decodeText } from '../common/text.ts';
import { identityFromSeed, nodeIdOf, type StoredKeys } from '../crypto/identity.ts';
import { parseKeystore } from '../crypto/keystore-format.ts';
import { removeDraftsOf, removeFolder } from '../disk/folders.ts';
import { homePaths } from '../disk/home-layout.ts';
import { replaceFile, replaceJsonFile } from '../disk/replace-file.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { DirectoryLock } from '../store/directory-lock.ts';
import { contentOf, jsonFileOf } from '../store/json-file.ts';
import { memberIn } from './hand-over/previous-home.ts';
import { readHomeKeys } from './home.ts';
import { entryOf, type ValidatorDetails } from './new-genesis.ts';

/** The name of the public key that waits in a home: see `keyName`. Undefined if none waits. */
export function nextKeyOf(home: string): string | undefined {
  return memberIn(homePaths(home).nextKeys)?.key;
}

/** The waiting keys of a home. Undefined if there are none, or if their keystore is lost, unreadable or another one. */
export function wholeNextKeys(home: string): { readonly name: string; readonly publicKey: Uint8Array } | undefined {
  const { entry, keystore } = homePaths(homePaths(home).nextKeys);
  try {
    const keys = parseUserJson(decodeText(readFileSync(entry), entry)) as Genesis['validators'][number];
    const publicKey = fromHex(keys.publicKey);
    const nodeId = toHex(nodeIdOf(publicKey, fromHex(keys.ed25519Key), fromHex(keys.gateKey)));
    const isWhole = parseKeystore(readFileSync(keystore, 'utf8'), keystore).pubkey === nodeId;
    return isWhole ? { name: keys.name, publicKey } : undefined;
  } catch {
    // Every cause has the same effect: a start could not take these keys. The check of the home names the cause.
    return undefined;
  }
}

/** Call it only when the end of the old keys' epoch is durable, and other members have it. Until then, the network may need these keys. */
export function markAgreed(home: string): void {
  replaceFile(homePaths(home).nextKeysAgreed, jsonFileOf({ key: nextKeyOf(home) }));
}

/** True if the next start takes new keys. A damaged mark counts as none, and the running validator writes it again. */
export function hasAgreedKeys(home: string): boolean {
  const path = homePaths(home).nextKeysAgreed;
  const mark = existsSync(path) ? contentOf<{ key: string }>(readFileSync(path)) : undefined;
  return mark !== undefined && mark.key === nextKeyOf(home);
}

/**
 * The keys with which a validator starts. Agreed keys replace the old ones first, if the password opens them. Throws `STORE_LOCKED`, the
 * codes of the keystore, and the errors of the disk.
 */
export async function keysForStart(home: string, password: string): Promise<StoredKeys & { password: string }> {
  const next = hasAgreedKeys(home) ? await openNextKeys(home, password) : undefined;
  const keys = next === undefined ? await readHomeKeys(home, password) : { seed: next.seed };
  if (next !== undefined) putInPlace(home, next);
  removeDraftsOf(homePaths(home).nextKeys);
  return { ...keys, password };
}

/** Opened keys, and the contents of their two files. */
export interface NextKeys {
  readonly seed: Uint8Array;
  readonly keystore: Uint8Array;
  readonly entry: Genesis['validators'][number];
}

export async function openNextKeys(home: string, password: string): Promise<NextKeys> {
  const { entry, nextKeys } = homePaths(home);
  const { seed } = await readHomeKeys(nextKeys, password);
  // The operator may have changed the address since the keys were made.
  const details = parseUserJson(decodeText(readFileSync(entry), entry)) as ValidatorDetails;
  const keystore = readFileSync(homePaths(nextKeys).keystore);
  return { seed, keystore, entry: entryOf(identityFromSeed(seed), details) };
}

export function writeKeys(folder: string, keys: NextKeys): void {
  const { keystore, entry } = homePaths(folder);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  replaceFile(keystore, keys.keystore, { mode: 0o600 });
  replaceJsonFile(entry, keys.entry);
  removeDraftsOf(keystore);
  removeDraftsOf(entry);
}

/** `next-keys/` stays whole until the last step, so a start after a kill repeats all steps. */
export function putInPlace(home: string, keys: NextKeys): void {
  const { data, nextKeys } = homePaths(home);
  mkdirSync(data, { recursive: true, mode: 0o700 });
  const lock = DirectoryLock.acquire(data);
  try {
    writeKeys(home, keys);
    removeFolder(nextKeys);
  } finally {
    lock.release();
  }
}
