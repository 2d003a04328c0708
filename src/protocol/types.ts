/**
 * The objects of the protocol as types. `src/protocol` has everything that is on the wire, and the checks that anybody can repeat. It is
 * pure: it uses no clock, no I/O, no random numbers and no float arithmetic. It may import `src/kernels`, `src/common/errors.ts` and
 * `src/common/bytes.ts`, nothing else.
 *
 * Digests are `Uint8Array(32)`; hex exists only at the edges and as map keys inside one process.
 */
import type { Payload } from './blocks/payload.ts';

declare const brand: unique symbol;
type Brand<Base, Name extends string> = Base & { readonly [brand]: Name };

/** Height in the DAG. u32; genesis is round 0, the first real blocks are of round 1. */
export type Round = Brand<number, 'Round'>;
/** Position of a validator in the committee, 0 … n − 1. u16. */
export type AuthorIndex = Brand<number, 'AuthorIndex'>;
/** Identifies a peer inside one node, and stays the same over epochs: see `roster.ts`. It is never on the wire. */
export type PeerNumber = Brand<number, 'PeerNumber'>;
/** Voting weight. Integer, 1 … 2^53 − 1. */
export type Stake = Brand<number, 'Stake'>;
/** Position in the sequence of commits; the first commit is 1. Safe integer. */
export type CommitIndex = Brand<number, 'CommitIndex'>;
/** SHA3-256 of a header without its signature. */
export type BlockDigest = Brand<Uint8Array, 'BlockDigest'>;
/** Merkle leaf hash of a proposal: SHA3-256(0x00 ‖ head ‖ SHA3-256(body)). See `proposal.ts`. */
export type ProposalId = Brand<Uint8Array, 'ProposalId'>;
/** SHA3-256 of a commit with its domain tag. */
export type CommitDigest = Brand<Uint8Array, 'CommitDigest'>;

/** Names one block. Total order: (round, author, digest). 38 bytes. */
export interface Ref {
  readonly round: Round;
  readonly author: AuthorIndex;
  readonly digest: BlockDigest;
}

/** `length` bits, packed least significant first, `bytes.length` = ⌈length / 8⌉, unused bits of the last byte zero. */
export interface Bitlist {
  readonly length: number;
  readonly bytes: Uint8Array;
}

/**
 * An author's opinion on a block. Bit i speaks of proposal i of the target: neither bit set means approved. A bit list is
 * either empty (length 0) or has exactly one bit per proposal of the target with at least one bit set.
 */
export interface Vote {
  readonly target: Ref;
  /** 0 … 10000: how sure the author is of this opinion, whichever way it goes. */
  readonly confidence: number;
  readonly rejects: Bitlist;
  readonly abstains: Bitlist;
  /**
   * One byte per proposal of the target: 128 + 16 · ln(p / (1 − p)), where p is the author's probability that the proposal should
   * be rejected. Empty: the confidence holds for all. Proposals that are decided by pooled score are decided by these bytes; for all
   * others they are information.
   */
  readonly logits: Uint8Array;
}

/** "I have executed commit `index` and its digest is `digest`." */
export interface CommitVote {
  readonly index: CommitIndex;
  readonly digest: CommitDigest;
}

/** The fields of a header that have a fixed size. A certificate entry carries them, with hashes in place of parents and votes. */
export interface HeaderFields {
  readonly version: number;
  readonly chainId: Uint8Array;
  readonly epoch: number;
  readonly round: Round;
  readonly author: AuthorIndex;
  /** The author's clock, milliseconds since 1970. Safe integer. */
  readonly timestampMs: number;
  /** Root of the Merkle tree whose leaf hashes are the ids of the proposals. */
  readonly payloadRoot: Uint8Array;
  /** Length of the encoded payload in bytes. */
  readonly payloadBytes: number;
  readonly proposals: number;
  /** The confidence of the author's models in this payload, 0 … 10000. It is information, not a vote. */
  readonly confidence: number;
  /** Hash of the author's model set. Information. */
  readonly modelId: Uint8Array;
}

/** The header of a block, which is hashed and signed. */
export interface Header extends HeaderFields {
  /** The first is the author's own previous block. At most one per author. */
  readonly parents: readonly Ref[];
  /** Sorted by target, at most one per target. */
  readonly votes: readonly Vote[];
  /** Strictly ascending by index. */
  readonly commitVotes: readonly CommitVote[];
}

/** A client's proposal. `expiryMs` is in commit time. */
export interface Proposal {
  readonly version: number;
  /** Meaning of `body`: see the application. u16. */
  readonly kind: number;
  readonly expiryMs: number;
  /** 0 … 64 bytes; empty for proposals without a sender. */
  readonly sender: Uint8Array;
  /** Empty when it was deleted. */
  readonly body: Uint8Array;
  readonly signature: Uint8Array;
  /** Length of the body that was deleted; absent while the body is there. */
  readonly deletedBytes?: number;
}

/** A proposal together with its canonical bytes and the id computed from them. */
export interface IdentifiedProposal {
  readonly id: ProposalId;
  /** SHA3-256 of the body. The id follows from it and the head, also when the body was deleted. */
  readonly bodyHash: Uint8Array;
  readonly bytes: Uint8Array;
  readonly proposal: Proposal;
}

/** One vertex of the DAG, decoded, with everything that follows from its bytes. */
export interface Block {
  readonly header: Header;
  readonly ref: Ref;
  /** The hashes of the encoded parents and votes, which a certificate carries in their place. */
  readonly parentsHash: Uint8Array;
  readonly votesHash: Uint8Array;
  /** ML-DSA-65 over the digest, 3309 bytes. All zero while the block is unsigned. */
  readonly signature: Uint8Array;
  readonly payload: Payload;
  /** The whole canonical encoding, signature included. */
  readonly bytes: Uint8Array;
}

/** A decoded block whose rules and signature are not checked yet. */
export type SignedBlock = Brand<Block, 'signed'>;
/** A block that follows every rule of validity, with a valid signature. */
export type VerifiedBlock = Brand<Block, 'verified'>;
/** A block in the DAG. All its parents above gcRound are in the DAG too. */
export type AcceptedBlock = Brand<Block, 'accepted'>;

/**
 * The last-signed record. It must be durable before the block that it names is signed. So a validator never signs two blocks of a round, or
 * two digests of a commit.
 */
export interface SignedRecord {
  readonly epoch: number;
  readonly round: Round;
  /** All zero after the loss of the log: some block of this round may have been signed, and this node does not know which. */
  readonly digest: BlockDigest;
  /** The highest commit voted for so far; index 0 and the chain id before the first. */
  readonly votedIndex: CommitIndex;
  readonly votedDigest: CommitDigest;
}

/** Outcome of a proposal. The numbers are on the wire (decision leaf). */
export const DECISION = { APPROVED: 1, REJECTED: 2, CONFLICT: 3, EXPIRED: 4 } as const;
export type DecisionName = keyof typeof DECISION;
/**
 * The reason of a decision. The numbers are on the wire. EPOCH: the proposal was open when the epoch ended. POOLED: the pooled score of all
 * votes decided.
 */
export const REASON = { QUORUM: 0, MALFORMED: 1, CLAIMED: 2, TIMEOUT: 3, SPLIT: 4, EPOCH: 5, POOLED: 6 } as const;
export type ReasonName = keyof typeof REASON;

/** The decision of the consensus on one proposal, before its execution. */
export interface Decision {
  readonly id: ProposalId;
  readonly decision: DecisionName;
  readonly reason: ReasonName;
  /** 0 … 10000. */
  readonly confidence: number;
}

/** Binds order, decisions, state root and model root. SHA3-256("pq/commit/1" ‖ SSZ) is the commit digest. */
export interface Commit {
  readonly index: CommitIndex;
  readonly previous: CommitDigest;
  readonly leader: Ref;
  readonly timestampMs: number;
  /** Merkle root over the 38-byte encodings of the refs, in linear order. */
  readonly blocksRoot: Uint8Array;
  /** Merkle root over the decision leaves, in decision order. */
  readonly decisionsRoot: Uint8Array;
  readonly stateRoot: Uint8Array;
  readonly modelRoot: Uint8Array;
  readonly epoch: number;
  readonly committeeHash: Uint8Array;
  readonly nextCommitteeHash: Uint8Array;
  readonly chainId: Uint8Array;
}

/** One signer's part of a certificate (≈ 3.6 KB): a header with hashes in place of parents and votes. */
export interface CertificateEntry {
  readonly fields: HeaderFields;
  readonly parentsHash: Uint8Array;
  readonly votesHash: Uint8Array;
  readonly commitVotes: readonly CommitVote[];
  readonly signature: Uint8Array;
}

/** The quantum certificate of commit k = commits[0].index: chained commits k … j and entries of ≥ Q stake for one (j, D_j). */
export interface Certificate {
  readonly commits: readonly Commit[];
  /** Sorted by author, no duplicates. */
  readonly entries: readonly CertificateEntry[];
}

/** The conflict keys of a proposal, 32 bytes each; not well-formed if the application cannot read it. They depend on the proposal alone. */
export type ProposalKeys =
  { readonly wellFormed: false } | { readonly wellFormed: true; readonly keys: readonly Uint8Array[] };
/** How a proposal is decided: by a quorum of equal verdicts, or by the pooled score of all votes. */
export type DecisionRule = 'quorum' | 'pooled';
/** The rules of decision by kind of data, from the genesis document. A kind that is not named is decided by quorum. */
export type DecisionRules = Readonly<Record<string, DecisionRule>>;
/** The kinds of proposals that are decided by pooled score. They follow from {@link DecisionRules}. */
export type PooledKinds = ReadonlySet<number>;
