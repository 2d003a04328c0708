import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { filesOf } from './release.ts';

/** Release 0.2.0 had no `late`, so its limit gets the correction that `LIMIT_OPEN` advises. */
export const WITHOUT_LATE = '6a719d6f';

/** Up to release 0.13.0, checks and modules did not name their windows. */
const PLUGIN = 'alice/limits/index.ts';

/** Unpacks the homes of a release into a folder, and takes the upgrade steps of their settings. */
export function unpackHome(commit: string, to: string): void {
  const input = brotliDecompressSync(readFileSync(filesOf(commit).path('home.tar.br')));
  execFileSync('tar', ['-x', '-C', to], { input });
  const plugin = join(to, PLUGIN);
  if (existsSync(plugin))
    writeFileSync(plugin, readFileSync(plugin, 'utf8').replace(/(\['\w+'\])(,?\s*\);)/g, '$1, { windows: [] }$2'));
  if (commit !== WITHOUT_LATE) return;
  const file = join(to, 'alice/windows.json');
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), late: 'any' }));
}
