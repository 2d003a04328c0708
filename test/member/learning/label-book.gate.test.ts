import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { TrackRecord } from '../../../src/agent/pooling/track-record.ts';
import { utf8 } from '../../../src/common/bytes.ts';
import { LABELS_FILE } from '../../../src/disk/home-layout.ts';
import { type Label, LabelBook } from '../../../src/member/labels/label-book.ts';
import { Reports } from '../../../src/member/learning/reports.ts';
import { SimArchiveDisk } from '../../../src/sim/edges/archive-disk.ts';

const FORMAT_1 = readFileSync(new URL('fixtures/labels-1.jsonl', import.meta.url));

function storeOf(values = new Map<string, Uint8Array>()) {
  const setMeta = (name: string, value: Uint8Array) => void values.set(name, value);
  return { values, setMeta, getMeta: (name: string) => values.get(name), sync: async () => {} };
}

function diskWith(bytes: Uint8Array): SimArchiveDisk {
  const disk = new SimArchiveDisk();
  disk.write(LABELS_FILE, 0, bytes);
  return disk;
}

async function opened(store: ReturnType<typeof storeOf>, labelDisk: SimArchiveDisk) {
  const codes: string[] = [];
  const book = new LabelBook({ store, labelDisk, log: ({ code }) => void codes.push(code) });
  await book.open();
  return { book, codes };
}

function labelOf(number: number): Label {
  return { id: hash('sha256', String(number)), reject: true, atMs: 1, by: '', votes: [['alice', 'REJECT', 1]] };
}

test('a file of labels in format 1 opens whole, and its corrected label counts once', async () => {
  const { book, codes } = await opened(storeOf(), diskWith(FORMAT_1));
  expect(book.on('b1'.repeat(32))).toMatchObject([{ label: { id: 'a1'.repeat(32), reject: true, by: 'shop' } }]);
  expect(book.on('a2'.repeat(32))).toMatchObject([{ label: { isFinding: true }, isTaught: false }]);
  expect(book.tally.of('bob')).toMatchObject({ labelled: 1, brier: expect.closeTo(0.04) });
  expect(codes).toEqual([]);
});

test('a crash after any write of the index loses no label, and counts none twice', async () => {
  const [disk, store] = [new SimArchiveDisk(), storeOf()];
  const states: Map<string, Uint8Array>[] = [new Map()];
  const setMeta = (name: string, value: Uint8Array) => void states.push(new Map(store.values.set(name, value)));
  const { book } = await opened({ ...store, setMeta }, disk);
  await book.add([labelOf(1), labelOf(2)]);
  await book.add([{ ...labelOf(1), reject: false, was: { reject: true } }, labelOf(3)]);
  for (const state of states) {
    const again = (await opened(storeOf(state), disk)).book;
    expect(again.tally.of('alice')).toMatchObject({ labelled: 3, brier: 1 / 3 });
    expect([1, 2, 3].flatMap((n) => again.on(labelOf(n).id).map(({ label }) => label.reject))).toEqual([
      false,
      true,
      true,
    ]);
  }
});

test('a cut last line and a damaged line cost only their own labels', async () => {
  const disk = diskWith(Buffer.concat([Buffer.from('\0\0\n{"format":1}\n'), FORMAT_1, FORMAT_1.subarray(0, 90)]));
  const { book, codes } = await opened(storeOf(), disk);
  await book.add([labelOf(1)]);
  expect(codes).toEqual(['LABELS_DAMAGED']);
  expect((await opened(storeOf(), disk)).book.tally.of('alice').labelled).toBe(3);
});

test('after the file was replaced by another copy, only the labels of that copy count', async () => {
  const store = storeOf();
  await (await opened(store, new SimArchiveDisk())).book.add([labelOf(1)]);
  const { book, codes } = await opened(store, diskWith(FORMAT_1));
  expect([codes, book.on(labelOf(1).id), book.tally.of('alice').labelled]).toEqual([['LABELS_CHANGED'], [], 2]);
});

test('labels of a later format are refused', async () => {
  await expect(opened(storeOf(), diskWith(utf8('{"format":2}\n')))).rejects.toMatchObject({ code: 'LABELS_FORMAT' });
});

test.each([7, 10_000, 23_456])('the %i training rows of release 0.1.0-c keep their order before new ones', (count) => {
  const store = storeOf();
  const rowOf = (number: number) => ({ id: String(number), reject: true, sources: {} });
  for (let i = 0; i < count; i++) store.setMeta(`reports/${i % 10_000}`, utf8(JSON.stringify(rowOf(i))));
  store.setMeta('reports', utf8(String(count)));
  const reports = new Reports(store);
  for (let i = count; i < count + 45_000; i++) reports.add(rowOf(i));
  const kept = Array.from(new Reports(store).all(), ({ id }) => Number(id));
  expect(kept.length).toBe(Math.min(50_000, count + 45_000));
  expect(kept.every((number, i) => number === count + 45_000 - kept.length + i)).toBe(true);
});

test('a corrected label leaves a track record as if it had been right at first', () => {
  const [corrected, right] = [new TrackRecord(0.1), new TrackRecord(0.1)];
  for (let i = 0; i < 50; i++) {
    corrected.add(0.1, i === 7, false, { id: String(i) });
    right.add(0.1, false, false, { id: String(i) });
  }
  corrected.add(0.1, false, false, { id: '7' });
  expect([corrected.labels, corrected.brier, corrected.loss]).toEqual([50, right.brier, expect.closeTo(right.loss, 9)]);
});

test('a list of chargebacks neither stops a good model nor lowers its weight', () => {
  const record = new TrackRecord(0.01);
  for (let i = 0; i < 500; i++) record.add(0.1, true, false, { id: String(i), isSelected: true });
  expect([record.hasDrifted, record.loss, record.labels]).toEqual([false, 0, 200]);
});
