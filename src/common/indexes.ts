/** The numbers from 0 to `count` − 1 that pass a test, in order. */
export function indexesWhere(count: number, test: (i: number) => boolean): number[] {
  const found = new Array<number>(count);
  let length = 0;
  for (let i = 0; i < count; i++) if (test(i)) found[length++] = i;
  found.length = length;
  return found;
}

/** The numbers from 0 to `count` − 1, grouped by a key. */
export function indexesBy<Key>(count: number, keyOf: (i: number) => Key): Map<Key, number[]> {
  const groups = new Map<Key, number[]>();
  for (let i = 0; i < count; i++) groups.getOrInsertComputed(keyOf(i), noIndexes).push(i);
  return groups;
}

const noIndexes = (): number[] => [];

/** As `filter`, but returns the list itself if all items pass. */
export function those<Item>(list: readonly Item[], test: (item: Item) => boolean): readonly Item[] {
  return list.every(test) ? list : list.filter(test);
}
