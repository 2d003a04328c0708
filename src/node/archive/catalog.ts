import { BoundedMap } from '../../common/bounded-map.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import { bisect } from '../../store/bisect.ts';
import { type Footer, readFooter, searchFooter } from './footer.ts';
import type { Range } from './ranges.ts';
import { salvageFooter } from './salvage.ts';
import { readSeal } from './seal-file.ts';
import { fileOf, type OnDamage, Segment, type SegmentHead } from './segment.ts';

const CLOSED_NAME = /^(\d{12,})-(\d+)-(\d+)-(\d+)\.(segment|copied)$/;
const CACHED_FOOTERS = 128;

/** A file with entries. It holds a whole segment, unless the node began to archive in the middle of one. */
export interface Part extends SegmentHead {
  /** The name of the file until it is whole and durable. */
  temporary: string | undefined;
  isSealed: boolean;
  /** False once the file of its bodies is deleted. */
  hasBodies: boolean;
}

/** The name of a closed file. It says all that a start must know, so a start opens no file of an old segment. */
export function closedFileOf({ first, last, epoch, lastTimeMs, isTallied }: SegmentHead): string {
  return fileOf(first, isTallied ? 'segment' : 'copied').replace('.', `-${last}-${epoch}-${lastTimeMs}.`);
}

/** The closed files of the archive, in the order of their commits. */
export class Catalog {
  readonly #kernels: Kernels;
  readonly #disk: ArchiveDisk;
  readonly #onDamage: OnDamage;
  readonly #parts: Part[] = [];
  readonly #footers = new BoundedMap<Part, Footer>(CACHED_FOOTERS);

  /** `names`: the files on the disk. */
  constructor(kernels: Kernels, disk: ArchiveDisk, names: ReadonlySet<string>, onDamage: OnDamage) {
    this.#kernels = kernels;
    this.#disk = disk;
    this.#onDamage = onDamage;
    const found: Part[] = [];
    for (const name of names) {
      const match = CLOSED_NAME.exec(name);
      if (match === null) continue;
      found.push({
        first: Number(match[1]),
        last: Number(match[2]),
        epoch: Number(match[3]),
        lastTimeMs: Number(match[4]),
        isTallied: match[5] === 'segment',
        temporary: undefined,
        isSealed: names.has(`${match[1]}.seal`),
        hasBodies: names.has(`${match[1]}.bodies`),
      });
    }
    // A crash may have left the parts that a wider file has replaced.
    for (const part of found.sort((a, b) => a.first - b.first || b.last - a.last)) {
      if (part.first > (this.#parts.at(-1)?.last ?? 0)) this.#parts.push(part);
      else this.#delete(part, part.first !== this.#parts.at(-1)!.first);
    }
  }

  get parts(): readonly Part[] {
    return this.#parts;
  }

  /** The number of parts that pass the test. They must all come before those that fail it. */
  countWhile(test: (part: Part) => boolean): number {
    return bisect(this.#parts.length, (i) => test(this.#parts[i]!));
  }

  /** The parts that have commits of a range. */
  within({ first, last }: Range): Part[] {
    const from = this.countWhile((part) => part.last < first);
    return this.#parts.slice(
      from,
      this.countWhile((part) => part.first <= last),
    );
  }

  partAt(commit: number): Part | undefined {
    const part = this.#parts[this.countWhile(({ last }) => last < commit)];
    return part !== undefined && part.first <= commit ? part : undefined;
  }

  /** A file without a whole footer is opened too, so that its intact rows can be read. */
  open(part: Part): Segment {
    const file = part.temporary ?? closedFileOf(part);
    let footer = this.#footers.get(part) ?? readFooter(this.#disk, file);
    if (footer === undefined) {
      footer = searchFooter(this.#disk, file) ?? salvageFooter(this.#kernels, this.#disk, file);
      this.#onDamage({ what: 'details', file, first: part.first, last: part.last });
    }
    if (footer.rows === 0 && !this.#footers.has(part) && this.#hasSealedRows(part)) {
      // A file without rows has replaced this segment. Counting one row makes readers find the damage.
      footer = { ...footer, rows: 1, root: '' };
    }
    this.#footers.set(part, footer);
    return new Segment(this.#disk, file, part, footer, this.#onDamage);
  }

  /** Adds a part in place of those within its range, and returns these. Their files stay until {@link deleteReplaced}. */
  put(part: Part): Part[] {
    const at = this.countWhile(({ last }) => last < part.first);
    return this.#parts.splice(at, this.within(part).length, part);
  }

  /** Deletes the files of a part that `by` has replaced, except those that `by` has taken over. */
  deleteReplaced(part: Part, by: Part): void {
    if (closedFileOf(part) !== closedFileOf(by)) this.#delete(part, part.first !== by.first);
  }

  /** Deletes a part with its files. */
  delete(part: Part): void {
    this.#parts.splice(this.#parts.indexOf(part), 1);
    this.#delete(part, true);
  }

  #hasSealedRows({ first, isSealed }: Part): boolean {
    return isSealed && (readSeal(this.#disk, first)?.head.entries ?? 0) > 0;
  }

  #delete(part: Part, withOthers: boolean): void {
    if (withOthers) for (const ending of ['bodies', 'seal']) this.#disk.remove(fileOf(part.first, ending));
    this.#disk.remove(closedFileOf(part));
  }
}
