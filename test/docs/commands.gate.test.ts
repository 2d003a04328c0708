import { globSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { buildProgram } from '../../src/cli/program.ts';
import { commandsOf } from './transcript.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const pages = globSync(['*.md', '{docs,deploy,data}/**/*.md', '{examples,python}/*.md', 'examples/*/*.md'], {
  cwd: ROOT,
}).filter((page) => page !== 'CHANGELOG.md');

/** The mistake in a command of a page, such as `init --name alice`; undefined if there is none. */
function mistake(pq: Command, words: readonly string[]): string | undefined {
  let command = pq;
  for (const word of words) {
    const next = command.commands.find((each) => each.name() === word || each.aliases().includes(word));
    if (next !== undefined) command = next;
    else if (command === pq && /^[a-z]+$/.test(word)) return `no command ${word}`;
    else if (!word.startsWith('--')) continue;
    else if (!['--help', '--version', ...command.options.map(({ long }) => long)].includes(word.split('=')[0]!)) {
      return `${command.name()} has no ${word}`;
    }
  }
  return undefined;
}

test('every command and option of pq that the documentation shows exists', async () => {
  const pq = await buildProgram();
  const mistakes: string[] = [];
  let count = 0;
  for (const page of pages) {
    const text = readFileSync(`${ROOT}/${page}`, 'utf8');
    for (const [, line] of text.matchAll(/(?:^|npx |\.\/|\$ |`)pq ((?:[a-z]|--)[^`|#\n]*)/gm)) {
      count += 1;
      const wrong = mistake(pq, line!.trim().split(/\s+/));
      if (wrong !== undefined) mistakes.push(`${page}: pq ${line}: ${wrong}`);
    }
  }
  expect(count).toBeGreaterThan(100);
  expect(mistakes).toEqual([]);
});

test('every npm script that the documentation names exists', () => {
  const { scripts } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8'));
  for (const page of pages) {
    for (const [, name] of readFileSync(`${ROOT}/${page}`, 'utf8').matchAll(/npm run (?!.*--prefix)([\w:]+)/g)) {
      expect(Object.keys(scripts), page).toContain(name);
    }
  }
});

test('no command of a page has a comment, because zsh would take it for arguments', () => {
  const hasComment = (command) => /(?:^|\s)#/.test(command.replace(/'[^']*'|"[^"]*"/g, 'text'));
  const commented = [...pages, 'CHANGELOG.md'].flatMap((page) =>
    commandsOf(readFileSync(`${ROOT}/${page}`, 'utf8'))
      .filter(({ command }) => hasComment(command))
      .map(({ command }) => `${page}: ${command}`),
  );
  expect(commented).toEqual([]);
});
