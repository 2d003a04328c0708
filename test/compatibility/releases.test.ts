import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { beginVersion, isLater, placesIn, versionIn } from '../../scripts/release/version.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { RELEASES } from './release.ts';

const ROOT = join(import.meta.dirname, '../..');
const read = (root, file) => readFileSync(join(root, file), 'utf8');

function expectEverywhere(root, version) {
  for (const { file, pattern } of placesIn(root))
    expect([...new Set(read(root, file).match(pattern))], file).toEqual([version]);
  expect(read(root, 'CHANGELOG.md')).toContain(`\n| ${version} |`);
  expect(read(root, 'CHANGELOG.md')).toContain(`\n## ${version}\n`);
}

test("the changelog or the fixtures' README names the commit of each release", () => {
  const tables = read(ROOT, 'CHANGELOG.md') + read(ROOT, 'test/compatibility/fixtures/README.md');
  for (const { version, commit } of RELEASES) expect(tables).toContain(`| ${version} | ${commit} |`);
});

test('the packages, the chart and the manual name the same version', () => expectEverywhere(ROOT, versionIn(ROOT)));

test('a new version is set everywhere, and dependencies keep their versions', () => {
  const copy = temporaryDirectory();
  for (const { file } of [...placesIn(ROOT), { file: 'CHANGELOG.md' }]) cpSync(join(ROOT, file), join(copy, file));
  const locks = ['package-lock.json', 'examples/mcp-gate/package-lock.json'];
  expect(beginVersion(copy, '99.0.0')).toEqual(
    expect.arrayContaining([...locks, 'python/pyproject.toml', 'deploy/chart/Chart.yaml', 'docs/api.md']),
  );
  expectEverywhere(copy, '99.0.0');
  const changed = locks
    .flatMap((file) => Object.entries(JSON.parse(read(copy, file)).packages))
    .filter(([, { version }]) => version === '99.0.0');
  expect(changed.map(([path]) => path)).toEqual(['', '../..']);
});

test('a later version has three numbers, which are compared as numbers', () => {
  const versions = ['0.10.0', '1.0.0', '0.9.1', '0.9.0', '0.8.9', '1.0', 'v1.0.0'];
  expect(versions.filter((version) => isLater(version, '0.9.0'))).toEqual(['0.10.0', '1.0.0', '0.9.1']);
});
