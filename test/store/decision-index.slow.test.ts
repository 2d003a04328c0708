import { hash } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type DecisionPlace, type IndexWrites, indexDecisions, indexedPlaces } from '../../src/store/decision-index.ts';
import { commitKey, DECISION, leavesKey, tableEnd, tableStart } from '../../src/store/keys.ts';
import { LEAF_BYTES } from '../../src/store/leaves.ts';
import { type LmdbRoot, openLmdb } from '../../src/store/lmdb-open.ts';
import { temporaryDirectory } from './temporary.ts';

const idOf = (text: string) => hash('sha256', text, 'buffer');

function openIndex(): LmdbRoot {
  const directory = join(temporaryDirectory(), 'lmdb');
  mkdirSync(directory, { recursive: true });
  const root = openLmdb(directory);
  onTestFinished(() => root.close());
  return root;
}

/** One batch, as the thread that writes to LMDB gets it: commits with the ids that they decide on. */
function add(root: LmdbRoot, commits: ReadonlyMap<number, readonly Uint8Array[]>): void {
  root.transactionSync(() => {
    for (const index of commits.keys()) root.put(commitKey(index), Buffer.of(1));
    const chunks = Array.from(commits, ([index, ids]) => {
      return { key: leavesKey(index, 0), value: Buffer.concat(ids.map((id) => Buffer.concat([id], LEAF_BYTES))) };
    });
    indexDecisions(root, chunks);
  });
}

/** Reads as the main thread does. */
function find(root: LmdbRoot, id: Uint8Array, since = 0): DecisionPlace[] {
  root.resetReadTxn();
  return [...indexedPlaces({ get: (key) => root.get(key) }, id, since)];
}

const keysOf = (root: LmdbRoot) => [...root.getKeys({ start: tableStart(DECISION), end: tableEnd(DECISION) })];

describe('the index of decisions', () => {
  test('finds each of many decisions after many batches of all sizes, and nothing else', () => {
    const root = openIndex();
    let index = 0;
    for (let batch = 0; batch < 40; batch++) {
      const commits = new Map<number, Uint8Array[]>();
      for (let i = 0; i <= batch % 7; i++) {
        index += 1;
        commits.set(
          index,
          Array.from({ length: (index * 37) % 200 }, (_, at) => idOf(`${index}/${at}`)),
        );
      }
      add(root, commits);
    }
    for (let commitIndex = 1; commitIndex <= index; commitIndex++) {
      for (let position = 0; position < (commitIndex * 37) % 200; position++) {
        expect(find(root, idOf(`${commitIndex}/${position}`))).toEqual([{ commitIndex, position }]);
      }
    }
    for (let i = 0; i < 100; i++) expect(find(root, idOf(`nothing ${i}`))).toEqual([]);
  });

  test('finds the places of one id newest first, in one list and in several', () => {
    const root = openIndex();
    const id = idOf('again');
    const others = Array.from({ length: 1000 }, (_, i) => idOf(`${i}`));
    add(root, new Map([[1, [id, ...others]]]));
    add(root, new Map([[2, [id]]]));
    add(root, new Map([[3, [idOf('x'), id]]]));
    expect(find(root, id).map(({ commitIndex }) => commitIndex)).toEqual([3, 2, 1]);
  });

  test('leaves out lists that are too old', () => {
    const root = openIndex();
    add(root, new Map([[7, Array.from({ length: 1000 }, (_, i) => idOf(`${i}`))]]));
    add(root, new Map([[8, [idOf('new')]]]));
    expect(find(root, idOf('3'), 6)).toEqual([{ commitIndex: 7, position: 3 }]);
    expect(find(root, idOf('3'), 7)).toEqual([]);
    expect(find(root, idOf('new'), 7)).toEqual([{ commitIndex: 8, position: 0 }]);
  });

  test.each([
    ['zeros', Buffer.alloc(4)],
    ['the highest numbers', Buffer.alloc(4, 255)],
    ['the same bytes', idOf('4').subarray(0, 4)],
  ])('finds ids that somebody has made begin with %s, and all others', (_, beginning) => {
    const root = openIndex();
    const alike = Array.from({ length: 1000 }, (_, i) => Buffer.concat([beginning, idOf(`${i}`)], 32));
    const others = Array.from({ length: 1000 }, (_, i) => idOf(`other ${i}`));
    add(root, new Map([[1, [...others, ...alike]]]));
    for (const [i, id] of alike.entries()) {
      expect(find(root, id)).toEqual([{ commitIndex: 1, position: others.length + i }]);
    }
    for (const [position, id] of others.entries()) expect(find(root, id)).toEqual([{ commitIndex: 1, position }]);
  });

  test('forgets the decisions of commits that are gone, in long lists and in merged ones', () => {
    const root = openIndex();
    const lengths = [0, 60_000, 20_000];
    const idsOf = (index: number) => Array.from({ length: lengths[index] ?? 500 }, (_, i) => idOf(`${index}/${i}`));
    for (let index = 1; index <= 30; index++) {
      add(root, new Map([[index, idsOf(index)]]));
      if (index === 11) expect(keysOf(root).length).toBeGreaterThan(60_000 / 300);
      if (index === 12) expect(keysOf(root).length).toBeLessThan(60_000 / 300);
      root.transactionSync(() => {
        if (index > 10) root.remove(commitKey(index - 10));
      });
    }
    // Merged lists may still have commits that went after the merge.
    expect(keysOf(root).length).toBeLessThan((4 * 10 * 500) / 150);
    expect([find(root, idOf('1/3')), find(root, idOf('5/3'))]).toEqual([[], []]);
    expect(find(root, idOf('25/3'))).toEqual([{ commitIndex: 25, position: 3 }]);
  });

  test('rewrites little: each entry about as often as its list has doubled', () => {
    const root = openIndex();
    let written = 0;
    const counted: IndexWrites = {
      get: (key) => root.get(key),
      remove: (key) => root.remove(key),
      getRange: (range) => root.getRange(range),
      put: (key, value) => {
        written += value.length;
        return root.put(key, value);
      },
    };
    const batches = 64;
    for (let index = 1; index <= batches; index++) {
      const ids = Array.from({ length: 100 }, (_, i) => idOf(`${index}/${i}`));
      const value = Buffer.concat(ids.map((id) => Buffer.concat([id], LEAF_BYTES)));
      root.transactionSync(() => indexDecisions(counted, [{ key: leavesKey(index, 0), value }]));
    }
    expect(written / (batches * 100 * 20)).toBeLessThan(8);
    expect(root.get(tableStart(DECISION))!.length / 16).toBeLessThan(8);
  });
});
