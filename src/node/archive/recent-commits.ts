/** The newest commits in memory, so that those who follow the archive need not read each row back from its files. */

import { RECEIPT } from '../../app/application.ts';
import { RULING_KIND } from '../../app/record-format.ts';
import { copyBytes } from '../../common/bytes.ts';
import type { DecisionList } from '../../protocol/blocks/decisions.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { DecidedRows } from './commit-rows.ts';
import type { Cursor } from './segment.ts';

const [MAX_COMMITS, MAX_DECISIONS] = [1024, 32_768];

export interface RecentCommit {
  readonly index: number;
  readonly timeMs: number;
  readonly decisions: DecisionList;
  /** See {@link RecentDecision.kind}. */
  readonly kinds: readonly string[];
  readonly hasRuling: boolean;
  readonly hasKeys: Uint8Array;
  readonly keyHashes: Uint8Array;
  readonly proposers: ArrayLike<number>;
  readonly members: readonly { readonly name: string }[];
}

/** The facts of a decision that need no file. */
export class RecentDecision {
  readonly cursor: Cursor;
  readonly #commit: RecentCommit;

  constructor(commit: RecentCommit, position: number) {
    this.cursor = { commit: commit.index, position };
    this.#commit = commit;
  }

  /** The kind of a well-formed record whose body this node had. Empty for all other proposals. */
  get kind(): string {
    return this.#commit.kinds[this.cursor.position]!;
  }

  get timeMs(): number {
    return this.#commit.timeMs;
  }

  /** It has the proposal's id from {@link idAt} on. */
  get ids(): Uint8Array {
    return this.#commit.decisions.leaves;
  }

  get idAt(): number {
    return this.#commit.decisions.idAt(this.cursor.position);
  }

  get hasKey(): boolean {
    return this.#commit.hasKeys[this.cursor.position] === 1;
  }

  get keyHash(): Uint8Array | undefined {
    const at = DIGEST_BYTES * this.cursor.position;
    return this.hasKey ? this.#commit.keyHashes.subarray(at, at + DIGEST_BYTES) : undefined;
  }

  /** The name of the member whose block carried the proposal; empty where it is unknown. */
  get proposer(): string {
    return this.#commit.members[this.#commit.proposers[this.cursor.position]!]?.name ?? '';
  }

  get isRejected(): boolean {
    return this.#commit.decisions.decisionOf(this.cursor.position) === 'REJECTED';
  }

  get isCarriedOut(): boolean {
    const { decisions } = this.#commit;
    const { position } = this.cursor;
    return decisions.decisionOf(position) === 'APPROVED' && decisions.receiptOf(position) === RECEIPT.OK;
  }
}

export class RecentCommits {
  /** The oldest first. */
  readonly #commits = new Map<number, RecentCommit>();
  #decisions = 0;
  #isFollowed = false;

  /** Commits are kept only from the first call on. */
  get(index: number): RecentCommit | undefined {
    this.#isFollowed = true;
    return this.#commits.get(index);
  }

  /** Call it when the archive has got the rows. */
  add({ commit, decisions, proposals, votes }: DecidedRows, members: RecentCommit['members']): void {
    if (!this.#isFollowed) return;
    const { index, timestampMs: timeMs } = commit;
    const [hasKeys, keyHashes] = [new Uint8Array(decisions.length), new Uint8Array(DIGEST_BYTES * decisions.length)];
    const kinds = proposals.positions.map((at, i) => {
      const payload = proposals.payloads[i]!;
      if (!isRecordKind(payload.kinds[at]!) || !payload.hasBody(at) || decisions.reasonOf(i) === 'MALFORMED') return '';
      hasKeys[i] = Number(payload.senderBytes(at) === DIGEST_BYTES);
      if (hasKeys[i])
        copyBytes(payload.bytes, payload.senderStart(at), payload.bodyStart(at), keyHashes, DIGEST_BYTES * i);
      return payload.statedKindOf(at) ?? '';
    });
    this.#commits.set(index, {
      index,
      timeMs,
      decisions,
      kinds,
      hasRuling: kinds.includes(RULING_KIND),
      hasKeys,
      keyHashes,
      proposers: votes.proposers,
      members,
    });
    this.#decisions += decisions.length;
    for (const oldest of this.#commits.values()) {
      if (this.#commits.size <= MAX_COMMITS && this.#decisions <= MAX_DECISIONS) break;
      this.#commits.delete(oldest.index);
      this.#decisions -= oldest.decisions.length;
    }
  }
}
