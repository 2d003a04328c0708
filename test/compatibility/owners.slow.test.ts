import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { homePaths } from '../../src/disk/home-layout.ts';
import { HandOver } from '../../src/home/hand-over/hand-over.ts';
import { OWNERS_CARRIER } from '../../src/member/owners/owners-file.ts';
import { Database } from '../../src/store/database.ts';
import { openStore, Store } from '../../src/store/store.ts';
import { temporaryDirectory } from '../store/temporary.ts';

const fixture = (name) => readFileSync(new URL(`fixtures/owners-1/${name}`, import.meta.url));
const [NORTH, SOUTH, UNNAMED] = ['11', '22', '00'].map((digits) => digits.repeat(8));
const id = (byte) => Buffer.alloc(32, byte);

function expectFixture({ owners }) {
  const places = (owner) =>
    Array.from(owners.places(owner, 1, 100, false), ({ commit, position }) => `${commit}.${position}`);
  expect([places(NORTH), places(SOUTH), places(undefined)]).toEqual([
    ['7.0', '7.2'],
    ['7.2', '9.1'],
    ['7.0', '7.2', '7.300', '9.1'],
  ]);
  expect([owners.ownersAt(7, 2, id(2)), owners.ownersAt(7, 300, id(3))]).toEqual([[SOUTH, NORTH], [UNNAMED]]);
  // Another decision at the same place has no owner.
  expect(owners.ownersAt(7, 2, id(1))).toEqual([]);
  expect(owners.nameOf(SOUTH)).toBe('south');
  expect(owners.submits().at(-1)).toMatchObject({ owner: NORTH, takenMs: 1_700_000_000_000, ids: id(5) });
}

const ownersFile = (home) => homePaths(home).givenOwners;

/** A home whose store is open, as that of a running validator. */
async function homeWith(file?) {
  const [home, codes] = [temporaryDirectory(), []];
  const store = await openStore(homePaths(home).data);
  onTestFinished(() => store.close());
  if (file !== undefined) writeFileSync(ownersFile(home), file);
  return {
    home,
    store,
    codes,
    take: () => new HandOver({ home, store, settings: {}, log: ({ code }) => codes.push(code) }).takeOver(),
  };
}

test('a table of owners of format 1 opens, and one of a later format does not', async () => {
  const database = await Database.open(temporaryDirectory());
  onTestFinished(() => database.close());
  const rows = Object.entries(JSON.parse(String(fixture('table.json'))));
  database.write(rows.map(([key, value]) => ({ key: Buffer.from(key, 'hex'), value: Buffer.from(value, 'hex') })));
  expectFixture(new Store(database));
  database.write([{ key: Buffer.of(9, 0), value: Buffer.of(2) }]);
  expect(() => new Store(database)).toThrow(expect.objectContaining({ code: 'STORE_FORMAT' }));
});

test('a file of owners of format 1 moves into the store, and from a store in use into a backup and a new home', async () => {
  const first = await homeWith(fixture('owners.bin'));
  await first.take();
  expectFixture(first.store);
  expect(existsSync(ownersFile(first.home))).toBe(false);
  const [restored, next] = [await homeWith(), await homeWith()];
  await OWNERS_CARRIER.copy(next.home, restored.home);
  expect(existsSync(ownersFile(restored.home))).toBe(false);
  await OWNERS_CARRIER.copy(first.home, restored.home);
  await restored.take();
  await OWNERS_CARRIER.takeOver({ ...next, from: first.home });
  for (const { store } of [restored, next]) expectFixture(store);
  expect([first, restored, next].flatMap(({ codes }) => codes)).toEqual([]);
});

test('a file of owners that is cut or changed stays, is named in the log, and gives no false owner', async () => {
  const whole = fixture('owners.bin');
  const { home, store, codes, take } = await homeWith();
  const damaged = [...whole.keys()].flatMap((at) => [whole.subarray(0, at), whole.with(at, whole[at] ^ 1)]);
  for (const bytes of damaged) {
    writeFileSync(ownersFile(home), bytes);
    await take();
    expect(existsSync(ownersFile(home))).toBe(true);
  }
  expect(codes).toEqual(damaged.map(() => 'OWNERS_NOT_MOVED'));
  expectFixture(store);
});
