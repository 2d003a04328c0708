import * as fs from 'node:fs';
import { join } from 'node:path';
import { PqError } from '../common/errors.ts';
import { DAMAGED_STORE_ADVICE } from './advice.ts';
import {
  brokenFrameAt,
  decodeSegmentHeader,
  FRAME_HEADER_BYTES,
  type Frame,
  frameEnd,
  hasZeros,
  readFrames,
  SEGMENT_HEADER_BYTES,
} from './segment.ts';

export const SEGMENT_NAME = /^(\d{12})\.wal$/;
const RECORD_HEADER_BYTES = 4;

/** A segment left by an earlier run. */
interface FoundSegment {
  readonly path: string;
  readonly bytes: Buffer;
  readonly salt: number;
  readonly frames: readonly Frame[];
}

/** A frame that is not as it was written. */
export interface BrokenFrame {
  readonly path: string;
  readonly position: number;
  readonly sequence: number;
  /** True if it was whole once, and its bytes have changed since. False if a crash may have cut off its write. */
  readonly isChanged: boolean;
}

/** A segment in use. */
export interface LogSegment {
  readonly path: string;
  readonly number: number;
  /** 0 for a segment that has no frames, or was not read. */
  readonly lastSequence: number;
  /** Where the last frame ends; undefined if the segment was not read. */
  readonly end: number | undefined;
}

/** The result of reading a log. */
export interface LogContent {
  /** Oldest first. */
  readonly segments: readonly LogSegment[];
  readonly frames: number;
  /** Sequence of the last frame, even if its segment has been recycled. */
  readonly lastSequence: number;
  readonly broken: readonly BrokenFrame[];
}

export interface LogFrame {
  readonly sequence: number;
  readonly segment: number;
  /** Views of the segment, which is read as a whole, and their positions in it. */
  readonly records: Iterable<readonly [record: Buffer, position: number]>;
}

/**
 * Reads the log in a directory, and changes nothing. `read` gets every frame, the oldest first. Only one segment is in memory at a time.
 * Skips the segments before `firstSegment`. Throws `STORE_CORRUPT` when a frame after `flushedSequence` is missing, or when the header of a
 * segment is bad.
 */
export function readLog(
  directory: string,
  flushedSequence: number,
  read: (frame: LogFrame) => void,
  firstSegment = 0,
): LogContent {
  const segments: LogSegment[] = [];
  const broken: BrokenFrame[] = [];
  let frameCount = 0;
  let last = flushedSequence;
  for (const { path, number } of segmentFiles(directory)) {
    if (number < firstSegment) {
      segments.push({ path, number, lastSequence: 0, end: undefined });
      continue;
    }
    const segment = readSegment(path);
    const { frames } = segment;
    const newest = frames.at(-1);
    const end = newest ? frameEnd(newest) : SEGMENT_HEADER_BYTES;
    segments.push({ path, number, lastSequence: newest?.sequence ?? 0, end });
    frameCount += frames.length;
    for (const { sequence, position, payload } of frames) {
      if (sequence > last + 1) {
        const message = `The log has lost frame ${last + 1} before ${path}: ${DAMAGED_STORE_ADVICE}`;
        throw new PqError('STORE_CORRUPT', message, { path, position, expected: last + 1, found: sequence });
      }
      last = Math.max(last, sequence);
      read({ sequence, segment: number, records: splitRecords(payload, position + FRAME_HEADER_BYTES) });
    }
    broken.push(...brokenIn(segment, last));
  }
  return { segments, frames: frameCount, lastSequence: last, broken };
}

/** The frames of a segment that are not as they were written. `last`: the highest sequence up to the end of this segment. */
function* brokenIn({ path, bytes, salt, frames }: FoundSegment, last: number): Generator<BrokenFrame> {
  const first = frames[0]?.sequence ?? last + 1;
  if (!hasZeros(bytes, undefined)) yield { path, position: 0, sequence: first, isChanged: true };
  let [position, next] = [SEGMENT_HEADER_BYTES, first];
  for (const frame of frames) {
    const { sequence } = frame;
    // A frame is written only after the one before it is durable.
    if (frame.position !== position) yield { path, position, sequence: Math.min(next, sequence - 1), isChanged: true };
    if (!hasZeros(bytes, frame)) yield { path, position: frame.position, sequence, isChanged: true };
    [position, next] = [frameEnd(frame), sequence + 1];
  }
  const state = brokenFrameAt(bytes, position, next, salt);
  if (state !== undefined) yield { path, position, sequence: next, isChanged: state === 'changed' };
}

/** The segments in a directory, oldest first. */
function segmentFiles(directory: string): { readonly path: string; readonly number: number }[] {
  if (!fs.existsSync(directory)) return [];
  return fs
    .readdirSync(directory)
    .sort()
    .flatMap((name) => {
      const number = SEGMENT_NAME.exec(name)?.[1];
      return number === undefined ? [] : [{ path: join(directory, name), number: Number(number) }];
    });
}

/** Throws `STORE_CORRUPT`. */
function readSegment(path: string): FoundSegment {
  const bytes = fs.readFileSync(path);
  const { salt } = decodeSegmentHeader(bytes, path);
  return { path, bytes, salt, frames: readFrames(bytes, salt) };
}

/** `position`: that of the payload in its segment. */
function* splitRecords(payload: Buffer, position: number): Generator<readonly [Buffer, number]> {
  for (let at = 0; at < payload.length;) {
    const from = at + RECORD_HEADER_BYTES;
    at = from + payload.readUInt32LE(at);
    yield [payload.subarray(from, at), position + from];
  }
}
