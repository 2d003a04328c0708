/**
 * The API reference, made from the docstrings of the package's entry points: `npm run reference:doc` writes docs/reference/. A test fails
 * while a page differs from the source. A docstring with `@internal` keeps a member off the pages.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Node, type ParseResult, parseSync, type Span, type Statement } from 'oxc-parser';
import { METRICS, PREFIX } from '../src/node/metrics/definitions.ts';
import { LISTED_SETTINGS, SETTINGS } from '../src/validator/settings.ts';

const SOURCES = fileURLToPath(new URL('../src', import.meta.url));
export const REFERENCE = fileURLToPath(new URL('../docs/reference', import.meta.url));

/** Entry points and their pages. A name that several entry points export is described on the first of these pages. */
const PAGES = [
  ['connect', 'connect.md'],
  ['client', 'client.md'],
  ['qzmq', 'qzmq.md'],
  ['verify', 'verify.md'],
  ['testing', 'testing.md'],
  ['wasm', 'wasm.md'],
  ['index', 'README.md'],
] as const;

const SECTIONS: readonly (readonly [title: string, types: readonly string[]])[] = [
  ['Functions', ['FunctionDeclaration']],
  ['Classes', ['ClassDeclaration']],
  ['Constants', ['VariableDeclaration']],
  ['Types', ['TSInterfaceDeclaration', 'TSTypeAliasDeclaration']],
];

interface Source {
  readonly file: string;
  readonly text: string;
  readonly parsed: ParseResult;
}

export interface Declared {
  readonly name: string;
  readonly source: Source;
  readonly node: Node;
  readonly doc: string;
}

interface Exported extends Declared {
  /** False for a class of which only the type is exported: programs cannot call its constructor. */
  readonly isValue: boolean;
}

const sources = new Map<string, Source>();

function read(file: string): Source {
  let source = sources.get(file);
  if (source === undefined) {
    const text = readFileSync(file, 'utf8');
    source = { file, text, parsed: parseSync(file, text) };
    sources.set(file, source);
  }
  return source;
}

export function textOf({ text }: Source, { start, end }: Span): string {
  return text.slice(start, end);
}

/** The docstring that ends right before a place; empty if there is none. */
export function docBefore({ text, parsed }: Source, place: number): string {
  const comment = parsed.comments.findLast(({ end }) => end <= place);
  if (!comment?.value.startsWith('*') || text.slice(comment.end, place).trim() !== '') return '';
  return comment.value
    .slice(1)
    .replace(/^ *\* ?/gm, '')
    .trim();
}

function nameOf(node: Node | null): string | undefined {
  if (node?.type === 'VariableDeclaration') return nameOf(node.declarations[0]!);
  return node !== null && 'id' in node && node.id?.type === 'Identifier' ? node.id.name : undefined;
}

function declarationOf(statement: Statement): Node | null {
  return statement.type === 'ExportNamedDeclaration' ? statement.declaration : statement;
}

/** Finds the declaration of a name that a file declares, imports or exports. */
function find(file: string, name: string): Declared | undefined {
  const source = read(file);
  for (const statement of source.parsed.program.body) {
    const node = declarationOf(statement);
    if (nameOf(node) === name) return { name, source, node: node!, doc: docBefore(source, statement.start) };
    if (statement.type !== 'ImportDeclaration' && statement.type !== 'ExportNamedDeclaration') continue;
    if (!statement.source?.value.startsWith('.')) continue;
    for (const specifier of statement.specifiers) {
      if (specifier.type !== 'ImportSpecifier' && specifier.type !== 'ExportSpecifier') continue;
      const isImport = specifier.type === 'ImportSpecifier';
      const [here, there] = isImport ? [specifier.local, specifier.imported] : [specifier.exported, specifier.local];
      if (textOf(source, here) === name)
        return find(join(dirname(file), statement.source.value), textOf(source, there));
    }
  }
  return undefined;
}

function exportsOf(entry: string): readonly Exported[] {
  const source = read(join(SOURCES, `${entry}.ts`));
  const names = source.parsed.program.body.flatMap((statement) => {
    if (statement.type !== 'ExportNamedDeclaration') return [];
    const own = nameOf(statement.declaration);
    if (own !== undefined) return [{ ...find(source.file, own)!, isValue: true }];
    return statement.specifiers.map((specifier) => ({
      ...find(source.file, textOf(source, specifier.exported))!,
      isValue: statement.exportKind === 'value' && !textOf(source, specifier).startsWith('type '),
    }));
  });
  // The entry point's own functions come first.
  return names.sort((a, b) => Number(b.source === source) - Number(a.source === source));
}

export const entries = PAGES.map(([entry, page]) => ({ entry, page, names: exportsOf(entry) }));
/** The page that describes each declaration. */
const pages = new Map<Node, string>();
for (const { page, names } of entries) for (const { node } of names) if (!pages.has(node)) pages.set(node, page);

/** A name as code, with a link if a page describes it. */
function linked(name: string, page: string): string {
  const [first] = name.split('.');
  const target = entries.flatMap(({ names }) => names).find((each) => each.name === first);
  if (target === undefined) return `\`${name}\``;
  const other = pages.get(target.node)!;
  return `[\`${name}\`](${other === page ? '' : other}#${first!.toLowerCase()})`;
}

/** A docstring as Markdown. */
function prose(doc: string, page: string): string {
  const [words, ...examples] = doc.split(/^@example\n/m);
  const paragraphs = words!.trim().replace(/\n(?!\n|- )(?<!\n\n)/g, ' ');
  const text = paragraphs
    .replace(/\{@link ([\w.]+)\}/g, (_, name: string) => linked(name, page))
    .replace(/`?docs\/([\w/-]+\.md)`?/g, '[$1](../$1)');
  return [text, ...examples.map((code) => `\`\`\`ts\n${code.trim()}\n\`\`\``)].join('\n\n');
}

/** A declaration without its body and value. */
function signature(source: Source, node: Node): string {
  const holder = node.type === 'MethodDefinition' ? node.value : node;
  const rest = 'body' in holder ? holder.body : node.type === 'PropertyDefinition' ? node.value : null;
  const end = rest !== null && 'start' in rest ? rest.start : node.end;
  return source.text
    .slice(node.start, end)
    .replace(/^( *)(?:(?:async|override|readonly) |\*)+/gm, '$1')
    .replace(/^get (\w+)\(\)/, '$1')
    .replace(/[\s;=]+$/, '');
}

/** The same on one line, without comments. */
function oneLine(code: string): string {
  const text = code.replace(/\/\*\*.*?\*\/|\s+/gs, ' ').replace(/ +/g, ' ');
  return text.replace(/([([]) | (?=[)\]])/g, '$1').replace(/,(?=[)\]])/g, '');
}

interface Base {
  readonly type: Declared;
  /** `Pick` and `Omit` take some of its members only. */
  readonly has: (member: string) => boolean;
}

/** The types of this project that a class or an interface extends or implements. */
export function basesOf({ source, node }: Declared): readonly Base[] {
  if (node.type !== 'ClassDeclaration' && node.type !== 'TSInterfaceDeclaration') return [];
  const heritage = 'superClass' in node ? [node.superClass, ...(node.implements ?? [])] : node.extends;
  return heritage.flatMap((each) => {
    if (each === null) return [];
    const [, filter, name, keys = ''] = /^(?:(Pick|Omit)<)?(\w+)(?:, (.*)>)?/s.exec(textOf(source, each))!;
    const type = find(source.file, name!);
    const has = (member: string): boolean =>
      filter === undefined || keys.includes(`'${member}'`) === (filter === 'Pick');
    return type === undefined ? [] : [{ type, has }];
  });
}

/** The members that programs use, by name. Those of a base type are among them if no page describes that type. */
function membersOf(type: Declared, isValue: boolean, page: string): ReadonlyMap<string, string> {
  const { source, node } = type;
  const members = new Map<string, string>();
  if (node.type !== 'ClassDeclaration' && node.type !== 'TSInterfaceDeclaration') return members;
  const bases = basesOf(type).map((base) => ({ ...base, isDescribed: pages.has(base.type.node) }));
  const inherited = bases.map((base) => ({ ...base, members: membersOf(base.type, isValue, page) }));
  for (const member of node.body.body) {
    if ('accessibility' in member && member.accessibility) continue;
    const name = 'key' in member ? textOf(source, member.key) : textOf(source, member);
    const doc = docBefore(source, member.start);
    const isKnown = doc === '' && inherited.some((base) => base.isDescribed && base.members.has(name));
    if (name.startsWith('#') || doc.includes('@internal') || isKnown || (name === 'constructor' && !isValue)) continue;
    const text = doc && `\\\n${prose(doc, page).replace(/^(?=.)/gm, '  ')}`;
    const code = oneLine(signature(source, member));
    const quote = code.includes('`') ? '``' : '`';
    members.set(name, `- ${quote}${code}${quote}${text}`);
  }
  for (const base of inherited) {
    if (base.isDescribed) continue;
    for (const [name, text] of base.members) if (base.has(name) && !members.has(name)) members.set(name, text);
  }
  return members;
}

function described(item: Exported, page: string): string {
  const { name, source, node, doc } = item;
  const parts = [`### ${name}`];
  const hasMembers = node.type === 'ClassDeclaration' || node.type === 'TSInterfaceDeclaration';
  if (!hasMembers) parts.push(`\`\`\`ts\n${signature(source, node)}\n\`\`\``);
  if (doc !== '') parts.push(prose(doc, page));
  const bases = basesOf(item).filter(({ type }) => pages.has(type.node));
  if (bases.length > 0)
    parts.push(`It has the members of ${bases.map(({ type }) => linked(type.name, page)).join(' and ')}.`);
  const members = membersOf(item, item.isValue, page);
  if (members.size > 0) parts.push([...members.values()].join('\n'));
  return parts.join('\n\n');
}

export function importOf(entry: string): string {
  return entry === 'index' ? 'photon-quasar' : `photon-quasar/${entry}`;
}

/** The pages of the reference, by file name. */
export function referencePages(): ReadonlyMap<string, string> {
  return new Map<string, string>(
    entries.map(({ entry, page, names }) => {
      const source = read(join(SOURCES, `${entry}.ts`));
      const parts = [
        `# ${importOf(entry)}`,
        '*Written by `npm run reference:doc` from the source; do not edit.*',
        `Imports: ${[...PAGES.slice(-1), ...PAGES.slice(0, -1)].map(([name, file]) => (file === page ? `**${importOf(name)}**` : `[${importOf(name)}](${file})`)).join(' · ')}`,
        prose(docBefore(source, source.parsed.program.body[0]!.start), page),
      ];
      const elsewhere = names.filter(({ node }) => pages.get(node) !== page);
      if (elsewhere.length > 0) {
        parts.push(`Described on other pages: ${elsewhere.map(({ name }) => linked(name, page)).join(', ')}.`);
      }
      for (const [title, types] of SECTIONS) {
        const items = names.filter(({ node }) => types.includes(node.type) && pages.get(node) === page);
        if (items.length > 0) parts.push(`## ${title}`, ...items.map((item) => described(item, page)));
      }
      return [page, `${parts.join('\n\n')}\n`];
    }),
  )
    .set('settings.md', settingsPage())
    .set('metrics.md', metricsPage());
}

function metricsPage(): string {
  const rows = Object.entries(METRICS).map(
    ([name, { type, labels, help }]) => `| \`${PREFIX}${name}\` | ${type} | ${labels.join(', ')} | ${help} |\n`,
  );
  return `# Metrics of a validator

*Written by \`npm run reference:doc\` from the source; do not edit.*

The API and the port of the setting \`metricsListen\` serve them at \`/metrics\`. Counters and histograms begin again at each start.

| metric | type | labels | meaning |
|---|---|---|---|
${rows.join('')}`;
}

function settingsPage(): string {
  const rows = LISTED_SETTINGS.map((name) => {
    const { what, example } = SETTINGS[name];
    return `| \`${name}\` | \`${example}\` | ${what.replace(/docs\/([\w/-]+\.md)/g, '[$1](../$1)')} |\n`;
  });
  return `# Settings of a validator

*Written by \`npm run reference:doc\` from the source; do not edit.*

\`pq start\` and \`pq node\` read the setting \`apiTokenFile\` from the flag \`--api-token-file\`, else from the variable \`PQ_API_TOKEN_FILE\`, else from
\`config.yaml\` in \`--home\`. For a list, repeat the flag, or put commas into the variable. A flag or variable takes a nested value as YAML on one line.
\`startNode\` takes each setting as an option, except the table of \`learn\`: a program calls \`addTrainingData\` instead. Its option \`api\` is a port, or \`{ host, port }\`.

| setting | example | purpose |
|---|---|---|
${rows.join('')}`;
}

/** Names of the entry points that have no docstring. */
export function undocumented(): readonly string[] {
  return [...new Set(entries.flatMap(({ names }) => names.filter(({ doc }) => doc === '').map(({ name }) => name)))];
}

if (import.meta.main) {
  for (const [page, text] of referencePages()) writeFileSync(join(REFERENCE, page), text);
}
