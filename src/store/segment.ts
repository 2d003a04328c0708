import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { PqError } from '../common/errors.ts';
import { DAMAGED_STORE_ADVICE } from './advice.ts';
import { changedByteOf } from './crc32.ts';

/**
 * The layout of a log segment; pure functions of bytes. Integers are little-endian.
 *
 *   segment  header (64 bytes) ‖ frame ‖ frame ‖ … ‖ whatever the file held before
 *   header   magic 8 ‖ number u64 ‖ salt 4 ‖ crc32 of the 20 bytes before it ‖ zeros
 *   frame    magic u32 ‖ length u32 ‖ sequence u64 ‖ crc of the payload u32 ‖ crc of the 20 bytes before it u32 ‖ payload ‖
 *            zeros up to a multiple of 8
 *
 * A frame is written by one sync, and the next frame only after it is durable. So a bad frame before a good one means that
 * acknowledged data was damaged. A bad frame at the end means that a crash cut off its write.
 *
 * Both CRCs start from the segment's salt. So neither old frames in a recycled file nor bytes that a peer has put into a
 * payload can be taken for a frame of this segment.
 */
export const SEGMENT_HEADER_BYTES = 64;
export const FRAME_HEADER_BYTES = 24;
const FRAME_ALIGN = 8;
/** Bytes at the end of a payload that tell whether its write was cut off. */
const TAIL_BYTES = 16;
const SEGMENT_MAGIC = Uint8Array.from([0x50, 0x51, 0x57, 0x41, 0x4c, 0x31, 0x0a, 0x1a]); // "PQWAL1\n\x1a"
const FRAME_MAGIC_BYTES = Buffer.from('PFRM');
const FRAME_MAGIC = FRAME_MAGIC_BYTES.readUInt32LE();

export interface SegmentHeader {
  readonly number: number;
  readonly salt: number;
}

/** A frame found in a segment. `payload` is a view. */
export interface Frame {
  readonly sequence: number;
  readonly position: number;
  readonly payload: Buffer;
}

export function paddedFrameBytes(payloadBytes: number): number {
  return Math.ceil((FRAME_HEADER_BYTES + payloadBytes) / FRAME_ALIGN) * FRAME_ALIGN;
}

/** A header for segment `number` with a fresh random salt. */
export function encodeSegmentHeader(number: number): { header: SegmentHeader; bytes: Uint8Array } {
  const bytes = Buffer.alloc(SEGMENT_HEADER_BYTES);
  bytes.set(SEGMENT_MAGIC, 0);
  bytes.writeBigUInt64LE(BigInt(number), 8);
  bytes.set(randomBytes(4), 16);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 20)), 20);
  return { header: { number, salt: bytes.readUInt32LE(16) }, bytes };
}

/** Throws `STORE_CORRUPT` for a bad header. No crash can cause one, because a segment gets its name only after its header is durable. */
export function decodeSegmentHeader(segment: Buffer, path: string): SegmentHeader {
  const ok =
    segment.length >= SEGMENT_HEADER_BYTES &&
    SEGMENT_MAGIC.every((byte, at) => segment[at] === byte) &&
    segment.readUInt32LE(20) === crc32(segment.subarray(0, 20));
  if (!ok) {
    throw new PqError('STORE_CORRUPT', `The log segment ${path} has a damaged header: ${DAMAGED_STORE_ADVICE}`, {
      path,
    });
  }
  return { number: Number(segment.readBigUInt64LE(8)), salt: segment.readUInt32LE(16) };
}

/** Fills in the header of a frame whose payload already lies at `frame[24 …]`; `payloadBytes` without padding. */
export function sealFrame(frame: Buffer, payloadBytes: number, sequence: number, salt: number): void {
  frame.writeUInt32LE(FRAME_MAGIC, 0);
  frame.writeUInt32LE(payloadBytes, 4);
  frame.writeBigUInt64LE(BigInt(sequence), 8);
  frame.writeUInt32LE(crc32(frame.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + payloadBytes), salt), 16);
  frame.writeUInt32LE(crc32(frame.subarray(0, 20), salt), 20);
  frame.fill(0, FRAME_HEADER_BYTES + payloadBytes, paddedFrameBytes(payloadBytes));
}

/**
 * Reads every good frame of a segment, in order of position, and skips the bytes between them. The sequence numbers tell the caller whether
 * a frame is missing.
 */
export function readFrames(segment: Buffer, salt: number): Frame[] {
  const frames: Frame[] = [];
  let position = SEGMENT_HEADER_BYTES;
  while (position + FRAME_HEADER_BYTES <= segment.length) {
    const frame = readFrame(segment, position, salt);
    if (frame) frames.push(frame);
    // Most of a new segment is empty, and a search passes that much faster than this loop.
    const next = frame ? frameEnd(frame) : segment.indexOf(FRAME_MAGIC_BYTES, position + FRAME_ALIGN);
    if (next < 0) break;
    position = Math.ceil(next / FRAME_ALIGN) * FRAME_ALIGN;
  }
  return frames;
}

/**
 * The state of the frame with number `sequence` at `position`, where {@link readFrames} found no good one. `changed`: it was written whole, and one
 * byte has changed since. `torn`: a crash cut off its write, or more than one byte has changed. Undefined: no frame was begun there, or its
 * first 16 bytes are lost too. Old frames in a recycled file have lower numbers.
 */
export function brokenFrameAt(
  segment: Buffer,
  position: number,
  sequence: number,
  salt: number,
): 'changed' | 'torn' | undefined {
  if (position + FRAME_HEADER_BYTES > segment.length) return undefined;
  const header = segment.subarray(position, position + FRAME_HEADER_BYTES);
  const hasMagic = header.readUInt32LE(0) === FRAME_MAGIC;
  const hasNumber = Number(header.readBigUInt64LE(8)) === sequence;
  // One changed byte leaves one of the two as it was.
  if (!hasMagic && !hasNumber) return undefined;
  const [fields, crc] = [header.subarray(0, 20), header.readUInt32LE(20)];
  if (crc32(fields, salt) !== crc) {
    if (changedByteOf(fields, crc, salt) !== null) return 'changed';
    return hasMagic && hasNumber ? 'torn' : undefined;
  }
  const from = position + FRAME_HEADER_BYTES;
  const payload = segment.subarray(from, from + header.readUInt32LE(4));
  // A write that was cut off in a new file ends in zeros. Payloads hardly ever do.
  if (payload.subarray(-TAIL_BYTES).every((byte) => byte === 0)) return 'torn';
  const changed = changedByteOf(payload, header.readUInt32LE(16), salt);
  // A crash may have cut off the last byte alone.
  return changed === null || changed === payload.length - 1 ? 'torn' : 'changed';
}

/** The end of a good frame, padding included. */
export function frameEnd({ position, payload }: Frame): number {
  return position + paddedFrameBytes(payload.length);
}

/** True if the unused bytes are still zero: the padding of a good frame, or without a frame the end of the segment's header. */
export function hasZeros(segment: Buffer, frame: Frame | undefined): boolean {
  const [from, to] = frame
    ? [frame.position + FRAME_HEADER_BYTES + frame.payload.length, frameEnd(frame)]
    : [24, SEGMENT_HEADER_BYTES];
  return segment.subarray(from, to).every((byte) => byte === 0);
}

function readFrame(segment: Buffer, position: number, salt: number): Frame | undefined {
  if (segment.readUInt32LE(position) !== FRAME_MAGIC) return undefined;
  const header = segment.subarray(position, position + FRAME_HEADER_BYTES);
  if (header.readUInt32LE(20) !== crc32(header.subarray(0, 20), salt)) return undefined;
  const from = position + FRAME_HEADER_BYTES;
  const to = from + header.readUInt32LE(4);
  if (to > segment.length) return undefined;
  const payload = segment.subarray(from, to);
  if (header.readUInt32LE(16) !== crc32(payload, salt)) return undefined;
  return { sequence: Number(header.readBigUInt64LE(8)), position, payload };
}
