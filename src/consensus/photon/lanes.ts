/**
 * A lane holds the proposals that the same models judge. Each lane has its own pace, so that a slow kind of record does not hold back a
 * fast one.
 *
 * A node sends each kind of record as fast as a quorum's models judge it. Late votes would let proposals expire although nobody objected. A
 * vote covers a whole block, so slow kinds get blocks of their own. The slowest third of the validators cannot slow the others down.
 */
import { equalBytes } from '../../common/bytes.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { PROTOCOL_KINDS } from '../../protocol/committee/upgrade.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { AuthorIndex, Block, BlockDigest } from '../../protocol/types.ts';
import { EMISSION_START, MAX_EMISSION_WINDOW, MAX_LANES, RECORD_EMISSION_START } from '../limits.ts';
import { allowedDelayMs, type Conditions, EmissionWindow } from './emission-window.ts';

/** The lanes that are not named after a kind of record. `more`: records of the kinds beyond {@link MAX_LANES}. */
export const LANE = { upgrades: '/upgrades', learning: '/learning', other: '/other', more: '*' } as const;
/** The first kind of the module for learning. */
const LEARNING_KINDS = 128;

/** The name of the lane of proposal i. */
export function laneOf(payload: Payload, i: number): string {
  const kind = payload.kinds[i]!;
  if (isRecordKind(kind)) return payload.statedKindOf(i) ?? LANE.more;
  return kind >= PROTOCOL_KINDS ? LANE.upgrades : kind >= LEARNING_KINDS ? LANE.learning : LANE.other;
}

export function isRecordLane(name: string): boolean {
  return !name.startsWith('/');
}

export class Lane {
  /** Null for upgrades and learning, which are never held back. */
  readonly window: EmissionWindow | null;
  readonly isRecords: boolean;
  /** Its proposals in the mempool, those of them that wait for a block, and those in blocks that lack votes. */
  held = 0;
  waiting = 0;
  unvoted = 0;
  /** Its proposals that this node's models have judged so far, and those of them that other authors sent. */
  judged = { all: 0, others: 0 };
  /** True if its last votes came without delay. Only such lanes share a block, because a vote covers the whole block. */
  isPrompt: boolean;
  /** The own round of its last block, and that of its newest block that has its votes. */
  sentRound = 0;
  votedRound = -1;

  constructor(name: string) {
    const isRecords = isRecordLane(name);
    const hasWindow = isRecords || name === LANE.other;
    this.window = hasWindow ? new EmissionWindow(isRecords ? RECORD_EMISSION_START : EMISSION_START) : null;
    this.isRecords = isRecords;
    this.isPrompt = !isRecords;
  }
}

/** The proposals of one lane in an own block. */
interface Part {
  readonly count: number;
  /** The lane's counts when the block was made. */
  readonly unvoted: number;
  readonly judgedBefore: Lane['judged'];
  /** Set when this node's models have finished with the block. */
  judgedAfter?: Lane['judged'];
}

/** An own block that lacks the votes of a quorum. */
export interface UnvotedBlock {
  readonly round: number;
  readonly sentMs: number;
  /** Set when the block enters the DAG: since when this node's models judge it, when they had finished, and their time at work. */
  judging: {
    readonly digest: BlockDigest;
    sinceMs: number;
    endMs: number | null;
    workMs?: number | undefined;
  } | null;
  /**
   * The validators that have linked it and not voted yet: the round in which they linked it, and since when their vote is delayed. That is
   * from their next block on, so distance and slow rounds do not count as a delay.
   */
  readonly awaited: Map<AuthorIndex, { readonly round: number; dueMs: number | null }>;
  /** No vote is awaited from a block of an earlier round. Null while voters may wait for the block's commit. */
  awaitedFromRound: number | null;
  /** The stake with delayed votes, and since when no quorum is possible without it. */
  delayedStake: number;
  dueMs: number | null;
  readonly parts: ReadonlyMap<Lane, Part>;
  readonly voters: Set<AuthorIndex>;
  stake: number;
  /** Its proposals that are still undecided. */
  open: number;
}

export class Lanes {
  readonly #lanes = new Map<string, Lane>();
  /** The blocks that lack votes, keyed by round. */
  readonly #blocks = new Map<number, UnvotedBlock>();
  #conditions: Conditions = { nowMs: 0, openMs: 2000, validators: 1 };
  #wasLastPrompt = false;

  get conditions(): Conditions {
    return this.#conditions;
  }

  set conditions(conditions: Conditions) {
    this.#conditions = conditions;
  }

  /** True when a waiting proposal may go into the next own block. */
  get hasNext(): boolean {
    for (const lane of this.#lanes.values()) if (lane.waiting > 0 && this.#roomOf(lane) > 0) return true;
    return false;
  }

  windowOf(name: string): number {
    return this.#lanes.get(name)?.window?.limit(this.#conditions) ?? 0;
  }

  emittedIn(name: string): number {
    const lane = this.#lanes.get(name);
    return lane === undefined ? 0 : lane.held - lane.waiting;
  }

  named(name: string): Lane {
    const known = this.#lanes.get(name);
    if (known !== undefined) return known;
    if (this.#lanes.size >= MAX_LANES && isRecordLane(name) && name !== LANE.more) {
      const idle = [...this.#lanes].find(([, { held }]) => held === 0);
      if (idle === undefined) return this.named(LANE.more);
      this.#lanes.delete(idle[0]);
    }
    const lane = new Lane(name);
    this.#lanes.set(name, lane);
    return lane;
  }

  /** Chooses the lanes for the next own block, each with its room. The prompt lanes get at least every second block, together. */
  choose(): Map<Lane, number> {
    const ready = [...this.#lanes.values()].filter((lane) => lane.waiting > 0 && this.#roomOf(lane) > 0);
    const prompt = ready.filter(({ isPrompt }) => isPrompt);
    const [slow] = ready.filter(({ isPrompt }) => !isPrompt).sort((a, b) => a.sentRound - b.sentRound);
    this.#wasLastPrompt = prompt.length > 0 && (slow === undefined || !this.#wasLastPrompt);
    const chosen = this.#wasLastPrompt || slow === undefined ? prompt : [slow];
    return new Map(chosen.map((lane) => [lane, this.#roomOf(lane)]));
  }

  /** The own block of `round` has so many proposals of each lane. */
  sent(round: number, counts: ReadonlyMap<Lane, number>): UnvotedBlock {
    const parts = new Map<Lane, Part>();
    let open = 0;
    for (const [lane, count] of counts) {
      lane.unvoted += count;
      lane.sentRound = round;
      parts.set(lane, { count, unvoted: lane.unvoted, judgedBefore: lane.judged });
      open += count;
    }
    const voters = new Set<AuthorIndex>();
    const block = {
      round,
      sentMs: this.#conditions.nowMs,
      judging: null,
      awaited: new Map(),
      awaitedFromRound: 0,
      delayedStake: 0,
      dueMs: null,
      parts,
      voters,
      stake: 0,
      open,
    };
    this.#blocks.set(round, block);
    return block;
  }

  /** A block has entered the DAG. Its votes and links show how long its author's models need for the blocks of `self`. */
  accepted({ ref, header }: Pick<Block, 'ref' | 'header'>, self: AuthorIndex, committee: Committee): void {
    if (this.#blocks.size === 0) return;
    const { author } = ref;
    const stake = committee.stakes[author]!;
    const needed = Math.max(committee.quorum, committee.requiredVotes);
    const { nowMs } = this.#conditions;
    const own = author === self ? this.#blocks.get(ref.round) : undefined;
    if (own !== undefined) own.judging = { digest: ref.digest, sinceMs: nowMs, endMs: null };
    for (const { target } of header.votes) {
      const block = target.author === self ? this.#blocks.get(target.round) : undefined;
      if (block === undefined || block.voters.has(author)) continue;
      block.voters.add(author);
      block.stake += stake;
      if (block.stake >= needed) this.#end(block, nowMs - (block.awaited.get(author)?.dueMs ?? nowMs));
    }
    const linkedRound = header.parents.find((parent) => parent.author === self)?.round ?? 0;
    for (const block of this.#blocks.values()) {
      if (block.voters.has(author) || block.awaitedFromRound === null || ref.round < block.awaitedFromRound) continue;
      const awaited = block.awaited.get(author);
      if (awaited === undefined && linkedRound >= block.round)
        block.awaited.set(author, { round: ref.round, dueMs: null });
      if (awaited?.dueMs !== null || ref.round <= awaited.round) continue;
      awaited.dueMs = nowMs;
      block.delayedStake += stake;
      if (block.delayedStake > committee.total - needed) block.dueMs ??= nowMs;
    }
  }

  /** Voters may wait until this node's block of `round` is committed. That wait is no delay of their models. */
  mayWait(round: number): void {
    const block = this.#blocks.get(round);
    if (block !== undefined) block.awaitedFromRound = null;
  }

  /** The own block of `round` is committed, by the blocks up to `highestRound`. `hasWaited`: this node's models judge it only now. */
  committed(round: number, { highestRound, hasWaited }: { highestRound: number; hasWaited: boolean }): void {
    const block = this.#blocks.get(round);
    if (block?.awaitedFromRound === null) block.awaitedFromRound = highestRound + 1;
    if (block?.judging && hasWaited) block.judging.sinceMs = this.#conditions.nowMs;
  }

  /** This node's models have finished with a block. */
  judged(digest: BlockDigest, workMs?: number): void {
    for (const { judging, parts } of this.#blocks.values()) {
      if (judging === null || !equalBytes(judging.digest, digest)) continue;
      judging.endMs = this.#conditions.nowMs;
      judging.workMs = workMs;
      for (const [lane, part] of parts) {
        part.judgedAfter = lane.judged;
        lane.judged = { ...lane.judged, all: lane.judged.all + part.count };
      }
    }
  }

  /** This node's models have judged a block of another author. Its first proposal stands for all, because a slow lane has blocks of its own. */
  judgedOthers(payload: Payload): void {
    const lane = this.#lanes.get(laneOf(payload, 0));
    if (lane === undefined) return;
    lane.judged = { all: lane.judged.all + payload.count, others: lane.judged.others + payload.count };
  }

  /** A proposal of this block needs no more votes. `isMeasured`: votes decided it, or the lack of them. */
  left(block: UnvotedBlock, isMeasured: boolean): void {
    block.open -= 1;
    if (block.open > 0 || this.#blocks.get(block.round) !== block) return;
    const { nowMs } = this.#conditions;
    // Fewer votes than a quorum can reject. The other validators may be slower, so the whole time counts as a delay.
    this.#end(block, isMeasured ? nowMs - block.sentMs : null);
  }

  /** Rounds begin again in a new epoch. */
  newEpoch(): void {
    for (const lane of this.#lanes.values()) [lane.sentRound, lane.votedRound] = [0, -1];
  }

  /** `delayMs`: null if nothing was measured. */
  #end(block: UnvotedBlock, delayMs: number | null): void {
    this.#blocks.delete(block.round);
    const { nowMs } = this.#conditions;
    const { sinceMs = nowMs, endMs = null, workMs } = block.judging ?? {};
    const times = { totalMs: nowMs - block.sentMs, ownMs: (endMs ?? nowMs) - sinceMs, workMs };
    for (const [lane, { count, unvoted, judgedBefore, judgedAfter = lane.judged }] of block.parts) {
      lane.unvoted -= count;
      // Newer votes say more about the models.
      if (delayMs === null || block.round < lane.votedRound) continue;
      lane.votedRound = block.round;
      lane.isPrompt = delayMs === 0;
      const judged = count + judgedAfter.all - judgedBefore.all;
      const isAlone = lane.judged.others === judgedBefore.others;
      lane.window?.measured({ count, unvoted, judged, isAlone, delayMs, ...times }, this.#conditions);
    }
  }

  /** A lane pauses while the votes on one of its blocks are overdue, unless a later block has got its votes, or the voting window is over. */
  #roomOf(lane: Lane): number {
    const room = MAX_EMISSION_WINDOW - (lane.held - lane.waiting);
    if (lane.window === null) return room;
    const { nowMs, openMs } = this.#conditions;
    for (const { round, dueMs, parts } of this.#blocks.values()) {
      const delayMs = nowMs - (dueMs ?? nowMs);
      const isOverdue = delayMs > allowedDelayMs(this.#conditions) && delayMs <= openMs;
      if (isOverdue && round > lane.votedRound && parts.has(lane)) return 0;
    }
    return Math.min(room, lane.window.limit(this.#conditions) - lane.unvoted);
  }
}
