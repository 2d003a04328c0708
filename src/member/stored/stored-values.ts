/** Carries named values of the store. In a backup or a new home, they are the file `NAME.values`, with each value in base64. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isPqError, PqError } from '../../common/errors.ts';
import { parseJson } from '../../common/json.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { metaKey } from '../../store/keys.ts';
import { checkLmdb } from '../../store/lmdb-check.ts';
import { openStoreToRead, type StoreOnDisk } from '../../store/read-only.ts';
import type { Store } from '../../store/store.ts';
import { type Entry, readEntries, writeEntries } from './entries-file.ts';
import type { Carrier, TakeOverContext } from './part.ts';

const HEADER = '{"values":1}';
/** A running validator may reuse a segment of its log while it is read. */
const READ_TRIES = 3;
/** Bounds the writes that wait in memory. */
const WRITES_PER_SYNC = 2000;

export type NamedValues = Pick<Store, 'getMeta' | 'setMeta'>;

/** Named values in memory, in the order of their writes. */
export class Values extends Map<string, Uint8Array> implements NamedValues {
  getMeta(name: string): Uint8Array | undefined {
    return this.get(name);
  }

  setMeta(name: string, value: Uint8Array): void {
    this.set(name, value);
  }
}

/**
 * Adds another home's values to those of this one. Doing it twice must change nothing. A kill may keep only the first writes, so write a
 * count after the values that it counts.
 */
export type Merge = (theirs: Values, own: NamedValues, context: Pick<TakeOverContext, 'finalKey' | 'nowMs'>) => void;

const addMissing: Merge = (theirs, own) => {
  for (const [name, value] of theirs) if (own.getMeta(name) === undefined) own.setMeta(name, value);
};

/** For values in JSON. If both homes have a name, the value of higher rank stays. */
export function highest<Value>(rankOf: (value: Value) => number): Merge {
  const rankIn = (bytes: Uint8Array): number => rankOf(parseJson(Buffer.from(bytes).toString()) as Value);
  return (theirs, own) => {
    for (const [name, value] of theirs) {
      const kept = own.getMeta(name);
      if (kept === undefined || rankIn(value) > rankIn(kept)) own.setMeta(name, value);
    }
  };
}

/** Carries these names, and those that go on with a slash. Without `merge`, a name that both homes have keeps the value of the new one. */
export function storedValues(file: string, names: readonly string[], merge: Merge = addMissing): Carrier {
  const given = `${file}.values`;
  const valuesOf = async (home: string): Promise<Values> => {
    const copied = await valuesInFile(join(home, given));
    const stored = await readStoreOf(home, (disk) => new Values(names.flatMap((name) => [...valuesIn(disk, name)])));
    if (stored.size === 0) return copied;
    if (copied.size > 0) merge(copied, stored, { nowMs: 0 });
    return stored;
  };
  return {
    given,
    readsStore: true,
    async copy(from: string, to: string): Promise<void> {
      const values = await valuesOf(from);
      const entries = values.entries().map(([name, value]): Entry => [name, Buffer.from(value).toString('base64')]);
      if (values.size > 0) writeEntries(join(to, given), HEADER, entries);
    },
    async takeOver(context: TakeOverContext): Promise<void> {
      const { from, home, store } = context;
      const [writes, written] = [[] as [string, Uint8Array][], new Values()];
      const own: NamedValues = {
        getMeta: (name) => written.get(name) ?? store.getMeta(name),
        setMeta: (name, value) => {
          written.set(name, value);
          writes.push([name, value]);
        },
      };
      merge(await (from === home ? valuesInFile(join(home, given)) : valuesOf(from)), own, context);
      for (const [i, [name, value]] of writes.entries()) {
        store.setMeta(name, value);
        if ((i + 1) % WRITES_PER_SYNC === 0) await store.sync();
      }
    },
  };
}

/** Only the checksum of a whole store shows a changed value. The result checks it once, for all carriers that read it. It throws `STORE_CORRUPT`. */
export function storeCheckOf(home: string): (carrier: Carrier) => Promise<void> {
  let checking: Promise<void> | undefined;
  return async ({ readsStore }) => {
    if (!readsStore) return;
    checking ??= checkLmdb(homePaths(home).index);
    await checking;
  };
}

/** Reads the store of a home, also while its validator runs. `read` gets undefined if there is none, and may be called again after a failure. */
export async function readStoreOf<Result>(
  home: string,
  read: (disk: StoreOnDisk | undefined) => Result | Promise<Result>,
): Promise<Result> {
  for (let tries = 1; ; tries++) {
    try {
      await using disk = await openStoreToRead(homePaths(home).data, { isShared: true });
      return await read(disk);
    } catch (error) {
      if (isPqError(error, 'STORE_MISSING')) return read(undefined);
      if (tries === READ_TRIES) throw error;
    }
  }
}

/** The value with this name, and those whose names go on with a slash. */
export function* valuesIn(disk: StoreOnDisk | undefined, name: string): Generator<[string, Buffer]> {
  const bare = disk?.store.getMeta(name);
  if (bare !== undefined) yield [name, Buffer.from(bare)];
  // "0" follows "/".
  for (const [key, value] of disk?.bytes.range(metaKey(`${name}/`), metaKey(`${name}0`)) ?? [])
    yield [key.toString('utf8', metaKey('').length), Buffer.from(value)];
}

/** Throws `BACKUP_DAMAGED`. */
async function valuesInFile(path: string): Promise<Values> {
  const values = new Values();
  if (!existsSync(path)) return values;
  const message = `${path} is damaged, or a later release wrote it: copy it from a backup again.`;
  for await (const [name, value] of readEntries(path, HEADER, () => new PqError('BACKUP_DAMAGED', message, { path })))
    values.set(name, Buffer.from(value as string, 'base64'));
  return values;
}
