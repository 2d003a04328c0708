/** The messages that wait to be sent to one peer, limited in bytes. They are sent once in each turn of the event loop, in a few large records. */

import { BATCH_BYTES_MAX, LONE_MESSAGE_BYTES } from '../constants.ts';
import { encodeBatch, type Item, itemBytes } from './batch.ts';
import { INNER } from './records.ts';
import type { Session } from './session.ts';

/** Records sent before the event loop gets its turn again. */
const RECORDS_PER_TURN = 4;
/** How soon a full connection is tried again. */
const RETRY_MS = 2;

export interface OutboxOwner {
  /** The session to send on; undefined while there is none. */
  readonly current: Session | undefined;
  /** The session's connection is gone, or its key is used up. */
  onUnusable(session: Session): void;
}

export class Outbox {
  readonly #owner: OutboxOwner;
  readonly #limitBytes: number;
  #items: Item[] = [];
  /** Index of the first unsent item. Sent items are removed from the array only when there are many. */
  #first = 0;
  #bytes = 0;
  /** Set while the connection is full. */
  #retry: NodeJS.Timeout | undefined;
  #scheduled = false;

  constructor(owner: OutboxOwner, limitBytes: number) {
    this.#owner = owner;
    this.#limitBytes = limitBytes;
  }

  /** Bytes waiting, item headers included. */
  get bytes(): number {
    return this.#bytes;
  }

  /** `isUrgent`: sends it now, together with everything that waits already. Otherwise it is sent at the end of this turn. */
  push(item: Item, isUrgent = false): 'ok' | 'full' {
    const bytes = itemBytes(item);
    if (this.#bytes + bytes > this.#limitBytes) return 'full';
    this.#items.push(item);
    this.#bytes += bytes;
    if (isUrgent) this.#pump();
    else this.flush();
    return 'ok';
  }

  /** Sends at the end of this turn of the event loop. */
  flush(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      this.#pump();
    });
  }

  /** Forgets everything. */
  clear(): void {
    this.#items = [];
    this.#first = 0;
    this.#bytes = 0;
  }

  /** A record is sealed only when the connection has room for it. So none waits here with the key of a session that is replaced meanwhile. */
  #pump(): void {
    for (let sent = 0; sent < RECORDS_PER_TURN; sent++) {
      const session = this.#owner.current;
      const first = this.#items[this.#first];
      if (session === undefined || first === undefined) return;
      if (session.isFull) return this.#retryLater();
      const record = this.#seal(session, first);
      if (record === undefined || session.transmit(record) !== 'ok') this.#owner.onUnusable(session);
    }
    if (this.#first < this.#items.length) this.flush();
  }

  #retryLater(): void {
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined;
      this.#pump();
    }, RETRY_MS).unref();
  }

  /** Seals the next record, which begins with `first`. Undefined if the key is used up. */
  #seal(session: Session, first: Item): Buffer[] | undefined {
    let end = this.#first + 1;
    let total = itemBytes(first);
    const isLone = first.bytes.length >= LONE_MESSAGE_BYTES;
    while (!isLone && end < this.#items.length) {
      const next = this.#items[end] as Item;
      if (next.bytes.length >= LONE_MESSAGE_BYTES || total + itemBytes(next) > BATCH_BYTES_MAX) break;
      total += itemBytes(next);
      end++;
    }
    const record = isLone
      ? session.seal(INNER.LONE + first.channel, first.bytes)
      : session.seal(INNER.BATCH, encodeBatch(this.#items.slice(this.#first, end), total));
    if (record === undefined) return undefined;
    if (isLone) first.onSealed?.();
    this.#bytes -= total;
    this.#first = end;
    if (end === this.#items.length || end > 1024) {
      this.#items = this.#items.slice(end);
      this.#first = 0;
    }
    return record;
  }
}
