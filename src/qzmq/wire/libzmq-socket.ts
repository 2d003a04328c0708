import { setImmediate as nextTurn } from 'node:timers/promises';
import { capability } from 'zeromq';
// The import skips `zeromq/draft.js`, which only prints a warning to stderr and then loads this file. The capability that it checks is
// checked below.
import { Client } from 'zeromq/lib/draft.js';
import { PqError } from '../../common/errors.ts';
import { FRAME_BYTES_MAX } from '../constants.ts';
import { type Endpoint, formatEndpoint } from '../endpoint.ts';
import { WELCOME } from '../listener.ts';
import type { DialedSocketHandlers } from './dialed-socket.ts';
import { WakeSignal } from './wake-signal.ts';
import type { SendResult } from './wire.ts';

/** ZMQ_HICCUP_MSG of zmq.h, an option without a property in zeromq.js. It sets the message that the socket receives when its connection is lost. */
const ZMQ_HICCUP_MSG = 114;
const HICCUP = Buffer.from([2]);

const OPTIONS = {
  linger: 0,
  // With a blocking timeout the 513th send in flight throws EBUSY; with 0 a send ends at once.
  sendTimeout: 0,
  sendHighWaterMark: 256,
  receiveHighWaterMark: 256,
  maxMessageSize: FRAME_BYTES_MAX.client,
  handshakeInterval: 3_000,
  tcpKeepalive: 1,
  reconnectInterval: 50,
  reconnectMaxInterval: 2_000,
  // No heartbeatInterval: libzmq aborts under back-pressure (issues 3937 and 4767). Keepalives are records.
  // Not `immediate`: with it libzmq now and then loses the message that tells of a lost connection.
} as const;

class ClientSocket extends Client {
  constructor(ipv6: boolean) {
    super({ ...OPTIONS, ipv6 });
    this.setStringOption(ZMQ_HICCUP_MSG, HICCUP);
  }
}

/**
 * The dialing side of a client: libzmq's CLIENT socket. Validators dial without libzmq, because it moves frames on a thread of its own,
 * which costs time: see docs/architecture.md. Clients have that time. They also show that the listener speaks ZeroMQ's protocol.
 */
export class LibzmqSocket {
  readonly #socket: ClientSocket;
  readonly #signal: WakeSignal;
  readonly #handlers: DialedSocketHandlers;
  #isUp = false;

  /** Throws `QZMQ_BAD_ADDRESS`, `QZMQ_NO_DRAFT`. */
  constructor(endpoint: Endpoint, handlers: DialedSocketHandlers, { ipv6 }: { readonly ipv6: boolean }) {
    if (capability.draft !== true) {
      throw new PqError('QZMQ_NO_DRAFT', 'this build of zeromq lacks CLIENT sockets; reinstall the pinned version');
    }
    const { socket, signal } = WakeSignal.opening(() => new ClientSocket(ipv6));
    this.#socket = socket;
    this.#signal = signal;
    this.#handlers = handlers;
    const address = formatEndpoint(endpoint);
    try {
      socket.connect(`tcp://${address}`);
    } catch (cause) {
      this.close();
      const message = `cannot connect to ${address}; check the host and port`;
      throw new PqError('QZMQ_BAD_ADDRESS', message, { endpoint: address }, cause);
    }
    // A failure of the reader is an error of this program and must be seen, so it is not caught.
    void this.#read();
  }

  get isFull(): boolean {
    return this.#isUp && !this.#socket.closed && !this.#socket.writable;
  }

  send(...frame: Uint8Array[]): SendResult {
    if (!this.#isUp || this.#socket.closed) return 'gone';
    if (!this.#socket.writable) return 'full';
    // A frame that libzmq refuses after all counts as lost on the way.
    this.#socket.send(Buffer.concat(frame)).catch(() => undefined);
    return 'ok';
  }

  /** Closes the socket without calling a handler. */
  close(): void {
    this.#isUp = false;
    this.#signal.close();
    this.#socket.close();
  }

  /** Reads with `receive()`, because `for await` would end at the first error, and a multipart message makes `receive()` reject with EAGAIN. */
  async #read(): Promise<void> {
    const [socket, signal] = [this.#socket, this.#signal];
    while (!socket.closed) {
      await signal.ready();
      if (socket.closed) return;
      const received = await socket.receive().catch(() => undefined);
      if (socket.closed) return;
      signal.received();
      if (received === undefined) await nextTurn();
      else this.#take(received[0]);
    }
  }

  #take(frame: Buffer): void {
    const isWelcome = frame.equals(WELCOME);
    if (!this.#isUp && isWelcome) {
      this.#isUp = true;
      this.#handlers.onUp();
    } else if (isWelcome || frame.equals(HICCUP)) {
      // libzmq connects again by itself. A new session needs a new socket, so that no old frames mix with its own.
      const wasUp = this.#isUp;
      this.close();
      if (wasUp) this.#handlers.onDown();
    } else this.#handlers.onFrame(frame);
  }
}
