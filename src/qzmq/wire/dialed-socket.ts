import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import {
  CONNECT_SILENCE_MS,
  FRAME_BYTES_MAX,
  RECONNECT_MAX_MS,
  RECONNECT_MIN_MS,
  type Standing,
} from '../constants.ts';
import type { Endpoint } from '../endpoint.ts';
import { WELCOME } from '../listener.ts';
import { GREETING, isFull, readyOf, sendMessage, ZmtpReader } from '../zmtp.ts';
import { type Lookup, systemLookup } from './shared-lookup.ts';
import type { SendResult } from './wire.ts';

/** Bytes read at once, into the same buffer each time. */
const READ_BYTES_MAX = 64 * 1024;

const REASONS: Readonly<Record<string, string>> = {
  ENOTFOUND: 'the name is not known',
  EAI_AGAIN: 'the name server does not answer',
  ECONNREFUSED: 'nothing listens there',
  EHOSTUNREACH: 'there is no route to the host',
  ENETUNREACH: 'there is no route to the network',
  ETIMEDOUT: 'nothing answers in time',
};

export interface DialedSocketHandlers {
  /** The listener has sent {@link WELCOME}: frames can be sent now. */
  onUp(): void;
  onFrame(frame: Buffer): void;
  /** The connection was up and is lost. The socket cannot be used again. */
  onDown(): void;
  /** One attempt to connect has failed. The socket tries again. */
  onUnreachable?(reason: string): void;
}

/** The dialing side of one connection. It tries until the listener answers, and ends when that connection is lost. */
export class DialedSocket {
  readonly #endpoint: Endpoint;
  readonly #handlers: DialedSocketHandlers;
  readonly #lookup: Lookup;
  #socket: Socket;
  #isUp = false;
  #isClosed = false;
  #frameBytesMax = FRAME_BYTES_MAX.stranger;
  #retryMs = RECONNECT_MIN_MS;
  #timer: NodeJS.Timeout | undefined;

  constructor(endpoint: Endpoint, handlers: DialedSocketHandlers, lookup = systemLookup) {
    this.#lookup = lookup;
    this.#endpoint = endpoint;
    this.#handlers = handlers;
    this.#socket = this.#connect();
  }

  setStanding(standing: Standing): void {
    this.#frameBytesMax = FRAME_BYTES_MAX[standing];
  }

  get isFull(): boolean {
    return isFull(this.#socket);
  }

  send(...frame: Uint8Array[]): SendResult {
    return this.#isUp && !this.#isClosed ? sendMessage(this.#socket, frame) : 'gone';
  }

  /** Closes the socket without calling a handler. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#socket.destroy();
  }

  #connect(): Socket {
    const { host, port } = this.#endpoint;
    const onread = {
      buffer: Buffer.allocUnsafeSlow(READ_BYTES_MAX),
      callback: (length: number, buffer: Uint8Array) => {
        const isValid = reader.read(buffer.subarray(0, length) as Buffer, this.#frameBytesMax);
        if (!isValid) socket.destroy();
        return isValid;
      },
    };
    let reason = 'the other side is no validator, or has closed the connection';
    // The time limit begins after the lookup: a slow name server would use it up at every attempt.
    const limitTime = (): void => void socket.setTimeout(CONNECT_SILENCE_MS);
    const lookup: LookupFunction = (name, _options, done) => {
      this.#lookup(name).then(
        (addresses) => {
          limitTime();
          done(null, addresses);
        },
        (error: NodeJS.ErrnoException) => done(error, []),
      );
    };
    const socket = connect({ host, port, noDelay: true, keepAlive: true, onread, lookup, autoSelectFamily: true });
    const reader = new ZmtpReader(['SERVER'], {
      onGreeting: () => socket.write(readyOf('CLIENT')),
      onReady: () => undefined,
      onMessage: (message) => this.#take(message) && !socket.destroyed,
    });
    if (isIP(host) !== 0) limitTime();
    socket.on('timeout', () => {
      reason = REASONS.ETIMEDOUT!;
      socket.destroy();
    });
    // The event `close` follows.
    socket.on('error', ({ code = 'unknown' }: NodeJS.ErrnoException) => {
      reason = REASONS[code] ?? `the system reports ${code}`;
    });
    socket.on('close', () => this.#lost(reason));
    socket.write(GREETING);
    return socket;
  }

  /** Handles one message. Returns false if the listener broke the protocol. */
  #take(message: Buffer): boolean {
    if (this.#isUp) this.#handlers.onFrame(message);
    else if (message.equals(WELCOME)) {
      this.#isUp = true;
      this.#socket.setTimeout(0);
      this.#handlers.onUp();
    } else return false;
    return true;
  }

  #lost(reason: string): void {
    if (this.#isClosed) return;
    if (this.#isUp) {
      this.#isClosed = true;
      return this.#handlers.onDown();
    }
    this.#timer = setTimeout(() => {
      this.#socket = this.#connect();
    }, this.#retryMs);
    this.#retryMs = Math.min(RECONNECT_MAX_MS, 2 * this.#retryMs);
    this.#handlers.onUnreachable?.(reason);
  }
}
