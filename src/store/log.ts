import * as fs from 'node:fs';
import { PqError } from '../common/errors.ts';
import { rewriteFile, truncateFile } from './durable-file.ts';
import { type LogFrame, readLog } from './log-reader.ts';
import { FRAME_HEADER_BYTES, paddedFrameBytes, SEGMENT_HEADER_BYTES, sealFrame } from './segment.ts';
import { type OpenSegment, SegmentPool } from './segment-pool.ts';

/** Size of a segment file unless the caller says otherwise. */
export const SEGMENT_BYTES = 16 * 1024 * 1024;
/** A frame takes no further record once it is this large, so that one sync stays short. */
const FRAME_BYTES_FULL = 1024 * 1024;
/** Bytes appended and not yet written; beyond it `append` throws. */
const MAX_BUFFERED_BYTES = 128 * 1024 * 1024;
const RECORD_HEADER_BYTES = 4;
const FIRST_BUFFER_BYTES = 256 * 1024;
/** Milliseconds that a patient call of `sync` waits for the write of another one. */
const PATIENCE_MS = 50;
/** Written frame buffers kept for reuse. */
const MAX_FREE_BUFFERS = 2;

interface Waiter {
  readonly sequence: number;
  /** It needs no write of its own yet. */
  isPatient: boolean;
  readonly resolve: () => void;
  readonly reject: (reason: unknown) => void;
}

/** A segment in use, and the last frame in it. */
interface UsedSegment {
  readonly path: string;
  readonly number: number;
  lastSequence: number;
  /** Size of the file. */
  bytes: number;
  /** For a segment of an earlier run: where its last frame ends. */
  readonly end?: number | undefined;
}

/** A position in a segment. */
export interface LogPlace {
  readonly segment: number;
  readonly position: number;
}

/** A record that was appended. It has a {@link LogPlace} once its frame is durable. */
export interface Appended {
  /** Sequence of its frame. */
  readonly sequence: number;
  /** Where it begins in the frame. */
  readonly offset: number;
}

/** A frame being filled: room for its header, then records (length u32 ‖ bytes). */
interface PendingFrame {
  readonly sequence: number;
  buffer: Buffer;
  payloadBytes: number;
}

export interface LogStats {
  readonly segments: number;
  /** Size of the segments in use. */
  readonly segmentBytes: number;
  readonly durableSequence: number;
  readonly writtenBytes: number;
  readonly syncs: number;
}

/**
 * The write-ahead log: records in frames in preallocated segments. One frame is in flight at a time, and everything
 * appended meanwhile goes into the next one (group commit).
 */
export class WriteAheadLog {
  readonly #pool: SegmentPool;
  readonly #segmentBytes: number;
  #used: UsedSegment[] = [];
  /** Frames that were written and not released, by sequence. */
  readonly #frames = new Map<number, LogPlace>();
  readonly #freeBuffers: Buffer[] = [];
  #pending: PendingFrame[] = [];
  #waiters: Waiter[] = [];
  #active: OpenSegment | undefined;
  #next: Promise<OpenSegment | PqError> | undefined;
  #position = SEGMENT_HEADER_BYTES;
  #sequence: number;
  #durable: number;
  #writing: Promise<void> | undefined;
  #patience: NodeJS.Timeout | undefined;
  #failure: PqError | undefined;
  #writtenBytes = 0;
  #syncs = 0;

  private constructor(pool: SegmentPool, segmentBytes: number, sequence: number) {
    this.#pool = pool;
    this.#segmentBytes = segmentBytes;
    this.#sequence = sequence;
    this.#durable = sequence;
  }

  /**
   * Opens the log in a directory and hands every record of a frame after `flushed` to `replay`, in order, with its place. The caller must
   * make them durable elsewhere and then call {@link release}. New frames go to a new segment, so a cut-off tail is never written over.
   * Segments before that of `flushed` are not read. Throws `STORE_CORRUPT` when a frame is missing between good ones.
   */
  static open(
    directory: string,
    flushed: { readonly sequence: number; readonly segment: number },
    replay: (record: Buffer, sequence: number, place: LogPlace) => void,
    segmentBytes = SEGMENT_BYTES,
  ): WriteAheadLog {
    // A start reads no segment before that of `flushed`. So new frames must not go to a lower one.
    const pool = new SegmentPool(directory, segmentBytes, flushed.segment + 1);
    let replayed = flushed.sequence;
    const read = ({ sequence, segment, records }: LogFrame) => {
      if (sequence <= replayed) return;
      replayed = sequence;
      for (const [record, position] of records) replay(record, sequence, { segment, position });
    };
    const found = readLog(directory, flushed.sequence, read, flushed.segment);
    for (const { path, end, lastSequence } of found.segments) {
      if (end !== undefined && lastSequence > flushed.sequence) rewriteFile(path, end);
    }
    const log = new WriteAheadLog(pool, segmentBytes, found.lastSequence);
    for (const segment of found.segments) log.#used.push({ ...segment, bytes: fs.statSync(segment.path).size });
    return log;
  }

  /** Sequence of the last frame that is durable. */
  get durableSequence(): number {
    return this.#durable;
  }

  get stats(): LogStats {
    return {
      segments: this.#used.length,
      segmentBytes: this.#used.reduce((sum, { bytes }) => sum + bytes, 0),
      durableSequence: this.#durable,
      writtenBytes: this.#writtenBytes,
      syncs: this.#syncs,
    };
  }

  /**
   * Buffers one record, given in parts that are copied. Throws `STORE_RECORD_TOO_LARGE` for a record that no segment can hold, and
   * `STORE_BEHIND` when too many bytes wait to be written. After a failure of the log, it throws that error.
   */
  append(parts: readonly Uint8Array[]): Appended {
    if (this.#failure) throw this.#failure;
    const bytes = parts.reduce((sum, part) => sum + part.length, RECORD_HEADER_BYTES);
    const max = this.#maxPayloadBytes;
    if (bytes > max) {
      throw new PqError('STORE_RECORD_TOO_LARGE', `A record of ${bytes} bytes exceeds ${max}: split it`, {
        bytes,
        max,
      });
    }
    const frame = this.#frameFor(bytes);
    const offset = frame.buffer.writeUInt32LE(bytes - RECORD_HEADER_BYTES, FRAME_HEADER_BYTES + frame.payloadBytes);
    let at = offset;
    for (const part of parts) {
      frame.buffer.set(part, at);
      at += part.length;
    }
    frame.payloadBytes += bytes;
    return { sequence: frame.sequence, offset };
  }

  /** The place of a durable record of this run, until its frame is released. */
  placeOf({ sequence, offset }: Appended): LogPlace {
    const { segment, position } = this.#frames.get(sequence)!;
    return { segment, position: position + offset };
  }

  /**
   * Resolves when everything appended before the call is durable. Rejects with `STORE_DISK_FULL` (may be tried again) or `STORE_IO_FAILED`.
   * `isPatient`: this call waits a moment for the write of another one, so that it does not delay that.
   */
  sync(isPatient = false): Promise<void> {
    if (this.#failure) return Promise.reject(this.#failure);
    const sequence = this.#sequence;
    if (sequence <= this.#durable) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#waiters.push({ sequence, isPatient, resolve, reject });
      if (isPatient) this.#patience ??= setTimeout(() => this.#hurry(), PATIENCE_MS);
      else this.#writing ??= this.#write();
    });
  }

  #hurry(): void {
    this.#patience = undefined;
    for (const waiter of this.#waiters) waiter.isPatient = false;
    if (this.#isWriteDue) this.#writing ??= this.#write();
  }

  get #isWriteDue(): boolean {
    return this.#waiters.some(({ isPatient }) => !isPatient);
  }

  /**
   * The database has all frames up to `sequence`. Recycles their segments, except those that hold blocks, and returns the numbers of the
   * recycled ones.
   */
  release(sequence: number, blocks: { has(segment: number): boolean }): number[] {
    const recycled: number[] = [];
    for (const written of this.#frames.keys()) {
      if (written > sequence) break;
      this.#frames.delete(written);
    }
    for (const segment of [...this.#used]) {
      const { path, number, lastSequence } = segment;
      if (lastSequence > sequence || path === this.#active?.file.path || blocks.has(number)) continue;
      this.#pool.retire(path);
      // This is done for each one, because the disk may be full at the next. The next flush then goes on from there.
      this.#used.splice(this.#used.indexOf(segment), 1);
      recycled.push(number);
    }
    return recycled;
  }

  /**
   * Cuts the unused end off the segments of earlier runs, and begins to prepare one for this run. The space is free then, and a frame that a
   * crash cut off is gone for good. Call it after the first {@link release}.
   */
  begin(): void {
    for (const segment of this.#used) {
      const { path, end, bytes } = segment;
      if (end === undefined || end === bytes) continue;
      truncateFile(path, end);
      segment.bytes = end;
    }
    this.#prepareNext();
  }

  /** Waits until all calls of {@link sync} are answered. Records that were appended but never synced are dropped. */
  async close(): Promise<void> {
    do {
      clearTimeout(this.#patience);
      this.#hurry();
      await this.#writing;
      // Another patient call may have come during the last write.
    } while (this.#waiters.length > 0);
    clearTimeout(this.#patience);
    this.#failure ??= new PqError('STORE_CLOSED', 'The store is closed: open it again');
    const next = await this.#next;
    if (next && !(next instanceof PqError)) await next.file.close();
    await this.#active?.file.close();
  }

  /** Bytes of records that fit into a segment as one frame. */
  get #maxPayloadBytes(): number {
    return this.#segmentBytes - SEGMENT_HEADER_BYTES - FRAME_HEADER_BYTES - 8;
  }

  /** The frame that takes a record of `bytes`: the newest one, unless it is full or being written. */
  #frameFor(bytes: number): PendingFrame {
    let frame = this.#pending.at(-1);
    const room = Math.min(FRAME_BYTES_FULL, this.#maxPayloadBytes);
    const full = frame && frame.payloadBytes > 0 && frame.payloadBytes + bytes > room;
    if (!frame || full) {
      const buffered = this.#pending.reduce((sum, each) => sum + each.payloadBytes, 0);
      if (buffered + bytes > MAX_BUFFERED_BYTES) {
        throw new PqError('STORE_BEHIND', 'The disk does not keep up with the log: await sync() before adding more', {
          buffered,
        });
      }
      frame = {
        sequence: ++this.#sequence,
        buffer: this.#freeBuffers.pop() ?? Buffer.allocUnsafe(FIRST_BUFFER_BYTES),
        payloadBytes: 0,
      };
      this.#pending.push(frame);
    }
    const needed = paddedFrameBytes(frame.payloadBytes + bytes);
    if (needed > frame.buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, 2 * frame.buffer.length));
      frame.buffer.copy(larger, 0, 0, FRAME_HEADER_BYTES + frame.payloadBytes);
      frame.buffer = larger;
    }
    return frame;
  }

  /** Writes frames until no caller waits. A frame that could not be written stays first, and the next sync tries it again. */
  async #write(): Promise<void> {
    await undefined; // Callers of this turn share the first frame.
    try {
      while (this.#isWriteDue) {
        const frame = this.#pending.shift()!;
        await this.#writeFrame(frame).catch((error: unknown) => {
          this.#pending.unshift(frame);
          throw error;
        });
        this.#durable = frame.sequence;
        this.#syncs++;
        if (this.#freeBuffers.length < MAX_FREE_BUFFERS && frame.buffer.length <= 2 * FRAME_BYTES_FULL) {
          this.#freeBuffers.push(frame.buffer);
        }
        const done = this.#waiters.filter((waiter) => waiter.sequence <= this.#durable);
        this.#waiters = this.#waiters.filter((waiter) => waiter.sequence > this.#durable);
        this.#writing = this.#isWriteDue ? this.#writing : undefined;
        for (const waiter of done) waiter.resolve();
      }
    } catch (error) {
      // After a failed write or sync, the kernel may have dropped the dirty pages. A second sync could succeed although their data is lost.
      if (error instanceof PqError && error.code !== 'STORE_DISK_FULL') this.#failure = error;
      const waiters = this.#waiters;
      this.#waiters = [];
      this.#writing = undefined;
      for (const waiter of waiters) waiter.reject(error);
    }
  }

  async #writeFrame(frame: PendingFrame): Promise<void> {
    const bytes = paddedFrameBytes(frame.payloadBytes);
    if (!this.#active || this.#position + bytes > this.#segmentBytes) await this.#advance();
    const { file, header } = this.#active!;
    sealFrame(frame.buffer, frame.payloadBytes, frame.sequence, header.salt);
    await file.writeAt(frame.buffer.subarray(0, bytes), this.#position);
    this.#used.at(-1)!.lastSequence = frame.sequence;
    this.#frames.set(frame.sequence, { segment: header.number, position: this.#position });
    this.#position += bytes;
    this.#writtenBytes += bytes;
    if (this.#position > this.#segmentBytes / 2) this.#prepareNext();
  }

  /** Prepares the next segment while there is room in this one; a failure is reported when it is needed. */
  #prepareNext(): void {
    this.#next ??= this.#pool.take().catch((error: unknown) => {
      if (error instanceof PqError) return error;
      throw error;
    });
  }

  async #advance(): Promise<void> {
    let next = await this.#next;
    this.#next = undefined;
    if (!next || next instanceof PqError) next = await this.#pool.take();
    await this.#active?.file.close();
    this.#active = next;
    const { file, header } = next;
    this.#used.push({ path: file.path, number: header.number, lastSequence: 0, bytes: this.#segmentBytes });
    this.#position = SEGMENT_HEADER_BYTES;
  }
}
