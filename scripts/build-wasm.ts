/**
 * Compiles assembly/ to build/core.wasm (SIMD), build/core.scalar.wasm and build/core.debug.wasm, as asconfig.json says.
 * Does nothing when they are newer than everything that they come from; `--force` builds anyway.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
/** The name is a variable, because the compiler's types would replace those of globals such as `console`. */
const COMPILER: string = 'assemblyscript/asc';
const TARGETS = { release: 'core.wasm', scalar: 'core.scalar.wasm', debug: 'core.debug.wasm' } as const;

function inputs(): string[] {
  const sources = readdirSync(join(ROOT, 'assembly')).filter((name) => name.endsWith('.ts'));
  return [
    ...sources.map((name) => join(ROOT, 'assembly', name)),
    join(ROOT, 'assembly'),
    join(ROOT, 'asconfig.json'),
    join(ROOT, 'node_modules/assemblyscript/package.json'),
  ];
}

/** True when every output exists and is newer than every input. */
function isFresh(): boolean {
  const outputs = Object.values(TARGETS).map((name) => join(ROOT, 'build', name));
  if (!outputs.every((path) => existsSync(path))) return false;
  const oldestOutput = Math.min(...outputs.map((path) => statSync(path).mtimeMs));
  return inputs().every((path) => statSync(path).mtimeMs < oldestOutput);
}

/** Compiles every target into `folder`; a file appears whole or not at all. */
async function build(folder: string): Promise<void> {
  // The targets share one process, because the compiler needs seconds to get warm.
  const { main } = await import(COMPILER);
  mkdirSync(folder, { recursive: true });
  for (const [target, name] of Object.entries(TARGETS)) {
    const unfinished = join(folder, `${name}.${process.pid}.tmp`);
    const args = ['--baseDir', ROOT, '--target', target, '--outFile', unfinished];
    const { error } = await main(args, { stdout: process.stdout, stderr: process.stderr });
    if (error) throw error;
    renameSync(unfinished, join(folder, name));
  }
}

if (process.argv.includes('--force') || !isFresh()) await build(join(ROOT, 'build'));
