/** `src/qzmq/topics` is publish and subscribe over the transport, for `photon-quasar/qzmq`. This file: the types that programs see. */

/** A message that another member has published. */
export interface QzmqMessage {
  readonly topic: string;
  /** All subscriptions that match get the same array. */
  readonly bytes: Uint8Array;
  /** The `publicKey` of the member that published it, as the handshake has proved. */
  readonly from: string;
}

/** One member's end of a group. Get it from {@link openQzmq}. */
export interface Qzmq {
  /** HOST:PORT at which this member listens. */
  readonly address: string;
  /**
   * Resolves when every other member has a session. Read it again to wait for a member that was lost. Rejects with `QZMQ_CLOSED` after
   * `close`.
   */
  readonly ready: Promise<void>;
  /**
   * Sends a copy of the bytes to every other member that has a session, and resolves with the number of these members. It waits while the
   * queue of one of them is full. A topic has at most 255 bytes of UTF-8, and a message at most 1 MiB.
   *
   * Rejects with `QZMQ_BAD_MESSAGE`, `QZMQ_MESSAGE_SIZE`, `QZMQ_CLOSED`, or with `QZMQ_BUSY` if 16 MiB of earlier calls still wait.
   */
  publish(topic: string, bytes: Uint8Array): Promise<number>;
  /**
   * The messages from now on whose topic begins with `prefix`; by default all. It ends at `close`, or when the loop over it ends.
   *
   * It holds at most 16 MiB of unread messages, and counts 256 bytes more for each. If more arrive, it yields those that it holds, and then
   * throws `QZMQ_SLOW_SUBSCRIBER`.
   */
  subscribe(prefix?: string): AsyncIterableIterator<QzmqMessage>;
  /** Waits up to 5 seconds until the members have received everything that was published. Then it closes all sessions and the port. */
  close(): Promise<void>;
}

/** The keys of one member. Only the public ones can be read. */
export interface QzmqIdentity {
  /** The ML-DSA-65, Ed25519 and X25519 public keys as base64: 2688 characters. Give it to the other members. */
  readonly publicKey: string;
}
