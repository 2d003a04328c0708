/** The pages of one node, checked for their order. The place that the node names for its next page is never used at another node. */
import { PqError } from '../../common/errors.ts';
import { cursorFrom, type DecisionSource, type Direction, outOfOrder, type Row } from './decision-source.ts';

/** Decisions that are asked for at once. */
const PAGE_SIZE = 500;
/** Pages without a decision that may follow each other. An honest node has read 10 000 decisions for each. */
export const MAX_EMPTY_PAGES = 10_000;

export class Listing {
  readonly source: DecisionSource;
  /** The rows that were read and not passed yet. */
  rows: Row[] = [];
  /** The node has listed everything up to here. */
  covered: string | undefined;
  /** False if the newest page was the last one at its time. */
  hasMore = true;
  /** The warning of the newest page. */
  warning: string | undefined;
  readonly #direction: Direction;
  readonly #isDetailed: boolean;
  #emptyPages = 0;

  constructor(source: DecisionSource, direction: Direction, isDetailed: boolean) {
    this.source = source;
    this.#direction = direction;
    this.#isDetailed = isDetailed;
  }

  /** True if `cursor` comes later than `other` in this listing. No cursor is the start. */
  isBeyond(cursor: string, other: string | undefined): boolean {
    return other === undefined || (this.#direction === 'after' ? cursor > other : cursor < other);
  }

  /** True if the node has listed everything up to this cursor. */
  covers(cursor: string): boolean {
    return (this.#direction === 'before' && !this.hasMore) || !this.isBeyond(cursor, this.covered);
  }

  /** Drops the rows up to the reader's cursor, and continues from there at the earliest. */
  pass(cursor: string | undefined): this {
    if (cursor === undefined) return this;
    while (this.rows[0] !== undefined && !this.isBeyond(this.rows[0].cursor, cursor)) this.rows.shift();
    if (this.isBeyond(cursor, this.covered)) this.covered = cursor;
    return this;
  }

  /** Reads the next page. Call it when no row is left. Throws the codes of the node, `PROOF_MISMATCH` and `LIST_ENDLESS`. */
  async read(): Promise<void> {
    const { source, covered: from } = this;
    const page = await source.page({ direction: this.#direction, from, size: PAGE_SIZE, isDetailed: this.#isDetailed });
    let covered = from;
    for (const { cursor } of page.rows) {
      if (!this.isBeyond(cursorFrom(source, cursor), covered)) throw outOfOrder(source);
      covered = cursor;
    }
    if (page.cursor !== undefined && this.isBeyond(cursorFrom(source, page.cursor), covered)) covered = page.cursor;
    this.#emptyPages = page.hasMore && page.rows.length === 0 ? this.#emptyPages + 1 : 0;
    if ((page.hasMore && covered === from) || this.#emptyPages >= MAX_EMPTY_PAGES) {
      const message = `${source.name} sends only empty pages: give a shorter range of times, or use another node.`;
      throw new PqError('LIST_ENDLESS', message);
    }
    [this.rows, this.covered, this.hasMore, this.warning] = [[...page.rows], covered, page.hasMore, page.warning];
  }
}
