/** Says which pages of the manual are guides to a task, and counts their prose. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const DOCS = join(import.meta.dirname, '../../docs');
const SPECIFICATIONS = ['protocol.md', 'qzmq.md'];

const EXPLANATIONS = [
  'README.md',
  'architecture.md',
  'glossary.md',
  'how-it-works.md',
  'performance.md',
  'security.md',
  'testing.md',
  'troubleshooting.md',
];

export const GUIDES = globSync('*.md', { cwd: DOCS }).filter(
  (page) => ![...SPECIFICATIONS, ...EXPLANATIONS].includes(page),
);

export const readGuide = (name: string): string => readFileSync(join(DOCS, name), 'utf8');

/** Code blocks are left out, so that an example costs nothing. */
export const proseOf = (text: string): string => text.replace(/^( *)```.*?^\1```$/gms, '');

export const wordsOfProse = (text: string): number => proseOf(text).match(/\S+/g)?.length ?? 0;
