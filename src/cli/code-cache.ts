/** Keeps V8's compiled code between the runs of `pq`. `NODE_DISABLE_COMPILE_CACHE=1` turns this off. */
import { lstatSync, mkdirSync, statSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * Node.js runs whatever it finds in the cache, and its default place is the temporary folder of all users. So the cache lies in the build,
 * and only its owner uses it. Anybody else can name a private folder in `NODE_COMPILE_CACHE`.
 */
export function keepCompiledCode(): void {
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE } = process.env;
  if (NODE_COMPILE_CACHE || NODE_DISABLE_COMPILE_CACHE || import.meta.url.endsWith('.ts')) return;
  const folder = fileURLToPath(new URL('../cache', import.meta.url));
  const user = process.getuid?.();
  try {
    if (statSync(dirname(folder)).uid === user) mkdirSync(folder, { recursive: true, mode: 0o700 });
    const { uid, mode } = lstatSync(folder);
    if (uid !== user || (mode & 0o077) !== 0) return;
  } catch {
    // The build is read-only, or belongs to another user. The command only starts more slowly.
    return;
  }
  // Threads and child processes find the cache by this variable.
  if (enableCompileCache(folder).directory !== undefined) process.env.NODE_COMPILE_CACHE = folder;
}
