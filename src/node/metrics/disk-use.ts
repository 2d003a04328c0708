import { lstat, readdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';

export interface DiskUse {
  readonly storeBytes: number;
  readonly freeBytes: number;
  readonly sizeBytes: number;
}

/** The unit of `blocks` in the status of a file. The length of the database's file says little, because it has holes. */
const BLOCK_BYTES = 512;

/** Reads one file at a time, because the log's writes and the signatures use the same threads. Rejects with the error of the system. */
export async function diskUseOf(directory: string): Promise<DiskUse> {
  const { bsize, bavail, blocks } = await statfs(directory);
  let storeBytes = 0;
  for (const name of await readdir(directory, { recursive: true })) {
    // The node may have deleted the file meanwhile.
    const file = await lstat(join(directory, name)).catch(() => undefined);
    storeBytes += (file?.blocks ?? 0) * BLOCK_BYTES;
  }
  return { storeBytes, freeBytes: bavail * bsize, sizeBytes: blocks * bsize };
}
