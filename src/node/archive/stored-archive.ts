/** Reads and copies the files of an archive without its node. Nothing in the archive changes. */

import { constants, copyFileSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { WantedHistory } from '../../client/messages.ts';
import { loadKernels } from '../../kernels/load.ts';
import { ArchiveDirectory, type ArchiveDisk } from '../../store/archive-disk.ts';
import { storageError } from '../../store/durable-file.ts';
import { Catalog, closedFileOf, type Part } from './catalog.ts';
import { type Range, without } from './ranges.ts';
import { fileOf, Segment, type SegmentHead } from './segment.ts';
import { type ArchiveState, readState, STATE_FILES } from './state-file.ts';
import { Wanted } from './wanted.ts';

/** The files with decisions and their proofs. Bodies must not outlive their time, and indexes can be built again. */
const LASTING_NAME = /\.(segment|copied|seal|certificates)$/;

/** A file with entries. `part` is undefined for the segment that was being written. */
export interface StoredFile {
  readonly name: string;
  readonly head: SegmentHead;
  readonly part: Part | undefined;
  open(): Segment;
}

/** The catalog deletes the files that a crash has left, and an index corrects a changed bit. Neither must happen here. */
class UnchangedDirectory extends ArchiveDirectory {
  override remove(): void {}
  override write(): void {}
}

export class StoredArchive {
  readonly disk: ArchiveDisk;
  readonly names: ReadonlySet<string>;
  /** Undefined if its file is missing or damaged. */
  readonly state: ArchiveState | undefined;
  /** In the order of their commits. */
  readonly files: readonly StoredFile[];

  private constructor(disk: ArchiveDisk) {
    this.disk = disk;
    // A running node names a file before its state does.
    this.state = readState(disk);
    this.names = new Set(disk.names());
    const catalog = new Catalog(loadKernels(), disk, this.names, () => true);
    const files: StoredFile[] = catalog.parts.map((part) => {
      return { name: closedFileOf(part), head: part, part, open: () => catalog.open(part) };
    });
    const { head, footer } = this.state?.open ?? {};
    if (head && footer && head.first > (catalog.parts.at(-1)?.last ?? 0)) {
      const name = fileOf(head.first, 'open');
      files.push({ name, head, part: undefined, open: () => new Segment(disk, name, head, footer) });
    }
    this.files = files;
  }

  /** Undefined if the directory is missing. Close {@link disk} afterwards. Throws `STORE_FORMAT` and the codes of the disk. */
  static open(directory: string): StoredArchive | undefined {
    return existsSync(directory) ? new StoredArchive(new UnchangedDirectory(directory)) : undefined;
  }

  /** Everything that the node wanted at its last sync, and the files that were lost since. A start restores the indexes by itself. */
  get wanted(): WantedHistory[] {
    const wanted = new Wanted(this.state);
    wanted.decisions.add(...this.gaps);
    return wanted.list.filter(({ what }) => what !== 'index');
  }

  /** Commits whose entries are missing, although the node wants to keep them. */
  get gaps(): Range[] {
    const heads = this.files.map(({ head }) => head);
    const all = { first: 1, last: Math.max(this.state?.lastCommit ?? 0, heads.at(-1)?.last ?? 0) };
    return without(all, heads).flatMap((gap) => without(gap, this.state?.skipped ?? []));
  }
}

/** Copies the decisions and proofs of an archive, also while its node runs. Throws `STORE_IO_FAILED` and `STORE_DISK_FULL`. */
export function copyArchive(from: string, to: string): void {
  const copy = (name: string): void => {
    try {
      copyFileSync(join(from, name), join(to, name), constants.COPYFILE_FICLONE);
    } catch (cause) {
      // The node has renamed or deleted it meanwhile.
      if (existsSync(join(from, name))) throw storageError(cause, join(to, name), 'copy');
    }
  };
  mkdirSync(to, { mode: 0o700 });
  // An open file has at least the rows of an earlier state. If it is closed meanwhile, the second listing has its new name.
  for (const name of STATE_FILES) copy(name);
  for (const name of readdirSync(from)) if (name.endsWith('.open')) copy(name);
  for (const name of readdirSync(from)) if (LASTING_NAME.test(name)) copy(name);
}
