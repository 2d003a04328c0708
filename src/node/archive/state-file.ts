/** The file `state` of the archive says how much of the files that still change is durable: crc32 u32 ‖ JSON. */
import { crc32 } from 'node:zlib';
import { PqError } from '../../errors.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { IndexRuns } from './indexes.ts';
import { type Cursor, type Footer, type Range, SEGMENT_FORMAT, type SegmentHead } from './segment.ts';

export const STATE_FILE = 'state';
export const NEXT_STATE_FILE = 'state.new';

/** The end of the deleted decisions. A reader that has passed it misses nothing up to commit `upTo`. */
export interface LastDeleted {
  readonly cursor: Cursor;
  /** No deleted decision has a later commit time. */
  readonly timeMs: number;
  readonly upTo: number;
}

export interface ArchiveState {
  readonly format: number;
  readonly lastCommit: number;
  /** The segment that is being written. */
  readonly open: { readonly head: SegmentHead; readonly footer: Footer } | null;
  /** Commits whose entries this node does not look for: they were deleted, or nobody has them. */
  readonly skipped: readonly Range[];
  /** Absent until this version has deleted a segment. */
  readonly lastDeleted?: LastDeleted | undefined;
  /** Commits whose entries are still to be copied from the block log. */
  readonly copying: readonly Range[];
  /** The runs have all entries up to this commit. */
  readonly indexed: number;
  readonly runs: IndexRuns;
  /** True if approved keys of commits without entries may be missing from the index. */
  readonly lacksKeys: boolean;
}

/** Undefined if the file is missing or damaged. Throws `STORE_FORMAT`. */
export function readState(disk: ArchiveDisk): ArchiveState | undefined {
  const bytes = Buffer.alloc(disk.size(STATE_FILE));
  if (bytes.length <= 4 || !disk.read(STATE_FILE, 0, bytes)) return undefined;
  if (bytes.readUInt32LE(0) !== crc32(bytes.subarray(4))) return undefined;
  const state = JSON.parse(bytes.toString('utf8', 4)) as ArchiveState;
  if (state.format === SEGMENT_FORMAT) return state;
  const message = `The decision archive has format ${state.format}, this version reads ${SEGMENT_FORMAT}: use the version that wrote it`;
  throw new PqError('STORE_FORMAT', message, { found: state.format, expected: SEGMENT_FORMAT });
}

/** Writes {@link NEXT_STATE_FILE}. Rename it once it is durable. */
export function writeNextState(disk: ArchiveDisk, state: ArchiveState): void {
  const bytes = Buffer.from(`crc:${JSON.stringify(state)}`);
  bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
  disk.remove(NEXT_STATE_FILE);
  disk.write(NEXT_STATE_FILE, 0, bytes);
}
