/** With pnpm, a plugin's lmdb is a hard link to ours. Loading it replaces the buffer into which the addon copies values. */
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { open } from 'lmdb';
import { expect, test } from 'vitest';
import { openLmdb } from '../../src/store/lmdb-open.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const source = (file) => JSON.stringify(new URL(`../../src/${file}`, import.meta.url).href);
const SIZES = [0, 1, 7, 300, 4096, 16_383, 16_385, 40_000, 1_000_000, 9];

/** Runs `script` in a process of its own, and returns what it prints. `loadAgain` initialises the loaded addon once more, as a hard link does. */
function run(script) {
  const start = `import { createRequire } from 'node:module';
    const require = createRequire(${JSON.stringify(join(ROOT, 'package.json'))});
    const loadAgain = () => process.dlopen({ exports: {} }, Object.keys(require.cache).find((file) => /lmdb.*\\.node$/.test(file)));
    const folder = ${JSON.stringify(temporaryDirectory())};
    const bytes = (text) => Buffer.from(text);`;
  const code = `${start}\n${script}`;
  const file = join(temporaryDirectory(), 'script.mjs');
  writeFileSync(file, code);
  return execFileSync(process.execPath, [file], { encoding: 'utf8' }).trim();
}

test('a second load makes a database without a buffer of its own read wrong bytes', () => {
  const read = run(`const root = require('lmdb').open({ path: folder, encoding: 'binary' });
    root.putSync('list', bytes('one,two'));
    loadAgain();
    console.log(String(root.get('list')));`);
  expect(read).not.toBe('one,two');
});

test.each(['before', 'after'])('the store reads and extends a value, if the second load comes %s it opens', (when) => {
  const read = run(`const { openStore } = await import(${source('store/store.ts')});
    const { checkLmdb } = await import(${source('store/lmdb-check.ts')});
    let store = await openStore(folder);
    store.setMeta('list', bytes('one,two'));
    store.setMeta('other', bytes('XXXXXXX'));
    await store.close();
    ${when === 'before' ? 'loadAgain();' : ''}
    store = await openStore(folder);
    store.getMeta('other');
    ${when === 'after' ? 'loadAgain();' : ''}
    store.setMeta('list', Buffer.concat([store.getMeta('list'), bytes(',three')]));
    await store.close();
    await checkLmdb(folder + '/lmdb');
    store = await openStore(folder);
    console.log(String(Buffer.from(store.getMeta('list'))));
    await store.close();`);
  expect(read).toBe('one,two,three');
});

test.each([false, true])(
  'values of all sizes are read by key and by range after a second load; read-only: %s',
  (readOnly) => {
    const read = run(`const { openLmdb } = await import(${source('store/lmdb-open.ts')});
    const areStored = (read) => values.every((value, i) => value.equals(read[i]));
    const values = ${JSON.stringify(SIZES)}.map((size) => require('node:crypto').randomBytes(size).fill(254, 0, Math.min(size, 1)));
    let root = openLmdb(folder);
    values.forEach((value, i) => root.putSync(Buffer.of(i + 1), value));
    await root.close();
    root = openLmdb(folder, ${readOnly});
    loadAgain();
    const byKey = values.map((_, i) => root.get(Buffer.of(i + 1)));
    loadAgain();
    const byRange = Array.from(root.getRange(), ({ value }) => value);
    console.log(areStored(byKey), areStored(byRange));`);
    expect(read).toBe('true true');
  },
);

test('the spilled groups of a table are read after a second load', () => {
  const read = run(`const { SpilledGroups } = await import(${source('backtest/windows/spilled-groups.ts')});
    const groups = new SpilledGroups();
    const values = Float64Array.of(1, 2, 3, 4);
    groups.write([0, 2].map((at) => ({ values, at, buckets: Float64Array.of(at, 0.5) })).values());
    groups.read(values, 0);
    loadAgain();
    console.log(groups.read(values, 2).join());
    await groups.close();`);
  expect(read).toBe('2,0.5');
});

test('only the two tested files open a database', () => {
  const importsLmdb = (file) =>
    /['"]lmdb['"](?:;|\)\s*[.;])/.test(readFileSync(join(ROOT, file), 'utf8').replace(/join\(.*/g, ''));
  const files = globSync('src/**/*.ts', { cwd: ROOT }).filter(importsLmdb);
  expect(files.sort()).toEqual(['src/backtest/windows/spilled-groups.ts', 'src/store/lmdb-open.ts']);
});

test('the data pages are the same as without the buffer', async () => {
  const plain = { noSubdir: false, keyEncoding: 'binary', encoding: 'binary', overlappingSync: false };
  const pagesBy = async (opener) => {
    const path = temporaryDirectory();
    const root = opener(path);
    root.transactionSync(() => {
      // A first byte from 250 on marks a compressed value.
      for (const first of [0, 249, 250, 254, 255])
        for (const [i, size] of SIZES.entries()) root.putSync(Buffer.of(1, first, i), Buffer.alloc(size, first));
    });
    const { pageSize } = root.getStats();
    await root.close();
    return readFileSync(join(path, 'data.mdb')).subarray(2 * pageSize);
  };
  const pages = await pagesBy(openLmdb);
  expect(pages.length).toBeGreaterThan(5_000_000);
  expect(pages.equals(await pagesBy((path) => open({ path, mapSize: 16 * 1024 ** 3, ...plain })))).toBe(true);
});
