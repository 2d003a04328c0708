/** The table of a home's parts in docs/reference/operation.md, made from the manifest. `npm run reference:doc` writes it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { HOME_PARTS } from '../src/home/manifest.ts';

export const PAGE = new URL('../docs/reference/operation.md', import.meta.url);

export function homeTable(): string {
  const rows = HOME_PARTS.map(
    ({ name, what, travel }) => `| ${name} | ${what}${'never' in travel ? `; never copied: ${travel.never}` : ''} |\n`,
  );
  return `| part | content |\n|---|---|\n${rows.join('')}\n`;
}

if (import.meta.main)
  writeFileSync(PAGE, readFileSync(PAGE, 'utf8').replace(/\| part \| content \|\n.*?\n\n/s, homeTable()));
