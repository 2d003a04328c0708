/** The file of a segment's seal: crc32 u32 ‖ seal. */
import { crc32 } from 'node:zlib';
import { decodeSeal, encodeSeal, type Seal } from '../../protocol/proofs/seal.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import { CRC_BYTES, fileOf } from './segment.ts';

/** The seal of the segment that begins with a commit; undefined if its file is missing, is damaged, or has the seal of another segment. */
export function readSeal(disk: ArchiveDisk, first: number): Seal | undefined {
  const file = fileOf(first, 'seal');
  const bytes = Buffer.alloc(disk.size(file));
  if (bytes.length <= CRC_BYTES || !disk.read(file, 0, bytes)) return undefined;
  const encoded = bytes.subarray(CRC_BYTES);
  const seal = bytes.readUInt32LE(0) === crc32(encoded) ? decodeSeal(encoded) : undefined;
  return seal?.head.first === first ? seal : undefined;
}

export function writeSeal(disk: ArchiveDisk, seal: Seal): void {
  const file = fileOf(seal.head.first, 'seal');
  const bytes = Buffer.concat([Buffer.alloc(CRC_BYTES), encodeSeal(seal)]);
  bytes.writeUInt32LE(crc32(bytes.subarray(CRC_BYTES)), 0);
  disk.remove(file);
  disk.write(file, 0, bytes);
}
