import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readGuide } from './guides.ts';
import { openClone } from './runner.ts';

test('every command of the second tutorial prints what the page shows', async () => {
  const { clone, outputs, localise, read } = await openClone();
  for (const file of globSync(join(clone, 'examples/tutorial/*.yaml')))
    writeFileSync(file, localise(readFileSync(file, 'utf8')));
  await read(readGuide('tutorial.md'));
  // The page shows only Alice's settings, but says that all banks have the thresholds of the rehearsal.
  const rehearsed = [...[...outputs.values()].join('').matchAll(/# member \d: (\w+)\.txt.*\n +"thresholds": (.*)/g)];
  expect(rehearsed).toHaveLength(4);
  for (const [, bank, line] of rehearsed) {
    expect(readFileSync(join(clone, `examples/tutorial/${bank}.yaml`), 'utf8')).toContain(
      `thresholds: {card: ${line.replaceAll('"', '')}}`,
    );
  }
});
