import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { Database } from '../../src/store/database.ts';
import { LapsedTable } from '../../src/store/lapsed.ts';
import { OwnerTable } from '../../src/store/owners.ts';
import { temporaryDirectory } from './temporary.ts';

const [NORTH, SOUTH] = ['11'.repeat(8), '22'.repeat(8)];
const lapsed = (byte) => ({ id: Buffer.alloc(32, byte), timeMs: 5, owners: [NORTH] });
const bytesIn = (table, after = 0) => table.after(after, 100).map(({ id }) => id[0]);

async function openDatabase() {
  const database = await Database.open(temporaryDirectory());
  onTestFinished(() => database.close());
  return database;
}

test('a full table of lapsed proposals removes the oldest, also after it was opened again', async () => {
  const database = await openDatabase();
  for (let byte = 1; byte <= 5; byte++) new LapsedTable(database, 3).add(lapsed(byte), 1);
  const table = new LapsedTable(database);
  expect([bytesIn(table), table.get(lapsed(2).id), table.removedUpTo]).toEqual([[3, 4, 5], undefined, 1001]);
});

test('lapsed proposals of format 1 keep their numbers in a new home, and come last if they arrive late', async () => {
  const database = await openDatabase();
  const rows = JSON.parse(
    readFileSync(new URL('../compatibility/fixtures/owners-1/lapsed.json', import.meta.url), 'utf8'),
  );
  database.write(
    Object.entries(rows).map(([key, value]) => ({ key: Buffer.from(key, 'hex'), value: Buffer.from(value, 'hex') })),
  );
  const [old, fresh, late] = [database, await openDatabase(), await openDatabase()].map((each) => new OwnerTable(each));
  late.lapsed.add(lapsed(9), 2);
  for (const table of [fresh, late, fresh, late]) for (const row of old.rows()) table.addRow(row);
  for (const table of [old.lapsed, fresh.lapsed]) {
    expect(table.get(lapsed(1).id)).toEqual({ ...lapsed(1), number: 1000, owners: [NORTH, SOUTH] });
    expect([bytesIn(table), table.removedUpTo]).toEqual([[1], 999]);
  }
  expect(bytesIn(late.lapsed, 2000)).toEqual([1]);
});
