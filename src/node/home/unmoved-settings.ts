/**
 * Notices changes of the previous home's settings and their files after `pq keys rotate`. The operator owns these files, so no start
 * replaces them. A note in plain text keeps the warning up until the operator deletes it, because the new home may lack a veto.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { checksumOf } from '../../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import type { PreviousHome } from './previous-home.ts';

export const SETTINGS_NOT_MOVED = 'SETTINGS_NOT_MOVED';

/** The files of `folder` that have changed since they were copied or noted, and that `home` does not have in that state. */
export function unmovedFiles(home: string, previous: PreviousHome, folder: string): string[] {
  const { files = filesOfOldRotation(home, folder), copiedConfig } = previous;
  return Object.keys(files).filter(
    (file) => !['', files[file], copiedConfig, stateOf(join(home, file))].includes(stateOf(join(folder, file))),
  );
}

/** Release 0.2.0 copied only the settings, and noted no checksum. So the times of the files must show a later change. */
function filesOfOldRotation(home: string, folder: string): Record<string, string> {
  const [changedMs = 0, rotatedMs = 0] = [homePaths(folder).config, homePaths(home).entry].map(
    (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs,
  );
  return changedMs > rotatedMs ? { [HOME_LAYOUT.config]: '' } : {};
}

/** A file that cannot be read counts as changed. */
function stateOf(path: string): string {
  try {
    return checksumOf(path);
  } catch {
    return `unreadable: ${path}`;
  }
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
  previous.files = {
    ...previous.files,
    ...Object.fromEntries(files.map((file) => [file, stateOf(join(folder, file))])),
  };
}

/** The text of the note; empty if there is none, or if it cannot be read. */
export function noteIn(home: string): string {
  try {
    return readFileSync(homePaths(home).unmovedSettings, 'utf8');
  } catch {
    return '';
  }
}

/** Undefined if there is no note. It names no folder, because clients can read the status. */
export function unmovedWarning(home: string): string | undefined {
  if (!existsSync(homePaths(home).unmovedSettings)) return undefined;
  return `This home may lack rules, lists or models that its previous one got after pq keys rotate. ${HOME_LAYOUT.unmovedSettings} in the home names the files. Make the same changes, reload or restart the validator, and then delete that note.`;
}
