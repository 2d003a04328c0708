import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { expect, test } from 'vitest';

const bench = (...args) => spawnSync(process.execPath, ['scripts/bench.ts', ...args], { encoding: 'utf8' });

test('npm run bench lists every benchmark', () => {
  const { status, stdout } = bench();
  const files = globSync('*.ts', { cwd: 'bench' }).map((file) => file.replace('.ts', ''));
  expect(stdout.match(/(?<=^ {2})\w+/gm)).toEqual([...files, 'wasm'].sort());
  expect(status).toBe(0);
});

test('npm run bench refuses an unknown name', () => {
  expect(bench('toString').status).toBe(2);
});

test('a benchmark gets its options, and its exit code is passed on', () => {
  const { status, stderr } = bench('wasm', '--no-such-option');
  expect(stderr).toContain('--no-such-option');
  expect(status).toBe(2);
});

test('--help prints the method and the options of a benchmark, and does not run it', () => {
  const { status, stdout } = bench('interfaces', '--help');
  expect(status).toBe(0);
  expect(stdout).toMatch(/^Times every interface[^*]*--filter PATTERN[^*]*$/);
});
