/**
 * All error codes with their messages, as the source has them: `npm run errors:doc` writes docs/reference/errors.md. A test says when the page is old.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CODES } from '../src/codes.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
export const ERRORS_PAGE = join(ROOT, 'docs/reference/errors.md');

/** A code, and after it a message or the name of one: `new PqError('CODE', 'message'`, `refuse('CODE', message`, `{ code: 'CODE', message: …`. */
const CODE = /'([A-Z][A-Z0-9]+(?:_[A-Z0-9]+)+)',\s*(?:message:\s*)?(?=['"`]|([a-z]\w*)\s*[,;)}])/g;

/** Errors whose message is put together elsewhere, or is that of another error. */
const OTHERS: readonly (readonly [code: string, text: string])[] = [
  ...['BLOCK', 'CERTIFICATE', 'EVIDENCE', 'GENESIS'].map(
    (what) => [`${what}_VERSION`, 'It is of another protocol version: run the version of pq that made it.'] as const,
  ),
  ...['BLOCK_COMMIT_VOTE', 'BLOCK_VOTE', 'CERTIFICATE_VOTE', 'UPGRADE'].map(
    (what) => [`${what}_ORDER`, 'The entries of a list must be strictly ascending.'] as const,
  ),
  ['API_JSON', 'The text is not JSON, or has not the fields of the call: the message says where.'],
  ['CLIENT_FAILED', 'The client ended with an error that it did not expect: the message has it.'],
  ['CONFIG_VALUE', 'A value in config.yaml is wrong: the message names it and what it may be.'],
  ['EVIDENCE_AUTHOR', 'The two headers are not of one validator: they prove nothing.'],
  ['EVIDENCE_CHAIN', 'The two headers are of another chain: they prove nothing.'],
  ['EVIDENCE_SAME', 'The two headers are the same, or not in order: they prove nothing.'],
  ['FILES_DELETED', 'Files of a home were deleted: the message says how to restore them, or to accept the loss.'],
  ['INTERRUPTED', 'Stopped before the end.'],
  [
    'KIND_UNJUDGED',
    'This validator or too many members cannot judge the record: the message names the missing field, or the members.',
  ],
  ['LIST_FILTER', 'A filter of decisions is wrong: the message says how.'],
  [
    'MODEL_SAMPLE',
    'A model differs from its sample, or the sample cannot be read. Write the model, its card and its sample with photon_quasar.save_model, and copy all three.',
  ],
  [
    'MODEL_UNCOMPARED',
    "A model has no sample, so it was never compared with Python's scores: photon_quasar.save_model writes one.",
  ],
  ['MODEL_UNPROVEN', 'The node has no proof of the shared model yet: try again after the next commit.'],
  ['POLICY_DOUBTFUL', 'The policy lacks a protection, or its parts do not fit: the message says what to change.'],
  [
    'RETENTION_UNSAVED',
    'A limit of the block log holds only for this start, and a later start may delete blocks: write it into config.yaml.',
  ],
  ['RULE_OUTVOTED', 'The network has approved a record against a rule of this member: check it before you act on it.'],
  [
    'SETTINGS_NOT_MOVED',
    'Settings or their files have changed in the previous home since pq keys rotate: make the same changes, and delete settings-not-moved.txt.',
  ],
  ['SIGNED_BLOCK_MISSING', 'The store lacks a block that this validator has signed: the message says what to do.'],
  ['SIGNED_VOTE_MISSING', 'The store lacks a vote that this validator has signed: the message says what to do.'],
  ['SNAPSHOT_UNUSABLE', 'No snapshot of this store can be used: the message says why.'],
  [
    'STORE_LOCK_WEAK',
    'This system has no file lock that keeps another container out of data/: never run two on one home.',
  ],
  ['STORE_INCOMPLETE', 'The store lacks a part of its history: the message names it and what to do.'],
  [
    'THRESHOLDS_UNUSED',
    'The setting thresholds names a kind that no model of this validator judges: check the spelling.',
  ],
];

const HEAD = `# Error codes

*Written by \`npm run errors:doc\` from the source; do not edit.*

Every error of \`pq\`, of the library and of the API has a code. Codes stay the same; messages may change. \`…\` stands for names and numbers of the single case.
\`PQ_DEBUG=1\` makes \`pq\` print what led to an error.

## Codes of a running node

"It" is the node. "Retried" means that the library or a command repeats such a call by itself.

| code | meaning | what to do | HTTP | retried |
|---|---|---|---|---|
`;

const OTHERS_HEAD = `
## Other codes

The API answers \`STORE_…\` with HTTP 503, and the others with 400.

| code | says |
|---|---|
`;

function describedRows(): string {
  const rows = Object.entries(CODES).map(
    ([code, { meaning, remedy, http = '', retries }]) =>
      `| \`${code}\` | ${meaning} | ${remedy} | ${http} | ${retries.length > 0 ? 'yes' : ''} |\n`,
  );
  return rows.sort().join('');
}

export function errorsPage(): string {
  const messages = new Map(OTHERS);
  for (const file of globSync('src/**/*.ts', { cwd: ROOT, exclude: ['src/sim/**'] }).sort()) {
    const source = readFileSync(join(ROOT, file), 'utf8');
    for (const match of source.matchAll(CODE)) {
      const [whole, code, name] = match;
      const at = match.index + whole.length;
      const text = textAt(source, name === undefined ? at : declaration(source, name, at));
      if (text.includes(' ') && !messages.has(code!)) messages.set(code!, text);
    }
  }
  const rows = [...messages].filter(([code]) => !(code in CODES)).sort(([a], [b]) => (a < b ? -1 : 1));
  return (
    HEAD +
    describedRows() +
    OTHERS_HEAD +
    rows.map(([code, text]) => `| \`${code}\` | ${text.replaceAll('|', '\\|')} |\n`).join('')
  );
}

/** Where the last `const name = ` before a place begins its value. */
function declaration(source: string, name: string, before: number): number {
  const found = [...source.slice(0, before).matchAll(new RegExp(`const ${name} =\\s*`, 'g'))].at(-1);
  return found === undefined ? source.length : found.index + found[0].length;
}

/** The string literals that are added up at a place, with `…` for what is filled in. Empty if there are none. */
function textAt(source: string, start: number): string {
  let text = '';
  let at = start;
  for (;;) {
    const quote = source[at];
    if (quote !== "'" && quote !== '"' && quote !== '`') return text;
    for (at++; source[at] !== quote; at++) {
      if (source[at] === '\\') text += source[++at];
      else if (quote === '`' && source.startsWith('${', at)) {
        at = endOfHole(source, at + 2);
        text += '…';
      } else text += source[at];
    }
    const joint = /^\s*\+\s*/.exec(source.slice(at + 1, at + 100));
    if (joint === null) return text;
    at += 1 + joint[0].length;
  }
}

/** The place of the brace that ends a `${`. */
function endOfHole(source: string, from: number): number {
  let depth = 1;
  for (let at = from; ; at++) {
    if (source[at] === '{') depth++;
    if (source[at] === '}' && --depth === 0) return at;
  }
}

if (import.meta.main) writeFileSync(ERRORS_PAGE, errorsPage());
