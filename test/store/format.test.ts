import { describe, expect, test } from 'vitest';
import { Database } from '../../src/store/database.ts';
import { FORMAT_KEY, migrate, requireFormat } from '../../src/store/format.ts';
import { metaKey } from '../../src/store/keys.ts';
import { temporaryDirectory } from './temporary.ts';

/** A database of format 5 that crashes at its n-th write or sync, and then loses the writes that were not synced. */
function crashingDatabase() {
  const durable = new Map([[String(FORMAT_KEY), Uint8Array.of(5)]]);
  const open = (stepsLeft) => {
    const values = new Map(durable);
    const step = () => {
      if (stepsLeft-- === 0) throw new Error('crash');
    };
    return {
      get: (key) => values.get(String(key)),
      write(operations) {
        step();
        for (const { key, value } of operations) values.set(String(key), value);
      },
      async sync() {
        step();
        for (const [key, value] of values) durable.set(key, value);
      },
    };
  };
  return open;
}

/** Copies a value to a new name, and syncs half way. */
const copy = (from, to) => async (database) => {
  database.write([{ key: metaKey(`${to} begun`), value: Uint8Array.of(1) }]);
  await database.sync();
  database.write([{ key: metaKey(to), value: Uint8Array.of(...(database.get(metaKey(from)) ?? []), 1) }]);
};
const MIGRATIONS = [copy('a', 'b'), copy('b', 'c')];

describe('migrations', () => {
  test('the store of an amended network keeps its mark', async () => {
    const database = crashingDatabase()(Number.POSITIVE_INFINITY);
    database.write([{ key: FORMAT_KEY, value: Uint8Array.of(128 + 5) }]);
    await migrate(database, '', MIGRATIONS);
    expect([...database.get(FORMAT_KEY)]).toEqual([128 + 7]);
    expect(() => requireFormat(database.get(FORMAT_KEY))).toThrow(expect.objectContaining({ code: 'STORE_FORMAT' }));
  });

  test('after a crash at any step, the next start finishes them in order, and the older release refuses a changed store', async () => {
    for (let steps = 0; steps < 14; steps++) {
      const open = crashingDatabase();
      await expect(migrate(open(steps), '', MIGRATIONS)).rejects.toThrow('crash');
      const database = open(-1);
      if (database.get(metaKey('b begun'))) {
        expect(() => requireFormat(database.get(FORMAT_KEY), 5)).toThrow(
          expect.objectContaining({ code: 'STORE_FORMAT' }),
        );
      }
      await migrate(database, '', MIGRATIONS);
      expect([open(-1).get(FORMAT_KEY), open(-1).get(metaKey('c'))]).toEqual([Uint8Array.of(7), Uint8Array.of(1, 1)]);
    }
  });

  test('a store runs only the migrations that it lacks, and a new store runs none', async () => {
    const directory = temporaryDirectory();
    const database = await Database.open(directory);
    const ran = [];
    const migrations = [6, 7].map((format) => (_database, where) => void ran.push([format, where]));
    await migrate(database, directory, migrations);
    database.write([{ key: FORMAT_KEY, value: Uint8Array.of(6) }]);
    await migrate(database, directory, migrations);
    await migrate(database, directory, migrations);
    await database.close();
    expect(ran).toEqual([[7, directory]]);
  });
});
