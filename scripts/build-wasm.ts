/**
 * Compiles assembly/ to build/core.wasm (SIMD), build/core.scalar.wasm and build/core.debug.wasm, as asconfig.json says.
 * Does nothing when they are newer than everything that they come from; `--force` builds anyway; `--check` builds
 * elsewhere, and fails unless the bytes are the same as in build/. If build/ is out of date, it compares with a second build.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const ASC = join(ROOT, 'node_modules/assemblyscript/bin/asc.js');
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
function build(folder: string): void {
  mkdirSync(folder, { recursive: true });
  for (const [target, name] of Object.entries(TARGETS)) {
    const unfinished = join(folder, `${name}.${process.pid}.tmp`);
    execFileSync(process.execPath, [ASC, '--target', target, '--outFile', unfinished], { cwd: ROOT, stdio: 'inherit' });
    renameSync(unfinished, join(folder, name));
  }
}

function hashes(folder: string): string[] {
  return Object.values(TARGETS).map(
    (name) =>
      `${createHash('sha256')
        .update(readFileSync(join(folder, name)))
        .digest('hex')}  ${name}`,
  );
}

/** Builds from nothing, and compares with another build of the same sources. */
function check(): void {
  const folder = mkdtempSync(join(tmpdir(), 'pq-wasm-'));
  try {
    build(join(folder, 'first'));
    const isBuilt = isFresh();
    if (!isBuilt) build(join(folder, 'second'));
    const first = hashes(join(folder, 'first')).join('\n');
    const second = hashes(isBuilt ? join(ROOT, 'build') : join(folder, 'second')).join('\n');
    if (first === second) return console.log(first);
    console.error(`The core is not reproducible:\n${first}\nis not\n${second}`);
    process.exitCode = 1;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

if (process.argv.includes('--check')) check();
else if (process.argv.includes('--force') || !isFresh()) build(join(ROOT, 'build'));
