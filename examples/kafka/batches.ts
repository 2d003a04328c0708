import type { Readable } from 'node:stream';

export const MAX_BATCH = 100;
/** By default, a broker takes 1 MiB at once for a partition. The rest is room for keys and headers. */
const MAX_SEND_BYTES = 900_000;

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

/** Splits messages into sends of a limited size. A larger message travels alone. */
export function* sendsOf<Message extends { value?: string | Buffer }>(
  messages: readonly Message[],
): Generator<Message[]> {
  let send: Message[] = [];
  let bytes = 0;
  for (const message of messages) {
    const own = Buffer.byteLength(message.value ?? '');
    if (send.length > 0 && bytes + own > MAX_SEND_BYTES) {
      yield send;
      send = [];
      bytes = 0;
    }
    send.push(message);
    bytes += own;
  }
  yield send;
}
