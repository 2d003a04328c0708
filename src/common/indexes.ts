/** The numbers from 0 to `count` − 1 that pass a test, in order. */
export function indexesWhere(count: number, test: (i: number) => boolean): number[] {
  const found = new Array<number>(count);
  let length = 0;
  for (let i = 0; i < count; i++) if (test(i)) found[length++] = i;
  found.length = length;
  return found;
}
