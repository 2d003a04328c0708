import { crc32 } from 'node:zlib';
import { PqError } from '../common/errors.ts';
import { DAMAGED_STORE_ADVICE } from './advice.ts';
import { readU64, u64 } from './keys.ts';

/** Proposals that were acknowledged together. */
export interface AcknowledgedBatch {
  readonly batch: number;
  /** The last commit at that time. Only later commits can have decided on these proposals. */
  readonly lastCommitIndex: number;
  /** The encoded list of proposals. */
  readonly payload: Uint8Array;
}

/** CRC-32 of the rest u32 ‖ last commit u64. The payload follows. */
const HEAD_BYTES = 4 + 8;

export function encodeProposals(lastCommitIndex: number, payload: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafeSlow(HEAD_BYTES + payload.length);
  bytes.set(u64(lastCommitIndex), 4);
  bytes.set(payload, HEAD_BYTES);
  bytes.writeUInt32BE(crc32(bytes.subarray(4)));
  return bytes;
}

/** The payload is a view of `bytes`. Throws `STORE_CORRUPT`. */
export function decodeProposals(batch: number, bytes: Uint8Array): AcknowledgedBatch {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.length < HEAD_BYTES || view.getUint32(0) !== crc32(bytes.subarray(4))) {
    const message = `Acknowledged proposals (batch ${batch}) have changed on the disk: ${DAMAGED_STORE_ADVICE}`;
    throw new PqError('STORE_CORRUPT', message, { batch });
  }
  return { batch, lastCommitIndex: readU64(bytes, 4), payload: bytes.subarray(HEAD_BYTES) };
}
