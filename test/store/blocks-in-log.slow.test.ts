import fs, { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openStoreToRead } from '../../src/store/read-only.ts';
import { openStore, type Store } from '../../src/store/store.ts';
import { temporaryDirectory } from './temporary.ts';
import { digest } from './writer.ts';

const SEGMENT = { segmentBytes: 64 * 1024 };

async function open(directory: string): Promise<Store> {
  const store = await openStore(directory, SEGMENT);
  onTestFinished(() => store.close());
  return store;
}

/** A block of 4 KB that begins with `text`. */
function blockOf(round: number, text = `block ${round} `) {
  return { round, author: 0, digest: digest(`${round}`), bytes: Buffer.from(text.padEnd(4000, `${round}.`)) };
}

function recordOf({ round, digest: id }: ReturnType<typeof blockOf>) {
  return { epoch: 0, round, digest: id, votedIndex: 0, votedDigest: id } as never;
}

/** How often a text is in the files of a store, by name of the file. */
function placesOf(directory: string, text: string): Record<string, number> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => /\.\w+$/.test(name));
  const counts = names.map((name) => [name, readFileSync(join(directory, name), 'latin1').split(text).length - 1]);
  return Object.fromEntries(counts.filter(([, count]) => count !== 0));
}

/** The store as a process leaves it that is killed now. */
function killed(directory: string): string {
  const copy = temporaryDirectory();
  cpSync(directory, copy, { recursive: true });
  rmSync(join(copy, 'LOCK'), { force: true });
  return copy;
}

function segmentsIn(directory: string): string[] {
  return readdirSync(join(directory, 'log')).filter((name) => name.endsWith('.wal'));
}

test('a block is on the disk once, in the log, and the signature of an own block is all that is added to it', async () => {
  const directory = temporaryDirectory();
  const store = await open(directory);
  const unsigned = blockOf(1, `${'0'.repeat(300)} the payload `);
  const signed = { ...unsigned, bytes: Buffer.from(unsigned.bytes) };
  signed.bytes.fill('s', 0, 300);
  store.addOwnBlock(unsigned, recordOf(unsigned));
  await store.sync();
  const { writtenBytes } = store.stats().log;
  store.addBlock(signed);
  await store.sync();
  expect(store.stats().log.writtenBytes - writtenBytes).toBeLessThan(600);
  await store.close();
  expect(placesOf(directory, 'the payload')).toEqual({ [join('log', '000000000001.wal')]: 1 });
  const again = await open(directory);
  expect(Buffer.from(again.block(signed.digest)!)).toEqual(signed.bytes);
});

test('the signature that a crash left in the log alone is added to a block that the index has', async () => {
  const directory = temporaryDirectory();
  const first = await open(directory);
  const unsigned = blockOf(1);
  first.addOwnBlock(unsigned, recordOf(unsigned));
  await first.close();
  const store = await open(directory);
  const signed = { ...unsigned, bytes: Buffer.from(unsigned.bytes).fill('s', 0, 300) };
  store.addBlock(signed);
  await store.sync();
  expect(Buffer.from((await open(killed(directory))).block(signed.digest)!)).toEqual(signed.bytes);
});

test('a signed block without its deleted bodies replaces the whole unsigned one', async () => {
  const directory = temporaryDirectory();
  const store = await open(directory);
  const unsigned = blockOf(1);
  store.addOwnBlock(unsigned, recordOf(unsigned));
  const signed = { ...unsigned, bytes: Buffer.from('signed, and shorter') };
  store.addBlock(signed);
  await store.close();
  expect(Buffer.from((await open(directory)).block(signed.digest)!)).toEqual(signed.bytes);
});

test('no later start skips what was acknowledged after a start that was killed without any segment', async () => {
  const directory = temporaryDirectory();
  for (const run of [1, 2]) {
    const store = await open(directory);
    store.setMeta('run', Buffer.of(run));
    await store.close();
  }
  // A start recycles the segments without blocks before it has a new one.
  const log = join(directory, 'log');
  for (const name of segmentsIn(directory)) renameSync(join(log, name), join(log, name.replace('.wal', '.spare')));
  const store = await open(directory);
  store.addProposals(Buffer.from('acknowledged'));
  await store.sync();
  expect((await open(killed(directory))).acknowledgedProposals()).toHaveLength(1);
});

test('the index gets the place of a block only when the disk surely has the block', async () => {
  const directory = temporaryDirectory();
  const store = await open(directory);
  store.addBlock(blockOf(1));
  await store.sync();
  const copy = killed(directory);
  const { fsyncSync } = fs;
  const restore = () => {
    Object.assign(fs, { fsyncSync });
    syncBuiltinESMExports();
  };
  onTestFinished(restore);
  fs.fsyncSync = () => {
    throw Object.assign(new Error('the disk fails'), { code: 'EIO' });
  };
  syncBuiltinESMExports();
  await expect(openStore(copy, SEGMENT)).rejects.toMatchObject({ code: 'STORE_IO_FAILED' });
  restore();
  const read = await openStoreToRead(copy);
  onTestFinished(() => read.close());
  expect(read.flushedSequence).toBe(0);
});

test('a disk that is full when segments are recycled does not keep them for ever', async () => {
  const directory = temporaryDirectory();
  const store = await open(directory);
  for (let round = 1; round <= 100; round++) {
    store.addBlock(blockOf(round));
    await store.sync();
  }
  store.addCommit({ index: 1, leaderRound: 100, commit: Buffer.of(1), refs: Buffer.of(), leaves: Buffer.of() });
  const { renameSync: rename } = fs;
  const restore = () => {
    Object.assign(fs, { renameSync: rename });
    syncBuiltinESMExports();
  };
  onTestFinished(restore);
  let recycled = 0;
  fs.renameSync = (from, to) => {
    if (String(to).endsWith('.spare') && ++recycled === 3) throw Object.assign(new Error('full'), { code: 'ENOSPC' });
    rename(from, to);
  };
  syncBuiltinESMExports();
  while (store.prune({ commit: 1, epoch: 0, round: 100 }, 1000));
  await expect.poll(() => store.stats().flushFailure, { timeout: 5000 }).toBe('STORE_DISK_FULL');
  restore();
  store.setMeta('after', Buffer.of(1));
  await expect.poll(() => store.stats().flushFailure, { timeout: 5000 }).toBeUndefined();
  expect(segmentsIn(directory).length).toBeLessThanOrEqual(2);
});

test('a segment stays while one of its blocks is kept, over restarts too, and is used again afterwards', async () => {
  const directory = temporaryDirectory();
  let store = await open(directory);
  const fill = async (from: number, to: number) => {
    for (let round = from; round <= to; round++) {
      store.addBlock(blockOf(round));
      await store.sync();
    }
  };
  await fill(1, 100);
  store.addCommit({ index: 1, leaderRound: 100, commit: Buffer.of(1), refs: Buffer.of(), leaves: Buffer.of() });
  const prune = (round: number) => {
    while (store.prune({ commit: 1, epoch: 0, round }, 10));
  };
  await store.close();
  const all = segmentsIn(directory);
  expect(all.length).toBeGreaterThan(6);
  store = await open(directory);
  prune(50);
  for (let round = 51; round <= 100; round++) expect(store.block(blockOf(round).digest)).toHaveLength(4000);
  await store.close();
  const half = segmentsIn(directory);
  expect(half.length).toBeLessThan(all.length - 2);
  store = await open(directory);
  for (let round = 51; round <= 100; round++) {
    expect(Buffer.from(store.block(blockOf(round).digest)!)).toEqual(blockOf(round).bytes);
  }
  prune(100);
  await store.close();
  expect(segmentsIn(directory).length).toBeLessThanOrEqual(2);
});

test('a start does not read the segments that the index has', async () => {
  const directory = temporaryDirectory();
  const first = await open(directory);
  for (let round = 1; round <= 50; round++) {
    first.addBlock(blockOf(round));
    await first.sync();
  }
  await first.close();
  const [oldest] = segmentsIn(directory);
  const path = join(directory, 'log', oldest!);
  // A start would refuse this segment if it read it.
  writeFileSync(path, readFileSync(path).fill(0, 0, 64));
  expect((await open(directory)).block(blockOf(1).digest)).toHaveLength(4000);
});

test('after a rewrite, old bytes disappear from the disk, also from segments with blocks that stayed the same', async () => {
  const directory = temporaryDirectory();
  const store = await open(directory);
  const secret = 'the salary is 5000';
  for (let round = 1; round <= 40; round++) {
    store.addBlock(blockOf(round, round === 20 ? secret : 'public'));
    await store.sync();
  }
  const rewrite = (bytes: Uint8Array) => (Buffer.from(bytes).includes(secret) ? Buffer.from('without it') : bytes);
  while (store.rewriteBlocks({ epoch: 0, round: 40 }, rewrite, 10_000));
  for (let round = 41; round <= 41 + 16 * 12; round++) {
    store.addBlock(blockOf(round));
    await store.sync();
    // The segments are free once the index has the new places.
    while (round === 41 && store.stats().overlayOperations > 2) await new Promise((resolve) => setTimeout(resolve, 5));
  }
  expect(Buffer.from(store.block(blockOf(20).digest)!).toString()).toBe('without it');
  expect(store.block(blockOf(19).digest)).toHaveLength(4000);
  await store.close();
  expect(placesOf(directory, secret)).toEqual({});
});
