/** Bounds of one node's API. They are local: changing one splits no network. */

/** Records in one call. */
export const MAX_BATCH = 1000;
/** The bytes of all certificates in the answer to such a call. */
export const MAX_ANSWER_CERTIFICATE_BYTES = 2 * 1024 * 1024;
/** When a record expires if the client does not say, in milliseconds from now. The node takes at most 30 s with the default genesis. */
export const DEFAULT_EXPIRY_MS = 25_000;
/** The longest that a call waits for a decision. */
export const MAX_WAIT_MS = 60_000;
/** Calls that wait for decisions at once. Each holds a timer, a follower and a response. */
export const MAX_WAITING = 10_000;
/** The range of protobuf's `Timestamp`, the years 1 to 9999, in milliseconds since 1970. */
export const FIRST_TIME_MS = -62_135_596_800_000;
export const LAST_TIME_MS = 253_402_300_799_000;

// Lists of decisions

/** Decisions in a page of `List` if the client does not say, and at most. */
export const DEFAULT_PAGE_SIZE = 100;
export const MAX_PAGE_SIZE = 1000;
/** The bytes of one page. gRPC clients take 4 MiB by default. */
export const MAX_PAGE_BYTES = 3 * 1024 * 1024;
/** Proofs in one page, and certificates in one answer. Each may need the Merkle tree of its commit, and the node does nothing else meanwhile. */
export const MAX_PAGE_PROOFS = 20;
/** Decisions that one call tests against its filter. */
export const MAX_SCANNED_DECISIONS = 10_000;

// Connections

/** Sockets open at once, those of event streams included. */
export const MAX_CONNECTIONS = 4096;
/** Fraction of the process's file descriptors that these sockets may take, if that is less. */
export const CONNECTIONS_SHARE = 0.25;
/** Calls at once on one HTTP/2 connection. */
export const MAX_STREAMS = 1024;
/** The bytes of one request body. */
export const MAX_REQUEST_BYTES = 4 * 1024 * 1024;
/** The bytes of all bodies that are being received. */
export const MAX_RECEIVED_BYTES = 64 * 1024 * 1024;
/** From the first byte of a request to its last. */
export const REQUEST_TIMEOUT_MS = 20_000;
/** A connection without any traffic ends after this time, unless its client waits for an answer or follows a stream. */
export const IDLE_TIMEOUT_MS = 2 * MAX_WAIT_MS;
/**
 * Clients are told to reuse an idle connection only for this time. Node.js takes off two seconds, which leaves less than any call
 * waits. So once a call has failed on a dead connection, no other idle one is left for the next try.
 */
export const REUSE_SECONDS = 6;
/** Silence after which TCP asks whether the client is still there. */
export const PROBE_AFTER_MS = 30_000;
/** How long running answers may take when the node stops. */
export const STOP_GRACE_MS = 1000;

// Events

/** Events that a reader may leave unread before it is cut off. */
export const MAX_UNREAD_EVENTS = 1024;
/** Maximum time between two events. A heartbeat fills the gap. */
export const HEARTBEAT_MS = 15_000;
/** A stream whose filter has left out a decision sends its new cursor in a heartbeat within this time. */
export const PROGRESS_MS = 1000;
/** Time after which a browser opens an ended stream again. */
export const RECONNECT_MS = 1000;
