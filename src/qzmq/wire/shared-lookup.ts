import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';

/** Finds all addresses of a name. */
export type Lookup = (host: string) => Promise<LookupAddress[]>;

/** Runs one lookup of each name at a time. A lookup cannot be cancelled, and slow ones would otherwise fill the threads of the process. */
export function oneAtATime(find: Lookup): Lookup {
  const running = new Map<string, Promise<LookupAddress[]>>();
  return (host) => {
    return running.getOrInsertComputed(host, () => find(host).finally(() => running.delete(host)));
  };
}

export const systemLookup: Lookup = oneAtATime((host) => lookup(host, { all: true }));
