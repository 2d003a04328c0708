/**
 * Certificates of decisions that have no seal, kept when the block log is pruned. There is one file for the commits up to each multiple of the
 * segments' length: record ‖ record ‖ …, where a record is first commit u48 ‖ commits u16 ‖ length u32 ‖ crc32 u32 ‖ certificate.
 */
import { crc32 } from 'node:zlib';
import { MAX_CERTIFICATE_COMMITS } from '../../protocol/constants.ts';
import { decodeCertificate, encodeCertificate } from '../../protocol/proofs/certificate.ts';
import type { Certificate } from '../../protocol/types.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { Range } from './ranges.ts';
import { fileOf } from './segment.ts';

const HEAD_BYTES = 16;

interface Held extends Range {
  readonly start: number;
  readonly length: number;
  readonly crc: number;
}

export class KeptCertificates {
  readonly #disk: ArchiveDisk;
  readonly #segmentCommits: number;
  /** The file to which this process has last added a whole record. */
  #lastWritten: string | undefined;

  constructor(disk: ArchiveDisk, segmentCommits: number) {
    this.#disk = disk;
    this.#segmentCommits = segmentCommits;
  }

  /** The commits that share a file with this one. */
  windowOf(commit: number): Range {
    const first = commit - ((commit - 1) % this.#segmentCommits);
    return { first, last: first + this.#segmentCommits - 1 };
  }

  /** A certificate that begins with this commit; undefined if none is kept. */
  of(commit: number): Certificate | undefined {
    const file = this.#fileOf(commit);
    for (const held of this.#records(file)) {
      const certificate = held.first <= commit && commit <= held.last ? this.#read(file, held) : undefined;
      if (certificate !== undefined) return { ...certificate, commits: certificate.commits.slice(commit - held.first) };
    }
    return undefined;
  }

  /** Keeps a certificate. Returns the last commit that {@link of} can now prove with it. */
  add(certificate: Certificate): number {
    const first = certificate.commits[0]!.index;
    const file = this.#fileOf(first);
    const bytes = encodeCertificate(certificate);
    const head = Buffer.alloc(HEAD_BYTES);
    head.writeUIntLE(first, 0, 6);
    head.writeUInt16LE(certificate.commits.length, 6);
    head.writeUInt32LE(bytes.length, 8);
    head.writeUInt32LE(crc32(bytes), 12);
    if (this.#lastWritten !== file) this.#cutHalfRecord(file);
    this.#lastWritten = undefined;
    this.#disk.write(file, this.#disk.size(file), Buffer.concat([head, bytes]));
    this.#lastWritten = file;
    return Math.min(this.windowOf(first).last, first + certificate.commits.length - 1);
  }

  /** False if a certificate in a file has changed. Half a record at the end is no damage. */
  isWhole(file: string): boolean {
    let end = 0;
    for (const held of this.#records(file)) {
      if (held.start !== end + HEAD_BYTES || this.#read(file, held) === undefined) return false;
      end = held.start + held.length;
    }
    const size = this.#disk.size(file);
    const head = this.#headAt(file, end);
    return end === size || head === undefined || (head.start + head.length > size && !this.#fits(file, head, size));
  }

  /** Removes the damaged bytes from the file that has this commit. Returns its name if there were any. `sync`: see `Archive.sync`. */
  async mend(commit: number, sync: () => Promise<void>): Promise<string | undefined> {
    const file = this.#fileOf(commit);
    this.#disk.release(file);
    if (this.isWhole(file)) return undefined;
    const [next, size] = [`${file}.new`, this.#disk.size(file)];
    this.#disk.truncate(next, 0);
    for (const held of this.#records(file)) {
      const bytes = new Uint8Array(HEAD_BYTES + held.length);
      this.#disk.read(file, held.start - HEAD_BYTES, bytes);
      if (this.#read(file, held) !== undefined) this.#disk.write(next, this.#disk.size(next), bytes);
    }
    await sync();
    if (this.#disk.size(file) === size) this.#disk.rename(next, file);
    else this.#disk.remove(next);
    return file;
  }

  /** Deletes the file that has this commit. */
  delete(commit: number): void {
    this.#disk.remove(this.#fileOf(commit));
  }

  /** A crash or a full disk may leave half a record. With a further one behind it, it would look like damage. */
  #cutHalfRecord(file: string): void {
    const end = this.#records(file).reduce((_, { start, length }) => start + length, 0);
    if (end < this.#disk.size(file) && this.isWhole(file)) this.#disk.truncate(file, end);
  }

  /** The records of a file, unchecked. Behind bytes that a crash or damage has left, it searches for the next intact one. */
  *#records(file: string): Generator<Held> {
    const size = this.#disk.size(file);
    const window = { first: Number.parseInt(file, 10), last: Number.parseInt(file, 10) + this.#segmentCommits - 1 };
    const isPlausible = (held: Held | undefined): held is Held =>
      held !== undefined &&
      held.first >= window.first &&
      held.first <= Math.min(held.last, window.last) &&
      held.last - held.first < MAX_CERTIFICATE_COMMITS &&
      held.length > 0 &&
      held.start + held.length <= size;
    for (let at = 0; at < size;) {
      const held = this.#headAt(file, at);
      const end = isPlausible(held) ? held.start + held.length : at;
      if (isPlausible(held) && (end === size || isPlausible(this.#headAt(file, end)) || this.#read(file, held))) {
        yield held;
        at = end;
        continue;
      }
      const rest = Buffer.alloc(size - at);
      this.#disk.read(file, at, rest);
      let skipped = 1;
      for (; skipped + HEAD_BYTES <= rest.length; skipped++) {
        const found = headIn(rest, skipped, at);
        if (isPlausible(found) && this.#read(file, found) !== undefined) break;
      }
      at += skipped + HEAD_BYTES <= rest.length ? skipped : rest.length;
    }
  }

  #headAt(file: string, at: number): Held | undefined {
    const head = Buffer.alloc(HEAD_BYTES);
    return this.#disk.read(file, at, head) ? headIn(head, 0, at) : undefined;
  }

  /** True if a record is whole up to the end of its file, so that only its length has changed. */
  #fits(file: string, held: Held, size: number): boolean {
    return this.#read(file, { ...held, length: size - held.start }) !== undefined;
  }

  /** The checksum does not cover the commits in the head, so they are compared with the certificate. */
  #read(file: string, { first, last, start, length, crc }: Held): Certificate | undefined {
    const bytes = new Uint8Array(length);
    if (length === 0 || !this.#disk.read(file, start, bytes) || crc32(bytes) !== crc) return undefined;
    const certificate = decodeCertificate(bytes);
    return certificate.commits[0]?.index === first && certificate.commits.at(-1)!.index === last
      ? certificate
      : undefined;
  }

  #fileOf(commit: number): string {
    return fileOf(this.windowOf(commit).first, 'certificates');
  }
}

/** The head at position `at` of bytes that begin at position `offset` of their file. */
function headIn(bytes: Buffer, at: number, offset: number): Held {
  const first = bytes.readUIntLE(at, 6);
  const [length, crc] = [bytes.readUInt32LE(at + 8), bytes.readUInt32LE(at + 12)];
  return { first, last: first + bytes.readUInt16LE(at + 6) - 1, start: offset + at + HEAD_BYTES, length, crc };
}
