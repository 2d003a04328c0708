/** Keeps LMDB away from pages that nobody has checked. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { replaceFile } from '../disk/replace-file.ts';
import { type LmdbRoot, openLmdb } from './lmdb-open.ts';
import { LmdbPages } from './lmdb-pages.ts';
import type { Entry } from './merged-view.ts';

/** A larger file is checked while it is in use, so that a start stays quick. */
const CHECK_FIRST_BYTES = 64 * 1024 * 1024;
const LEAVES_PER_TURN = 64;
/** This file stays if a check has found damage, or if the process has died before its end. The next start then checks first. */
const UNCHECKED = 'unchecked';

/** Returns the checksum, or undefined if it was stopped. Throws `STORE_CORRUPT`. */
export async function checkPages(pages: LmdbPages, isStopped = (): boolean => false): Promise<number | undefined> {
  const steps = pages.checkAll();
  for (let leaves = 1; !isStopped(); leaves++) {
    const step = steps.next();
    if (step.done) return step.value;
    if (leaves % LEAVES_PER_TURN === 0) await nextTurn();
  }
  return undefined;
}

/** Call it with the lock, before LMDB opens. Returns the checksum, or undefined if the file must be checked later. Throws `STORE_CORRUPT`. */
export async function checkBeforeOpen(directory: string, maxBytes = CHECK_FIRST_BYTES): Promise<number | undefined> {
  const pages = LmdbPages.open(directory);
  if (pages === undefined) return 0;
  try {
    if (pages.fileBytes > maxBytes && !existsSync(join(directory, UNCHECKED))) {
      pages.checkFree();
      replaceFile(join(directory, UNCHECKED), '');
      return undefined;
    }
    const checksum = await checkPages(pages);
    noteNoDamage(directory);
    return checksum;
  } finally {
    pages.close();
  }
}

export function noteNoDamage(directory: string): void {
  rmSync(join(directory, UNCHECKED), { force: true });
}

/** Reads an LMDB whose check is not finished. Until {@link end}, it checks each page before LMDB gets to it. */
export class GuardedReads {
  /** Later pages were written by this process. */
  readonly pages: LmdbPages;
  readonly #root: LmdbRoot;
  #reader: { done(): void } | undefined;

  constructor(root: LmdbRoot, directory: string) {
    this.#root = root;
    this.#reader = root.useReadTransaction();
    this.pages = LmdbPages.open(directory)!;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#check(key);
    return this.#root.get(key);
  }

  *getRange(range: Parameters<LmdbRoot['getRange']>[0] & { readonly start: Uint8Array }): Generator<Entry> {
    this.#check(range.start);
    for (const entry of this.#root.getRange(range)) {
      yield entry;
      this.#check(entry.key);
    }
  }

  end(): void {
    if (this.#reader === undefined) return;
    this.#reader.done();
    this.#reader = undefined;
    this.pages.close();
  }

  #check(key: Uint8Array): void {
    if (this.#reader !== undefined) this.pages.checkAround(key);
  }
}

export interface HeldPages {
  /** Undefined if the file is missing or empty. */
  readonly pages: LmdbPages | undefined;
  close(): Promise<void>;
}

/** The pages of an LMDB that a validator may be writing to. They stay as they are until `close`. Throws `STORE_CORRUPT`. */
export function holdPages(directory: string): HeldPages {
  const first = LmdbPages.open(directory);
  // Every writer has this file.
  if (first === undefined || !existsSync(join(directory, 'lock.mdb')))
    return { pages: first, close: async () => first?.close() };
  first.close();
  const root = openLmdb(directory, true);
  const reads = new GuardedReads(root, directory);
  const close = (): Promise<void> => {
    reads.end();
    return root.close();
  };
  return { pages: reads.pages, close };
}

/** Checks a whole LMDB, also while its validator runs. Throws `STORE_CORRUPT`. */
export async function checkLmdb(directory: string): Promise<void> {
  const { pages, close } = holdPages(directory);
  if (pages !== undefined) await checkPages(pages).finally(close);
}
