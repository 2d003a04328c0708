/** A disk for the pages of a table's windows. It makes its file only when the memory is full. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open, type RootDatabase } from 'lmdb';
import type { PageDisk } from './table-pages.ts';

export class TemporaryPages implements PageDisk {
  #root: RootDatabase<Uint8Array, Uint8Array> | undefined;

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#root?.getBinaryFast(key);
  }

  writeThrough(writes: Parameters<PageDisk['writeThrough']>[0]): void {
    const root = this.#root ?? openUnlinked();
    this.#root = root;
    root.transactionSync(() => {
      for (const { key, value } of writes) root.putSync(key, value);
    });
  }

  async close(): Promise<void> {
    await this.#root?.close();
  }
}

/** The files have no name after this, so nothing is left if the process is killed. */
function openUnlinked(): RootDatabase<Uint8Array, Uint8Array> {
  const path = mkdtempSync(join(tmpdir(), 'pq-windows-'));
  const root = open<Uint8Array, Uint8Array>({
    ...{ path, noSubdir: false, keyEncoding: 'binary', encoding: 'binary' },
    ...{ noSync: true, overlappingSync: false, mapSize: 16 * 1024 ** 3 },
  });
  if (process.platform === 'win32') process.once('exit', () => rmSync(path, { recursive: true, force: true }));
  else rmSync(path, { recursive: true });
  return root;
}
