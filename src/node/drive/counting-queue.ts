/** The blocks whose records must enter the windows without being judged. They wait while the windows catch up, and none overtakes another. */

import { RULING_KIND } from '../../app/record-format.ts';
import { those } from '../../common/indexes.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import { type Entry, type EntryParts, entryAt, readEntries } from './entries.ts';
import { PIECE_PROPOSALS } from './forming-opinions.ts';
import type { JudgeParts } from './judge.ts';

/**
 * Why the windows see a record. `hold`: a client has handed it in. `early`: a vote is wanted before its commit. `commit`: its block is
 * committed. `recall`: it had this node's vote before the restart.
 */
export type Occasion = 'hold' | 'early' | 'commit' | 'recall';

interface DueBlock {
  readonly payload: Payload;
  /** The kind of each record that must count; undefined for the other proposals. */
  readonly kinds: readonly (string | undefined)[];
  readonly isOwn: boolean;
  readonly occasion: Occasion;
}

type CountingParts = EntryParts & Pick<JudgeParts, 'windowMs' | 'onFailure'>;

export class CountingQueue {
  readonly #parts: CountingParts;
  readonly #due = new Set<DueBlock>();
  /** A block that has waited is judged right after its commit, so its records need not be read again. */
  #lastCounted: { readonly payload: Payload; readonly entries: readonly (Entry | undefined)[] } | undefined;

  constructor(parts: CountingParts) {
    this.#parts = parts;
  }

  /**
   * Lets the records of an undecided block count in the windows again, after a restart. They are not judged again, but may still be approved,
   * so later records must not find their limits unused. Never rejects.
   */
  async recall(payload: Payload, isOwn: boolean): Promise<void> {
    const kinds = Array.from(payload.kinds, (_, i) => payload.statedKindOf(i));
    await this.#add({ payload, kinds, isOwn, occasion: 'recall' });
  }

  /** Counts the records of a committed block that have waited for their place in the order, or that this node has not seen yet. Never rejects. */
  async order(payload: Payload, isOwn: boolean): Promise<void> {
    const kinds = this.#parts.windows.dueAtCommit(payload);
    if (kinds.some((kind) => kind !== undefined)) await this.#add({ payload, kinds, isOwn, occasion: 'commit' });
  }

  /** True if a record of this block may have to wait for its commit, here or at other validators. */
  hasLimit(payload: Payload): boolean {
    return this.#parts.windows.hasLimit(payload) === true;
  }

  /** The records of a block that were just read at its commit, each at its position. */
  entriesOf(payload: Payload): readonly (Entry | undefined)[] {
    return this.#lastCounted?.payload === payload ? this.#lastCounted.entries : [];
  }

  forgetEntries(): void {
    this.#lastCounted = undefined;
  }

  /** Counts all blocks. Returns a promise instead if the windows have yet to catch up. */
  flush(): Promise<void> | undefined {
    for (const block of this.#due) {
      const catchingUp = this.#parts.windows.untilKnown(block.kinds, this.#parts.windowMs());
      if (catchingUp !== undefined) return catchingUp;
      this.#due.delete(block);
      try {
        this.#count(block);
      } catch (error) {
        this.#parts.onFailure(error);
      }
    }
    return undefined;
  }

  /** Resolves when all blocks are counted. */
  async untilEmpty(): Promise<void> {
    while (this.#due.size > 0) await this.flush();
  }

  async #add(block: DueBlock): Promise<void> {
    this.#due.add(block);
    while (this.#due.has(block)) await this.flush();
  }

  /** Other members may approve a record on which this one abstains. So only a taken key keeps it out of the windows. */
  #count({ payload, kinds, isOwn, occasion }: DueBlock): void {
    const all = kinds.map((kind, i) => (kind === undefined ? undefined : entryAt(this.#parts, payload, i)));
    // Validators count different parts of a block here, so rulings come first at all of them.
    const isFirst = (i: number): boolean => kinds[i] === RULING_KIND;
    const records = [...all.filter((_, i) => isFirst(i)), ...all.filter((_, i) => !isFirst(i))].filter(
      (entry) => entry !== undefined,
    );
    for (let from = 0; from < records.length; from += PIECE_PROPOSALS) {
      const entries = those(records.slice(from, from + PIECE_PROPOSALS), ({ check }) => check !== 'taken');
      readEntries(this.#parts, entries, isOwn, occasion);
    }
    if (occasion === 'commit') this.#lastCounted = { payload, entries: all };
  }
}
