import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { mainFile } from '../cli/program.ts';

test('a Parquet file loads although it has more row groups than the process may open files', () => {
  const file = fileURLToPath(new URL('fixtures/small-groups.parquet', import.meta.url));
  const command = [process.execPath, mainFile(), 'model', 'features', file, '--input', 'amount'];
  const output = execFileSync('sh', ['-c', 'ulimit -n 256 && exec "$@"', 'sh', ...command], { encoding: 'utf8' });
  expect(output.trimEnd().split('\n').at(-1)).toBe('299');
});
