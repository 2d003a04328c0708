/**
 * Keeps an idle SERVER or CLIENT socket from running the event loop at full speed. zeromq.js waits for such a socket on the eventfd of a
 * libzmq poller, but never reads that eventfd. After the first command it stays readable, and the loop spins (zeromq.js issue 429). So this
 * class reads it, at moments when no message can be lost.
 *
 * Polling alone would add up to a millisecond to each message. ROUTER and DEALER sockets do not spin, but a peer can abort libzmq 4.3.5
 * by its choice of a routing id.
 */
import { readdirSync, readFileSync, readlinkSync, readSync, writeSync } from 'node:fs';
import { Pair } from 'zeromq';

const FOLDER = '/proc/self/fd';
const INFO_FOLDER = '/proc/self/fdinfo';
const EVENTFD = 'anon_inode:[eventfd]';
const COUNTER_BYTES = 8;
const RAISE = new Uint8Array(new BigUint64Array([1n]).buffer);
/** Commands without a message (a peer connected or left) wake the loop too. The eventfd is cleared at this interval because of them. */
const SWEEP_MS = 100;
/** Without the eventfd, sockets are polled: at the first interval while frames arrive, and at the second one in silence. */
const BUSY_POLL_MS = 1;
const QUIET_POLL_MS = 10;
const QUIET_AFTER_MS = 100;

/** The part of a ZeroMQ socket that is used here. */
export interface Readable {
  readonly closed: boolean;
  /** True when a frame can be received at once. */
  readonly readable: boolean;
}

export class WakeSignal {
  readonly #socket: Readable;
  readonly #fd: number | undefined;
  readonly #counter = new Uint8Array(COUNTER_BYTES);
  readonly #sweeper: NodeJS.Timeout | undefined;
  #lastFrameMs = 0;
  #open = true;

  private constructor(socket: Readable, fd: number | undefined) {
    this.#socket = socket;
    this.#fd = fd;
    if (fd !== undefined) this.#sweeper = setInterval(() => this.#sweep(), SWEEP_MS).unref();
  }

  /** Opens a socket and finds its eventfd: the one that was not there before. */
  static opening<T extends Readable>(open: () => T): { readonly socket: T; readonly signal: WakeSignal } {
    // The first socket of a process starts libzmq's own threads, which have eventfds too.
    if (eventfds !== undefined && !started) new Pair().close();
    started = true;
    const before = eventfds?.();
    const socket = open();
    // The descriptor may be that of another socket, which libzmq has closed in the meantime.
    const fresh = [...(eventfds?.() ?? [])].filter(([fd, id]) => before?.get(fd) !== id).map(([fd]) => fd);
    return { socket, signal: new WakeSignal(socket, fresh.length === 1 ? fresh[0] : undefined) };
  }

  /** Resolves when it is time to receive. If the eventfd is known, this is at once, because receiving waits for it. */
  async ready(): Promise<void> {
    if (this.#fd !== undefined) return;
    while (this.#open && !this.#socket.closed && !this.#socket.readable) {
      const quiet = performance.now() - this.#lastFrameMs > QUIET_AFTER_MS;
      await new Promise((resolve) => setTimeout(resolve, quiet ? QUIET_POLL_MS : BUSY_POLL_MS));
    }
  }

  /**
   * Call it after each received frame. If no other frame is queued, the eventfd can be cleared. A frame that arrives before the next wait
   * is not lost, because `receive()` looks for frames before it waits.
   */
  received(): void {
    this.#lastFrameMs = performance.now();
    if (this.#open && !this.#socket.closed && !this.#socket.readable) this.#clear();
  }

  /** Call it before the socket is closed, because the process may then use its descriptor for something else. */
  close(): void {
    this.#open = false;
    clearInterval(this.#sweeper);
  }

  #sweep(): void {
    if (!this.#open || this.#socket.closed || this.#fd === undefined) return;
    // The eventfd was cleared while a frame was arriving, so the waiting `receive()` must be woken again.
    if (this.#clear() && this.#socket.readable) writeSync(this.#fd, RAISE);
  }

  /** Sets the counter to zero. Returns false if it was zero already. */
  #clear(): boolean {
    if (this.#fd === undefined) return false;
    try {
      return readSync(this.#fd, this.#counter, 0, COUNTER_BYTES, null) === COUNTER_BYTES;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return false;
      throw error;
    }
  }
}

let started = false;

/** The eventfds of this process and their numbers in the kernel, where they can be listed (Linux). */
const eventfds: (() => Map<number, string>) | undefined = process.platform === 'linux' ? listEventfds : undefined;

function listEventfds(): Map<number, string> {
  const found = new Map<number, string>();
  for (const name of readdirSync(FOLDER)) {
    try {
      if (readlinkSync(`${FOLDER}/${name}`) !== EVENTFD) continue;
      const [id = 'unknown'] = /eventfd-id:.*/.exec(readFileSync(`${INFO_FOLDER}/${name}`, 'utf8')) ?? [];
      found.set(Number(name), id);
    } catch (error) {
      // The descriptor of this very listing is gone by now.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
  return found;
}
