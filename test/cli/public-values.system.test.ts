import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runPq } from './members.ts';
import { folderWith } from './plugins/files.ts';

const rowOf = (_, i) =>
  `user${i % 20}@mail.example,${i % 2 ? 'web' : 'shop'},${(i * 37) % 1000},${Number((i * 37) % 1000 > 800)}`;

test('a genesis document names only the texts of columns that the user has made public', async () => {
  const folder = folderWith({
    'table.csv': ['email,channel,amount,label', ...Array.from({ length: 600 }, rowOf)].join('\n'),
  });
  const read = (name) => readFileSync(join(folder, name), 'utf8');
  const create = (out) =>
    runPq(folder, `genesis create alice/validator.json --chain shop --shared-model learned.json --out ${out}`);
  await runPq(folder, 'init --home alice --name alice --address 127.0.0.1:1', undefined, {
    PQ_PASSWORD: 'correct horse',
  });
  const shown = /publishes these values of channel: "(?:web|shop)", "(?:web|shop)"/;

  const learned = await runPq(
    folder,
    'learn table.csv --kind order --members 1 --rounds 2 --public channel --out learned.json',
  );
  expect(learned.stderr).toMatch(shown);
  expect((await create('genesis.json')).stderr).toMatch(shown);
  expect(read('genesis.json')).toContain('"web"');
  expect(read('genesis.json') + read('learned.json')).not.toContain('mail.example');
  expect(await runPq(folder, 'model score learned.json table.csv')).toMatchObject({ code: 0 });

  const { public: _, ...earlier } = JSON.parse(read('learned.json'));
  writeFileSync(join(folder, 'learned.json'), JSON.stringify(earlier));
  const { stderr } = await create('second.json');
  expect(stderr).toMatch(/MODEL_VALUES.*channel, such as "(?:web|shop)"/s);
  expect(existsSync(join(folder, 'second.json'))).toBe(false);
  const advised = JSON.parse(`{${/"public": \[.*?\]/s.exec(stderr)[0]}}`);
  writeFileSync(join(folder, 'learned.json'), JSON.stringify({ ...advised, ...earlier }));
  expect(await create('second.json')).toMatchObject({ code: 0 });
});
