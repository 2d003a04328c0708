import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(page: string): ReadonlySet<string> {
  const text = readFileSync(page, 'utf8').replace(/^```.*?^```/gms, '');
  const headings = [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) => heading!.toLowerCase());
  return new Set(headings.map((heading) => heading.replace(/[^\p{L}\p{N}_ -]/gu, '').replaceAll(' ', '-')));
}

test('every link between the pages of the documentation leads to a file and a heading that exist', () => {
  const broken: string[] = [];
  for (const page of globSync(['*.md', 'docs/**/*.md', 'examples/**/*.md', 'bench/**/*.md'], {
    cwd: ROOT,
    exclude: ['examples/**/node_modules/**'],
  })) {
    const text = readFileSync(join(ROOT, page), 'utf8').replace(/^```.*?^```/gms, '');
    for (const [, link] of text.matchAll(/\]\((?!https?:)([^)\s]+)\)/g)) {
      const [file, anchor] = link!.split('#') as [string, string?];
      const target = file === '' ? join(ROOT, page) : join(ROOT, dirname(page), file);
      const isThere = existsSync(target) && (anchor === undefined || anchorsOf(target).has(anchor));
      if (!isThere) broken.push(`${page}: ${link}`);
    }
  }
  expect(broken).toEqual([]);
});

test('every file that the documentation names exists, and has the name that stands before it', () => {
  const wrong: string[] = [];
  for (const page of globSync(['*.md', 'docs/**/*.md'], { cwd: ROOT }).filter((each) => each !== 'CHANGELOG.md')) {
    const places =
      /(?:`#?(\w+)` in )?`((?:assembly|bench|data|examples|models|proto|scripts|src|test|web)\/[\w./-]+)`/g;
    for (const [place, name, file] of readFileSync(join(ROOT, page), 'utf8').matchAll(places)) {
      const path = join(ROOT, file!);
      const isThere = existsSync(path) && (name === undefined || readFileSync(path, 'utf8').includes(name));
      if (!isThere) wrong.push(`${page}: ${place}`);
    }
  }
  expect(wrong).toEqual([]);
});
