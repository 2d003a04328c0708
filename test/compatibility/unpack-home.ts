import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { filesOf } from './release.ts';

/** Release 0.2.0 had no `late`, so its limit gets the correction that `LIMIT_OPEN` advises. */
export const WITHOUT_LATE = '6a719d6f';

/** Unpacks the homes of a release into a folder, and takes the upgrade steps of their settings. */
export function unpackHome(commit: string, to: string): void {
  const input = brotliDecompressSync(readFileSync(filesOf(commit).path('home.tar.br')));
  execFileSync('tar', ['-x', '-C', to], { input });
  if (commit !== WITHOUT_LATE) return;
  const file = join(to, 'alice/windows.json');
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), late: 'any' }));
}
