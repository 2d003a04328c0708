/**
 * The file `state` of the archive says how much of the files that still change is durable, and what is missing: crc32 u32 ‖ JSON. It has a
 * copy, because no peer can replace it.
 */
import { crc32 } from 'node:zlib';
import { PqError } from '../../common/errors.ts';
import { parseJson } from '../../common/json.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { Footer } from './footer.ts';
import type { IndexRuns } from './indexes.ts';
import { type Cursor, fileOf, rowBytes, SEGMENT_FORMAT, type SegmentHead } from './segment.ts';
import type { StoredWants } from './wanted.ts';

export const STATE_FILE = 'state';
export const STATE_FILES = [STATE_FILE, 'state.copy'] as const;

/** The end of the deleted decisions. A reader that has passed it misses nothing up to commit `upTo`. */
export interface LastDeleted {
  readonly cursor: Cursor;
  /** No deleted decision has a later commit time. */
  readonly timeMs: number;
  readonly upTo: number;
}

export interface ArchiveState extends StoredWants {
  readonly format: number;
  readonly lastCommit: number;
  /** The segment that is being written. */
  readonly open: { readonly head: SegmentHead; readonly footer: Footer } | null;
  /** Absent until this version has deleted a segment. */
  readonly lastDeleted?: LastDeleted | undefined;
  readonly runs: IndexRuns;
  /** Release 0.1.0-c has these two in place of `wants`. The runs have all entries up to commit `indexed`. */
  readonly indexed: number;
  readonly lacksKeys: boolean;
}

/** The state from its file, or else from the copy. Undefined if both are missing or damaged. Throws `STORE_FORMAT`. */
export function readState(disk: ArchiveDisk): ArchiveState | undefined {
  return readStateFile(disk, STATE_FILES[0]) ?? readStateFile(disk, STATE_FILES[1]);
}

/**
 * True if somebody has put back an older state. The archive is synced before each snapshot. So a state that is older than the newest snapshot
 * must still name every row on the disk.
 */
export function isOutdated(disk: ArchiveDisk, { lastCommit, open }: ArchiveState, snapshotIndex: number): boolean {
  if (lastCommit >= snapshotIndex) return false;
  const known = open === null ? undefined : fileOf(open.head.first, 'open');
  const knownBytes = open === null ? 0 : open.footer.rows * rowBytes(open.footer.validators);
  return disk.names().some((name) => {
    if (name.endsWith('.open')) return disk.size(name) > (name === known ? knownBytes : 0);
    return Number(/^\d+-(\d+)-.*\.segment$/.exec(name)?.[1]) > lastCommit;
  });
}

/** As {@link readState}, for one of the two files. */
export function readStateFile(disk: ArchiveDisk, file: string): ArchiveState | undefined {
  const bytes = Buffer.alloc(disk.size(file));
  if (bytes.length <= 4 || !disk.read(file, 0, bytes)) return undefined;
  if (bytes.readUInt32LE(0) !== crc32(bytes.subarray(4))) return undefined;
  const state = parseJson(bytes.toString('utf8', 4)) as ArchiveState;
  if (state.format === SEGMENT_FORMAT) return state;
  const message = `The decision archive has format ${state.format}, this version reads ${SEGMENT_FORMAT}: use the version that wrote it`;
  throw new PqError('STORE_FORMAT', message, { found: state.format, expected: SEGMENT_FORMAT });
}

/** Writes the next state beside the present one. Call {@link useNextState} once it is durable. */
export function writeNextState(disk: ArchiveDisk, state: ArchiveState): void {
  const bytes = Buffer.from(`crc:${JSON.stringify(state)}`);
  bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
  for (const file of STATE_FILES) {
    disk.remove(`${file}.new`);
    disk.write(`${file}.new`, 0, bytes);
  }
}

export function useNextState(disk: ArchiveDisk): void {
  for (const file of STATE_FILES) disk.rename(`${file}.new`, file);
}
