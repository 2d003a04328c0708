import * as fs from 'node:fs';
import { join } from 'node:path';
import { PqError } from '../common/errors.ts';
import { DurableFile, storageError, syncDirectory } from './durable-file.ts';
import { SEGMENT_NAME } from './log-reader.ts';
import { encodeSegmentHeader, type SegmentHeader } from './segment.ts';

/** Preallocated files kept for reuse; more are deleted. Old history is removed in steps, each of which frees several segments at once. */
const MAX_SPARE_SEGMENTS = 8;
const SPARE_NAME = /^\d{12}\.spare$/;

/** The name of a segment in use. */
export function segmentName(number: number): string {
  return `${String(number).padStart(12, '0')}.wal`;
}

/** A segment ready to be written. */
export interface OpenSegment {
  readonly file: DurableFile;
  readonly header: SegmentHeader;
}

/**
 * The files of the log: numbered `.wal` segments in use, and `.spare` ones waiting to be used again.
 *
 * A segment of the log is reused when LMDB has all its other data, and none of its blocks is kept any more. New segments are filled with
 * zeros first, because writes into an existing part of a file need fewer syncs.
 */
export class SegmentPool {
  readonly #directory: string;
  readonly #segmentBytes: number;
  #nextNumber: number;
  #spares: string[] = [];

  /** `firstNumber`: no new segment gets a lower number, even if all files are gone. */
  constructor(directory: string, segmentBytes: number, firstNumber = 1) {
    this.#directory = directory;
    this.#segmentBytes = segmentBytes;
    this.#nextNumber = firstNumber;
    fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
    for (const name of fs.readdirSync(directory).sort()) {
      const path = join(directory, name);
      const number = SEGMENT_NAME.exec(name)?.[1];
      if (number !== undefined) this.#nextNumber = Math.max(this.#nextNumber, Number(number) + 1);
      // A spare of the wrong size was cut off while it was being written.
      if (SPARE_NAME.test(name)) this.#keepSpare(path, fs.statSync(path).size === segmentBytes);
    }
  }

  /** Prepares the next segment. Its header and its name are durable. Throws `STORE_DISK_FULL` or `STORE_IO_FAILED`. */
  async take(): Promise<OpenSegment> {
    const path = join(this.#directory, segmentName(this.#nextNumber));
    // The oldest spare comes first. Otherwise it could keep deleted data for a long time.
    let spare = this.#spares.shift();
    try {
      if (spare === undefined) {
        spare = spareOf(path);
        await DurableFile.create(spare, this.#segmentBytes);
      } else {
        // A power loss may undo the rename that made it a spare. Then its old name must not lead to a new header.
        await syncDirectory(this.#directory);
      }
      const { header, bytes } = encodeSegmentHeader(this.#nextNumber);
      const unnamed = await DurableFile.open(spare);
      await unnamed.writeAt(bytes, 0).finally(() => unnamed.close());
      fs.renameSync(spare, path);
      this.#nextNumber++;
      await syncDirectory(this.#directory);
      return { file: await DurableFile.open(path), header };
    } catch (cause) {
      if (spare !== undefined && fs.existsSync(spare)) this.#spares.push(spare);
      throw cause instanceof PqError ? cause : storageError(cause, spare ?? this.#directory, 'prepare');
    }
  }

  /** Recycles a segment that nobody needs any more. */
  retire(path: string): void {
    const spare = spareOf(path);
    try {
      fs.renameSync(path, spare);
      this.#keepSpare(spare, fs.statSync(spare).size === this.#segmentBytes);
    } catch (cause) {
      throw storageError(cause, path, 'recycle');
    }
  }

  #keepSpare(path: string, usable: boolean): void {
    if (usable && this.#spares.length < MAX_SPARE_SEGMENTS) this.#spares.push(path);
    else fs.rmSync(path, { force: true });
  }
}

function spareOf(path: string): string {
  return path.replace(/\.wal$/, '.spare');
}
