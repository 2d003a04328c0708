import type { Readable } from 'node:stream';

export const MAX_BATCH = 100;

/** Groups the items that a stream has ready. It never waits to fill a batch. */
export async function* batchesOf<Item>(stream: Readable): AsyncGenerator<Item[]> {
  for await (const first of stream) {
    const batch: Item[] = [first];
    while (batch.length < MAX_BATCH) {
      const next: Item | null = stream.read();
      if (next === null) break;
      batch.push(next);
    }
    yield batch;
  }
}
