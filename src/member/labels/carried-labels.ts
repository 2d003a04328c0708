/** Adds the labels of another home to the file of this one. The file only grows, so its index stays valid. */
import { hash } from 'node:crypto';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { chunksOf, copyFile } from '../../disk/folders.ts';
import { homePaths, LABELS_FILE } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { type Label, labelIn, lineOf } from './label-book.ts';

const NEWLINE = 10;
const LINES_PER_WRITE = 1000;

const fileOf = (home: string): string => join(homePaths(home).labels, LABELS_FILE);
/** A record without a key may have been labelled under another id in each home. */
const nameOf = ({ bodyHash, id }: Label): string => bodyHash ?? id;

export function copyLabels(from: string, to: string): void {
  copyFile(fileOf(from), fileOf(to), { isLog: true });
}

/** Throws `LABELS_FORMAT`, and the errors of the disk. */
export function mergeLabels(from: string, home: string): void {
  if (!existsSync(fileOf(from))) return;
  mkdirSync(homePaths(home).labels, { recursive: true, mode: 0o700 });
  replaceFile(fileOf(home), batchesOf(merged(fileOf(from), fileOf(home))), { mode: 0o600 });
}

function* merged(theirFile: string, ownFile: string): Generator<Uint8Array> {
  const theirs = linesOf(theirFile);
  /** The newest labels of each home since the two files differ. */
  const [own, rivals] = [new Map<string, Label>(), new Map<string, Label>()];
  const damaged = new Set<string>();
  let [next, isShared] = [theirs.next(), true];
  for (const line of linesOf(ownFile)) {
    yield line;
    isShared &&= !next.done && next.value.equals(line);
    if (isShared) {
      next = theirs.next();
      continue;
    }
    const label = labelIn(line);
    if (label === undefined) damaged.add(hash('sha256', line));
    else own.set(nameOf(label), label);
  }
  for (; !next.done; next = theirs.next()) {
    const label = labelIn(next.value);
    if (label !== undefined && own.has(nameOf(label))) rivals.set(nameOf(label), label);
    // A damaged line is kept, so that the start names it.
    else if (label !== undefined || !damaged.has(hash('sha256', next.value))) yield next.value;
  }
  for (const [name, rival] of rivals) {
    const label = own.get(name)!;
    // A finding is an opinion, so it does not replace a reported fact.
    const isNewer = rival.isFinding === label.isFinding ? rival.atMs > label.atMs : label.isFinding === true;
    const isSentLater =
      (rival.inRecord?.order ?? 0) > (label.inRecord?.order ?? 0) ||
      (!label.inRecord && !label.published && !!rival.published);
    if (!isNewer && !isSentLater) continue;
    const { reject, isFinding, atMs, by } = isNewer ? rival : label;
    const { inRecord, published } = isSentLater ? rival : label;
    yield lineOf({
      ...label,
      reject,
      isFinding,
      atMs,
      by,
      inRecord,
      published,
      was: { reject: label.reject, isFinding: label.isFinding },
    });
  }
}

/** Leaves out a last line that is cut. */
function* linesOf(path: string): Generator<Buffer, undefined> {
  let rest = Buffer.alloc(0);
  for (const chunk of existsSync(path) ? chunksOf(path) : []) {
    rest = Buffer.concat([rest, chunk]);
    for (let end = rest.indexOf(NEWLINE); end >= 0; end = rest.indexOf(NEWLINE)) {
      yield rest.subarray(0, end + 1);
      rest = rest.subarray(end + 1);
    }
  }
}

function* batchesOf(lines: Iterable<Uint8Array>): Generator<Buffer> {
  const batch: Uint8Array[] = [];
  for (const line of lines) if (batch.push(line) === LINES_PER_WRITE) yield Buffer.concat(batch.splice(0));
  yield Buffer.concat(batch);
}
