/**
 * The file `owners.bin` carries the owners of records into a backup, or into a home with new keys. A start adds it to the store, and
 * deletes it.
 *
 *   file    "pq owners 1\n" ‖ frame ‖ frame ‖ … ‖ a frame without content
 *   frame   length of the content u32 ‖ its CRC-32 u32 ‖ content
 *   content length of the key u8 ‖ key ‖ value, as in the table of owners
 */

import { closeSync, existsSync, fsyncSync, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { homePaths } from '../../../disk/home-layout.ts';
import { isPqError, PqError } from '../../../errors.ts';
import type { OwnerRow } from '../../../store/owners.ts';
import { openStoreToRead } from '../../../store/read-only.ts';
import type { Store } from '../../../store/store.ts';
import type { Log } from '../../log.ts';

const HEADER = Buffer.from('pq owners 1\n');
const FRAME_HEAD_BYTES = 8;
const MAX_CONTENT_BYTES = 64 * 1024 * 1024;
/** Rows between two syncs of the store, which bounds the writes that wait in memory. */
const ROWS_PER_SYNC = 500;
/** A running validator may reuse a segment of its log while it is read. */
const READ_TRIES = 3;

export function ownersFile(home: string): string {
  return homePaths(home).givenOwners;
}

/**
 * Writes the owners that a home knows into the folder `to`, also while its validator runs. Returns false, and writes nothing, if it knows
 * none. Throws `OWNERS_FILE`, and the codes of the store.
 */
export async function copyOwners(home: string, to: string): Promise<boolean> {
  const next = `${ownersFile(to)}.new`;
  const file = openSync(next, 'w', 0o600);
  try {
    let count = 0;
    writeFileSync(file, HEADER);
    for await (const [key, value] of ownersOf(home)) {
      writeFileSync(file, frameOf(Buffer.concat([Buffer.of(key.length), key, value])));
      count += 1;
    }
    writeFileSync(file, frameOf(Buffer.alloc(0)));
    fsyncSync(file);
    if (count > 0) renameSync(next, ownersFile(to));
    return count > 0;
  } finally {
    closeSync(file);
    rmSync(next, { force: true });
  }
}

/**
 * Adds the owners in the file of a home to its store, and those of its previous home. Returns false if the previous home could not be read.
 * An owner that cannot be read stays unknown, and `log` is told. Throws the codes of the store.
 */
export async function takeOwners(store: Store, home: string, previous: string | undefined, log: Log): Promise<boolean> {
  const take = async (source: string, rows: AsyncIterable<OwnerRow> | Iterable<OwnerRow>): Promise<boolean> => {
    let count = 0;
    try {
      for await (const row of rows) {
        store.owners.addRow(row);
        if (++count % ROWS_PER_SYNC === 0) await store.sync();
      }
    } catch (error) {
      const cause = isPqError(error) ? error.code : (error as Error).message;
      const message = `The owners of records in ${source} cannot all be read (${cause}), so clients with a scope may miss older records. Copy owners.bin from a backup into the home, and restart.`;
      log({ level: 'warn', code: 'OWNERS_NOT_MOVED', message, data: { source } });
      return false;
    }
    await store.sync();
    return true;
  };
  const path = ownersFile(home);
  if (existsSync(path) && (await take(path, rowsIn(path)))) {
    try {
      rmSync(path);
    } catch {
      // The home may be read-only. The next start then adds the same owners again.
    }
  }
  return previous === undefined || take(previous, ownersOf(previous));
}

/** The rows in the file of a home, and those in its store. */
async function* ownersOf(home: string): AsyncGenerator<OwnerRow> {
  if (existsSync(ownersFile(home))) yield* rowsIn(ownersFile(home));
  for (let tries = 1; ; tries++) {
    try {
      const { store, close } = await openStoreToRead(homePaths(home).data, { isShared: true });
      try {
        return yield* store.owners.rows();
      } finally {
        await close();
      }
    } catch (error) {
      if (isPqError(error, 'STORE_MISSING')) return;
      if (tries === READ_TRIES) throw error;
    }
  }
}

function frameOf(content: Buffer): Buffer {
  const head = Buffer.alloc(FRAME_HEAD_BYTES);
  head.writeUInt32BE(content.length);
  head.writeUInt32BE(crc32(content), 4);
  return Buffer.concat([head, content]);
}

/** Throws `OWNERS_FILE` when it reaches damage. */
function* rowsIn(path: string): Generator<OwnerRow> {
  const file = openSync(path, 'r');
  const damaged = (): PqError =>
    new PqError('OWNERS_FILE', `${path} is damaged, or a later release wrote it: copy it from a backup again.`, {
      path,
    });
  const read = (length: number): Buffer => {
    const bytes = Buffer.alloc(Math.min(length, MAX_CONTENT_BYTES));
    if (readSync(file, bytes) < length) throw damaged();
    return bytes;
  };
  try {
    if (!read(HEADER.length).equals(HEADER)) throw damaged();
    for (;;) {
      const head = read(FRAME_HEAD_BYTES);
      const content = read(head.readUInt32BE());
      if (crc32(content) !== head.readUInt32BE(4)) throw damaged();
      if (content.length === 0) break;
      yield [content.subarray(1, 1 + content[0]!), content.subarray(1 + content[0]!)];
    }
    // A block of zeros looks like the last frame.
    if (readSync(file, Buffer.alloc(1)) > 0) throw damaged();
  } finally {
    closeSync(file);
  }
}
