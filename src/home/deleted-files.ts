/** Turns the deleted files of a home into losses of their parts. The manifest says which files are watched. */
import { lstatSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { filesIn } from '../disk/folders.ts';
import { Inventory } from '../disk/inventory.ts';
import { carriersOf, type HomePart } from '../member/stored/part.ts';
import { memberIn } from './hand-over/previous-home.ts';
import type { Loss } from './losses.ts';
import { HANDED_PARTS, partOfFile } from './manifest.ts';

const MAX_NAMED_FILES = 3;

/** The watched files at these paths. */
function watchedIn(home: string, paths: readonly string[]): string[] {
  const files = paths.flatMap((path) => {
    const stats = statSync(join(home, path), { throwIfNoEntry: false });
    if (stats?.isDirectory()) return filesIn(join(home, path)).map((name) => `${path}/${name}`);
    return stats === undefined ? [] : path;
  });
  return files.filter(isWatched);
}

function isWatched(file: string): boolean {
  const part = partOfFile(file);
  return part !== undefined && (part.watched?.test(file) === true || givenOf(part).includes(file));
}

function givenOf(part: HomePart): string[] {
  return carriersOf(part).flatMap(({ given }) => given ?? []);
}

/** Notes all watched files that a home has now, and the copies that wait for its start. Throws the errors of the disk. */
export function watchFiles(home: string): void {
  const inventory = new Inventory(home);
  inventory.open();
  for (const part of HANDED_PARTS) {
    const paths = [...part.paths.map((path) => path.replace(/\*$/, '')), ...givenOf(part)];
    for (const path of watchedIn(home, paths).map((file) => join(home, file))) {
      // The operator keeps a linked file elsewhere, such as in a Kubernetes Secret, and may remove the link.
      if (lstatSync(path, { throwIfNoEntry: false })?.isFile()) inventory.add(path);
      else inventory.remove(path);
    }
  }
}

/** Call it before the copies of a part are deleted. Throws the errors of the disk. */
export function unwatchCopies(home: string, part: HomePart): void {
  const inventory = new Inventory(home);
  for (const file of watchedIn(home, givenOf(part))) inventory.remove(join(home, file));
}

/** One loss for each part of these deleted files. A writer may also have noted files that it can make again. */
export function deletionsIn(home: string, files: readonly string[] = new Inventory(home).deleted()): Loss[] {
  return [...Map.groupBy(files.filter(isWatched), (file) => partOfFile(file)!)].map(([part, own]) => {
    const more = own.length > MAX_NAMED_FILES ? ` and ${own.length - MAX_NAMED_FILES} more` : '';
    return {
      part: part.name,
      unreadKey: memberIn(home)?.key ?? '',
      isBlind: part.isBlindAfterDeletion?.(home) === true,
      deleted: `${own.slice(0, MAX_NAMED_FILES).join(', ')}${more}`,
    };
  });
}
