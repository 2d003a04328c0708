import type { Committee } from '../../protocol/committee/committee.ts';
import { ENTRY_AT } from '../../protocol/proofs/archive-entry.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { Store } from '../../store/store.ts';
import type { Clock } from '../clock.ts';
import type { Certificates } from '../history/certificates.ts';
import type { Log } from '../log.ts';
import type { Archive } from './archive.ts';
import { type DecisionSources, UNKNOWN_PROPOSER } from './archived-decision.ts';
import type { Jobs } from './jobs.ts';
import type { KeptCertificates } from './kept-certificates.ts';
import type { Range } from './ranges.ts';
import type { ArchiveReader } from './reader.ts';
import { type Cursor, cursorIn, type Segment } from './segment.ts';

/** Rows that a job reads between two pauses. */
const STEP_ROWS = 2048;

/** The parts that the archive's jobs share. */
export interface ArchiveContext extends DecisionSources {
  readonly clock: Clock;
  readonly log: Log;
  readonly disk: ArchiveDisk;
  readonly store: Pick<Store, 'commit' | 'block' | 'firstCommitIndex'>;
  readonly certificates: Pick<Certificates, 'of' | 'newestIndex'>;
  readonly archive: Archive;
  readonly reader: ArchiveReader;
  readonly kept: KeptCertificates;
  readonly jobs: Jobs;
  readonly segmentCommits: number;
  /** Undefined for an epoch that this node has not reached. */
  readonly committeeOf: (epoch: number) => Committee | undefined;
}

/** The segment that has an executed commit. In the newest epoch, it may still end earlier than this says. */
export function segmentOf(
  { committeeOf, kept }: ArchiveContext,
  commit: number,
): Range & { readonly committee: Committee } {
  const window = kept.windowOf(commit);
  let committee = committeeOf(0)!;
  let next = committeeOf(1);
  while (next !== undefined && next.origin.index < commit) [committee, next] = [next, committeeOf(next.epoch + 1)];
  const first = Math.max(window.first, committee.origin.index + 1);
  return { first, last: Math.min(window.last, next?.origin.index ?? window.last), committee };
}

/** The rows from a cursor up to commit `last`, for one turn of the event loop. Ends early at a commit that the archive lacks. */
export function* rowsFrom(archive: Archive, from: Cursor, last: number): Generator<readonly [Segment, Buffer]> {
  for (let next = from; next.commit <= last;) {
    const segment = archive.segmentAt(next.commit);
    if (segment === undefined) return;
    for (const row of segment.walk(segment.countBefore(next))) {
      if (cursorIn(row).commit > last) return;
      yield [segment, row];
    }
    next = { commit: segment.head.last + 1, position: 0 };
  }
}

/** The first commit of `first` … `last` that has a decision. */
export function nextDecided(archive: Archive, first: number, last: number): number | undefined {
  for (const [, row] of rowsFrom(archive, { commit: first, position: 0 }, last)) return cursorIn(row).commit;
  return undefined;
}

/** Calls `take` with the rows of a range, and pauses between steps. */
export async function forEachRow(
  { archive, jobs }: ArchiveContext,
  { first, last }: Range,
  take: (segment: Segment, row: Buffer) => void,
): Promise<void> {
  for (let next: Cursor | undefined = { commit: first, position: 0 }; next !== undefined;) {
    const from = next;
    next = undefined;
    let count = 0;
    for (const [segment, row] of rowsFrom(archive, from, last)) {
      if (count++ === STEP_ROWS) {
        next = cursorIn(row);
        break;
      }
      take(segment, row);
    }
    if (next !== undefined) await jobs.pause();
  }
}

/** The number of rows in a range whose proposer and votes are unknown. */
export async function countUnseen(context: ArchiveContext, range: Range): Promise<number> {
  let count = 0;
  await forEachRow(context, range, (_, row) => {
    if (row.readUInt16LE(ENTRY_AT.proposer) === UNKNOWN_PROPOSER) count += 1;
  });
  return count;
}
