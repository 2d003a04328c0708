/** Joins neighbouring runs to one. Of the entries under a key, the newest stays. */
import { compareKeys, type Expiry, livePages } from './entry.ts';
import { keyHashOf } from './key-filter.ts';
import { type Run, RunCursor, type RunWriter } from './run.ts';

/** The newest entry of each key in some runs, in the order of the keys. */
export class NewestEntries {
  /** The newest run first. */
  #cursors: RunCursor[];

  /** `runs`: the oldest first. */
  constructor(runs: readonly Run[]) {
    this.#cursors = runs.map((run) => new RunCursor(run)).reverse();
  }

  /** The cursor at the next entry. Give it to {@link pass} afterwards. */
  peek(): RunCursor | undefined {
    let least: RunCursor | undefined;
    for (let i = 0; i < this.#cursors.length; i++) {
      const cursor = this.#cursors[i]!;
      if (least === undefined || compareKeys(cursor.bytes.buffer, cursor.at, least.bytes.buffer, least.at) < 0)
        least = cursor;
    }
    return least;
  }

  /** Moves behind the key of a cursor. Returns the bytes of all its entries. */
  pass(least: RunCursor): number {
    let [bytes, isAnyDone] = [0, false];
    // `least` moves last, because the others are compared with it.
    for (let i = this.#cursors.length - 1; ; i--) {
      const cursor = this.#cursors[i]!;
      if (cursor !== least && compareKeys(cursor.bytes.buffer, cursor.at, least.bytes.buffer, least.at) !== 0) continue;
      bytes += cursor.bytes.endOf(cursor.at) - cursor.at;
      cursor.next();
      isAnyDone ||= cursor.isDone;
      if (cursor === least) break;
    }
    if (isAnyDone) this.#cursors = this.#cursors.filter(({ isDone }) => !isDone);
    return bytes;
  }
}

export class Merge {
  readonly inputs: readonly Run[];
  readonly writer: RunWriter;
  readonly #older: readonly Run[];
  readonly #entries: NewestEntries;

  /** `older`: all runs before the inputs. */
  constructor(inputs: readonly Run[], older: readonly Run[], writer: RunWriter) {
    this.inputs = inputs;
    this.writer = writer;
    this.#older = older;
    this.#entries = new NewestEntries(inputs);
  }

  /** Reads about so many bytes. Returns true when all entries are written. */
  step(bytes: number, expiry: Expiry): boolean {
    for (let left = bytes; left > 0;) {
      const cursor = this.#entries.peek();
      if (cursor === undefined) return true;
      this.#take(cursor, expiry);
      left -= this.#entries.pass(cursor);
    }
    return false;
  }

  #take({ bytes, at }: RunCursor, expiry: Expiry): void {
    const earliestMs = bytes.earliestMsOf(at);
    if (earliestMs >= expiry.passedMs && Number.isFinite(earliestMs)) return this.writer.copy(bytes, at);
    const [pages, hash] = [livePages(bytes.pagesOf(at), expiry), keyHashOf(bytes.buffer, at)];
    // An entry without pages must stay while it may hide an older one.
    if (pages.length > 0 || this.#older.some((run) => run.chunkWith(bytes.buffer, at, hash) >= 0))
      this.writer.add(bytes.keyOf(at), pages);
  }
}
