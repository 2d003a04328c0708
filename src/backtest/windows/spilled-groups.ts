/** Holds the buckets of groups on the disk, under their fingerprints, when the memory is full. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open } from 'lmdb';
import { PqError } from '../../common/errors.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { errorText } from '../../records/budget.ts';
import { type LmdbRoot, OWN_READ_BUFFER } from '../../store/lmdb-open.ts';

/** LMDB keeps the changes of one transaction in memory. */
const GROUPS_PER_WRITE = 10_000;
const PART_BYTES = 6;
/** More than LMDB's first files take. It crashes if it cannot write them, so the room is tried first. */
const FIRST_BYTES = 256 * 1024;

/** Its fingerprint begins at `at`. Its buckets are valid until the next group is taken. */
export interface SpilledGroup {
  readonly values: Float64Array;
  readonly at: number;
  readonly buckets: Float64Array;
}

export class SpilledGroups {
  #root: LmdbRoot | undefined;
  readonly #key = Buffer.alloc(2 * PART_BYTES);

  get isEmpty(): boolean {
    return this.#root === undefined;
  }

  /** The buckets that were last written for the fingerprint that begins at `at`. */
  read(values: Float64Array, at: number): Float64Array | undefined {
    const bytes = this.#root?.getBinaryFast(this.#keyOf(values, at));
    return bytes && new Float64Array(new Uint8Array(bytes.subarray(0, bytes.length)).buffer);
  }

  /** Throws `WINDOWS_DISK`. */
  write(groups: Iterator<SpilledGroup>): void {
    try {
      const root = this.#root ?? openUnlinked();
      this.#root = root;
      for (let isDone = false; !isDone;) isDone = root.transactionSync(() => this.#writeSome(root, groups));
    } catch (cause) {
      const message = `The windows do not fit the memory, and ${tmpdir()} is full or unusable (${errorText(cause)}). The output is incomplete: free space there, or name another folder in TMPDIR.`;
      throw new PqError('WINDOWS_DISK', message, { path: tmpdir() }, cause);
    }
  }

  async close(): Promise<void> {
    await this.#root?.close();
  }

  /** Returns true after the last group. */
  #writeSome(root: LmdbRoot, groups: Iterator<SpilledGroup>): boolean {
    for (let i = 0; i < GROUPS_PER_WRITE; i++) {
      const next = groups.next();
      if (next.done) return true;
      const { values, at, buckets } = next.value;
      root.putSync(this.#keyOf(values, at), Buffer.from(buckets.buffer, buckets.byteOffset, buckets.byteLength));
    }
    return false;
  }

  #keyOf(values: Float64Array, at: number): Buffer {
    this.#key.writeUIntBE(values[at]!, 0, PART_BYTES);
    this.#key.writeUIntBE(values[at + 1]!, PART_BYTES, PART_BYTES);
    return this.#key;
  }
}

/** The files have no name after this, so nothing is left if the process is killed. */
function openUnlinked(): LmdbRoot {
  const path = mkdtempSync(join(tmpdir(), 'pq-windows-'));
  const remove = (): void => rmSync(path, { recursive: true, force: true });
  try {
    const trial = join(path, 'room');
    replaceFile(trial, Buffer.alloc(FIRST_BYTES));
    rmSync(trial);
    // The map grows with the file, because a host may limit the address space.
    return open({
      path,
      noSubdir: false,
      keyEncoding: 'binary',
      encoding: 'binary',
      noSync: true,
      overlappingSync: false,
      ...OWN_READ_BUFFER,
    });
  } finally {
    if (process.platform === 'win32') process.once('exit', remove);
    else remove();
  }
}
