/**
 * The numbers that all validators must share. A node that changes one leaves the network. The limits that each node sets for itself are in
 * `consensus/limits.ts`.
 */

// Committees and keys

/** Validators in a committee (author sets are bitsets of this many bits). */
export const MAX_VALIDATORS = 128;
/** The ML-DSA-65 sizes of FIPS 204, table 2. */
export const PUBLIC_KEY_BYTES = 1952;
export const SIGNATURE_BYTES = 3309;
/** New validators and new keys together in one upgrade. Each brings keys and a signature, and the body of a proposal has room for one. */
export const MAX_NEW_KEYS = 1;
/** An encoded committee: 128 validators with names of 64 bytes have 270 KB. */
export const MAX_COMMITTEE_BYTES = 512 * 1024;
/** Epochs in one chain of closing certificates. */
export const MAX_EPOCH_LINKS = 1 << 16;

// Proposals

/** One encoded proposal that is no large record. */
export const MAX_PROPOSAL_BYTES = 16 * 1024;
export const MAX_SENDER_BYTES = 64;
/** Only a record may have a longer body, and only if genesis says so. It is then called large. */
export const MAX_BODY_BYTES = 8 * 1024;
/** The salt at the beginning of a record's body. Because of it, the hash of a deleted body does not reveal the record. */
export const SALT_BYTES = 16;
/** The canonical text of a record, unless genesis states another limit; and the highest limit that it can state. */
export const DEFAULT_RECORD_BYTES = MAX_BODY_BYTES - SALT_BYTES;
export const MAX_RECORD_BYTES = 1_000_000;
/** Decoders know no network, so they take a record's body up to this length. */
export const MAX_RECORD_BODY_BYTES = SALT_BYTES + MAX_RECORD_BYTES;
export const MAX_PROPOSAL_SIGNATURE_BYTES = 5 * 1024;
/**
 * The kind of records. Nodes delete the bodies of old records, and a node that takes over history without them must come to the same state.
 * So the conflict keys and the execution of a record depend on its head alone.
 */
export const RECORD_KIND = 64;
/** The kind of records that are decided by pooled score. It is in the head, because the rule of decision must not depend on the body either. */
export const POOLED_RECORD_KIND = 65;
/** The name of a kind of data, such as `loan`. It determines the models that judge a record. */
export const RECORD_KIND_NAME = /^[a-z][a-z0-9._-]{0,31}$/;
/** Kinds of data for which genesis can name a rule of decision. */
export const MAX_DECIDED_KINDS = 64;
/** Conflict keys of one proposal. */
export const MAX_KEYS_PER_PROPOSAL = 16;

// Blocks

/** One encoded payload, in any committee. See {@link maxPayloadBytes}. */
export const MAX_PAYLOAD_BYTES = 1024 * 1024;
/** The payloads of one round, if every validator fills its block: this bounds the bytes that a node must hold. */
export const MAX_ROUND_PAYLOAD_BYTES = 8 * 1024 * 1024;
/** One encoded header. Votes are most of it: this bounds the work that they cost. */
export const MAX_HEADER_BYTES = 60 * 1024;
/** A whole encoded block: payload, header, and 4 KiB for the signature and the offsets. */
export const MAX_BLOCK_BYTES = MAX_PAYLOAD_BYTES + MAX_HEADER_BYTES + 4 * 1024;
/** Proposals in one payload. */
export const MAX_PROPOSALS = 4096;
/** Votes in one header. */
export const MAX_VOTES = 256;
/** Commit votes in one header. */
export const MAX_COMMIT_VOTES = 100;
/** Confidence scale: 10000 is certain. */
export const CONFIDENCE_MAX = 10_000;
/**
 * A pooled score decides when it is at least this far from even, in sixteenths of a logit: a probability of 0.78. A vote that is as far on
 * the other side is an objection.
 */
export const POOLED_MARGIN = 20;

// Order and decisions

/** Leader slots of a round. The window of {@link MAX_CERTIFICATE_COMMITS} must hold the commits of at least 8 rounds. */
export const MAX_LEADERS_PER_ROUND = 12;
/** In every round that is a multiple of this, late authors are linked as usual. A try succeeds only if a quorum makes it together. */
export const LATE_TRY_ROUNDS = 32;
/** Rounds below the newest committed leader that can still be ordered, at least. */
export const GC_DEPTH_ROUNDS = 60;
/** A round can still be ordered for this long after one of its leaders was committed. Milliseconds of commit time. */
export const GC_DEPTH_MS = 2000;
/** Rounds below the newest committed leader that can still be ordered, at most: 2 s of rounds that take 3.3 ms. */
export const MAX_GC_DEPTH_ROUNDS = 600;
/** Rounds that a proposal stays open at least (D in the rules of decisions). */
export const OPEN_ROUNDS_MIN = 8;
/** Blocks in one commit: more than twice GC_DEPTH_ROUNDS × MAX_VALIDATORS. If a leader makes more blocks final, several commits share them. */
export const MAX_COMMIT_BLOCKS = 16_384;
/** Proposals open at once: opened by a commit and not decided. */
export const MAX_OPEN_PROPOSALS = 1 << 17;
/**
 * Decided ids remembered at once. An id is forgotten at its expiry. It takes 60 bytes of memory, and 32 more for each key that it claims.
 * The share of a new member comes on top until the ids of members that left have expired.
 */
export const MAX_REMEMBERED_IDS = 1 << 22;
/** Conflict keys claimed at once. A claim ends when its proposal expires. */
export const MAX_CLAIMED_KEYS = 1 << 22;

// Certificates and proofs

/** Commits in the chain of one certificate. Also the number of commits that may be ordered above the newest certified one. */
export const MAX_CERTIFICATE_COMMITS = 100;
/** Siblings in a Merkle path: the height of a tree whose leaves are counted by a u32. */
export const MAX_PATH_SIBLINGS = 32;

// The decision archive

/** A segment ends at each multiple of this many commits, and at the end of an epoch. */
export const ARCHIVE_SEGMENT_COMMITS = 5000;
/** Entries in one page of a segment's Merkle tree. */
export const ARCHIVE_PAGE_ENTRIES = 256;

// Messages

/** One encoded message. The largest that honest nodes send is an answer of commit sync (1.6 MB). */
export const MAX_MESSAGE_BYTES = 2 * 1024 * 1024;
/** Refs in one block request, and blocks in one answer. */
export const MAX_FETCH_REFS = 64;
/** Commits in one answer of commit sync. */
export const MAX_SYNC_COMMITS = 200;

/** True for both kinds of proposals that are records. */
export function isRecordKind(kind: number): boolean {
  return kind === RECORD_KIND || kind === POOLED_RECORD_KIND;
}

/** The largest valid payload in a committee of this size, in bytes: 1 MiB for up to 8 validators, 64 KiB for 128. */
export function maxPayloadBytes(validators: number): number {
  return Math.min(MAX_PAYLOAD_BYTES, Math.floor(MAX_ROUND_PAYLOAD_BYTES / validators));
}
