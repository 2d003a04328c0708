import * as fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PqError } from '../common/errors.ts';
import type { Inventory } from '../disk/inventory.ts';
import { storageError, syncDirectory } from './durable-file.ts';

/** Files that stay open. The one that was used longest ago is closed first. */
const MAX_OPEN_FILES = 64;

const fdatasync = promisify(fs.fdatasync);

/** The files of the decision archive. A missing file reads as an empty one. All methods throw `STORE_IO_FAILED` and `STORE_DISK_FULL`. */
export interface ArchiveDisk {
  names(): string[];
  size(name: string): number;
  /** Fills `into` from `position` on. Returns false if the file ends before that. */
  read(name: string, position: number, into: Uint8Array): boolean;
  /** Creates the file if it is missing. */
  write(name: string, position: number, bytes: Uint8Array): void;
  truncate(name: string, size: number): void;
  rename(from: string, to: string): void;
  remove(name: string): void;
  /** Closes a file. If somebody has deleted or replaced it, only the reads after this call show that. */
  release(name: string): void;
  /** Resolves when all earlier changes survive a crash. Call it again only after that. */
  sync(): Promise<void>;
  close(): void;
}

/** The error for a file of the archive whose bytes are not those that were written. `lost`: the part that the reader needs. */
export function archiveDamaged(file: string, lost = 'a part', data: PqError['data'] = {}): PqError {
  const message = `The file ${file} of the decision archive lacks ${lost}: check the disk. Until this node has restored it, only a lookup may go to another node.`;
  return new PqError('ARCHIVE_DAMAGED', message, { ...data, file });
}

/** The archive's files in one directory. Reads and writes block, but only {@link sync} waits for the disk to write. */
export class ArchiveDirectory implements ArchiveDisk {
  readonly #directory: string;
  readonly #inventory: Inventory | undefined;
  readonly #open = new Map<string, { readonly fd: number; usedAt: number }>();
  readonly #unsynced = new Set<string>();
  #uses = 0;

  /** Creates the directory if it is missing. `inventory` is told of the files that are created and removed. */
  constructor(directory: string, inventory?: Inventory) {
    this.#directory = directory;
    this.#inventory = inventory;
    this.#do('', 'create', () => fs.mkdirSync(directory, { recursive: true, mode: 0o700 }));
  }

  names(): string[] {
    return this.#do('', 'read', () => fs.readdirSync(this.#directory));
  }

  size(name: string): number {
    return this.#do(name, 'read', () => {
      const fd = this.#fd(name, false);
      return fd === undefined ? 0 : fs.fstatSync(fd).size;
    });
  }

  read(name: string, position: number, into: Uint8Array): boolean {
    return this.#do(name, 'read', () => {
      const fd = this.#fd(name, false);
      return fd !== undefined && fs.readSync(fd, into, 0, into.length, position) === into.length;
    });
  }

  write(name: string, position: number, bytes: Uint8Array): void {
    this.#do(name, 'write', () => {
      const fd = this.#fd(name, true)!;
      this.#unsynced.add(name);
      for (let done = 0; done < bytes.length;) {
        done += fs.writeSync(fd, bytes, done, bytes.length - done, position + done);
      }
    });
  }

  truncate(name: string, size: number): void {
    this.#do(name, 'shorten', () => fs.ftruncateSync(this.#fd(name, true)!, size));
    this.#unsynced.add(name);
  }

  rename(from: string, to: string): void {
    this.release(from);
    this.release(to);
    this.#do(from, 'name', () => fs.renameSync(this.#path(from), this.#path(to)));
    if (this.#unsynced.delete(from)) this.#unsynced.add(to);
  }

  remove(name: string): void {
    this.release(name);
    this.#unsynced.delete(name);
    this.#do(name, 'delete', () => {
      this.#inventory?.remove(this.#path(name));
      fs.rmSync(this.#path(name), { force: true });
    });
  }

  release(name: string): void {
    const file = this.#open.get(name);
    if (file === undefined) return;
    this.#open.delete(name);
    fs.closeSync(file.fd);
  }

  async sync(): Promise<void> {
    // One file after the other, so that the syncs of the log find a free thread.
    for (const name of [...this.#unsynced]) {
      if (!this.#unsynced.delete(name)) continue;
      // Somebody has deleted the file. Readers find that, and the archive restores it.
      if (!fs.existsSync(this.#path(name))) {
        this.release(name);
        continue;
      }
      const fd = this.#do(name, 'open', () => fs.openSync(this.#path(name), 'r+'));
      try {
        await fdatasync(fd);
      } catch (cause) {
        throw storageError(cause, this.#path(name), 'sync');
      } finally {
        fs.closeSync(fd);
      }
    }
    await syncDirectory(this.#directory);
  }

  close(): void {
    for (const name of [...this.#open.keys()]) this.release(name);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Undefined if the file is missing and `creates` is false. */
  #fd(name: string, creates: boolean): number | undefined {
    let file = this.#open.get(name);
    if (file === undefined) {
      const path = this.#path(name);
      if (!creates && !fs.existsSync(path)) return undefined;
      if (this.#open.size >= MAX_OPEN_FILES) {
        this.release([...this.#open].reduce((a, b) => (a[1].usedAt < b[1].usedAt ? a : b))[0]);
      }
      if (creates) this.#inventory?.beforeWrite(path);
      file = { fd: fs.openSync(path, fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600), usedAt: 0 };
      if (creates) this.#inventory?.add(path);
      this.#open.set(name, file);
    }
    file.usedAt = this.#uses++;
    return file.fd;
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  #do<Result>(name: string, what: string, work: () => Result): Result {
    try {
      return work();
    } catch (cause) {
      throw storageError(cause, this.#path(name), what);
    }
  }
}
