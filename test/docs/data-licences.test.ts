import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

test('data/README.md has the version and the whole licence of each package that the data and the models come from', () => {
  const readme = read('data/README.md');
  const sources = read('models/origin-1.onnx.json').match(/"licences": "(.*)"/)![1]!;
  const names = sources.split(', ').map((source) => source.split(' ')[0]);
  expect(names).toHaveLength(5);
  for (const name of names) {
    const [licence] = globSync(`node_modules/${name}/LICENSE*`, { cwd: ROOT });
    expect(readme, name).toContain(read(licence!).trim());
    expect(readme).toContain(`\`${name}\` ${JSON.parse(read(`node_modules/${name}/package.json`)).version}`);
  }
});
