import { globSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { referencePages } from '../../scripts/reference.ts';
import { DOCS, SPECIFICATIONS, wordsOfProse } from './guides.ts';

const MAX_WORDS = 49_000;
const MAX_CHANGELOG_WORDS = 1500;

test('the guides and the written pages of the reference stay within their budget of words', () => {
  const generated = [...referencePages().keys(), 'cli.md', 'errors.md'];
  const pages = [
    ...globSync('*.md', { cwd: DOCS }).filter((page) => !SPECIFICATIONS.includes(page)),
    ...globSync('reference/*.md', { cwd: DOCS }).filter((page) => !generated.includes(basename(page))),
  ];
  const words = pages.reduce((sum, page) => sum + wordsOfProse(readFileSync(`${DOCS}/${page}`, 'utf8')), 0);
  expect(words, 'Remove what nobody needs; do not compress sentences.').toBeLessThanOrEqual(MAX_WORDS);
});

test('the changelog stays within its budget of words', () => {
  const words = wordsOfProse(readFileSync(`${DOCS}/../CHANGELOG.md`, 'utf8'));
  expect(words, 'Link to the manual; do not compress sentences.').toBeLessThanOrEqual(MAX_CHANGELOG_WORDS);
});
