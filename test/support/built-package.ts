import { mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { bundle } from '../../scripts/bundle.ts';

const ROOT = join(import.meta.dirname, '../..');
const NOT_LINKED = ['build', 'build/cache', 'build/cli', 'build/command', 'build/LICENSES.txt'];

/** Bundles the present source in `folder`, and links the package's other files. Later edits do not reach it. Returns its `pq`. */
export function buildIn(folder: string): Promise<string> {
  mkdirSync(join(folder, 'build'), { recursive: true });
  const names = [...readdirSync(ROOT), ...readdirSync(join(ROOT, 'build')).map((name) => `build/${name}`)];
  for (const name of names) if (!NOT_LINKED.includes(name)) symlinkSync(join(ROOT, name), join(folder, name));
  return bundle(join(folder, 'build'));
}
