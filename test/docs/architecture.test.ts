import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const SOURCE = new URL('../../src/', import.meta.url);
const page = readFileSync(new URL('../../docs/architecture.md', import.meta.url), 'utf8');

test('the way of one record in docs/architecture.md names every folder of src, and only paths that exist', () => {
  const way = page.slice(page.indexOf('## The way of one record'), page.indexOf('## Folders'));
  const paths = [...way.matchAll(/`(?!src\/)(\w+\/[\w./-]*)`/g)].map(([, path]) => path);
  expect(paths.filter((path) => !existsSync(new URL(path, SOURCE)))).toEqual([]);
  const folders = readdirSync(SOURCE, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  expect(new Set(paths.map((path) => path.split('/')[0]))).toEqual(new Set(folders.map(({ name }) => name)));
});
