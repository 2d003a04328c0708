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
  // Neighbours mostly have the same key, so each run of them is added at once.
  for (let start = 0, end = 0; start < count; start = end) {
    const key = keyOf(end++);
    while (end < count && keyOf(end) === key) end++;
    const group = groups.get(key) ?? new Array<number>(end - start);
    for (let i = start, at = groups.has(key) ? group.length : 0; i < end; i++) group[at++] = i;
    groups.set(key, group);
  }
  return groups;
}

/** The result of `valueFor` for each kind among the items. */
export function byKind<Value>(
  items: readonly { readonly kind: string }[],
  valueFor: (kind: string) => Value,
): Map<string, Value> {
  const values = new Map<string, Value>();
  for (let i = 0; i < items.length; i++) values.getOrInsertComputed(items[i]!.kind, valueFor);
  return values;
}

/** As `filter`, but returns the list itself if all items pass. */
export function those<Item>(list: readonly Item[], test: (item: Item) => boolean): readonly Item[] {
  return list.every(test) ? list : list.filter(test);
}
