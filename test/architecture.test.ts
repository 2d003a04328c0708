import { globSync, readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import {
  ARROWS,
  blank,
  breachesOf,
  FIRST_TERMS_READERS,
  folderOf,
  importedBy,
  isKnownFolder,
  jsonBreachesOf,
  NAMED_PATHS,
  TYPE_ARROWS,
  WEB_ENTRIES,
  webBreachesOf,
} from './architecture-rules.ts';

const SRC = fileURLToPath(new URL('../src', import.meta.url));

// Spelled apart: the linter takes a placeholder inside a plain string for a mistake.
const TICK = '`';
const OPEN = '{';

const files = readdirSync(SRC, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts'))
  .map((path) => path.split(sep).join('/'));

describe('src/', () => {
  it('is found', () => {
    expect(files).toContain('common/errors.ts');
    expect(files.filter((path) => folderOf(path) === 'consensus').length).toBeGreaterThan(5);
  });

  it('has only folders that the layout names', () => {
    expect(files.filter((path) => !isKnownFolder(folderOf(path)))).toEqual([]);
  });

  it('keeps every rule', () => {
    const breaches = files.flatMap((path) => breachesOf(path, readFileSync(join(SRC, path), 'utf8')));
    expect(breaches).toEqual([]);
  });

  it('reads the retention, the size of records and the shared models from a genesis document only to find the first terms', () => {
    const reading =
      /\bapplication\.state\b|\b(?:firstTerms|statedRecordBytes)\(|\bstate\b[^\n=]*\} = .*\.application\b/;
    const readers = files.filter((path) => reading.test(blank(readFileSync(join(SRC, path), 'utf8'), true)));
    expect(readers.filter((path) => !path.startsWith('sim/')).sort()).toEqual(Object.keys(FIRST_TERMS_READERS).sort());
  });

  it('has every file and folder that a rule names', () => {
    expect(NAMED_PATHS.filter((named) => !files.some((path) => path.startsWith(named)))).toEqual([]);
  });
});

it.each(['backtest', 'bulk', 'devnet'])('%s may neither read options nor print', (folder) => {
  const rulesOf = (source) => breachesOf(`${folder}/a.ts`, source).map(({ rule }) => rule);
  expect(rulesOf("import { Option } from 'commander';")).toEqual(['arrow']);
  expect(rulesOf("import { Terminal } from '../cli/ui/terminal.ts';")).toEqual(['arrow']);
  expect(rulesOf("process.stderr.write('text');")).toEqual(['purity']);
});

it('every test awaits its properties, because fast-check asserts nothing otherwise', () => {
  const isUnawaited = (path) => /(?<!await |return |=>\s+)\bfc\.assert\(/.test(readFileSync(path, 'utf8'));
  expect(globSync(`${import.meta.dirname}/**/*.ts`).filter(isUnawaited)).toEqual([]);
});

describe('the order of folders', () => {
  const MAX_CIRCLE = 20;
  const order = Object.keys(ARROWS);
  const imports = new Map(files.map((path) => [path, importedBy(path, readFileSync(join(SRC, path), 'utf8'))]));

  function reachedFrom(starts: readonly string[]): Set<string> {
    const reached = new Set(starts);
    for (const path of reached) for (const target of imports.get(path) ?? []) reached.add(target);
    return reached;
  }

  const foldersReachedFrom = (starts: readonly string[]) => new Set([...reachedFrom(starts)].map(folderOf));

  it.each(order)('lets %s import only folders above it', (folder) => {
    const above = order.slice(0, order.indexOf(folder));
    const allowed = [...ARROWS[folder], ...(TYPE_ARROWS[folder] ?? [])];
    expect(allowed.filter((target) => !above.includes(target))).toEqual([]);
  });

  it('is the order of the table in docs/architecture.md', () => {
    const page = readFileSync(join(SRC, '../docs/architecture.md'), 'utf8');
    const section = page.split('\n## ').find((text) => text.startsWith('Folders'));
    expect([...section.matchAll(/^\| `(\w+)` \|/gm)].map((row) => row[1])).toEqual(order);
  });

  it.each([
    ['node', ['member', 'home', 'service', 'api', 'validator']],
    ['client', ['agent', 'node']],
    ['records', ['agent']],
    ['tables', ['agent']],
  ])('keeps %s from reaching %j, however indirectly', (folder, forbidden) => {
    const reached = foldersReachedFrom(files.filter((path) => folderOf(path) === folder));
    expect(reached).toContain(folder);
    expect(forbidden.filter((target) => reached.has(target))).toEqual([]);
  });

  it.each(['connect.ts', 'verify.ts'])('keeps %s from reaching the server, the models and the consensus', (entry) => {
    const allowed = ['', 'common', 'kernels', 'crypto', 'protocol', 'qzmq', 'app', 'client'];
    const reached = [...foldersReachedFrom([entry])];
    expect(reached).toContain('protocol');
    expect(reached.filter((folder) => !allowed.includes(folder))).toEqual([]);
  });

  it(`has no circle of more than ${MAX_CIRCLE} files`, () => {
    const reached = new Map(files.map((path) => [path, reachedFrom([path])]));
    const circleOf = (path: string) => [...reached.get(path)].filter((other) => reached.get(other)?.has(path));
    expect(files.map(circleOf).find((circle) => circle.length > MAX_CIRCLE)).toBeUndefined();
  });
});

describe("the engine's JSON parser", () => {
  it('is not used by the page', () => {
    const web = join(SRC, '../web');
    const scripts = readdirSync(web, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.js'));
    expect(scripts).toContain('main.js');
    expect(scripts.flatMap((path) => jsonBreachesOf(path, readFileSync(join(web, path), 'utf8')))).toEqual([]);
  });

  it.each([
    'JSON.parse(text)',
    'lines.map(JSON.parse)',
    'const { parse } = JSON',
    'await response.json()',
    'fromJsonString(schema, text)',
  ])('is found in %s', (source) => {
    expect(breachesOf('api/a.ts', source)).toMatchObject([{ rule: 'json' }]);
  });
});

it.each(["import { rm, writeFile as put } from 'node:fs/promises';", 'fs.renameSync(a, b)', "openSync(path, 'w')"])(
  'only src/disk may write a file with %s',
  (source) => {
    expect(breachesOf('cli/a.ts', source)).toMatchObject([{ rule: 'write' }]);
    expect(breachesOf('disk/a.ts', source)).toEqual([]);
  },
);

describe('an entry for browsers', () => {
  it.each(WEB_ENTRIES)('%s loads nothing of Node, however indirectly', (entry) => {
    expect(webBreachesOf(entry, (path) => readFileSync(join(SRC, path), 'utf8'))).toEqual([]);
  });

  const breaches = (files: Readonly<Record<string, string>>): string[] =>
    webBreachesOf('verify.ts', (path) => files[path] ?? '').map(({ file, what }) => `${file}: ${what}`);

  it.each([
    ["import 'node:fs';", 'protocol/b.ts: node:fs'],
    ["import { sha3_256 } from '@noble/hashes';", 'protocol/b.ts: @noble/hashes'],
    ["const fs = await import('fs');", 'protocol/b.ts: fs'],
    ['export const home = process.env.HOME;', 'protocol/b.ts: process'],
    ['export const bytes = Buffer.alloc(1);', 'protocol/b.ts: Buffer'],
    ["const fs = require('fs');", 'protocol/b.ts: require('],
  ])('is refused with %j two imports away', (source, breach) => {
    const files = { 'verify.ts': "export { a } from './protocol/a.ts';", 'protocol/a.ts': "import './b.ts';" };
    expect(breaches({ ...files, 'protocol/b.ts': source })).toEqual([breach]);
  });

  it('may import types, and ask the engine what it has', () => {
    const types = "import type { A } from './node/a.ts';\nimport type { B } from 'viem';";
    const asks = 'const host = globalThis as { readonly process?: object };\nconst x = host.process;';
    expect(breaches({ 'verify.ts': `${types}\n${asks}`, 'node/a.ts': "import 'node:fs';" })).toEqual([]);
  });
});

describe('the checker', () => {
  const rules = (path: string, source: string): string[] => breachesOf(path, source).map((breach) => breach.rule);

  it.each(['Date.now()', 'new Date()', 'f(Date.now)'])('refuses %s in a node, except in its clock', (source) => {
    expect([rules('node/archive/a.ts', source), rules('node/clock.ts', source)]).toEqual([['purity'], []]);
  });

  it.each(['member/a.ts', 'home/a.ts', 'service/a.ts', 'validator/a.ts', 'api/client-service.ts'])(
    'refuses the system clock in %s',
    (path) => expect(rules(path, 'Date.now()')).toEqual(['purity']),
  );

  it.each([
    ['the consensus imports the node', 'consensus/a.ts', "import { startNode } from '../node/start.ts';"],
    [
      'the consensus imports a type of the application',
      'consensus/a.ts',
      "import type { Transfer } from '../app/payments.ts';",
    ],
    ['the consensus imports a builtin', 'consensus/a.ts', "import { readFileSync } from 'node:fs';"],
    ['the consensus imports a package', 'consensus/a.ts', "import { sha3_256 } from '@noble/hashes';"],
    ['the consensus re-exports the node', 'consensus/a.ts', "export { startNode } from '../node/start.ts';"],
    ['the consensus loads the node when asked', 'consensus/a.ts', "const node = import('../node/start.ts');"],
    ['over several lines', 'consensus/a.ts', "import {\n  a,\n  b,\n} from '../store/log.ts';"],
    ['the kernels import the protocol', 'kernels/a.ts', "import type { Ref } from '../protocol/types.ts';"],
    ['a value of the protocol in qzmq', 'qzmq/a.ts', "import { DECISION } from '../protocol/types.ts';"],
    ['an inline type still loads the file', 'qzmq/a.ts', "import { type Ref } from '../protocol/types.ts';"],
    ['a constant of the protocol in qzmq', 'qzmq/a.ts', "import { MAX_VOTES } from '../protocol/constants.ts';"],
    ['qzmq imports node', 'qzmq/a.ts', "import { x } from '../node/clock.ts';"],
    ['node imports cli', 'node/a.ts', "import '../cli/main.ts';"],
    ['node imports sim', 'node/deep/a.ts', "import { World } from '../../sim/world.ts';"],
    ['errors imports anything', 'common/errors.ts', "import { refKey } from '../protocol/block.ts';"],
  ])('refuses an arrow: %s', (_, path, source) => {
    expect(rules(path, source)).toContain('arrow');
  });

  it.each([
    [
      'consensus/a.ts',
      "import { PqError } from '../common/errors.ts';\nimport type { Kernels } from '../kernels/kernels.ts';",
    ],
    ['agent/a.ts', "import type { Ref } from '../protocol/types.ts';"],
    ['app/a.ts', "import { decodeProposal } from '../protocol/proposal.ts';"],
    ['cli/commands/a.ts', "import { Client } from '../../client/client.ts';\nimport { join } from 'node:path';"],
    ['agent/a.ts', "import { CONFIDENCE_MAX } from '../protocol/constants.ts';"],
    ['consensus/a.ts', "// import { x } from '../node/start.ts';\nconst text = 'no clock';"],
  ])('lets %s import %j', (path, source) => {
    expect(breachesOf(path, source)).toEqual([]);
  });

  it.each([
    'const now = Date.now();',
    'const x = Math.random();',
    'const x = Math.sqrt(2);',
    'performance.now();',
    'setTimeout(run, 1);',
    `const x = ${TICK}$${OPEN}process.pid}${TICK};`,
    'Buffer.from(bytes);',
    'await later;',
    'const half = 0.5;',
    'const small = 1e-3;',
  ])('refuses in the consensus, and not in the node: %s', (source) => {
    expect(rules('consensus/a.ts', source)).toEqual(['purity']);
    expect(rules('node/clock.ts', source)).toEqual([]);
  });

  it.each([
    '// Date.now()',
    '/* Math.random() */ const a = 1;',
    "const s = 'process.env';",
    'const r = /Date/;',
    'a.b[0].c;',
    'this.#fetch.due(); io.fetch(x);',
    'x / 2;',
  ])('lets the consensus say %j', (source) => {
    expect(rules('consensus/a.ts', source)).toEqual([]);
  });

  it.each([
    'const a: any = 1;',
    'const a = b as any;',
    'let a: any[];',
    'function f(a: number, b: Map<string, any>) {}',
    'type A = any;',
  ])('refuses any: %s', (source) => {
    expect(rules('node/a.ts', source)).toEqual(['any']);
  });

  it('lets the word any be', () => {
    expect(rules('node/a.ts', "// any\nconst text = 'any';\nawait Promise.any(list);")).toEqual([]);
  });

  it('refuses default exports, barrels and missing extensions', () => {
    expect(rules('node/a.ts', 'export default class A {}')).toEqual(['default-export']);
    expect(rules('node/a.ts', "export * from './clock.ts';")).toEqual(['barrel']);
    expect(rules('node/a.ts', "export { clock } from './clock.ts';")).toEqual(['barrel']);
    expect(rules('node/a.ts', "import { clock } from './clock';")).toEqual(['extension']);
  });

  it('blanks what is not code', () => {
    expect(blank(`a // b\nc`, true)).toBe('a     \nc');
    expect(blank(`a = 'it\\'s' + b`, true).replace(/ +/g, ' ')).toBe('a = + b');
    expect(blank(`${TICK}x \${y + ${TICK}z \${w}${TICK}} v${TICK} + u`, true).replace(/\s+/g, ' ').trim()).toBe(
      'y + w + u',
    );
    expect(blank('a = /["\'`]/; b', true).replace(/\s+/g, ' ')).toBe('a = ; b');
    expect(blank("a = 1 / 2; b = '/'", false)).toBe("a = 1 / 2; b = '/'");
  });
});

it('the core of a node may not import a feature, not even its types', () => {
  const source = "import type { Windows } from '../../member/windows/windows.ts';";
  expect(breachesOf('node/drive/judge.ts', source)).toMatchObject([{ rule: 'arrow' }]);
  expect(breachesOf('validator/policy/policy.ts', source)).toEqual([]);
});
