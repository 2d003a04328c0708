/** The blocks whose records must enter the windows without being judged. They wait while the windows catch up, and none overtakes another. */
import type { Payload } from '../../protocol/blocks/payload.ts';

/**
 * Why the windows see a record. `hold`: a client has handed it in. `early`: a vote is wanted before its commit. `commit`: its block is
 * committed. `recall`: it had this node's vote before the restart.
 */
export type Occasion = 'hold' | 'early' | 'commit' | 'recall';

export interface DueBlock {
  readonly payload: Payload;
  /** The kind of each record that must count; undefined for the other proposals. */
  readonly kinds: readonly (string | undefined)[];
  readonly isOwn: boolean;
  readonly occasion: Occasion;
}

interface CountingParts {
  /** Returns a promise if records of these kinds should wait for their windows. */
  readonly untilKnown: (kinds: DueBlock['kinds']) => Promise<void> | undefined;
  readonly count: (block: DueBlock) => void;
  readonly onFailure: (error: unknown) => void;
}

export class CountingQueue {
  readonly #parts: CountingParts;
  readonly #due = new Set<DueBlock>();

  constructor(parts: CountingParts) {
    this.#parts = parts;
  }

  /** Resolves when the block is counted. Never rejects. */
  async add(block: DueBlock): Promise<void> {
    this.#due.add(block);
    while (this.#due.has(block)) await this.flush();
  }

  /** Counts all blocks. Returns a promise instead if the windows have yet to catch up. */
  flush(): Promise<void> | undefined {
    for (const block of this.#due) {
      const catchingUp = this.#parts.untilKnown(block.kinds);
      if (catchingUp !== undefined) return catchingUp;
      this.#due.delete(block);
      try {
        this.#parts.count(block);
      } catch (error) {
        this.#parts.onFailure(error);
      }
    }
    return undefined;
  }
}
