/** Checks the path of a result before long work begins. A result replaces only an earlier file of its own format. */

import { accessSync, closeSync, constants, openSync, readSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { UsageError } from '../common/errors.ts';

/** So many first bytes of a file show its format. */
const HEAD_BYTES = 8192;

/** A JSON object that begins with these fields. Each name is a pattern. */
const object = (...fields: string[]): RegExp => new RegExp(`^\\{\\s*"${fields.join('": ?[^,]*,\\s*"')}":`);

/** The beginning of each format that a command writes. A binary one begins with a small u32, which is 4 (`\cD`) for a chain. */
const FORMATS = {
  'chain of epochs': /^\cD\0\0\0/,
  checkpoint: object('checkpoint', 'chainId'),
  consent: /^\{[^}]*"consent":/,
  'export of a store': /^\{"(?:type":"(?:commit|block|decision|certificate)"|id":"[0-9a-f]{64}","accepted")/,
  'learned model':
    /^\{\s*(?:"thresholds": \{[^}]*\},\s*)?(?:"public": \[[^\]]*\],\s*)?"name": "[^"]*",\s*"kind": "[^"]*",\s*"features":/,
  'learning curve': /^<svg [^>]* font-size="12" fill="#57606a">/,
  period: /^\{"format":"pq-period"/,
  'picture of a rehearsal': /^<svg [^>]* font-size="12" fill="#24292f">/,
  profile: /^\{\s*"format": "pq-profile\//,
  proof: /^[^\cD]\0\0\0|^\{\s*"id": ?"[0-9a-f]{64}"/,
  'report of a benchmark': object('machine'),
  'page of a benchmark': /^# Benchmarks of the WebAssembly core/,
  'report of a diff': object('kind', 'policies'),
  'report of a recovery': /^\{\s*"format": "pq-recovery-report\//,
  'report of a rehearsal': object('kind', 'records'),
  'report of a simulation': object('(?:scenario|seed|runs)'),
  'report of learning': object('(?:alone|ways)'),
  'table of a period':
    /^time,kind,key,decision,accepted,reason,confidence,execution,proposer,id,cursor,data,act,ruling,votes\r?\n/,
  'table of a rehearsal': /^line,label,decision(?:,live)?\r?\n/,
  'table of changes': /^line,key,old,new,oldCause,newCause,/,
} as const;

/** Throws `ENOENT` or `EACCES` if no file can be made beside `path`. */
export function requireWritable(path: string): void {
  accessSync(dirname(path), constants.W_OK);
}

/**
 * Throws `FILE_OUT` if `path` is a file of another format, and as {@link requireWritable}. An empty file passes. So does an output that is
 * no text, such as a bare `--json`.
 */
export function requireOutput(path: string | boolean | undefined, format: keyof typeof FORMATS): void {
  if (typeof path !== 'string') return;
  requireWritable(path);
  const stat = statSync(path, { throwIfNoEntry: false });
  if (!stat?.isFile() || stat.size === 0 || FORMATS[format].test(headOf(path))) return;
  throw new UsageError('FILE_OUT', `${path} exists, and is no ${format}: name another file, or delete this one.`, {
    path,
  });
}

function headOf(path: string): string {
  const head = Buffer.alloc(HEAD_BYTES);
  const file = openSync(path, 'r');
  try {
    return head.toString('latin1', 0, readSync(file, head));
  } finally {
    closeSync(file);
  }
}
