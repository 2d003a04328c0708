import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { checkLmdb, holdPages } from '../../src/store/lmdb-check.ts';
import { checksumOf, encodeChecksum } from '../../src/store/lmdb-checksum.ts';
import { LmdbMap } from '../../src/store/lmdb-map.ts';
import { openLmdb } from '../../src/store/lmdb-open.ts';
import type { Entry } from '../../src/store/merged-view.ts';
import { addNoise, NOISES } from '../support/noise.ts';
import { type Random, seeded } from '../support/random.ts';
import { temporaryDirectory } from './temporary.ts';

vi.setConfig({ testTimeout: 120_000 });
const [FIRST, LAST] = [Buffer.of(100), Buffer.of(101)];
const CORRUPT = { code: 'STORE_CORRUPT' };
const keyOf = (random: Random) => Buffer.of(100, random.below(4), random.below(256));
const textOf = (entries: Iterable<Entry>) =>
  Buffer.concat([...entries].flatMap(({ key, value }) => [key, value])).toString('latin1');

function batchOf(random: Random) {
  return Array.from({ length: 200 }, () => {
    const value = Buffer.alloc(random.below(random.chance(20) ? 12_000 : 60), random.below(256));
    return { key: keyOf(random), ...(random.chance(700) && { value }) };
  });
}

async function filled(random: Random) {
  const folder = temporaryDirectory();
  const map = await LmdbMap.open(folder);
  for (let i = 0; i < 8; i++) await map.write(batchOf(random));
  const content = textOf(map.upwards(FIRST, LAST));
  await map.close();
  return { folder, content, file: join(folder, 'data.mdb') };
}

test('the pages give the entries that LMDB gives, and a check beside a writer finds nothing', async () => {
  const [random, folder] = [seeded(1), temporaryDirectory()];
  const map = await LmdbMap.open(folder);
  for (let i = 0; i < 30; i++) {
    const [low, high] = [keyOf(random), keyOf(random)].sort(Buffer.compare);
    const read = (from) => [textOf(from.upwards(low, high)), textOf(from.downwards(high, low)), from.get(low)?.join()];
    const [expected, held] = [read(map), holdPages(folder)];
    await Promise.all([...[1, 2, 3].map(() => map.write(batchOf(random))), checkLmdb(folder)]);
    expect(read(held.pages)).toEqual(expected);
    await held.close();
  }
  await map.close();
});

test('noise in LMDB is named, or else it changes no entry and harms no write', async () => {
  const random = seeded(2);
  const { folder, content, file } = await filled(random);
  const whole = readFileSync(file);
  let named = 0;
  for (let i = 0; i < 500; i++) {
    const bytes = Buffer.from(whole);
    // Most bytes that LMDB relies on are at the beginning of a page.
    if (i % 2 === 1)
      bytes[4096 * random.below(i % 4 === 1 ? 2 : whole.length / 4096) + random.below(160)]! ^= 1 << random.below(8);
    writeFileSync(file, bytes);
    if (i % 2 === 0) addNoise(file, NOISES[random.below(4)]!, random.below);
    const error = await checkLmdb(folder).catch((error) => error);
    if (error !== undefined) {
      expect(error).toMatchObject(CORRUPT);
      named++;
      continue;
    }
    const root = openLmdb(folder);
    expect(textOf(root.getRange({ start: FIRST, end: LAST })) === content, `noise ${i}`).toBe(true);
    root.transactionSync(() => {
      for (const { key, value } of batchOf(random)) value ? root.put(key, value) : root.remove(key);
    });
    await root.close();
    await checkLmdb(folder);
  }
  expect(named).toBeGreaterThan(100);
});

test('a large file opens at once, its damage ends its use, and the next start refuses it', async () => {
  const random = seeded(3);
  const { folder, file } = await filled(random);
  const bytes = readFileSync(file);
  const needle = Buffer.of(3, 0, 100, 2);
  for (let at = bytes.indexOf(needle); at >= 0; at = bytes.indexOf(needle)) bytes.fill(0, at - (at % 4096), at + 4);
  writeFileSync(file, bytes);
  const map = await LmdbMap.open(folder, 0);
  expect(() => textOf(map.upwards(FIRST, LAST))).toThrow(expect.objectContaining(CORRUPT));
  await expect(map.write(batchOf(random))).rejects.toMatchObject(CORRUPT);
  await map.close();
  await expect(LmdbMap.open(folder, 0)).rejects.toMatchObject(CORRUPT);
});

test.each([0, undefined])('after writes of release 0.2.0, a file gets its checksum again (limit %s)', async (limit) => {
  const random = seeded(4);
  const { folder, file } = await filled(random);
  const root = openLmdb(folder);
  root.putSync(LAST, Buffer.from('released'));
  await root.close();
  const map = await LmdbMap.open(folder, limit);
  await map.write(batchOf(random));
  await vi.waitUntil(() => !existsSync(join(folder, 'unchecked')), 30_000);
  await map.write(batchOf(random));
  await map.close();
  await checkLmdb(folder);
  writeFileSync(file, readFileSync(file, 'latin1').replaceAll('released', 'relessed'), 'latin1');
  await expect(LmdbMap.open(folder)).rejects.toMatchObject(CORRUPT);
});

test('the stored checksum keeps its bytes', () => {
  expect(encodeChecksum(7, checksumOf(Buffer.from('1234'), Buffer.from('56789'))).toString('hex')).toBe(
    '010700000000002639f4cb',
  );
});
