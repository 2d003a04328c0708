/** The bounds of publish and subscribe. */

/** A dial sends one HELLO for each member, and all of them must fit into the burst of frames that a listener allows. */
export const MEMBERS_MAX = 128;
export const TOPIC_BYTES_MAX = 255;
export const BODY_BYTES_MAX = 1024 * 1024;
/** Messages that wait in one subscription, and those that wait for room in the transport's queues. */
export const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** Each waiting message counts this much more than its length, so that empty ones are limited too. */
export const MESSAGE_COST_BYTES = 256;
/** How soon a full queue is tried again. */
export const FULL_RETRY_MS = 1;
/** Longest wait of `close` for the members' receipts. */
export const CLOSE_WAIT_MS = 5_000;
