/**
 * `npm run errors:doc` writes docs/reference/errors.md from src/common/codes.ts and scripts/error-codes.yaml. A scan of the source finds the codes that
 * these texts must cover.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { CODES } from '../src/common/codes.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
export const ERRORS_PAGE = join(ROOT, 'docs/reference/errors.md');

interface Topic {
  readonly title: string;
  readonly note?: string;
  /** `Meaning. | Remedy.` for each code. A topic of log lines that only inform has no remedies. */
  readonly codes: Readonly<Record<string, string>>;
}

interface Family {
  readonly title: string;
  readonly text: string;
  /** Codes and patterns such as `BLOCK_*`, separated by spaces. */
  readonly codes: string;
}

export interface Texts {
  readonly topics: readonly Topic[];
  readonly families: readonly Family[];
  /** Names and patterns, separated by spaces. */
  readonly notCodes: string;
}

const CODE_FORMS: readonly RegExp[] = [
  // Any quoted name with an underscore, also at the beginning of a message.
  /['"`]([A-Z][A-Z0-9]+(?:_[A-Z0-9]+)+)(?:['"]|: )/g,
  // A single word is usually a state, so it counts only in the place of a code.
  /(?:\bcode(?::| =) |(?:Error|refuse|halt|warn|attempt|attemptLater)\(\s*)['"]([A-Z]{3,})['"]/g,
  // A line that is printed without the log.
  /['`](?:error|warn) ([A-Z][A-Z0-9_]+): /g,
];

/** Codes that the source puts together, each with the texts that it must contain for that. */
const COMPOSED: Readonly<Record<string, readonly string[]>> = {
  CERTIFICATE_SIGNER: ['{prefix}_SIGNER"', '"CERTIFICATE"'],
  PROPOSAL_BAD_SIGNATURE: ['`PROPOSAL_$', "code: 'BAD_SIGNATURE'"],
  PROPOSAL_MALFORMED: ['`PROPOSAL_$', "code: 'MALFORMED'"],
  PROPOSAL_UNKNOWN_ACCOUNT: ['`PROPOSAL_$', "code: 'UNKNOWN_ACCOUNT'"],
};

const HEAD = `# Error codes

*Written by \`npm run errors:doc\` from \`src/common/codes.ts\` and \`scripts/error-codes.yaml\`; do not edit.*

Every error of \`pq\`, of the library and of the API has a code, as do the log's warnings. Codes stay the same; messages may change. The message names the file, field or member concerned, and \`PQ_DEBUG=1\` makes \`pq\` print what led to an error. Codes such as \`ENOENT\` come from the operating system. To search by symptom, see [troubleshooting](../troubleshooting.md).
`;

const NODE_TITLE = 'Codes of a running node';
const NODE_NOTE =
  '"It" is the node. "Retried" means that the library or a command repeats such a call by itself. For codes of the later tables, the API answers with HTTP 400, or with 503 for `STORE_…` and for faults that it knows to be temporary.';
const INTERNAL_TITLE = 'Internal codes';

export function readTexts(): Texts {
  return parse(readFileSync(join(ROOT, 'scripts/error-codes.yaml'), 'utf8'));
}

/** The source of the product and of the Python package. The simulator's codes reach no user. */
export function readSource(): string {
  const files = globSync(['src/**/*.ts', 'python/src/**/*.py'], {
    cwd: ROOT,
    exclude: ['src/sim/**', 'src/common/codes.ts'],
  });
  return files.map((file) => readFileSync(join(ROOT, file), 'utf8')).join('\n');
}

/** The codes in a source, sorted. */
export function codesIn(source: string, { notCodes }: Texts): string[] {
  const written = CODE_FORMS.flatMap((form) => Array.from(source.matchAll(form), ([, name]) => name!));
  const composed = Object.keys(COMPOSED).filter((code) => COMPOSED[code]!.every((part) => source.includes(part)));
  const others = notCodes.split(' ');
  return [...new Set([...written, ...composed])].filter((name) => !others.some((other) => matches(other, name))).sort();
}

/** The codes that are neither described nor in an internal family. */
export function uncoveredCodes(codes: readonly string[], texts: Texts): string[] {
  return undescribed(codes, texts).filter((code) => familyOf(code, texts) === undefined);
}

/** The described codes, and the entries of families, that match none of the codes. */
export function staleEntries(codes: readonly string[], texts: Texts): string[] {
  const entries = [...describedCodes(texts), ...texts.families.flatMap(entriesOf)];
  return entries.filter((entry) => !codes.some((code) => matches(entry, code)));
}

export function describedCodes({ topics }: Texts): string[] {
  return [...Object.keys(CODES), ...topics.flatMap(({ codes }) => Object.keys(codes))];
}

export function errorsPage(codes: readonly string[], texts: Texts): string {
  const titles = [NODE_TITLE, ...texts.topics.map(({ title }) => title), INTERNAL_TITLE];
  const contents = titles.map((title) => `- [${title}](#${anchorOf(title)})\n`).join('');
  return [HEAD, contents, nodeSection(), ...texts.topics.map(topicSection), internalSection(codes, texts)].join('\n');
}

function nodeSection(): string {
  const rows = Object.entries(CODES).map(
    ([code, { meaning, remedy, http = '', retries }]) =>
      `| \`${code}\` | ${meaning} | ${remedy} | ${http} | ${retries.length > 0 ? 'yes' : ''} |\n`,
  );
  return `## ${NODE_TITLE}\n\n${NODE_NOTE}\n\n${table(['code', 'meaning', 'what to do', 'HTTP', 'retried'], rows)}`;
}

function topicSection({ title, note, codes }: Topic): string {
  const hasRemedies = Object.values(codes).some((text) => text.includes(' | '));
  const columns = hasRemedies ? ['code', 'meaning', 'what to do'] : ['code', 'meaning'];
  const rows = Object.entries(codes).map(([code, text]) => `| \`${code}\` | ${text} |\n`);
  return `## ${title}\n\n${note === undefined ? '' : `${note}\n\n`}${table(columns, rows)}`;
}

function internalSection(codes: readonly string[], texts: Texts): string {
  const members = Map.groupBy(undescribed(codes, texts), (code) => familyOf(code, texts));
  const items = texts.families.map((family) => {
    const names = (members.get(family) ?? []).map((code) => `\`${code}\``);
    return `- **${family.title}.** ${family.text} Codes: ${names.join(', ')}.\n`;
  });
  return `## ${INTERNAL_TITLE}\n\n${items.join('')}`;
}

function table(columns: readonly string[], rows: readonly string[]): string {
  return `| ${columns.join(' | ')} |\n${'|---'.repeat(columns.length)}|\n${rows.toSorted().join('')}`;
}

function anchorOf(title: string): string {
  return title.toLowerCase().replaceAll(',', '').replaceAll(' ', '-');
}

function undescribed(codes: readonly string[], texts: Texts): string[] {
  const described = new Set(describedCodes(texts));
  return codes.filter((code) => !described.has(code));
}

/** A family that names the code wins over one that has a pattern for it. */
function familyOf(code: string, { families }: Texts): Family | undefined {
  return (
    families.find((family) => entriesOf(family).includes(code)) ??
    families.find((family) => entriesOf(family).some((entry) => matches(entry, code)))
  );
}

function entriesOf({ codes }: Family): string[] {
  return codes.split(' ');
}

function matches(entry: string, code: string): boolean {
  return entry.endsWith('*') ? code.startsWith(entry.slice(0, -1)) : code === entry;
}

if (import.meta.main) {
  const texts = readTexts();
  writeFileSync(ERRORS_PAGE, errorsPage(codesIn(readSource(), texts), texts));
}
