/**
 * Notices changes of the previous home's settings and their files after `pq keys rotate`. The operator owns these files, so no start
 * replaces them. A note in plain text keeps the warning up until the operator deletes it, because the new home may lack a veto.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { checksumOf } from '../../disk/folders.ts';
import { HOME_LAYOUT, homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import type { PreviousHome } from '../../member/stored/part.ts';
import type { Log } from '../../node/log.ts';

export const SETTINGS_NOT_MOVED = 'SETTINGS_NOT_MOVED';
const LACK = 'This home may lack rules, lists or models that its previous one got after pq keys rotate.';

/** The files of `folder` that have changed since they were copied or noted, and that `home` does not have in that state. */
export function unmovedFiles(home: string, previous: PreviousHome, folder: string): string[] {
  const { files = filesOfOldRotation(home, folder), copiedConfig } = previous;
  return Object.keys(files).filter((file) => {
    const state = stateOf(join(folder, file));
    // A backup lacks secrets such as the password file. So a missing file counts as a change only if it may be a card.
    if (state === '' && !file.endsWith('.json')) return false;
    return ![files[file], stateOf(join(home, file))].includes(state) && (state === '' || state !== copiedConfig);
  });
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
  return `These files of ${folder} seem to be changed or deleted since pq keys rotate: ${files.join(', ')}. Compare them with those of ${home}.`;
}

/** Undefined if there is no note. */
export function unmovedWarning(home: string): string | undefined {
  if (!existsSync(homePaths(home).unmovedSettings)) return undefined;
  return `${LACK} ${HOME_LAYOUT.unmovedSettings} in the home names the files. Make the same changes, reload or restart the validator, and then delete that note.`;
}

export class UnmovedSettings {
  readonly #home: string;
  readonly #log: Log;
  /** The lines that could not be written into the note. */
  readonly #unwritten = new Set<string>();
  #logged = '';

  constructor(home: string, log: Log) {
    this.#home = home;
    this.#log = log;
  }

  /** It names no folder, because clients can read the status. */
  get warning(): string | undefined {
    const unwritten = `${LACK} The log names the files. Make the same changes, and restart the validator.`;
    return this.#unwritten.size > 0 ? unwritten : unmovedWarning(this.#home);
  }

  /** Notes each change once: `previous` keeps its checksum. A note that cannot be written must not cost the data of the hand-over. */
  compare(previous: PreviousHome, folder: string): void {
    const files = unmovedFiles(this.#home, previous, folder);
    if (files.length === 0) return;
    const [earlier, line] = [this.#note, `${unmovedText(this.#home, folder, files)}\n`];
    try {
      if (!earlier.includes(line)) replaceFile(homePaths(this.#home).unmovedSettings, earlier + line);
    } catch {
      this.#unwritten.add(line);
      return;
    }
    const states = files.map((file) => [file, stateOf(join(folder, file))]);
    previous.files = { ...previous.files, ...Object.fromEntries(states) };
  }

  /** Logs the warning with the files, unless this process has done so. */
  warn(): void {
    const { warning } = this;
    const message = `${warning} ${this.#note}${[...this.#unwritten].join('')}`.trim().replaceAll('\n', ' ');
    if (warning === undefined || message === this.#logged) return;
    this.#logged = message;
    this.#log({ level: 'warn', code: SETTINGS_NOT_MOVED, message });
  }

  /** Empty if there is no note, or if it cannot be read. */
  get #note(): string {
    try {
      return readFileSync(homePaths(this.#home).unmovedSettings, 'utf8');
    } catch {
      return '';
    }
  }
}
