/**
 * The file `leaves` has a record for each sealed segment, in any order: first u48 ‖ last u48 ‖ last digest ‖ leaf ‖ crc32 u32. It outlives
 * deleted segments, because the proofs of later ones need their leaves. Nothing else has these, so each record is written twice.
 */
import { crc32 } from 'node:zlib';
import type { Kernels } from '../../kernels/kernels.ts';
import { leafOf } from '../../protocol/proofs/checkpoint.ts';
import type { SealHead } from '../../protocol/proofs/seal.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { ArchiveContext } from './context.ts';
import type { Range } from './ranges.ts';
import type { Seals } from './seals.ts';

const LEAVES_FILE = 'leaves';
export const AT = { first: 0, last: 6, lastDigest: 12, leaf: 44, crc: 76 } as const;
const RECORD_BYTES = 80;
/** Records that are read between two pauses, and seals that are read. */
const STEP_RECORDS = 4096;
const STEP_SEALS = 64;

/** A sealed segment. `record`: the position of its record in the file. */
interface Listed extends Range {
  readonly record: number;
  readonly hasCopy: boolean;
}

/** Appends the records of a sealed segment. They replace a record that a crash has cut off. */
export function listSegment(kernels: Kernels, disk: ArchiveDisk, head: SealHead): void {
  const record = Buffer.alloc(RECORD_BYTES);
  record.writeUIntLE(head.first, AT.first, 6);
  record.writeUIntLE(head.last, AT.last, 6);
  record.set(head.lastDigest, AT.lastDigest);
  record.set(leafOf(kernels, head), AT.leaf);
  record.writeUInt32LE(crc32(record.subarray(0, AT.crc)), AT.crc);
  disk.write(LEAVES_FILE, wholeBytes(disk), Buffer.concat([record, record]));
}

/** All sealed segments in the order of their commits, and the bytes of the file. A damaged record is made again from its copy or its seal. */
export async function sealedSegments(
  context: ArchiveContext,
  seals: Pick<Seals, 'of'>,
): Promise<{ readonly records: Buffer; readonly segments: readonly Listed[] }> {
  const { kernels, archive, disk, jobs } = context;
  disk.release(LEAVES_FILE);
  let { records, byFirst, damaged } = await read(context);
  if (damaged.length > 0) archive.warnOfDamage(LEAVES_FILE);
  const unlisted = archive.catalog.parts.filter(({ isSealed, first }) => isSealed && !byFirst.has(first));
  for (const [i, part] of unlisted.entries()) {
    if (i % STEP_SEALS === 0) await jobs.pause();
    const seal = seals.of(part);
    if (seal !== undefined) listSegment(kernels, disk, seal.head);
  }
  if (unlisted.length > 0) ({ records, byFirst, damaged } = await read(context));
  const segments = [...byFirst.values()].sort((a, b) => a.first - b.first);
  const write = (at: number, { record }: Listed): void =>
    disk.write(LEAVES_FILE, at, records.subarray(record, record + RECORD_BYTES));
  for (const single of segments.filter(({ hasCopy }) => !hasCopy)) write(damaged.pop() ?? wholeBytes(disk), single);
  for (const at of damaged) if (segments[0] !== undefined) write(at, segments[0]);
  return { records, segments };
}

/** The newest valid record of each segment, and the positions of the damaged records. */
async function read({ disk, jobs }: ArchiveContext) {
  const records = Buffer.alloc(wholeBytes(disk));
  const byFirst = new Map<number, Listed>();
  const damaged: number[] = [];
  const stepBytes = STEP_RECORDS * RECORD_BYTES;
  for (let record = 0; record < records.length; record += RECORD_BYTES) {
    if (record % stepBytes === 0) {
      await jobs.pause();
      disk.read(LEAVES_FILE, record, records.subarray(record, record + stepBytes));
    }
    const first = records.readUIntLE(record + AT.first, 6);
    const last = records.readUIntLE(record + AT.last, 6);
    const isIntact = crc32(records.subarray(record, record + AT.crc)) === records.readUInt32LE(record + AT.crc);
    if (isIntact) byFirst.set(first, { first, last, record, hasCopy: byFirst.has(first) });
    else damaged.push(record);
  }
  return { records, byFirst, damaged };
}

function wholeBytes(disk: ArchiveDisk): number {
  const size = disk.size(LEAVES_FILE);
  return size - (size % RECORD_BYTES);
}
