import {
  MAX_SYNC_BLOCKS,
  MAX_SYNC_TIMEOUT_MS,
  SMALL_BLOCK_BYTES,
  SYNC_REQUEST_PERCENT,
  SYNC_TIMEOUT_RANGES,
} from '../limits.ts';

/**
 * The pace of commit sync fits its requests to the line. A request cannot be taken back. If it is repeated while its answer is on the way,
 * everything arrives twice. So a node with a slow line asks for fewer blocks at once, and waits longer.
 */
export class SyncPace {
  readonly #leastTimeoutMs: number;
  /** The time that the newest range of commits took to arrive, in milliseconds. */
  #rangeMs = 0;
  #blocksPerMinute = 1;
  #blocksAskedMs = 0;
  #askedBlocks = 0;

  constructor(leastTimeoutMs: number) {
    this.#leastTimeoutMs = leastTimeoutMs;
  }

  /** The most blocks of the next request. */
  get blocks(): number {
    const blocks = Math.ceil((this.#blocksPerMinute * SYNC_REQUEST_PERCENT * this.timeoutMs()) / (100 * 60_000));
    return Math.min(blocks, MAX_SYNC_BLOCKS);
  }

  /** The time for an answer, in milliseconds. It doubles with each failure of the peer, which is asked again only after all others. */
  timeoutMs(failures = 0): number {
    const leastMs = this.#leastTimeoutMs;
    const fittedMs = Math.max(leastMs, SYNC_TIMEOUT_RANGES * this.#rangeMs) * 2 ** failures;
    return Math.max(leastMs, Math.min(fittedMs, MAX_SYNC_TIMEOUT_MS));
  }

  askedBlocks(nowMs: number, blocks: number): void {
    this.#blocksAskedMs = nowMs;
    this.#askedBlocks = blocks;
  }

  /** A range of commits has arrived, in a message of this size. It is the first measure of the line. */
  gotRange({ tookMs, bytes }: { tookMs: number; bytes: number }): void {
    this.#rangeMs = tookMs;
    this.#measure(tookMs, Math.ceil(bytes / SMALL_BLOCK_BYTES));
  }

  /** All requested blocks have arrived. */
  gotBlocks(nowMs: number): void {
    this.#measure(nowMs - this.#blocksAskedMs, this.#askedBlocks);
  }

  /** This node is not behind any more, so the next sync begins with the least timeout. */
  caughtUp(): void {
    this.#rangeMs = 0;
  }

  #measure(tookMs: number, blocks: number): void {
    const measured = Math.ceil((60_000 * blocks) / Math.max(1, tookMs));
    // A quick answer may have been too small to fill the line, so it cannot lower the speed.
    this.#blocksPerMinute = tookMs < this.timeoutMs() ? Math.max(measured, this.#blocksPerMinute) : measured;
  }
}
