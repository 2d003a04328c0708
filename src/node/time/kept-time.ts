/** Keeps the state of a node's clock in its store. */
import { utf8 } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import { decodeCommit } from '../../protocol/blocks/commit.ts';
import type { Store } from '../../store/store.ts';
import type { Clock } from '../clock.ts';
import { type KeptTime, Timekeeper } from './timekeeper.ts';

export const CLOCK_NAME = 'clock';
const FORMAT = 1;

export type TimeStore = Pick<Store, 'getMeta' | 'setMeta' | 'sync' | 'commit' | 'lastCommitIndex'>;

/** The time of the newest stored commit; 0 if there is none. */
export function lastCommitMs(store: Pick<Store, 'commit' | 'lastCommitIndex'>): number {
  return storedCommitMs(store, store.lastCommitIndex);
}

/** The time of a commit; 0 if the store lacks it. */
export function storedCommitMs(store: Pick<Store, 'commit'>, index: number): number {
  const stored = store.commit(index);
  return stored === undefined ? 0 : decodeCommit(stored.commit).timestampMs;
}

export function openTimekeeper(machine: Clock, store: TimeStore, genesisMs: number): Timekeeper {
  const bytes = store.getMeta(CLOCK_NAME);
  const kept = bytes && (parseJson(new TextDecoder().decode(bytes)) as KeptTime & { readonly format: number });
  return new Timekeeper(machine, lastCommitMs(store), kept?.format === FORMAT ? kept : {}, genesisMs);
}

/** A time of more than this is beyond the year 5000. Milliseconds. */
const MAX_TIME_MS = 1e14;

/** Of the states of two homes, the higher one is newer. A confirmation may set the time back, so confirmations count first. */
export function rankOfKept({ confirmations = 0, ranMs = 0 }: KeptTime): number {
  return confirmations * MAX_TIME_MS + ranMs;
}

/** Resolves when the state is on disk. Rejects with the errors of the store. */
export async function keepTime(time: Timekeeper, store: TimeStore): Promise<void> {
  store.setMeta(CLOCK_NAME, utf8(JSON.stringify({ format: FORMAT, ...time.kept })));
  await store.sync();
}
