/** A table arrives in several calls. Until its last row has come, it is noted with the rows that are counted, and so also in each backup. */

/** Windows stay known while calls follow each other within this time, because they count no less than before the import. Milliseconds. */
const MAX_PAUSE_MS = 10_000;
const MAX_RUNS = 16;
/** With more unfinished tables, the oldest two become one, which no import finishes. */
const MAX_TABLES = 16;

/** A table is known by the times of its oldest and its newest row, by the number of its rows, and by its sender's digest. */
export interface TableSpan {
  readonly fromMs: number;
  readonly toMs: number;
  readonly rows: number;
  readonly digest?: string;
}

interface Notes {
  unfinished?: TableSpan[];
}

interface Run {
  readonly table: TableSpan;
  rows: number;
  heardMs: number;
  /** False if an earlier run has left the table unfinished. */
  isFirst: boolean;
}

const isSame = (a: TableSpan, b: TableSpan): boolean =>
  a.fromMs === b.fromMs && a.toMs === b.toMs && a.rows === b.rows && a.digest === b.digest;

export function joinTables(...all: readonly TableSpan[]): TableSpan[] {
  const tables = all.filter((table, i) => all.findIndex((each) => isSame(each, table)) === i);
  if (tables.length <= MAX_TABLES) return tables;
  const oldest = tables.splice(0, tables.length - MAX_TABLES + 1);
  const [fromMs, toMs] = [Math.min(...oldest.map((each) => each.fromMs)), Math.max(...oldest.map((each) => each.toMs))];
  return [{ fromMs, toMs, rows: 0 }, ...tables];
}

export class ImportRuns {
  readonly #runs = new Map<number, Run>();

  /** Call it for each row, before the windows are written again. `mayChange`: false if the windows had all of the row already. */
  note(notes: Notes, id: number, table: TableSpan, mayChange: boolean, nowMs: number): void {
    const run = this.#runs.get(id) ?? { table, rows: 0, heardMs: nowMs, isFirst: false };
    this.#runs.set(id, run);
    if (this.#runs.size > MAX_RUNS) this.#runs.delete(this.#runs.keys().next().value!);
    run.heardMs = nowMs;
    const isNoted = notes.unfinished?.some((each) => isSame(each, table)) === true;
    if (++run.rows === table.rows) {
      const others = notes.unfinished?.filter((each) => !isSame(each, table)) ?? [];
      if (others.length > 0) notes.unfinished = others;
      else delete notes.unfinished;
      this.#runs.delete(id);
    } else if (mayChange && !isNoted) {
      notes.unfinished = joinTables(...(notes.unfinished ?? []), table);
      run.isFirst = true;
    }
  }

  /** The tables whose import has stopped half way. */
  stoppedIn({ unfinished = [] }: Notes, nowMs: number): TableSpan[] {
    const isRunning = (table: TableSpan): boolean =>
      this.#runs.values().some((run) => run.isFirst && isSame(run.table, table) && nowMs - run.heardMs < MAX_PAUSE_MS);
    return unfinished.filter((table) => !isRunning(table));
  }
}
