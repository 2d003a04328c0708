import { createReadStream } from 'node:fs';
import { chown, type FileHandle, mkdir, open, readdir, readFile, rm, stat } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { parseJson } from '../common/json.ts';
import { copyFile, filesIn } from '../disk/folders.ts';
import { homePaths } from '../disk/home-layout.ts';
import { replaceFile } from '../disk/replace-file.ts';
import { syncDirectory } from '../store/durable-file.ts';
import type { Log } from './log.ts';

const FORMAT = 1;
/** A file is full at this size. */
const FILE_BYTES = 4 * 1024 * 1024;
/** So many bytes at the end of a file have its last entry. */
const TAIL_BYTES = 64 * 1024;
const NEWLINE = 10;
/** Entries that wait for the disk share one sync, because a client can meet thousands of vetoes a second. One write fills this share of a file at most. */
const MAX_WRITE_SHARE = 1 / 16;

/** A search reads so many of the newest files. */
const MAX_SEARCHED_FILES = 16;

export const AUDIT_SUBJECTS = ['findings', 'labels', 'reloads', 'clients', 'approvals', 'vetoes'] as const;
export type AuditSubject = (typeof AUDIT_SUBJECTS)[number];

/** `client`: a caller of the node; `by` is empty unless it is a named client. `user`: a user of this machine, who ran a command. */
export interface Actor {
  readonly via: 'client' | 'user' | 'signal' | 'node';
  readonly by: string;
}

export interface Change extends Actor {
  readonly subject: AuditSubject;
  readonly action: string;
  readonly details: Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;
}

export interface AuditEntry extends Change {
  /** ISO 8601, UTC. */
  readonly time: string;
}

/** Resolves when the entry is on disk. Never rejects: the change has been made, so a failure is only a warning. */
export type Audit = (change: Change) => Promise<void>;

/** The user who runs this process, and the one who called sudo. */
export function processUser(): Actor {
  let name: string;
  try {
    name = userInfo().username;
  } catch {
    // A container's user may have no name.
    name = `uid ${process.getuid?.()}`;
  }
  const { SUDO_USER } = process.env;
  return { via: 'user', by: SUDO_USER && SUDO_USER !== name ? `${SUDO_USER} as ${name}` : name };
}

/** `log` gets an entry that cannot be written, so that it is not lost. `nowMs`: the system time. */
export function auditOf(home: string, log: Log, nowMs: () => number = Date.now, fileBytes = FILE_BYTES): Audit {
  let last = Promise.resolve();
  const waiting = new Map<AuditSubject, { readonly lines: string[]; readonly written: Promise<void> }>();
  return ({ subject, action, via, by, details }) => {
    const line = JSON.stringify({
      format: FORMAT,
      time: new Date(nowMs()).toISOString(),
      subject,
      action,
      via,
      by,
      details,
    });
    const batch = waiting.get(subject);
    if (batch !== undefined && (batch.lines.length + 1) * line.length <= MAX_WRITE_SHARE * fileBytes) {
      batch.lines.push(line);
      return batch.written;
    }
    const lines = [line];
    last = last
      .then(() => {
        if (waiting.get(subject)?.lines === lines) waiting.delete(subject);
        return append(home, subject, lines.join('\n'), fileBytes);
      })
      .catch((error: Error) => {
        const problem = `The change is made, but the audit log lacks it: check the disk and the permissions of ${homePaths(home).audit} (${error.message}).`;
        for (const each of lines)
          log({ level: 'warn', code: 'AUDIT_FAILED', message: `${problem} The entry is ${each}` });
      });
    waiting.set(subject, { lines, written: last });
    return last;
  };
}

async function append(home: string, subject: AuditSubject, line: string, fileBytes: number): Promise<void> {
  const folder = homePaths(home).audit;
  if ((await mkdir(folder, { recursive: true, mode: 0o700 })) !== undefined) await adopt(folder, home);
  const newest = (await numbersOf(folder, subject)).at(-1);
  const isFull = newest === undefined || (await stat(fileOf(folder, subject, newest))).size >= fileBytes;
  const number = (newest ?? 0) + Number(isFull);
  await using file = await open(fileOf(folder, subject, number), 'a+', 0o600);
  if (isFull) await adopt(fileOf(folder, subject, number), folder);
  await file.appendFile(`${(await isCut(file)) ? '\n' : ''}${line}\n`);
  await file.datasync();
}

/** Deletes the full files whose last entry is older than `beforeMs`. Never rejects: a later call tries again. */
export async function expireAudit(home: string, beforeMs: number, log: Log): Promise<void> {
  const folder = homePaths(home).audit;
  try {
    for (const subject of AUDIT_SUBJECTS)
      for (const number of (await numbersOf(folder, subject)).slice(0, -1)) {
        const file = fileOf(folder, subject, number);
        const lastMs = await lastTimeIn(file);
        if (lastMs >= beforeMs) break;
        if (lastMs < beforeMs) await rm(file, { force: true });
      }
  } catch (error) {
    const message = `Old entries of the audit log stay: check the permissions of ${folder} (${(error as Error).message}).`;
    log({ level: 'warn', code: 'AUDIT_FAILED', message });
  }
}

/** NaN if no entry at the end of the file can be read. */
async function lastTimeIn(file: string): Promise<number> {
  const start = Math.max(0, (await stat(file)).size - TAIL_BYTES);
  const lines = (await textOf(createReadStream(file, { start }))).split('\n');
  return Date.parse(entryIn(lines.findLast(entryIn) ?? '')?.time ?? '');
}

/** Makes a new entry of a folder durable. If root has made it, the folder's owner gets it, or the validator could not write to it. */
async function adopt(path: string, folder: string): Promise<void> {
  const { uid, gid } = await stat(folder);
  if (process.getuid?.() === 0 && uid !== 0) await chown(path, uid, gid);
  await syncDirectory(folder);
}

/** True if a crash or a full disk has cut the last line. */
async function isCut(file: FileHandle): Promise<boolean> {
  const { size } = await file.stat();
  return size > 0 && (await file.read(Buffer.alloc(1), 0, 1, size - 1)).buffer[0] !== NEWLINE;
}

function fileOf(folder: string, subject: AuditSubject, number: number): string {
  return join(folder, `${subject}-${String(number).padStart(6, '0')}.jsonl`);
}

/** The numbers of a subject's files, in ascending order. */
async function numbersOf(folder: string, subject: AuditSubject): Promise<number[]> {
  const pattern = new RegExp(`^${subject}-(\\d{6,15})\\.jsonl$`);
  const names = (await readdir(folder).catch(unlessMissing)) ?? [];
  return names
    .flatMap((name) => pattern.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b);
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
  return undefined;
}

/** The entries on these subjects, the oldest first. `onGap` is told of each line that cannot be read, and of deleted files. */
export async function* readAudit(
  home: string,
  subjects: readonly AuditSubject[],
  onGap: (text: string) => void,
): AsyncGenerator<AuditEntry> {
  const sources = [...new Set(subjects)].map((subject) => entriesOn(homePaths(home).audit, subject, onGap));
  const heads = await Promise.all(sources.map(async (source) => (await source.next()).value));
  for (;;) {
    const at = heads.reduce((best, head, i) => (head && (best < 0 || head.time < heads[best]!.time) ? i : best), -1);
    if (at < 0) return;
    yield heads[at]!;
    heads[at] = (await sources[at]!.next()).value;
  }
}

/** The entries that have one of `values` as a whole text, the newest first. A last `null` says that older files were not read. */
export async function* searchAudit(
  home: string,
  subject: AuditSubject,
  values: readonly string[],
): AsyncGenerator<AuditEntry | null> {
  const folder = homePaths(home).audit;
  const texts = values.map((value) => JSON.stringify(value));
  const isIn = (part: string | Buffer): boolean => texts.some((text) => part.includes(text));
  for (const [i, number] of (await numbersOf(folder, subject)).reverse().entries()) {
    if (i === MAX_SEARCHED_FILES) return yield null;
    const bytes = await readFile(fileOf(folder, subject, number)).catch(unlessMissing);
    const lines = bytes && isIn(bytes) ? bytes.toString().split('\n').filter(isIn) : [];
    yield* lines.reverse().flatMap((line) => entryIn(line) ?? []);
  }
}

async function* entriesOn(
  folder: string,
  subject: AuditSubject,
  onGap: (text: string) => void,
): AsyncGenerator<AuditEntry, undefined> {
  let next = 1;
  for (const number of await numbersOf(folder, subject)) {
    const file = fileOf(folder, subject, number);
    const text = await readFile(file, 'utf8').catch(unlessMissing);
    if (text === undefined) continue;
    if (number > next) onGap(`Entries on ${subject} before ${file} have been deleted.`);
    next = number + 1;
    for (const [i, line] of text.split('\n').entries()) {
      const entry = entryIn(line);
      if (entry !== undefined) yield entry;
      else if (line !== '') onGap(`Line ${i + 1} of ${file} cannot be read, and is left out.`);
    }
  }
}

export function entryIn(line: string): AuditEntry | undefined {
  try {
    // Another process may have cut its line just before this one was appended. Texts cannot have this mark, because their quotes are escaped.
    const { format, ...entry } = parseJson(line.slice(Math.max(0, line.lastIndexOf('{"format":')))) as AuditEntry & {
      readonly format: unknown;
    };
    const hasTexts = [entry.time, entry.subject, entry.action, entry.via, entry.by].every(
      (each) => typeof each === 'string',
    );
    return format === FORMAT && hasTexts && entry.details instanceof Object ? entry : undefined;
  } catch {
    return undefined;
  }
}

/** Gives a home the entries of a backup, or of the home with the previous keys. Entries that it has stay. No validator may run in `to`. */
export async function carryAudit(home: string, to: string): Promise<void> {
  const [from, target] = [homePaths(home).audit, homePaths(to).audit];
  const linesOf = async (file: string): Promise<string[]> =>
    ((await readFile(file, 'utf8').catch(unlessMissing)) ?? '').split('\n').filter((line) => line !== '');
  for (const name of filesIn(from)) {
    // An operator's rotation may have compressed the file.
    if (!name.endsWith('.jsonl')) {
      copyFile(join(from, name), join(target, name));
      continue;
    }
    const [theirs, own] = await Promise.all([linesOf(join(from, name)), linesOf(join(target, name))]);
    const known = new Set(theirs);
    const lines = [...theirs, ...own.filter((line) => !known.has(line))];
    if (lines.length > theirs.length) {
      const times = new Map(lines.map((line) => [line, Date.parse(entryIn(line)?.time ?? '') || 0]));
      lines.sort((a, b) => times.get(a)! - times.get(b)!);
    }
    await mkdir(target, { recursive: true, mode: 0o700 });
    replaceFile(join(target, name), lines.map((line) => `${line}\n`).join(''), { mode: 0o600 });
  }
}
