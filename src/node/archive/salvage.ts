/** Reads a file of the archive that has no footer. Its rows have their own checksums, and only its names are lost. */
import { equalBytes, toHex } from '../../common/bytes.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { MAX_VALIDATORS } from '../../protocol/constants.ts';
import { PageRoots } from '../../protocol/proofs/page-roots.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { Footer } from './footer.ts';
import { cursorIn, readRows, rowBytes, SEGMENT_FORMAT } from './segment.ts';

/** Rows at the start of a file from which the length of a row is guessed, and rows that are read at once. */
const PROBED_ROWS = 64;
const READ_ROWS = 1024;

/** The rows up to the last intact one, as far as their commits are at most `lastCommit`. `last`: the commit of that row, or 0. */
export function salvageRows(
  kernels: Kernels,
  disk: ArchiveDisk,
  file: string,
  lastCommit = Number.POSITIVE_INFINITY,
): { readonly footer: Footer; readonly last: number } {
  const sizes = Array.from({ length: MAX_VALIDATORS }, (_, i) => i + 1);
  const validators = sizes.find((size) => readRows(disk, file, size, 0, PROBED_ROWS).some(Boolean)) ?? 1;
  const pages = new PageRoots(kernels, validators);
  let [rows, last] = [0, 0];
  for (let from = 0; from * rowBytes(validators) < disk.size(file); from += READ_ROWS) {
    for (const [i, row] of readRows(disk, file, validators, from, from + READ_ROWS).entries()) {
      if (row === undefined || cursorIn(row).commit > lastCommit) continue;
      pages.add(row);
      [rows, last] = [from + i + 1, cursorIn(row).commit];
    }
  }
  // The roots of the pages follow the rows of a closed file. They show that no row is missing.
  const computed = pages.finish();
  const stored = new Uint8Array(computed.pages.length);
  const isWhole =
    rows > 0 && disk.read(file, rows * rowBytes(validators), stored) && equalBytes(stored, computed.pages);
  const hashes = { lastDigest: toHex(new Uint8Array(DIGEST_BYTES)), root: isWhole ? toHex(computed.root) : '' };
  return { footer: { format: SEGMENT_FORMAT, validators, rows, ...hashes, names: [''] }, last };
}

/** The footer of a closed file. If rows may be missing at its end, it counts one more, which readers then find damaged. */
export function salvageFooter(kernels: Kernels, disk: ArchiveDisk, file: string): Footer {
  const { footer } = salvageRows(kernels, disk, file);
  return footer.root === '' ? { ...footer, rows: footer.rows + 1 } : footer;
}
