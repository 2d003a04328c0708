/**
 * Commit sync lets a node catch up that is far behind. It requests a range of commits that ends in a certified one, and fetches their
 * blocks from any peer that has them. It checks every signature, and adopts the commits in order.
 * The certificate already proves the blocks' digests. But without the checks, every user of a block would have to ask whether its
 * signature is known to be good, and a check costs less than the transfer.
 */
import { equalBytes } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { refKey } from '../../protocol/blocks/block.ts';
import { blocksRootOf, commitDigest } from '../../protocol/blocks/commit.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { MAX_SYNC_COMMITS } from '../../protocol/constants.ts';
import type { Message } from '../../protocol/messages.ts';
import { checkCertificate } from '../../protocol/proofs/certificate.ts';
import type {
  AuthorIndex,
  Certificate,
  Commit,
  CommitDigest,
  CommitIndex,
  Ref,
  VerifiedBlock,
} from '../../protocol/types.ts';
import { MAX_SYNC_BLOCKS } from '../limits.ts';

export type CommitsReply = Extract<Message, { kind: 'commitsReply' }>;

/** A commit of a certified range whose blocks are all here. */
export interface ReadyCommit {
  readonly commit: Commit;
  readonly digest: CommitDigest;
  readonly blocks: readonly VerifiedBlock[];
}

/** A block of a range, and the time of the commit that ordered it. */
interface OrderedRef {
  readonly ref: Ref;
  readonly committedMs: number;
}

interface Range {
  readonly commits: readonly {
    readonly commit: Commit;
    readonly digest: CommitDigest;
    readonly refs: readonly Ref[];
  }[];
  readonly certificate: Certificate;
  /** Blocks of all commits, in order. */
  readonly refs: readonly OrderedRef[];
  /** The number of the certificate's signatures that are not checked yet. */
  unchecked: number;
  /** How many of `refs` have arrived or were requested. */
  asked: number;
}

/** Blocks that this node holds already, by key. */
export type HeldBlock = (key: string) => VerifiedBlock | undefined;

export class CommitSync {
  readonly #kernels: Kernels;
  readonly #committee: Committee;
  #peer: AuthorIndex | null = null;
  #from = 0;
  /** The peers that owe the range from `#from` on, and when each was first asked. A late answer is as good as one that was requested later. */
  readonly #owing = new Map<AuthorIndex, number>();
  #deadlineMs = Number.POSITIVE_INFINITY;
  #range: Range | null = null;
  readonly #wanted = new Map<string, OrderedRef>();
  readonly #blocks = new Map<string, VerifiedBlock>();
  #isMoving = false;

  constructor(kernels: Kernels, committee: Committee) {
    this.#kernels = kernels;
    this.#committee = committee;
  }

  get active(): boolean {
    return this.#peer !== null;
  }
  /** True once a range of commits has arrived. The signatures of its certificate may not be checked yet. */
  get hasRange(): boolean {
    return this.#range !== null;
  }
  get peer(): AuthorIndex | null {
    return this.#peer;
  }
  get deadlineMs(): number {
    return this.#deadlineMs;
  }
  get certificate(): Certificate | undefined {
    return this.#range?.certificate;
  }
  /** True once all signatures of the range's certificate are checked. From then on, its blocks may come from any peer. */
  get isProven(): boolean {
    return this.#range?.unchecked === 0;
  }
  /** True if a wanted block has arrived since the blocks were last requested. */
  get isMoving(): boolean {
    return this.#isMoving;
  }
  owedSinceMs(peer: AuthorIndex): number | undefined {
    return this.#owing.get(peer);
  }
  wants(key: string): boolean {
    return this.#wanted.has(key);
  }
  /** True for a wanted block whose commit has this time or an earlier one. */
  wantsFromBefore(key: string, timeMs: number): boolean {
    return (this.#wanted.get(key)?.committedMs ?? Number.POSITIVE_INFINITY) <= timeMs;
  }

  /** Starts a sync. Returns the request to send to `peer`, for the commits from index `from` on. */
  start(peer: AuthorIndex, from: number, deadlineMs: number, nowMs = 0): Message {
    this.stop();
    this.#peer = peer;
    if (from !== this.#from) this.#owing.clear();
    if (!this.#owing.has(peer)) this.#owing.set(peer, nowMs);
    this.#from = from;
    this.#deadlineMs = deadlineMs;
    return { kind: 'fetchCommits', from: from as CommitIndex, count: MAX_SYNC_COMMITS };
  }

  stop(): void {
    this.#peer = null;
    this.#range = null;
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    this.#wanted.clear();
    this.#blocks.clear();
  }

  /**
   * Takes a reply, and checks everything except the signatures of its certificate. Returns false for a reply that was not requested. Throws
   * a coded error for a wrong one. There is no deadline while this node checks the signatures.
   */
  take(peer: AuthorIndex, reply: CommitsReply): boolean {
    if (!this.active || this.#range || !this.#owing.delete(peer)) return false;
    const commits = reply.commits.map(({ commit, refs }) => ({
      commit,
      refs,
      digest: commitDigest(this.#kernels, commit),
    }));
    for (const [i, { commit, refs }] of commits.entries()) {
      const before = commits[i - 1];
      const linked = before === undefined || equalBytes(commit.previous, before.digest);
      const isNext = commit.index === this.#from + i;
      if (!linked || !isNext || !equalBytes(commit.blocksRoot, blocksRootOf(this.#kernels, refs))) {
        throw new PqError('SYNC_CHAIN', 'the commits of a sync reply do not form a chain', { index: commit.index });
      }
    }
    const last = commits.at(-1);
    const certified = reply.certificate.commits[0];
    if (!last || !certified || !equalBytes(commitDigest(this.#kernels, certified), last.digest)) {
      throw new PqError('SYNC_CERTIFICATE', 'the certificate of a sync reply is of another commit', { peer });
    }
    checkCertificate(this.#kernels, this.#committee, reply.certificate);
    const { certificate } = reply;
    const refs = commits.flatMap(({ commit, refs: ordered }) =>
      ordered.map((ref) => ({ ref, committedMs: commit.timestampMs })),
    );
    this.#peer = peer;
    this.#range = { commits, certificate, refs, unchecked: certificate.entries.length, asked: 0 };
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    return true;
  }

  /** One signature of the certificate is valid. True if it was the last one to check. */
  signatureChecked(): boolean {
    if (!this.#range) return false;
    this.#range.unchecked -= 1;
    return this.#range.unchecked === 0;
  }

  /** The wanted blocks are requested from `peer`, which must answer before `deadlineMs`. */
  askedOf(peer: AuthorIndex, deadlineMs: number): void {
    this.#peer = peer;
    this.#deadlineMs = deadlineMs;
    this.#isMoving = false;
  }

  /**
   * The blocks to request next. These are requested blocks that have not arrived, or else the next `limit` blocks of the
   * range that `held` does not find. Empty when no block is missing.
   */
  missing(held: HeldBlock, limit = MAX_SYNC_BLOCKS): Ref[] {
    const range = this.#range;
    if (!range || this.#wanted.size > 0) return this.#wantedRefs();
    while (range.asked < range.refs.length && this.#wanted.size < limit) {
      const ordered = range.refs[range.asked] as OrderedRef;
      const key = refKey(ordered.ref);
      range.asked += 1;
      const block = held(key);
      // Keep the block here, because the DAG may drop a suspended block at any time.
      if (block) this.#blocks.set(key, block);
      else this.#wanted.set(key, ordered);
    }
    return this.#wantedRefs();
  }

  #wantedRefs(): Ref[] {
    return Array.from(this.#wanted.values(), ({ ref }) => ref);
  }

  /** A wanted block with a valid signature has arrived. True if it was the last wanted one. */
  deliver(block: VerifiedBlock): boolean {
    const key = refKey(block.ref);
    if (!this.#wanted.delete(key)) return false;
    this.#blocks.set(key, block);
    this.#isMoving = true;
    return this.#wanted.size === 0;
  }

  /** The whole range, once {@link missing} is empty and the certificate is checked; undefined before. */
  ready(): ReadyCommit[] | undefined {
    if (!this.#range || !this.isProven || this.#wanted.size > 0 || this.#range.asked < this.#range.refs.length) return;
    return this.#range.commits.map(({ commit, digest, refs }) => ({
      commit,
      digest,
      blocks: refs.map((ref) => this.#blocks.get(refKey(ref)) as VerifiedBlock),
    }));
  }
}
