/**
 * Notices changes of the previous home's settings and their files after `pq keys rotate`. The operator owns these files, so no start
 * replaces them. A note in plain text keeps the warning up until the operator deletes it, because the new home may lack a veto.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { checksumOf } from '../../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import type { PreviousHome } from './previous-home.ts';

export const SETTINGS_NOT_MOVED = 'SETTINGS_NOT_MOVED';

/** The files of `folder` that have changed since they were copied or noted, and that `home` does not have in that state. */
export function unmovedFiles(home: string, { files = {} }: PreviousHome, folder: string): string[] {
  return Object.keys(files).filter(
    (file) => !['', files[file], checksumOf(join(home, file))].includes(checksumOf(join(folder, file))),
  );
}

export function unmovedText(home: string, folder: string, files: readonly string[]): string {
  return `These files have changed in ${folder} since pq keys rotate: ${files.join(', ')}. Make the same changes in ${home}.`;
}

/** Adds the unmoved files to the note, and keeps their checksums in `previous`, so that each change is noted once. Throws the errors of the disk. */
export function noteUnmovedFiles(home: string, previous: PreviousHome, folder: string): void {
  const files = unmovedFiles(home, previous, folder);
  if (files.length === 0) return;
  const [earlier, line] = [noteIn(home), `${unmovedText(home, folder, files)}\n`];
  if (!earlier.includes(line)) replaceFile(homePaths(home).unmovedSettings, earlier + line);
  for (const file of files) previous.files![file] = checksumOf(join(folder, file));
}

/** The text of the note; empty if there is none. */
export function noteIn(home: string): string {
  return hasNote(home) ? readFileSync(homePaths(home).unmovedSettings, 'utf8') : '';
}

/** Undefined if there is no note. It names no folder, because clients can read the status. */
export function unmovedWarning(home: string): string | undefined {
  if (!hasNote(home)) return undefined;
  return `This home may lack rules, lists or models that its previous one got after pq keys rotate. ${HOME_LAYOUT.unmovedSettings} in the home names the files. Make the same changes, reload or restart the validator, and then delete that note.`;
}

function hasNote(home: string): boolean {
  return existsSync(homePaths(home).unmovedSettings);
}
