/** Imports a plugin's file, and notes the files that it imports by a path. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import module from 'node:module';
import { dirname, extname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { compileFunction } from 'node:vm';
import { codeOfFiles, type PluginCode } from '../../agent/plugin-code.ts';
import { pluginFiles, pluginPlaceOf } from '../../records/plugin-places.ts';
import type { Plugin } from '../plugin.ts';

const INDEX_FILES = ['index.ts', 'index.mts', 'index.js', 'index.mjs', 'plugin.ts', 'index.cjs'];
const LIBRARY = new URL(import.meta.url.endsWith('.ts') ? '../../index.ts' : '../../index.js', import.meta.url);
const OWN_ENTRY = /^photon-quasar(?:\/(client|connect|qzmq|testing|verify|wasm))?$/;
const LOCAL_IMPORT = /^(?:[./#]|file:)/;
const MODULE_SYNTAX = /(?:^|[;}\uFEFF])[ \t]*(?:import|export)[\s{*]/m;

/** The files of all plugins, by URL. */
const sources = new Map<string, { readonly bytes: Buffer; readonly imports: Set<string> }>();

/** The real path of a plugin's own file. */
export function entryOf(path: string): string {
  const file = INDEX_FILES.map((name) => join(path, name)).find(existsSync) ?? path;
  if (statSync(file, { throwIfNoEntry: false })?.isFile()) return realpathSync(file);
  throw new Error('There is no such file, and no folder with an index.ts or index.js.');
}

export async function importPlugin(entry: string): Promise<Plugin> {
  if (sources.size === 0) module.registerHooks({ resolve, load });
  const url = pathToFileURL(entry).href;
  note(url);
  const { default: plugin } = await import(url).catch(throwWithPlace);
  if (typeof plugin === 'function') return plugin;
  // A compiler's CommonJS output has the function in `exports.default`.
  if (typeof plugin?.default === 'function') return plugin.default;
  throw new Error('Its default export must be a function, such as ({ agent }) => agent.addCheck(…).');
}

/** A plugin's file, and the files that it has imported so far. */
export function codeOf(entry: string): PluginCode {
  const urls = new Set([pathToFileURL(entry).href]);
  // The loop also visits the entries that are added while it runs.
  for (const url of urls) for (const each of sources.get(url)!.imports) urls.add(each);
  return codeOfFiles(
    [...urls].map((url) => ({ path: relative(dirname(entry), fileURLToPath(url)), bytes: sources.get(url)!.bytes })),
  );
}

function note(url: string): void {
  if (!sources.has(url)) sources.set(url, { bytes: readFileSync(new URL(url)), imports: new Set() });
  pluginFiles.add(url).add(fileURLToPath(url));
}

/** A plugin gets the running copy of this package. Node.js finds no global one, and a second copy would have other classes. */
const resolve: module.ResolveHookSync = (specifier, context, next) => {
  const own = OWN_ENTRY.exec(specifier);
  if (own) return { url: new URL((own[1] ?? 'index') + extname(LIBRARY.pathname), LIBRARY).href, shortCircuit: true };
  const parent = sources.get(context.parentURL ?? '');
  let found: module.ResolveFnOutput;
  try {
    found = next(specifier, context);
  } catch (error) {
    // Node.js names no line for an import that it cannot find.
    const line = String(parent?.bytes ?? '')
      .split('\n')
      .findIndex((text) => text.includes(specifier));
    if (line >= 0) (error as Error).stack += `\n    at ${context.parentURL}:${line + 1}`;
    throw error;
  }
  if (parent !== undefined && found.url.startsWith('file:') && LOCAL_IMPORT.test(specifier)) {
    note(found.url);
    parent.imports.add(found.url);
  }
  return found;
};

/** `npm init` declares a folder as CommonJS, and Node.js reads no TypeScript in node_modules. A plugin must load from both places. */
const load: module.LoadHookSync = (url, context, next) => {
  const source = /\.m?[jt]s$/.test(url) ? sources.get(url)?.bytes.toString() : undefined;
  if (source === undefined || (url.endsWith('js') ? isCommonJs(source) : !MODULE_SYNTAX.test(source)))
    return next(url, context);
  if (url.endsWith('js')) return { format: 'module', source, shortCircuit: true };
  if (!url.includes('/node_modules/')) return { format: 'module-typescript', source, shortCircuit: true };
  return { format: 'module', source: module.stripTypeScriptTypes(source, { sourceUrl: url }), shortCircuit: true };
};

/** In a minified file or a bundle, only a parser can tell a statement `export` from the same word in a text. */
function isCommonJs(source: string): boolean {
  try {
    compileFunction(source);
    return true;
  } catch {
    // If it is no module either, its import reports the error.
    return false;
  }
}

/** A syntax error in JavaScript has no line in its stack. Node.js prints that line only when it checks the file. */
function throwWithPlace(error: unknown): never {
  for (const [url, { bytes }] of sources) {
    if (!(error instanceof SyntaxError) || pluginPlaceOf(error) !== '' || !url.endsWith('js')) continue;
    const { stderr } = spawnSync(process.execPath, ['--check', '--input-type=module'], { input: bytes });
    if (stderr?.includes(error.message)) error.stack = String(stderr).replace('[stdin]', () => url);
  }
  throw error;
}
