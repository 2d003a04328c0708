/** The places that name the version under development. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const NUMBER = String.raw`\d+\.\d+\.\d+`;

/** Files, and the text before the version. Other mentions belong to dependencies or to past releases. */
const PLACES: readonly { readonly files: string[]; readonly before: RegExp }[] = [
  { files: ['package.json', 'package-lock.json'], before: /"name": "photon-quasar",\s+"version": "/ },
  {
    files: ['examples/*/package-lock.json'],
    before: /"\.\.\/\.\.": \{\s+(?:"name": "photon-quasar",\s+)?"version": "/,
  },
  { files: ['python/pyproject.toml'], before: /^version = "/ },
  { files: ['deploy/chart/Chart.yaml'], before: /^version: / },
  {
    files: ['README.md', 'docs/**/*.md', 'examples/*/README.md', 'deploy/chart/values.yaml'],
    before: /photon-quasar[-:]/,
  },
  { files: ['docs/api.md'], before: /"version":"/ },
];

/** Each file that names the version, with a pattern that matches only the version. */
export function placesIn(root: string): { file: string; pattern: RegExp }[] {
  return PLACES.flatMap(({ files, before }) => {
    const pattern = new RegExp(`(?<=${before.source})${NUMBER}`, 'gm');
    return globSync(files, { cwd: root })
      .filter((file) => readFileSync(join(root, file), 'utf8').match(pattern))
      .map((file) => ({ file, pattern }));
  });
}

export function versionIn(root: string): string {
  return JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version;
}

/** False also for a text that is no version. */
export function isLater(version: string, earlier: string): boolean {
  return new RegExp(`^${NUMBER}$`).test(version) && version.localeCompare(earlier, 'en', { numeric: true }) > 0;
}

/** Sets the version, and gives it a row and a section in the changelog. Returns the changed files. */
export function beginVersion(root: string, version: string): string[] {
  const replace = (file: string, pattern: RegExp, text: string): void =>
    writeFileSync(join(root, file), readFileSync(join(root, file), 'utf8').replace(pattern, text));
  const places = placesIn(root);
  for (const { file, pattern } of places) replace(file, pattern, version);
  replace('CHANGELOG.md', new RegExp(`^(?=\\| ${NUMBER} )`, 'm'), `| ${version} | | |\n`);
  replace('CHANGELOG.md', new RegExp(`^(?=## ${NUMBER})`, 'm'), `## ${version}\n\n`);
  return [...places.map(({ file }) => file), 'CHANGELOG.md'];
}
