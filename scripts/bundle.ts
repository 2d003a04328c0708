/**
 * Joins the `pq` command and its JavaScript libraries into a few files in build/command, because Node.js needs about a millisecond to
 * load even an empty module. The code keeps its names, and a comment above each part names its source. Programs and pages never load
 * these files: they get the compiler's modules in build/.
 */
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join, posix, relative, sep } from 'node:path';
import { build, type ChunkingContext, type OutputChunk, type Plugin } from 'rolldown';
import { transformSync } from 'rolldown/utils';
import { licencesOf } from './bundled-licences.ts';

const ROOT = join(import.meta.dirname, '..');
const SOURCE = join(ROOT, 'src');
const BUNDLE = 'command';

/** Plugins import these entries, and must get the classes of the running command. */
const LIBRARY = ['index', 'client', 'connect', 'qzmq', 'testing', 'verify', 'wasm'];
/** These entries are built together, and share their chunks. */
const SHARING = [...LIBRARY, 'cli/main', 'list-thread', 'sim/worker'];
/** Each of these entries becomes one file, for a thread or a process. */
const SINGLE = ['agent/processes/worker', 'member/forests/thread', 'store/lmdb-worker'];
/** A module names an entry as `isSource ? './worker.ts' : './worker.js'`. This matches the second path, without its ending. */
const ENTRY_PATH = /(?<=\.ts' : ')[\w./-]+(?=\.js')/g;
const commands = (...names: string[]): string[] => names.map((name) => `cli/commands/${name}`);
/**
 * Each of these groups loads only the modules that its members import. Any other command loads the whole chunks in which its modules lie.
 * Each further group splits the chunks of `pq start`, so commands that need nearly the same modules share one.
 */
const EXACT: readonly (readonly string[])[] = [
  ['cli/main'],
  ['list-thread'],
  commands('operator/start', 'node'),
  commands('model'),
  commands('propose'),
  commands('verify'),
  commands(...['clients', 'clock', 'config', 'genesis', 'init', 'signer', 'status'].map((name) => `operator/${name}`)),
  commands(
    'checkpoint',
    'client',
    'decision',
    'decisions',
    'explain',
    'hallucinations',
    'mask',
    'report',
    'review',
    'windows',
  ),
  commands('committee', 'testnet'),
];
/** Packages that find native addons beside their own code. */
const NATIVE = /^(?:fs-native-extensions|koffi|lmdb|onnxruntime-node|zeromq)(?:\/|$)/;
/** The readers of workbooks can turn their functions into text for a thread, which breaks if a name has changed. */
const WORKBOOKS = /^(?:fflate|read-excel-file|unzipper-esm)(?:\/|$)/;

/** The path from a module's own place to an entry of the bundle. */
function pathIntoBundle(module: string, path: string): string {
  const entry = posix.join(posix.dirname(module), path);
  if (![...SHARING, ...SINGLE].includes(entry)) throw new Error(`${module} starts ${entry}: add it to the entries.`);
  return posix.relative(posix.dirname(module), posix.join(BUNDLE, entry));
}

/** Gives each module the URL that it has as a file of its own, so that it finds its data. Its workers come from the bundle. */
const ownUrls: Plugin = {
  name: 'own-urls',
  transform: {
    filter: { id: /\.ts$/, code: 'import.meta.url' },
    handler(code, id) {
      const name = relative(SOURCE, id).replaceAll(sep, '/').replace(/\.ts$/, '');
      return code
        .replace(ENTRY_PATH, (path) => pathIntoBundle(name, path))
        .replaceAll('import.meta.url', `new URL("BUILD_FOLDER/${name}.js", import.meta.url).href`);
    },
  },
  renderChunk: (code, { fileName }) =>
    code.replaceAll('"BUILD_FOLDER/', `"${posix.relative(posix.dirname(fileName), '..')}/`),
};

/** An `import` reads all exports of a built-in module, also the lazy ones. For `node:http`, that loads all of `fetch`. */
const lazyBuiltins: Plugin = {
  name: 'lazy-builtins',
  renderChunk: (code) =>
    code.replace(
      /^import (?:(?:\* as )?(\{.*\}|[\w$]+) from )?"(.+)";$/gm,
      (line, names: string | undefined, module: string) => {
        if (!isBuiltin(module)) return line;
        if (names === undefined) return '';
        return `const ${names.replaceAll(' as ', ': ')} = globalThis.process.getBuiltinModule("${module}");`;
      },
    ),
};

/** Modules share a chunk if the same groups of {@link EXACT} import them. So chunks never import each other in a circle. */
function chunkNamer(): (id: string, graph: ChunkingContext) => string | null {
  const groups = EXACT.map((names) => names.map((name) => join(SOURCE, `${name}.ts`)));
  const roots = groups.flat();
  let reaches: Set<string>[] | undefined;
  return (id, graph) => {
    if (roots.includes(id)) return null;
    reaches ??= groups.map((group) => {
      const reached = new Set(group);
      for (const each of reached) for (const next of graph.getModuleInfo(each)?.importedIds ?? []) reached.add(next);
      return reached;
    });
    const users = reaches.reduce((bits, reached) => 2 * bits + Number(reached.has(id)), 0);
    return users === 0 ? null : `shared-${users.toString(16)}`;
  };
}

async function writeEntries(entries: readonly string[], folder: string): Promise<OutputChunk[]> {
  const { output } = await build({
    input: Object.fromEntries(entries.map((name) => [name, join(SOURCE, `${name}.ts`)])),
    cwd: ROOT,
    platform: 'node',
    external: [NATIVE, WORKBOOKS],
    plugins: [ownUrls, lazyBuiltins],
    preserveEntrySignatures: 'allow-extension',
    checks: { ineffectiveDynamicImport: false, pluginTimings: false },
    tsconfig: false,
    output: {
      dir: folder,
      chunkFileNames: 'chunks/[name]-[hash].js',
      comments: { legal: true, annotation: false, jsdoc: false },
      keepNames: true,
      minifyInternalExports: false,
      codeSplitting: entries.length > 1 && {
        groups: [{ name: chunkNamer(), debugName: 'shared' }],
        includeDependenciesRecursively: false,
      },
    },
  });
  return output.filter((file) => file.type === 'chunk');
}

/** An old Node.js must be able to read the launcher, so it gets no other code. */
function writeLauncher(buildFolder: string): string {
  const { code } = transformSync('pq.ts', readFileSync(join(SOURCE, 'cli/pq.ts'), 'utf8'));
  const launcher = join(buildFolder, 'cli/pq.js');
  mkdirSync(join(buildFolder, 'cli'), { recursive: true });
  writeFileSync(launcher, code.replace('./main.ts', `../${BUNDLE}/cli/main.js`));
  chmodSync(launcher, 0o755);
  return launcher;
}

/** Writes the bundle, its licences and its launcher into a build. Returns the launcher's path. */
export async function bundle(buildFolder: string): Promise<string> {
  for (const stale of [BUNDLE, 'cache']) rmSync(join(buildFolder, stale), { recursive: true, force: true });
  const groups = [SHARING, ...SINGLE.map((name) => [name])];
  const chunks = await Promise.all(groups.map((entries) => writeEntries(entries, join(buildFolder, BUNDLE))));
  writeFileSync(join(buildFolder, 'LICENSES.txt'), licencesOf(chunks.flat().flatMap(({ moduleIds }) => moduleIds)));
  return writeLauncher(buildFolder);
}

if (import.meta.main) await bundle(join(ROOT, 'build'));
