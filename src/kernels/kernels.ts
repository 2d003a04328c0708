/**
 * The kernels as the rest of the project sees them: one interface with two implementations, the WebAssembly core and its plain
 * TypeScript twin in `twin/`. Property tests check that both give the same results. `src/kernels` loads the core and wraps it; it
 * imports nothing but `src/common/errors.ts`. These kernels process public data only; secret keys are for `signer.ts` alone.
 */

import type {
  AggregatorKernel,
  AggregatorOptions,
  NeuralNetworkKernel,
  NeuralNetworkOptions,
} from './learning/learning.ts';
import type { PayloadLimits, PayloadTable } from './payload-table.ts';

/** Outcome of the commit rule for a leader slot. */
export type SlotStatus = 'commit' | 'skip';

/** A decided leader slot, as {@link DagKernel.decide} returns it. */
export interface DecidedSlot {
  readonly round: number;
  readonly offset: number;
  readonly author: number;
  readonly status: SlotStatus;
  /** True if the direct rule decided the slot, false if the indirect rule did. */
  readonly direct: boolean;
  /** Handle of the committed block, −1 otherwise. */
  readonly block: number;
}

/** Marks a slot without a leader. {@link DagKernel.decide} passes over such a slot and does not report it. */
export const NO_LEADER = 0xffff;

/**
 * Stores the blocks of the DAG with their links, and applies the commit rule to them. A handle names a block: it is a small
 * non-negative integer, valid until {@link collect} frees the block's round. Later blocks reuse it.
 */
export interface DagKernel {
  /**
   * Adds an accepted block and returns its handle. `parents` are the handles of its parents in the arena; the caller leaves out
   * genesis references and parents at or below gcRound. A block has at most one parent per author. Two blocks of the same round
   * and author may both be inserted. Throws `DAG_FULL` when the arena is at its bound.
   */
  insert(round: number, author: number, digest: Uint8Array, parents: readonly number[]): number;
  /**
   * Applies the commit rule (wave of 3, see docs/protocol.md) to every slot from (fromRound, fromOffset) to the highest round.
   * Returns the longest decided prefix, in (round, offset) order. `leaders[(round − fromRound) * leadersPerRound + offset]` is
   * the author of the slot, or {@link NO_LEADER}. Rounds beyond the end of `leaders` have no slots. Does not change the arena.
   * Throws `DAG_TWO_COMMITS` when two blocks of one slot would both commit, decided or not: more than f stake is then faulty.
   */
  decide(fromRound: number, fromOffset: number, leaders: readonly number[], leadersPerRound: number): DecidedSlot[];
  /**
   * Returns the uncommitted blocks of rounds > gcRound that `leader` reaches, itself included, and marks them committed. They are
   * sorted by (round, author, digest). The search stops at committed blocks, because their history is committed too, or at or
   * below gcRound.
   */
  linearize(leader: number, gcRound: number): number[];
  markCommitted(block: number): void;
  isCommitted(block: number): boolean;
  /** True when `to` is in the causal history of `from` (a block reaches itself). */
  reaches(from: number, to: number): boolean;
  /** Frees every block of a round ≤ gcRound. */
  collect(gcRound: number): void;
  /** Number of blocks in the arena. */
  readonly size: number;
}

/** Options of a {@link DagKernel}. */
export interface DagOptions {
  /** Stake of each author. The stakes and their sum are safe integers. */
  readonly stakes: readonly number[];
  /** Quorum Q as a stake. */
  readonly quorum: number;
  /** Maximum number of blocks. Memory grows as needed up to this bound. */
  readonly maxBlocks: number;
  /** The commit rule. Consensus rules 3 also commit a block that all authors link, and skip a slot one round later. Default: 2. */
  readonly rules?: 2 | 3;
}

/** One author's vote on the proposals of one block. Each proposal is named by its slot in the tally. */
export interface TallyVote {
  readonly author: number;
  /** 0 … 10000. */
  readonly confidence: number;
  /** Item i is the slot of proposal i of that block, or −1 when the proposal is not open. */
  readonly slots: Int32Array;
  /** Packed bits, least significant first. Bit i is for proposal i. Empty when no bit is set. */
  readonly rejects: Uint8Array;
  readonly abstains: Uint8Array;
}

/** An author's opinion on a proposal, as {@link TallyKernel.opinion} returns it. NONE: the author has not voted. */
export const OPINION = { NONE: 0, APPROVE: 1, REJECT: 2, ABSTAIN: 3 } as const;
/** The lower bits of a ballot hold the confidence, the bits above them the opinion. */
export const BALLOT_CONFIDENCE_BITS = 14;
/** Results of {@link TallyKernel.evaluate}. If several of APPROVED, REJECTED and SPLIT apply, the first in this order counts. */
export const TALLY = { OPEN: 0, APPROVED: 1, REJECTED: 2, SPLIT: 3 } as const;

/** Counts the opinions of authors on open proposals, by stake. An author's first opinion on a slot is final. */
export interface TallyKernel {
  /**
   * Returns a free slot without opinions. Slots are small integers, reused after {@link close}. Throws `TALLY_FULL` at the bound.
   */
  open(): number;
  close(slot: number): void;
  /** Applies votes in order. An author's first opinion on a slot counts, even if it is an abstention; later ones are ignored. */
  apply(votes: readonly TallyVote[]): void;
  /**
   * For each slot: approve ≥ requiredVotes → APPROVED; reject ≥ validity → REJECTED; approve + silent < requiredVotes
   * and reject + silent < validity → SPLIT (silent: stake without an opinion); else OPEN.
   */
  evaluate(slots: Int32Array): Uint8Array;
  /**
   * Stake-weighted lower median of the confidences on one side: the smallest c such that voters with a confidence ≤ c have at
   * least half of that side's stake (2 × sum ≥ total). 0 when the side has no voters.
   */
  confidence(slot: number, side: 1 | 2): number;
  /** The author's opinion on a slot, as in `OPINION`. */
  opinion(slot: number, author: number): number;
  /**
   * Exports all votes on these slots. For each slot and each author: opinion × 2^14 + confidence, or 0 without an opinion.
   * Applying every ballot to fresh slots as one vote gives the same sums, verdicts and medians.
   */
  ballots(slots: Int32Array): Uint16Array;
  /** Stake of each opinion on a slot. */
  stakes(slot: number): { readonly approve: number; readonly reject: number; readonly abstain: number };
}

/** Options of a {@link TallyKernel}. All stakes are safe integers. */
export interface TallyOptions {
  /** Stake of each author. */
  readonly stakes: readonly number[];
  /** Stake that approves a proposal. */
  readonly requiredVotes: number;
  /** Stake that rejects a proposal. */
  readonly validity: number;
  /** Maximum number of open slots. */
  readonly maxOpen: number;
}

/** The claimed conflict keys, 32 bytes each. A claim expires with the proposal that made it. */
export interface ConflictKernel {
  /**
   * Processes the proposals in order. A proposal claims all of its keys, or none if one of them is already claimed. `keys` is the
   * concatenation of all keys. `counts[i]` is the number of keys of proposal i, and `expiriesMs[i]` the time when its claims
   * expire (safe integers). A key that occurs twice in one proposal does not conflict with itself. Returns 1 (claimed) or 0
   * (conflict) per proposal. Throws `CONFLICT_FULL` at the bound.
   */
  claim(keys: Uint8Array, counts: Uint32Array, expiriesMs: Float64Array): Uint8Array;
  has(key: Uint8Array): boolean;
  /** Removes the claims of these keys (concatenated), whatever their expiry. Returns the number of removed keys. */
  release(keys: Uint8Array): number;
  /** Removes the claims whose expiry is < nowMs (commit time, a safe integer). Returns the number of removed keys. */
  expire(nowMs: number): number;
  /** Number of claimed keys. */
  readonly size: number;
}

/** Options of a {@link ConflictKernel}. */
export interface ConflictOptions {
  /** Maximum number of claimed keys. */
  readonly maxKeys: number;
  /** 16 bytes that seed the hash of the table, so that nobody can choose keys that collide. The seed never affects a result. */
  readonly seed: Uint8Array;
}

/** One signature to check, with the arguments of {@link SignatureVerifier.verify}. */
export interface SignatureCheck {
  readonly publicKey: Uint8Array;
  readonly message: Uint8Array;
  readonly context: Uint8Array;
  readonly signature: Uint8Array;
}

/** Checks ML-DSA-65 signatures (FIPS 204, the pure version). Keeps the most recently used public keys in expanded form. */
export interface SignatureVerifier {
  /**
   * Returns true if `signature` (3309 bytes) is valid for `publicKey` (1952 bytes), `message` and `context` (0 … 255 bytes),
   * exactly as FIPS 204, algorithm 3 defines it. Never throws on public input, whatever its length. The check takes several times
   * longer if the expanded key is not in memory.
   */
  verify(publicKey: Uint8Array, message: Uint8Array, context: Uint8Array, signature: Uint8Array): boolean;
  /**
   * Checks many signatures. Returns one boolean for each check, in order, exactly as {@link verify} would. Never throws on public
   * input. The core receives the checks in batches of up to 256 KiB.
   */
  verifyEach(checks: readonly SignatureCheck[]): boolean[];
}

/** Options of a {@link SignatureVerifier}. */
export interface VerifierOptions {
  /** Maximum number of expanded keys in memory, 38 KiB each. Memory grows as needed. */
  readonly maxKeys: number;
}

/** Position of a leaf in a Merkle tree, with the hashes that are needed to compute the root from the leaf. */
export interface MerklePath {
  /** 0 … count − 1. u32. */
  readonly position: number;
  /** Number of leaves of the tree. u32. */
  readonly count: number;
  /** Sibling hashes of 32 bytes, from the bottom up. A level where the node has no sibling is left out. */
  readonly siblings: readonly Uint8Array[];
}

/**
 * A Merkle tree whose leaves change. It has the shape and the root of {@link Kernels.merkleRoot}, and hashes only the paths from changed
 * leaves to the top.
 */
export interface TreeKernel {
  /** Number of leaves. */
  readonly size: number;
  /**
   * Sets the data of a leaf, which is copied or hashed at once. `position`: 0 … size; `size` appends a leaf. Throws `KERNEL_ARGUMENT` for
   * others.
   */
  set(position: number, data: Uint8Array): void;
  /** The root. Costs about log2(size) hashes for each leaf that was set since the last call. */
  root(): Uint8Array;
  /** The siblings on the way from a leaf to the top, as in {@link MerklePath}. `position`: 0 … size − 1. */
  path(position: number): Uint8Array[];
}

/** All kernels of one implementation. Every stateful kernel has its own memory. */
export interface Kernels {
  readonly name: 'wasm' | 'wasm-scalar' | 'wasm-debug' | 'twin' | 'native';
  /** False where the crypto library checks signatures faster than {@link createVerifier} does. */
  readonly verifies: boolean;
  /** SHA3-256 (FIPS 202) of the concatenation of the parts. Returns a fresh array. */
  sha3_256(...parts: readonly Uint8Array[]): Uint8Array;
  /** SHA3-256 of `prefix ‖ item` for every item, in one call. Returns fresh arrays. */
  sha3_256Each(prefix: Uint8Array, items: readonly Uint8Array[]): Uint8Array[];
  /**
   * SHA3-256 of each record, without gaps. The records have the same length, and lie one after the other. Throws `KERNEL_ARGUMENT` unless
   * `records` consists of whole ones.
   */
  sha3_256OfRecords(records: Uint8Array, recordBytes: number): Uint8Array;
  /** SHAKE128 (FIPS 202) of the concatenation of the parts. Throws `KERNEL_ARGUMENT` unless `outputBytes` is 0 … 2²⁸. */
  shake128(outputBytes: number, ...parts: readonly Uint8Array[]): Uint8Array;
  /** SHAKE256, with the same arguments as {@link shake128}. */
  shake256(outputBytes: number, ...parts: readonly Uint8Array[]): Uint8Array;
  /**
   * Merkle root: leaf H(0x00 ‖ data), node H(0x01 ‖ left ‖ right), tree shape of RFC 6962 §2.1, and
   * root = H(0x02 ‖ count as u32 little-endian ‖ top), where top of the empty tree is 32 zero bytes.
   */
  merkleRoot(leaves: readonly Uint8Array[]): Uint8Array;
  /**
   * The same root as {@link merkleRoot}, from the hashes of the leaves. Throws `KERNEL_ARGUMENT` unless each hash has 32 bytes.
   */
  merkleRootOfHashes(leafHashes: readonly Uint8Array[]): Uint8Array;
  /**
   * The same root as {@link merkleRoot} for leaves of `recordBytes` bytes each, which lie one after the other. Throws `KERNEL_ARGUMENT`
   * unless `records` consists of whole ones.
   */
  merkleRootOfRecords(records: Uint8Array, recordBytes: number): Uint8Array;
  /** Path of one leaf of that tree. Throws `KERNEL_ARGUMENT` when the tree has no such leaf. */
  merklePath(leaves: readonly Uint8Array[], position: number): MerklePath;
  /**
   * Computes the root from `leaf` and its path. The caller compares it with a root that it trusts. Returns undefined when the
   * position is not in the tree, or when the number of siblings is not exactly the one for that position. Never throws on public
   * input.
   */
  rootOfMerklePath(leaf: Uint8Array, path: MerklePath): Uint8Array | undefined;
  /**
   * Reads a payload, which is the SSZ encoding of a container with one list of proposals, and computes the ids of all proposals and their
   * root. Returns undefined if it is not well formed, or breaks one of the limits; the caller then finds out what is wrong.
   */
  readPayload(bytes: Uint8Array, limits: PayloadLimits): PayloadTable | undefined;
  createTree(): TreeKernel;
  createDag(options: DagOptions): DagKernel;
  createTally(options: TallyOptions): TallyKernel;
  createConflictSet(options: ConflictOptions): ConflictKernel;
  createVerifier(options: VerifierOptions): SignatureVerifier;
  createNetwork(options: NeuralNetworkOptions): NeuralNetworkKernel;
  createAggregator(options: AggregatorOptions): AggregatorKernel;
}
