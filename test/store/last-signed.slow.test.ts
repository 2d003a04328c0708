import { copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { SignedRecord } from '../../src/protocol/types.ts';
import { LastSigned } from '../../src/store/last-signed.ts';
import { createSignedRecord, openSignedRecord } from '../../src/store/signed-record.ts';
import { type BlockEntry, openStore } from '../../src/store/store.ts';
import { temporaryDirectory } from './temporary.ts';

const CHAIN = new Uint8Array(32).fill(7);

/** An own block of a round, and the record that names it. */
function own(round: number, epoch = 0): [BlockEntry, SignedRecord] {
  const digest = new Uint8Array(32).fill(10 * epoch + round);
  const record = { epoch, round, digest, votedIndex: 0, votedDigest: CHAIN } as unknown as SignedRecord;
  return [{ epoch, round, author: 0, digest, bytes: Buffer.alloc(500, round) }, record];
}

function newHome(): string {
  return temporaryDirectory();
}

/** Opens them as a starting node does. */
async function open(home: string) {
  const store = await openStore(join(home, 'data'), { segmentBytes: 64 * 1024 });
  const file = await openSignedRecord(join(home, 'last-signed'));
  onTestFinished(async () => {
    await file.close();
    await store.close();
  });
  return { store, file, lastSigned: new LastSigned(store, file) };
}

async function started() {
  const home = newHome();
  await createSignedRecord(join(home, 'last-signed'), CHAIN);
  return { home, ...(await open(home)) };
}

/** The content of the disk at this moment, as after a crash. */
function copyOf(home: string): string {
  const copy = newHome();
  cpSync(home, copy, { recursive: true, filter: (path) => !/LOCK|lmdb/.test(path) });
  return copy;
}

/** The newest segment of the log in a home. */
function newestSegment(home: string): string {
  const folder = join(home, 'data', 'log');
  const names = readdirSync(folder).filter((name) => name.endsWith('.wal'));
  return join(folder, names.sort().at(-1)!);
}

/** A file whose writes take as long as a test wants. */
function slowFile(record: SignedRecord | null) {
  const writes: PromiseWithResolvers<void>[] = [];
  let newest = record;
  const write = async (next: SignedRecord) => {
    const done = Promise.withResolvers<void>();
    writes.push(done);
    await done.promise;
    newest = next;
  };
  return { writes, file: { read: () => newest as never, write, close: async () => undefined } };
}

async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await new Promise((resolve) => setTimeout(resolve, 5));
}

test('a signature costs one write of the log, with the block and the record in it', async () => {
  const { home, store, lastSigned } = await started();
  await lastSigned.write(...own(1));
  const { syncs } = store.stats().log;
  await lastSigned.write(...own(2));
  expect(store.stats().log.syncs).toBe(syncs + 1);
  const { store: after } = await open(copyOf(home));
  expect(after.lastSigned()).toEqual(own(2)[1]);
  expect(after.block(own(2)[0].digest)).toBeDefined();
});

test('of a write that was cut off at any byte neither the block nor the record is there', async () => {
  const { home, store, lastSigned } = await started();
  await lastSigned.write(...own(1));
  await store.sync();
  const path = newestSegment(home);
  const before = readFileSync(path);
  await lastSigned.write(...own(2));
  const after = readFileSync(path);
  const changed = [...after.keys()].filter((at) => after[at] !== before[at]);
  const [from, to] = [changed[0]!, changed.at(-1)! + 1];
  const cuts = [from + 1, from + 30, from + 200, Math.floor((from + to) / 2), to - 40, to - 1, to];
  for (const cut of cuts) {
    const crashed = newHome();
    mkdirSync(join(crashed, 'data', 'log'), { recursive: true });
    copyFileSync(join(home, 'last-signed'), join(crashed, 'last-signed'));
    writeFileSync(
      join(crashed, 'data', 'log', basename(path)),
      Buffer.concat([after.subarray(0, cut), before.subarray(cut)]),
    );
    const { store: found } = await open(crashed);
    const isThere = cut === to;
    expect([cut, found.lastSigned()?.round]).toEqual([cut, isThere ? 2 : 1]);
    expect([cut, found.block(own(2)[0].digest) !== undefined]).toEqual([cut, isThere]);
  }
});

test('after the loss of the log neither the round of the file nor the next one is signed', async () => {
  const { home, file, lastSigned } = await started();
  for (const round of [1, 2, 3]) await lastSigned.write(...own(round));
  await until(() => file.read()?.round === 3);
  const bare = newHome();
  copyFileSync(join(home, 'last-signed'), join(bare, 'last-signed'));
  const { lastSigned: after } = await open(bare);
  expect(after.isLogLost).toBe(true);
  expect(after.read()).toMatchObject({ round: 4, digest: new Uint8Array(32) });
  await expect(after.write(...own(4))).rejects.toMatchObject({ code: 'SIGNED_RECORD_REGRESSION' });
  await after.write(...own(5));
  expect((await open(copyOf(bare))).lastSigned.read()).toMatchObject({ round: 5, digest: own(5)[1].digest });
});

test('a killed validator does not sign in a round again, even if the disk damages the last frame of its log', async () => {
  const { home, lastSigned } = await started();
  for (const round of [1, 2]) await lastSigned.write(...own(round));
  const before = readFileSync(newestSegment(home));
  await lastSigned.write(...own(3));
  // The signature is made from here on. Nothing waits for the copy to become durable.
  const killed = copyOf(home);
  const path = newestSegment(killed);
  const after = readFileSync(path);
  const frame = after.findIndex((byte, at) => byte !== before[at]);
  for (const damage of [(bytes: Buffer) => bytes.fill(0xee, frame), () => before]) {
    writeFileSync(path, damage(Buffer.from(after)));
    const { store, lastSigned: found } = await open(copyOf(killed));
    expect(store.lastSigned()?.round).toBe(2);
    expect(found.isLogLost).toBe(true);
    const [block, record] = own(3);
    const other = { ...record, digest: new Uint8Array(32).fill(99) as typeof record.digest };
    await expect(found.write(block, other)).rejects.toMatchObject({ code: 'SIGNED_RECORD_REGRESSION' });
  }
});

test('a validator that is killed while it writes the log may sign another block in that round', async () => {
  const { home, store, lastSigned } = await started();
  await lastSigned.write(...own(1));
  const written = Promise.withResolvers<void>();
  const slow = {
    addOwnBlock: store.addOwnBlock.bind(store),
    lastSigned: store.lastSigned.bind(store),
    sync: () => written.promise,
  };
  const file = await openSignedRecord(join(home, 'last-signed'));
  onTestFinished(() => file.close());
  const second = new LastSigned(slow, file).write(...own(2));
  await new Promise((resolve) => setTimeout(resolve, 20));
  const { lastSigned: found } = await open(copyOf(home));
  expect([found.isLogLost, found.read()?.round]).toEqual([false, 1]);
  written.resolve();
  await second;
});

test('a validator that never signed begins with round 1', async () => {
  const { lastSigned } = await started();
  expect([lastSigned.isLogLost, lastSigned.read()?.round]).toEqual([false, 0]);
  await lastSigned.write(...own(1));
});

test('without its file a validator does not sign, whatever the log says', async () => {
  const { store, lastSigned } = await started();
  await lastSigned.write(...own(1));
  const without = new LastSigned(store, slowFile(null).file);
  expect(without.read()).toBeNull();
  await expect(without.write(...own(2))).rejects.toMatchObject({ code: 'SIGNED_RECORD_MISSING' });
});

test('the file may be one block behind, and never two', async () => {
  const { store } = await started();
  const { writes, file } = slowFile(own(1)[1]);
  store.addOwnBlock(...own(1));
  const lastSigned = new LastSigned(store, file);
  await lastSigned.write(...own(2));
  const { syncs } = store.stats().log;
  let isDone = false;
  const third = lastSigned.write(...own(3)).then(() => {
    isDone = true;
  });
  await until(() => store.stats().log.syncs > syncs);
  await new Promise((resolve) => setImmediate(resolve));
  expect([isDone, writes.length]).toEqual([false, 1]);
  writes[0]!.resolve();
  await third;
});

test.each([
  ['the first block of all', 0, own(1)],
  ['a block that leaves out rounds', 1, own(9)],
  ['the first block of an epoch', 1, own(1, 1)],
] as const)('%s waits for the file: its round is not the next one there', async (_, last, next) => {
  const { store } = await started();
  const { writes, file } = slowFile(own(last)[1]);
  if (last > 0) store.addOwnBlock(...own(last));
  let isDone = false;
  const written = new LastSigned(store, file).write(...next).then(() => {
    isDone = true;
  });
  await until(() => writes.length === 1);
  await new Promise((resolve) => setImmediate(resolve));
  expect(isDone).toBe(false);
  writes[0]!.resolve();
  await written;
});

test('a file that cannot be written ends the signing with the next block', async () => {
  const { store } = await started();
  const { writes, file } = slowFile(own(1)[1]);
  store.addOwnBlock(...own(1));
  const lastSigned = new LastSigned(store, file);
  await lastSigned.write(...own(2));
  writes[0]!.reject(new Error('no'));
  await expect(lastSigned.write(...own(3))).rejects.toThrow('no');
});
