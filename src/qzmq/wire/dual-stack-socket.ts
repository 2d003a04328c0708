import { isIP } from 'node:net';
import type { Endpoint } from '../endpoint.ts';
import type { DialedSocketHandlers } from './dialed-socket.ts';
import { LibzmqSocket } from './libzmq-socket.ts';
import type { SendResult } from './wire.ts';

/** The Connection Attempt Delay of RFC 8305. */
const IPV4_DELAY_MS = 250;

/**
 * The dialing side of a client. If a name has an IPv6 address, libzmq tries no other, although the node may listen only at 0.0.0.0. So a
 * second socket soon tries IPv4, and the first one that connects is kept.
 */
export class DualStackSocket {
  #sockets: LibzmqSocket[] = [];
  readonly #timer: NodeJS.Timeout | undefined;

  /** Throws the errors of {@link LibzmqSocket}. */
  constructor(endpoint: Endpoint, handlers: DialedSocketHandlers) {
    const dial = (ipv6: boolean): void => {
      const onUp = (): void => {
        this.#closeAllBut(socket);
        handlers.onUp();
      };
      const socket = new LibzmqSocket(endpoint, { ...handlers, onUp }, { ipv6 });
      this.#sockets.push(socket);
    };
    dial(true);
    if (isIP(endpoint.host) !== 0) return;
    this.#timer = setTimeout(() => {
      try {
        dial(false);
      } catch (error) {
        // The process may have no socket to spare. The first attempt goes on.
        handlers.onUnreachable?.(String(error));
      }
    }, IPV4_DELAY_MS);
  }

  /** Does nothing: only clients dial with this socket, and the longest frame that they read is always the same. */
  setStanding(): void {}

  get isFull(): boolean {
    return this.#sockets[0]?.isFull ?? false;
  }

  send(...frame: Uint8Array[]): SendResult {
    return this.#sockets[0]?.send(...frame) ?? 'gone';
  }

  /** Closes the socket without calling a handler. */
  close(): void {
    this.#closeAllBut(undefined);
  }

  #closeAllBut(kept: LibzmqSocket | undefined): void {
    clearTimeout(this.#timer);
    for (const socket of this.#sockets) if (socket !== kept) socket.close();
    this.#sockets = kept === undefined ? [] : [kept];
  }
}
