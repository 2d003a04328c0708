/**
 * Certificates of decisions that have no seal, kept when the block log is pruned. There is one file for the commits up to each multiple of the
 * segments' length: record ‖ record ‖ …, where a record is first commit u48 ‖ commits u16 ‖ length u32 ‖ crc32 u32 ‖ certificate.
 */
import { crc32 } from 'node:zlib';
import { decodeCertificate, encodeCertificate } from '../../protocol/proofs/certificate.ts';
import type { Certificate } from '../../protocol/types.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import { fileOf, type Range } from './segment.ts';

const HEAD_BYTES = 16;

interface Held extends Range {
  readonly start: number;
  readonly length: number;
  readonly crc: number;
}

export class KeptCertificates {
  readonly #disk: ArchiveDisk;
  readonly #segmentCommits: number;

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
      const bytes = held.first <= commit && commit <= held.last ? this.#read(file, held) : undefined;
      if (bytes === undefined) continue;
      const { commits, entries } = decodeCertificate(bytes);
      return { commits: commits.slice(commit - held.first), entries };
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
    const last = [...this.#records(file)].at(-1);
    const end = last === undefined ? 0 : last.start + last.length;
    // A crash may have left half a record.
    this.#disk.truncate(file, end);
    this.#disk.write(file, end, Buffer.concat([head, bytes]));
    return Math.min(this.windowOf(first).last, first + certificate.commits.length - 1);
  }

  /** False if a certificate in a file has changed. Half a record at the end is no damage. */
  isWhole(file: string): boolean {
    return this.#records(file).every((held) => this.#read(file, held) !== undefined);
  }

  /** Deletes the file that has this commit. */
  delete(commit: number): void {
    this.#disk.remove(this.#fileOf(commit));
  }

  *#records(file: string): Generator<Held> {
    const size = this.#disk.size(file);
    const head = Buffer.alloc(HEAD_BYTES);
    for (let at = 0; this.#disk.read(file, at, head); ) {
      const [first, length] = [head.readUIntLE(0, 6), head.readUInt32LE(8)];
      const start = at + HEAD_BYTES;
      if (length === 0 || start + length > size) return;
      yield { first, last: first + head.readUInt16LE(6) - 1, start, length, crc: head.readUInt32LE(12) };
      at = start + length;
    }
  }

  #read(file: string, { start, length, crc }: Held): Uint8Array | undefined {
    const bytes = new Uint8Array(length);
    return this.#disk.read(file, start, bytes) && crc32(bytes) === crc ? bytes : undefined;
  }

  #fileOf(commit: number): string {
    return fileOf(this.windowOf(commit).first, 'certificates');
  }
}
