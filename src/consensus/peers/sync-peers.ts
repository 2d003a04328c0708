import type { AuthorIndex } from '../../protocol/types.ts';
import type { PeerTable } from '../peer-table.ts';

/**
 * Chooses the peers that commit sync asks. Those with the fewest failures since the last range come first, and among them those that this
 * node has waited for least. A liar can answer with a few commits at a time, always just before it is late. It gets no more time than each
 * of the others.
 */
export class SyncPeers {
  readonly #peers: PeerTable;
  readonly #validators: number;
  readonly #failures = new Map<AuthorIndex, number>();
  /** The oldest commit that each peer keeps. Only peers that have deleted older ones are listed. */
  readonly #oldest = new Map<AuthorIndex, number>();
  /** How long this node has waited for each peer since it fell behind, in milliseconds. */
  readonly #waitedMs = new Map<AuthorIndex, number>();
  /** When the peer that is asked now was asked first. */
  #askedMs = 0;

  constructor(peers: PeerTable, validators: number) {
    this.#peers = peers;
    this.#validators = validators;
  }

  /**
   * Connected peers that report more than `index` commits and keep the next one, the best one first. `late`: how many peers were late with
   * the present range.
   */
  ahead(index: number, late: number): AuthorIndex[] {
    const turn = (peer: AuthorIndex) => (peer + index + late) % this.#validators;
    const waitedMs = (peer: AuthorIndex) => this.#waitedMs.get(peer) ?? 0;
    const ahead = this.#peers.up().filter((peer) => this.#peers.indexOf(peer) > index && this.#keeps(peer, index + 1));
    return ahead.sort((a, b) => this.failures(a) - this.failures(b) || waitedMs(a) - waitedMs(b) || turn(a) - turn(b));
  }

  /** How many times this peer has failed since the last range came. */
  failures(peer: AuthorIndex): number {
    return this.#failures.get(peer) ?? 0;
  }

  /** Another peer is asked from now on. */
  asked(nowMs: number): void {
    this.#askedMs = nowMs;
  }

  /** The peer that was asked last was late, or its answer was wrong. */
  failed(peer: AuthorIndex, nowMs: number): void {
    this.#failures.set(peer, this.failures(peer) + 1);
    this.#waited(peer, nowMs);
  }

  /**
   * A whole range has come from the peer that was asked last. Earlier failures of all peers are forgotten. Otherwise a slow liar that never
   * fails would always be asked, once each honest peer has failed.
   */
  served(peer: AuthorIndex, nowMs: number): void {
    this.#failures.clear();
    this.#waited(peer, nowMs);
  }

  /**
   * The peer for the next blocks of a range that ends at commit `last`. `peer` has sent the previous answer. Its turn ends after `turnMs`
   * or a failure, and the best peer that has the whole range follows.
   */
  next(peer: AuthorIndex, nowMs: number, range: { index: number; last: number; turnMs: number }): AuthorIndex {
    if (this.failures(peer) === 0 && nowMs - this.#askedMs < range.turnMs) return peer;
    this.#waited(peer, nowMs);
    this.asked(nowMs);
    return this.ahead(range.index, 0).find((each) => this.#peers.indexOf(each) >= range.last) ?? peer;
  }

  #waited(peer: AuthorIndex, nowMs: number): void {
    this.#waitedMs.set(peer, (this.#waitedMs.get(peer) ?? 0) + nowMs - this.#askedMs);
  }

  /** This node is not behind any more. Otherwise a peer that was hardly ever asked could use up the time of years at once. */
  caughtUp(): void {
    this.#waitedMs.clear();
  }

  /** The peer keeps no commits before `first`. */
  pruned(peer: AuthorIndex, first: number): void {
    this.#oldest.set(peer, first);
  }

  /** The peer has connected again, and may keep more than before. */
  returned(peer: AuthorIndex): void {
    this.#oldest.delete(peer);
  }

  /** True if a connected peer has deleted this commit. */
  isPruned(index: number): boolean {
    return this.#peers.up().some((peer) => !this.#keeps(peer, index));
  }

  #keeps(peer: AuthorIndex, index: number): boolean {
    return (this.#oldest.get(peer) ?? 0) <= index;
  }
}
