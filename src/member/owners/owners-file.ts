/**
 * The file `owners.bin` carries the owners of records into a backup, or into a home with new keys. A start adds it to the store, and
 * deletes it.
 *
 *   file    "pq owners 1\n" ‖ frame ‖ frame ‖ … ‖ a frame without content
 *   frame   length of the content u32 ‖ its CRC-32 u32 ‖ content
 *   content length of the key u8 ‖ key ‖ value, as in the table of owners
 */

import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { PqError } from '../../common/errors.ts';
import { HOME_LAYOUT, homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import type { OwnerRow } from '../../store/owners.ts';
import type { StoreOnDisk } from '../../store/read-only.ts';
import type { Carrier, TakeOverContext } from '../stored/part.ts';
import { readStoreOf } from '../stored/stored-values.ts';

const HEADER = Buffer.from('pq owners 1\n');
const FRAME_HEAD_BYTES = 8;
const MAX_CONTENT_BYTES = 64 * 1024 * 1024;
/** Rows between two syncs of the store, which bounds the writes that wait in memory. */
const ROWS_PER_SYNC = 500;

export const OWNERS_CARRIER: Carrier = {
  given: HOME_LAYOUT.givenOwners,
  readsStore: true,

  copy: (from, to) =>
    readStoreOf(from, (disk) => {
      if (rowsOf(from, disk).some(() => true))
        replaceFile(homePaths(to).givenOwners, framesOf(rowsOf(from, disk)), { mode: 0o600 });
    }),

  takeOver({ from, home, store }: TakeOverContext): Promise<void> {
    const take = async (disk?: StoreOnDisk): Promise<void> => {
      let count = 0;
      for (const row of rowsOf(from, disk)) {
        store.owners.addRow(row);
        if (++count % ROWS_PER_SYNC === 0) await store.sync();
      }
    };
    return from === home ? take() : readStoreOf(from, take);
  },

  lose: ({ store, nowMs }, copiedMs) => store.owners.lose({ fromMs: copiedMs, untilMs: nowMs }),
};

/** The rows in the file of a home, and those in its store. */
function* rowsOf(home: string, disk: StoreOnDisk | undefined): Generator<OwnerRow> {
  const { givenOwners } = homePaths(home);
  if (existsSync(givenOwners)) yield* rowsIn(givenOwners);
  yield* disk?.store.owners.rows() ?? [];
}

function* framesOf(rows: Iterable<OwnerRow>): Generator<Buffer> {
  yield HEADER;
  for (const [key, value] of rows) yield frameOf(Buffer.concat([Buffer.of(key.length), key, value]));
  yield frameOf(Buffer.alloc(0));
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
