import type { SimWorld } from '../world.ts';

const PACKET_BYTES = 1500;

/** A line of limited bandwidth through which one process receives. Its senders take turns with one packet each, as TCP connections do. */
export class SimLine {
  readonly #clock: SimWorld['clock'];
  readonly #bytesPerMs: number;
  /** The waiting messages by sender. The first sender has the turn. */
  readonly #queues = new Map<number, { bytes: number; readonly arrive: () => void }[]>();

  constructor(clock: SimWorld['clock'], kbitPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerMs = kbitPerSecond / 8;
  }

  carry(from: number, bytes: number, arrive: () => void): void {
    const isIdle = this.#queues.size === 0;
    const queue = this.#queues.get(from) ?? [];
    queue.push({ bytes, arrive });
    this.#queues.set(from, queue);
    if (isIdle) this.#sendPacket();
  }

  #sendPacket(): void {
    const [from, queue] = this.#queues.entries().next().value!;
    const message = queue[0]!;
    this.#clock.after(Math.min(message.bytes, PACKET_BYTES) / this.#bytesPerMs, () => {
      message.bytes -= PACKET_BYTES;
      if (message.bytes <= 0) queue.shift()!.arrive();
      this.#queues.delete(from);
      if (queue.length > 0) this.#queues.set(from, queue);
      if (this.#queues.size > 0) this.#sendPacket();
    });
  }
}
