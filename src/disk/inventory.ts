/**
 * Knows which files a home should have, so that a deleted one is noticed. Each has an empty marker in `data/inventory-1`, which comes after the
 * file and goes before it. So the validator and commands need no lock, and a kill raises no false alarm.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { homePaths } from './home-layout.ts';

/** Ends the marker of a file that was deleted and then begun again. No encoded name has it. */
const BEGUN_AGAIN = '+';

export class Inventory {
  readonly #home: string;
  readonly #folder: string;

  constructor(home: string) {
    this.#home = home;
    this.#folder = homePaths(home).inventory;
  }

  /** Until this is called, a home has no inventory, and nothing is noted. Throws the errors of the disk. */
  open(): void {
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
  }

  /** Call it before a file may be created. A new file must not hide the loss of an earlier one with its name. */
  beforeWrite(path: string): void {
    const marker = this.#markerOf(path);
    // In this order, because another process may be creating the file and then its marker.
    if (existsSync(marker) && !existsSync(path)) mark(`${marker}${BEGUN_AGAIN}`);
  }

  /** Call it when the file exists. */
  add(path: string): void {
    mark(this.#markerOf(path));
  }

  /** Call it before the file is deleted on purpose. Throws the errors of the disk. */
  remove(path: string): void {
    for (const end of ['', BEGUN_AGAIN]) rmSync(`${this.#markerOf(path)}${end}`, { force: true });
  }

  /** The files that somebody else has deleted, relative to the home and with forward slashes. The validator may run. */
  deleted(): string[] {
    const files = (existsSync(this.#folder) ? readdirSync(this.#folder) : []).flatMap((marker) => {
      const file = fileOf(marker);
      if (file === undefined) return [];
      if (marker.endsWith(BEGUN_AGAIN)) return file;
      // The validator may have deleted both since the folder was read.
      return !existsSync(join(this.#home, file)) && existsSync(join(this.#folder, marker)) ? file : [];
    });
    return [...new Set(files)].sort();
  }

  #markerOf(path: string): string {
    return join(this.#folder, encodeURIComponent(relative(this.#home, path).replaceAll(sep, '/')));
  }
}

function mark(marker: string): void {
  try {
    writeFileSync(marker, '', { flag: 'wx' });
  } catch {
    // It exists, or this user may not write to `data/`. No write of data may fail for that, and the next start notes all files.
  }
}

/** Undefined for a name that is no marker. */
function fileOf(marker: string): string | undefined {
  try {
    return decodeURIComponent(marker.replace(BEGUN_AGAIN, ''));
  } catch {
    return undefined;
  }
}
