/**
 * The index that finds decisions by the ids of their proposals. It follows from the stored leaves, so the log has only the leaves.
 *
 * Ids are hashes. In a tree with an entry for each id, every new decision would change another page, and a page has 4096 bytes. So the
 * decisions of a batch become one sorted list, which is merged with older lists of a similar length.
 */

import { concatBytes, copyBytes } from '../common/bytes.ts';
import { sortedOrder } from '../common/sorted-order.ts';
import { bisect } from './bisect.ts';
import * as keys from './keys.ts';
import { idAt, LEAF_BYTES, LEAVES_PER_CHUNK } from './leaves.ts';
import { nameOf, type SortedReads } from './merged-view.ts';
import type { WrittenOperation } from './operation.ts';

/** Where a decision may be. The index knows only the beginning of an id, so the leaf at this place tells whether it is the right one. */
export interface DecisionPlace {
  readonly commitIndex: number;
  /** Position among the decisions of the commit. */
  readonly position: number;
}

/** LMDB, inside a transaction. */
export interface IndexWrites {
  get(key: Uint8Array): Uint8Array | undefined;
  put(key: Uint8Array, value: Uint8Array): unknown;
  remove(key: Uint8Array): unknown;
  getRange(range: { start: Uint8Array; end: Uint8Array; limit?: number }): Iterable<{
    readonly key: Uint8Array;
    readonly value: Uint8Array;
  }>;
}

/** A list of entries, in the order of the first four bytes of their ids, and of their commits where these are the same. */
interface List {
  readonly number: number;
  readonly entries: number;
  readonly lastCommit: number;
}

/** An entry has five numbers of 32 bits: the first 8 bytes of the id, the commit u64, the position. All are big-endian. */
const ENTRY_WORDS = 5;
const ENTRY_BYTES = 4 * ENTRY_WORDS;
/** The entries of a list are stored in buckets, by the first bits of their ids. On average, a bucket has at most this many entries. */
const BUCKET_ENTRIES = 300;
/** Lists do not grow beyond this, because a merge must not keep the thread busy for long. */
const MAX_ENTRIES = 2 ** 19;
/** The number of leaves under one key is limited, so the entries of so many keys fit into one list. */
const MAX_CHUNKS = MAX_ENTRIES / LEAVES_PER_CHUNK;
/** The key of all lists, oldest first: number u32 ‖ entries u32 ‖ last commit u64 for each. Buckets have longer keys. */
const LISTS_KEY = keys.tableStart(keys.DECISION);
const LIST_BYTES = 16;

function readLists(reads: Pick<SortedReads, 'get'>): List[] {
  const bytes = reads.get(LISTS_KEY);
  if (bytes === undefined) return [];
  const view = viewOf(bytes);
  return Array.from({ length: bytes.length / LIST_BYTES }, (_, i) => ({
    number: view.getUint32(i * LIST_BYTES),
    entries: view.getUint32(i * LIST_BYTES + 4),
    lastCommit: keys.readU64(bytes, i * LIST_BYTES + 8),
  }));
}

function writeLists(root: IndexWrites, lists: readonly List[]): void {
  const bytes = Buffer.alloc(lists.length * LIST_BYTES);
  for (const [i, { number, entries, lastCommit }] of lists.entries()) {
    bytes.writeUInt32BE(number, i * LIST_BYTES);
    bytes.writeUInt32BE(entries, i * LIST_BYTES + 4);
    bytes.set(keys.u64(lastCommit), i * LIST_BYTES + 8);
  }
  root.put(LISTS_KEY, bytes);
}

/** Adds the decisions in these leaves, and forgets those whose commits LMDB does not have any more. Call it last in a transaction. */
export function indexDecisions(root: IndexWrites, chunks: readonly WrittenOperation[]): void {
  const held = readLists(root);
  if (chunks.length === 0 && held.length === 0) return;
  const firstCommit = firstCommitIn(root);
  const lists = held.filter(({ lastCommit }) => lastCommit >= firstCommit);
  if (chunks.length === 0 && lists.length === held.length) return;
  for (const list of held) if (list.lastCommit < firstCommit) removeList(root, list);
  for (let from = 0; from < chunks.length; from += MAX_CHUNKS) {
    addList(root, lists, chunks.slice(from, from + MAX_CHUNKS), firstCommit);
  }
  writeLists(root, lists);
}

/** Adds one list. It takes over the lists before it, as long as each of them is at most twice as long. */
function addList(root: IndexWrites, lists: List[], chunks: readonly WrittenOperation[], firstCommit: number): void {
  const parts = chunks.map(entriesOf);
  let entries = countOf(parts);
  for (let older = lists.at(-1); older && older.entries <= 2 * entries; older = lists.at(-1)) {
    if (older.entries + entries > MAX_ENTRIES) break;
    parts.unshift(readList(root, older));
    removeList(root, older);
    lists.pop();
    entries += older.entries;
  }
  const kept = sort(parts, firstCommit);
  if (kept.length === 0) return;
  const number = (lists.at(-1)?.number ?? 0) + 1;
  writeList(root, number, kept);
  lists.push({ number, entries: kept.length / ENTRY_BYTES, lastCommit: keys.readU64(chunks.at(-1)!.key, 1) });
}

function firstCommitIn(root: IndexWrites): number {
  const [start, end] = [keys.tableStart(keys.COMMIT), keys.tableEnd(keys.COMMIT)];
  for (const { key } of root.getRange({ start, end, limit: 1 })) return keys.readU64(key, 1);
  return 0;
}

/** The entries of the leaves under a key. */
function entriesOf({ key, value }: WrittenOperation): Uint8Array {
  const leaves = value!;
  const commit = key.subarray(1, 9);
  const first = keys.readU64(key, 9) * LEAVES_PER_CHUNK;
  const entries = Buffer.allocUnsafe((leaves.length / LEAF_BYTES) * ENTRY_BYTES);
  for (let i = 0, at = 0; at < entries.length; i++, at += ENTRY_BYTES) {
    copyBytes(leaves, i * LEAF_BYTES, i * LEAF_BYTES + 8, entries, at);
    entries.set(commit, at + 8);
    entries.writeUInt32BE(first + i, at + 16);
  }
  return entries;
}

/** Entries in the order of a list, without those of commits before `firstCommit`. */
function sort(parts: readonly Uint8Array[], firstCommit: number): Uint8Array {
  const all = concatBytes(...parts);
  const view = viewOf(all);
  const firstWords = new Uint32Array(all.length / ENTRY_BYTES);
  for (let i = 0; i < firstWords.length; i++) firstWords[i] = view.getUint32(i * ENTRY_BYTES);
  const order = sortedOrder(firstWords);
  const from = new Uint32Array(all.buffer);
  const to = new Uint32Array(order.length * ENTRY_WORDS);
  let end = 0;
  for (let i = 0; i < order.length; i++) {
    const at = order[i]! * ENTRY_WORDS;
    if (view.getUint32(4 * at + 8) * 2 ** 32 + view.getUint32(4 * at + 12) < firstCommit) continue;
    for (let word = 0; word < ENTRY_WORDS; word++) to[end++] = from[at + word]!;
  }
  return new Uint8Array(to.buffer, 0, 4 * end);
}

/** The number of first bits of an id that name its bucket. */
function bucketBits(entries: number): number {
  return 32 - Math.clz32(Math.floor((entries - 1) / BUCKET_ENTRIES));
}

function bucketOf(firstWord: number, bits: number): number {
  return bits === 0 ? 0 : firstWord >>> (32 - bits);
}

function bucketKey(list: number, bucket: number): Buffer {
  const key = Buffer.allocUnsafe(9);
  key[0] = keys.DECISION;
  key.writeUInt32BE(list, 1);
  key.writeUInt32BE(bucket, 5);
  return key;
}

function writeList(root: IndexWrites, number: number, entries: Uint8Array): void {
  const view = viewOf(entries);
  const bits = bucketBits(entries.length / ENTRY_BYTES);
  for (let from = 0, to = 0; from < entries.length; from = to) {
    const bucket = bucketOf(view.getUint32(from), bits);
    while (to < entries.length && bucketOf(view.getUint32(to), bits) === bucket) to += ENTRY_BYTES;
    root.put(bucketKey(number, bucket), entries.subarray(from, to));
  }
}

function bucketsOf(root: IndexWrites, { number }: List) {
  return [...root.getRange({ start: bucketKey(number, 0), end: bucketKey(number + 1, 0) })];
}

function readList(root: IndexWrites, list: List): Uint8Array {
  return Buffer.concat(bucketsOf(root, list).map(({ value }) => value));
}

function removeList(root: IndexWrites, list: List): void {
  for (const { key } of bucketsOf(root, list)) root.remove(key);
}

/**
 * The places in the index where the decision on a proposal may be, newest first. Lists that have only commits up to `since` are left out.
 */
export function* indexedPlaces(reads: Pick<SortedReads, 'get'>, id: Uint8Array, since = 0): Generator<DecisionPlace> {
  const firstWord = viewOf(id).getUint32(0);
  for (const { number, entries, lastCommit } of readLists(reads).reverse()) {
    if (lastCommit <= since) return;
    const bucket = reads.get(bucketKey(number, bucketOf(firstWord, bucketBits(entries))));
    if (bucket) yield* placesIn(bucket, id);
  }
}

function* placesIn(bucket: Uint8Array, id: Uint8Array): Generator<DecisionPlace> {
  const [view, wanted] = [viewOf(bucket), viewOf(id)];
  const wordAt = (i: number) => view.getUint32(i * ENTRY_BYTES);
  const end = bisect(bucket.length / ENTRY_BYTES, (i) => wordAt(i) <= wanted.getUint32(0));
  for (let i = end - 1; i >= 0 && wordAt(i) === wanted.getUint32(0); i--) {
    const at = i * ENTRY_BYTES;
    if (view.getUint32(at + 4) !== wanted.getUint32(4)) continue;
    yield { commitIndex: keys.readU64(bucket, at + 8), position: view.getUint32(at + 16) };
  }
}

/** The ids of all decisions that an operation writes, and the places where they are. */
export function* placesOf(operation: WrittenOperation): Generator<readonly [id: Uint8Array, DecisionPlace]> {
  if (!hasLeaves(operation)) return;
  const { key, value } = operation;
  const commitIndex = keys.readU64(key, 1);
  const first = keys.readU64(key, 9) * LEAVES_PER_CHUNK;
  for (let i = 0; i < value.length / LEAF_BYTES; i++) yield [idAt(value, i), { commitIndex, position: first + i }];
}

interface Chunk {
  readonly operation: WrittenOperation;
  /** The place of each decision, by the id of its proposal. The first search makes this map. */
  places?: Map<string, DecisionPlace>;
}

/** Leaves that the index on disk does not have yet. */
export class PendingDecisions {
  /** Oldest first. */
  readonly #chunks: Chunk[] = [];

  /** Notes an operation that was written. */
  written(operation: WrittenOperation): void {
    if (hasLeaves(operation)) this.#chunks.push({ operation });
  }

  /** The index has this operation now. They must come in the order in which they were written. */
  indexed(operation: WrittenOperation): void {
    if (hasLeaves(operation)) this.#chunks.shift();
  }

  /** The places of a decision in these leaves, newest first. */
  *places(id: Uint8Array): Generator<DecisionPlace> {
    const name = nameOf(id);
    for (let i = this.#chunks.length - 1; i >= 0; i--) {
      const chunk = this.#chunks[i]!;
      chunk.places ??= new Map(placesOf(chunk.operation).map(([each, place]) => [nameOf(each), place]));
      const place = chunk.places.get(name);
      if (place) yield place;
    }
  }
}

/** True if the operation writes leaves of decisions. */
export function hasLeaves(operation: WrittenOperation): operation is WrittenOperation & { readonly value: Uint8Array } {
  return operation.key[0] === keys.LEAVES && operation.value !== undefined;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function countOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, part) => sum + part.length, 0) / ENTRY_BYTES;
}
