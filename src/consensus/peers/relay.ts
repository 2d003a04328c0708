import { compareRefs, lacksPayload } from '../../protocol/blocks/block.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { AuthorIndex, Block } from '../../protocol/types.ts';
import type { Outbox } from '../outbox.ts';
import type { Dag, Vertex } from '../prism/dag.ts';
import { servingCost } from './serve-budget.ts';

/** Two requests of a peer for blocks of one author count together if at most this many rounds per validator lie between them. */
const REPEAT_ROUNDS = 2;
/** The blocks of this author are then sent along for this many rounds per validator. */
const RELAY_ROUNDS = 8;
/** With one own block, each peer is sent blocks of at most this cost: one of the size that honest validators make, or several small ones. */
const RELAY_COST = 17;

interface Asker {
  /** The round of its newest request. */
  askedRound: number;
  /** It gets the author's blocks until this round. */
  untilRound: number;
}

/**
 * Sends blocks that a peer probably lacks, together with this node's block that links them. A liar may send each of its blocks to some honest
 * validators only. Then the others lack a parent of the next blocks of these validators. They must ask for it, which costs one more round
 * trip in every round. So a peer that had to ask twice for blocks of an author gets the next ones together with the blocks that link them.
 */
export class Relay {
  readonly #committee: Committee;
  readonly #dag: Dag;
  readonly #out: Outbox;
  readonly #askers = new Map<AuthorIndex, Map<AuthorIndex, Asker>>();

  constructor(committee: Committee, dag: Dag, out: Outbox) {
    this.#committee = committee;
    this.#dag = dag;
    this.#out = out;
  }

  /** A peer asked for a block of this author. One request may be an accident: blocks can overtake each other. */
  wasAsked(peer: AuthorIndex, author: AuthorIndex): void {
    const { highestRound } = this.#dag;
    const { size } = this.#committee;
    const askers = this.#askers.getOrInsertComputed(author, () => new Map<AuthorIndex, Asker>());
    const known = askers.get(peer);
    const isRepeated =
      known && highestRound > known.askedRound && highestRound <= known.askedRound + REPEAT_ROUNDS * size;
    const untilRound = isRepeated ? highestRound + RELAY_ROUNDS * size : (known?.untilRound ?? 0);
    askers.set(peer, { askedRound: highestRound, untilRound });
  }

  /**
   * Call it before an own block is sent. `linked`: the blocks that it adds to the history of this validator's blocks. Large blocks are left
   * out once more than f of the stake have linked them. Otherwise, every validator would send each of them. A liar that asks gets only what
   * it could request anyway.
   */
  sendLinked(own: Block, linked: readonly Vertex[]): void {
    const spent = new Map<AuthorIndex, number>();
    // Parents first, so that no block has to wait.
    for (const { block, holders } of [...linked].sort((a, b) => compareRefs(a.block.ref, b.block.ref))) {
      const cost = servingCost(block.bytes);
      if (lacksPayload(block) || (cost > 1 && holders.stake >= this.#committee.validity)) continue;
      for (const [peer, { untilRound }] of this.#askers.get(block.ref.author) ?? []) {
        const sum = (spent.get(peer) ?? 0) + cost;
        if (own.ref.round > untilRound || sum > RELAY_COST) continue;
        spent.set(peer, sum);
        this.#out.send(peer, { kind: 'block', bytes: block.bytes });
      }
    }
  }
}
