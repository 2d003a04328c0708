import * as fs from 'node:fs';
import { join } from 'node:path';
import { PqError } from '../common/errors.ts';
import { DAMAGED_STORE_ADVICE } from './advice.ts';
import { storageError } from './durable-file.ts';
import type { SortedReads } from './merged-view.ts';
import { isKeptInLog, rangesOf } from './place.ts';
import { segmentName } from './segment-pool.ts';

/** Segments that stay open for reading. */
const MAX_OPEN_SEGMENTS = 16;

/** Reads the bytes of blocks from the segments of a log. */
export class SegmentReads {
  readonly directory: string;
  /** File descriptors by segment, the one that was used last at the end. */
  readonly #open = new Map<number, number>();

  constructor(directory: string) {
    this.directory = directory;
  }

  /** The bytes at a place. Throws `STORE_CORRUPT` if the log does not have them, and `STORE_IO_FAILED`. */
  read(place: Uint8Array): Uint8Array {
    const ranges = rangesOf(place);
    const bytes = Buffer.allocUnsafeSlow(ranges.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const { segment, position, length } of ranges) {
      const done = this.#readInto(bytes.subarray(at, at + length), segment, position);
      if (done < length) throw lostBlocks(this.directory, segment);
      at += length;
    }
    return bytes;
  }

  /** Closes a segment that is going to be written over. */
  forget(segment: number): void {
    const fd = this.#open.get(segment);
    if (fd !== undefined) fs.closeSync(fd);
    this.#open.delete(segment);
  }

  close(): void {
    for (const segment of [...this.#open.keys()]) this.forget(segment);
  }

  #readInto(target: Uint8Array, segment: number, position: number): number {
    try {
      return fs.readSync(this.#fd(segment), target, 0, target.length, position);
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code === 'ENOENT') throw lostBlocks(this.directory, segment);
      throw storageError(cause, join(this.directory, segmentName(segment)), 'read');
    }
  }

  #fd(segment: number): number {
    const fd = this.#open.get(segment) ?? fs.openSync(join(this.directory, segmentName(segment)), 'r');
    this.#open.delete(segment);
    this.#open.set(segment, fd);
    if (this.#open.size > MAX_OPEN_SEGMENTS) this.forget(this.#open.keys().next().value!);
    return fd;
  }
}

export function lostBlocks(directory: string, segment: number): PqError {
  const path = join(directory, segmentName(segment));
  const message = `The log has lost blocks in ${path}: ${DAMAGED_STORE_ADVICE}`;
  return new PqError('STORE_CORRUPT', message, { path });
}

/** An index whose blocks are read from the log. */
export class IndexedBytes implements SortedReads {
  readonly #index: SortedReads;
  readonly #log: SegmentReads;

  constructor(index: SortedReads, log: SegmentReads) {
    this.#index = index;
    this.#log = log;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const value = this.#index.get(key);
    return value && isKeptInLog(key) ? this.#log.read(value) : value;
  }

  upwards(from: Uint8Array, to: Uint8Array): ReturnType<SortedReads['upwards']> {
    return this.#entries(this.#index.upwards(from, to));
  }

  downwards(before: Uint8Array, from: Uint8Array): ReturnType<SortedReads['downwards']> {
    return this.#entries(this.#index.downwards(before, from));
  }

  *#entries(entries: ReturnType<SortedReads['upwards']>): ReturnType<typeof this.upwards> {
    const log = this.#log;
    for (const { key, value: stored } of entries) {
      if (!isKeptInLog(key)) yield { key, value: stored };
      // The caller may need only the key.
      else
        yield {
          key,
          get value() {
            return log.read(stored);
          },
        };
    }
  }
}
