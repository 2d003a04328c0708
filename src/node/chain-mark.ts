/** Each store names its chain, and the protocol version of its blocks and commits. */
import { equalBytes, toHex } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { PROTOCOL_VERSION, requireVersion } from '../protocol/version.ts';
import type { Store } from '../store/store.ts';

const CHAIN = 'chainId';
/** Stores of protocol version 1 lack this entry. */
const VERSION = 'protocolVersion';
/** Stands for the present version during a recovery. Earlier releases know no recovery, and refuse this as an unknown version. */
const IN_RECOVERY = 255;

/**
 * Refuses the store of another chain, whose blocks and commits would be taken for those of this chain. Accepts an empty store, which names
 * no chain yet. Throws `HOME_VERSION`, `NODE_OTHER_CHAIN`.
 */
export function requireMark(store: Pick<Store, 'getMeta'>, chainId: Uint8Array): void {
  if (store.getMeta(CHAIN) === undefined) return;
  const remedy = 'open it with a release of its version, or give the new chain another home directory';
  const version = store.getMeta(VERSION)?.[0] ?? 1;
  if (version !== IN_RECOVERY) requireVersion(version, 'HOME_VERSION', 'The data in this home', remedy);
  requireChain(store, chainId);
}

/** As {@link requireMark}, for a store of any protocol version. */
export function requireChain(store: Pick<Store, 'getMeta'>, chainId: Uint8Array): void {
  const found = store.getMeta(CHAIN);
  if (found !== undefined && !equalBytes(found, chainId)) throw otherChain(found, chainId);
}

/** Writes the mark to an empty store. Any other store has one already. */
export async function markStore(
  store: Pick<Store, 'getMeta' | 'setMeta' | 'sync'>,
  chainId: Uint8Array,
): Promise<void> {
  if (store.getMeta(CHAIN) !== undefined) return;
  store.setMeta(VERSION, Uint8Array.of(PROTOCOL_VERSION));
  store.setMeta(CHAIN, chainId);
  await store.sync();
}

/** Keeps earlier releases from opening a store that has passed {@link requireMark}, or lets them open it again. */
export async function markRecovery(store: Pick<Store, 'getMeta' | 'setMeta' | 'sync'>, isOn: boolean): Promise<void> {
  if ((store.getMeta(VERSION)?.[0] === IN_RECOVERY) === isOn) return;
  store.setMeta(VERSION, Uint8Array.of(isOn ? IN_RECOVERY : PROTOCOL_VERSION));
  await store.sync();
}

export function otherChain(found: Uint8Array, expected: Uint8Array): PqError {
  const message = 'This home belongs to another chain: use its genesis document, or another home directory.';
  return new PqError('NODE_OTHER_CHAIN', message, { found: toHex(found), expected: toHex(expected) });
}
