/** The wire carries frames. It authenticates nothing, so nothing that it delivers can be trusted. */
import type { Standing } from '../constants.ts';

/** Names a connection of one wire; never reused while the wire lives. */
export type ConnectionId = number;

export type SendResult = 'ok' | 'full' | 'gone';

export interface WireHandlers {
  /** The frame is valid only during this call. */
  onFrame(connection: ConnectionId, frame: Buffer): void;
  /** A dialed connection is up, and frames can be sent on it. */
  onConnected(connection: ConnectionId): void;
  /** A connection that was up is lost, and does not come back. */
  onDisconnected(connection: ConnectionId): void;
  /** One attempt to make a dialed connection has failed. The wire tries again. */
  onUnreachable?(connection: ConnectionId, reason: string): void;
}

export interface Wire {
  /** Address that others can dial; undefined if the wire does not listen. */
  readonly address: string | undefined;
  /** Address that clients can dial: the same, or one of their own. */
  readonly clientAddress: string | undefined;
  /** Connections that it accepts at the address for clients, and holds at once. */
  readonly connectionsMax: number;
  /** Starts to deliver frames. Call it once. */
  start(handlers: WireHandlers): void;
  /** Tries with back-off until the connection is up, or until {@link hangUp}. Throws `QZMQ_BAD_ADDRESS`. */
  dial(endpoint: string): ConnectionId;
  hangUp(connection: ConnectionId): void;
  /**
   * Sets the kind of the peer. It limits the length of the frames that are read. An accepted connection of a stranger has little time, and is
   * closed first when there are too many.
   */
  setStanding(connection: ConnectionId, standing: Standing): void;
  /** True unless clients have an address of their own, and the connection was accepted at the other one. */
  servesClients(connection: ConnectionId): boolean;
  /** The network address at the other end of an accepted connection; empty when it is gone. */
  hostOf(connection: ConnectionId): string;
  /** True if too much waits on the connection. Only frames whose number is limited may be sent then. */
  isFull(connection: ConnectionId): boolean;
  /**
   * Sends one frame, given in parts that need not be joined. Do not use them afterwards. `full`: libzmq has refused it, see {@link isFull}.
   * `gone`: it was not sent, and the connection is lost.
   */
  send(connection: ConnectionId, ...frame: Uint8Array[]): SendResult;
  close(): Promise<void>;
}
