import { globSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { referencePages } from '../../scripts/reference.ts';

const DOCS = fileURLToPath(new URL('../../docs', import.meta.url));
const MAX_WORDS = 56_000;
const MAX_CHANGELOG_WORDS = 6_500;
const SPECIFICATIONS = ['protocol.md', 'qzmq.md'];

test('the guides and the written pages of the reference stay within their budget of words', () => {
  const generated = [...referencePages().keys(), 'cli.md', 'errors.md'];
  const pages = [
    ...globSync('*.md', { cwd: DOCS }).filter((page) => !SPECIFICATIONS.includes(page)),
    ...globSync('reference/*.md', { cwd: DOCS }).filter((page) => !generated.includes(basename(page))),
  ];
  const words = pages.flatMap((page) => readFileSync(`${DOCS}/${page}`, 'utf8').match(/\S+/g));
  expect(words.length, 'Remove what nobody needs; do not compress sentences.').toBeLessThanOrEqual(MAX_WORDS);
});

test('the changelog stays within its budget of words', () => {
  const words = readFileSync(`${DOCS}/../CHANGELOG.md`, 'utf8').match(/\S+/g);
  expect(words.length, 'Shorten earlier releases; do not compress sentences.').toBeLessThanOrEqual(MAX_CHANGELOG_WORDS);
});
