import type { Kernels } from '../../kernels/kernels.ts';
import { DIGEST_BYTES } from '../blocks/header.ts';
import { ARCHIVE_PAGE_ENTRIES } from '../constants.ts';
import { entryBytes } from './archive-entry.ts';

/** The Merkle roots of the pages of a list of entries that grows. */
export class PageRoots {
  readonly #kernels: Kernels;
  readonly #entryBytes: number;
  readonly #page: Uint8Array;
  readonly #roots: Uint8Array[] = [];
  #end = 0;

  constructor(kernels: Kernels, validators: number) {
    this.#kernels = kernels;
    this.#entryBytes = entryBytes(validators);
    this.#page = new Uint8Array(ARCHIVE_PAGE_ENTRIES * this.#entryBytes);
  }

  /** Takes an entry, or a row that begins with one. */
  add(entry: Uint8Array): void {
    this.#page.set(entry.length > this.#entryBytes ? entry.subarray(0, this.#entryBytes) : entry, this.#end);
    this.#end += this.#entryBytes;
    if (this.#end === this.#page.length) this.#endPage();
  }

  /** Ends the list. Returns the roots of its pages, and the root over them. */
  finish(): { readonly pages: Uint8Array; readonly root: Uint8Array } {
    if (this.#end > 0) this.#endPage();
    const pages = new Uint8Array(this.#roots.length * DIGEST_BYTES);
    for (const [i, root] of this.#roots.entries()) pages.set(root, i * DIGEST_BYTES);
    return { pages, root: this.#kernels.merkleRootOfRecords(pages, DIGEST_BYTES) };
  }

  #endPage(): void {
    this.#roots.push(this.#kernels.merkleRootOfRecords(this.#page.subarray(0, this.#end), this.#entryBytes));
    this.#end = 0;
  }
}
