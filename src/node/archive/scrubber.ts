/** Reads every file of the archive again and again, so that damage is found while peers still have the data. */
import { decodeEntry } from '../../protocol/proofs/archive-entry.ts';
import { orUndefined } from '../or-undefined.ts';
import { lacksBody } from './archived-decision.ts';
import type { Part } from './catalog.ts';
import type { ArchiveContext } from './context.ts';
import { sealedSegments } from './leaves.ts';
import { only } from './ranges.ts';
import type { Seals } from './seals.ts';
import { fileOf } from './segment.ts';

/** The work of one look, and that between two pauses. A row with a small record counts as 1. */
const LOOK_WORK = 4096;
const STEP_WORK = 256;
const FILE_WORK = 16;
/** After a pause that took longer, the node is short of processor time, and the look ends. Milliseconds. */
const BUSY_PAUSE_MS = 25;
/** Milliseconds of rest after a pass, for each unit of its work. Otherwise a young archive would be read without end. */
const REST_MS_PER_WORK = 20;
export const LONGEST_REST_MS = 60 * 60_000;

export class Scrubber {
  readonly #context: ArchiveContext;
  readonly #seals: Seals;
  /** The present pass over all files. It yields its work. */
  #pass: AsyncGenerator<number> | undefined;
  #passWork = 0;
  #restUntilMs = 0;

  constructor(context: ArchiveContext, seals: Seals) {
    this.#context = context;
    this.#seals = seals;
  }

  /** Goes on with the pass for a bounded amount of work. Damage is reported where it is found. Returns true between two passes. */
  async look(): Promise<boolean> {
    const { archive, clock } = this.#context;
    archive.checkState();
    if (clock.now() < this.#restUntilMs) return true;
    if (this.#pass === undefined) this.#passWork = 0;
    const pass = this.#pass ?? this.#all();
    this.#pass = undefined;
    for (let [done, paused] = [0, 0]; done < LOOK_WORK;) {
      const { value: work, done: isOver } = await pass.next();
      if (isOver) {
        this.#restUntilMs = clock.now() + Math.min(LONGEST_REST_MS, REST_MS_PER_WORK * this.#passWork);
        return true;
      }
      done += work;
      this.#passWork += work;
      if (done - paused < STEP_WORK) continue;
      paused = done;
      const pausedMs = clock.now();
      await this.#context.jobs.pause();
      if (clock.now() - pausedMs > BUSY_PAUSE_MS) break;
    }
    this.#pass = pass;
    return false;
  }

  async *#all(): AsyncGenerator<number> {
    const { archive, clock } = this.#context;
    const { catalog, indexes, openHead } = archive;
    if (openHead !== undefined) yield* this.#rows(openHead.first);
    if (openHead !== undefined) yield* this.#certificates(openHead.first);
    for (const index of indexes.all) {
      for (const run of index.runs) {
        yield FILE_WORK;
        for (const _ of archive.checkRun(index, run)) yield STEP_WORK;
      }
    }
    await sealedSegments(this.#context, this.#seals);
    // A node that is restarted often must not check the same segments each time.
    const start = Math.floor(clock.systemMs()) % Math.max(1, catalog.parts.length);
    for (const part of [...catalog.parts.slice(start), ...catalog.parts.slice(0, start)]) {
      yield* this.#rows(part.first);
      if (catalog.partAt(part.first) === part) this.#checkEnd(part);
      if (!part.isSealed) yield* this.#certificates(part.first);
    }
  }

  /** Checks the rows and records of the file that begins with this commit. */
  *#rows(first: number): Generator<number> {
    const { archive, disk } = this.#context;
    // Only a file that is opened again shows that somebody has deleted or replaced it.
    for (const file of [archive.segmentAt(first)?.file, fileOf(first, 'bodies')]) if (file) disk.release(file);
    yield FILE_WORK;
    // Rows that are written meanwhile wait for the next pass, so that this one ends under any load.
    const rows = archive.segmentAt(first)?.footer.rows ?? 0;
    for (let from = 0; from < rows;) {
      const segment = archive.segmentAt(first);
      if (segment?.head.first !== first || from >= segment.footer.rows) return;
      let next = from;
      let extra = 0;
      for (const [number, row] of segment.scanUpTo(from, STEP_WORK)) {
        extra += segment.weightOf(row) - 1;
        if (number < next) continue;
        next = row === undefined ? Math.max(number + 1, segment.reportRow(number).next) : number + 1;
        if (row === undefined || segment.head.lastTimeMs <= this.#context.bodiesUpToMs()) continue;
        const entry = decodeEntry(segment.entryOf(row), segment.footer.validators);
        if (lacksBody(this.#context, entry, segment.bodyOf(row))) segment.reportRecord(row);
      }
      yield Math.min(STEP_WORK, next - from) + extra;
      from = next;
    }
  }

  #checkEnd(part: Part): void {
    const { archive, kernels, disk } = this.#context;
    disk.release(fileOf(part.first, 'seal'));
    this.#seals.of(part);
    // A file whose damaged rows were given up may have no root, and cannot be written again.
    if (archive.wanted.deleted.overlaps(part)) return;
    orUndefined(() => archive.catalog.open(part).checkEnd(kernels), 'ARCHIVE_DAMAGED');
  }

  async *#certificates(commit: number): AsyncGenerator<number> {
    const { archive, kept } = this.#context;
    const file = await kept.mend(commit, () => archive.sync());
    if (file !== undefined) archive.report({ what: 'proofs', file, ...only(commit) });
    yield FILE_WORK;
  }
}
