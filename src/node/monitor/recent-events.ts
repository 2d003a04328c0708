/** The newest blocks and commits, as references. A page that opens makes its history from them, so nothing is built while nobody looks. */

const MAX_EVENTS = 4096;
const MAX_BYTES = 8 * 1024 * 1024;

interface RecentEvent<Target> {
  /** The time of the event on the monotonic clock, in milliseconds. */
  readonly atMs: number;
  /** The size of the data that it keeps alive. */
  readonly bytes: number;
  readonly tell: (target: Target) => void;
}

export class RecentEvents<Target> {
  /** The oldest first. */
  readonly all: RecentEvent<Target>[] = [];
  #bytes = 0;

  add(event: RecentEvent<Target>): void {
    this.all.push(event);
    this.#bytes += event.bytes;
    while (this.all.length > MAX_EVENTS || this.#bytes > MAX_BYTES) this.#bytes -= this.all.shift()!.bytes;
  }
}
