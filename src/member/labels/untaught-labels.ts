/** Finds the labels that a retired shared model had, and that its successor lacks. */
import { toHex } from '../../common/bytes.ts';
import type { Problem } from '../../node/problem.ts';
import type { Reports } from '../learning/reports.ts';
import type { GivenLabel } from './given-label.ts';
import type { LabelBook } from './label-book.ts';
import type { TaughtModels } from './taught-models.ts';

/** The stored labels whose records one search may read. */
const MAX_LOOKS = 1000;

interface UntaughtParts {
  /** The names of the retired shared models. */
  readonly retired: () => readonly string[];
  /** The names of the present ones. */
  readonly models: () => readonly string[];
  /** See `LabellerParts`. */
  readonly archived: (id: string) => GivenLabel['proposal'] | undefined | null;
  readonly modelsReading: (record: GivenLabel['proposal']) => readonly string[];
  readonly reports: Reports;
  readonly taught: TaughtModels;
  readonly book: LabelBook;
}

interface Search {
  /** The number of ids that are not known to be settled. They are the oldest ones. */
  readonly open: number;
  readonly problem?: Problem;
}

export class UntaughtLabels {
  readonly #parts: UntaughtParts;
  /** The ids of labels that a retired model had. `models`: the present ones when they were listed. */
  #inherited = { models: '', ids: [] as readonly string[] };

  constructor(parts: UntaughtParts) {
    this.#parts = parts;
  }

  /** True if a successor may still lack a label. */
  get isOpen(): boolean {
    return this.#parts.retired().length > 0 && (this.#isStale || this.#inherited.ids.length > 0);
  }

  /** Names the newest label that a successor lacks. */
  problems(): Problem[] {
    const { problem } = this.#search(this.#ids());
    return problem === undefined ? [] : [problem];
  }

  /** Forgets the newest labels that no successor lacks, so that the next search begins after them. Returns true if there were any. */
  dropSettled(): boolean {
    const ids = this.#ids();
    const { open } = this.#search(ids);
    this.#inherited = { models: this.#parts.models().join(' '), ids: ids.slice(0, open) };
    return open < ids.length;
  }

  get #isStale(): boolean {
    return this.#inherited.models !== this.#parts.models().join(' ');
  }

  #ids(): readonly string[] {
    const retired = this.#parts.retired();
    if (retired.length === 0) return [];
    if (!this.#isStale) return this.#inherited.ids;
    const rows = this.#parts.reports
      .all()
      .filter(({ sources }) => retired.some((name) => Object.hasOwn(sources, name)));
    return Array.from(rows, ({ id }) => id);
  }

  #search(ids: readonly string[]): Search {
    const { taught, archived, book, modelsReading } = this.#parts;
    const names = this.#parts.models();
    let open = ids.length;
    for (let looks = 0; open > 0 && looks < MAX_LOOKS; open--) {
      const id = ids[open - 1]!;
      if (taught.lacking(id, names).length === 0) continue;
      looks++;
      const record = archived(id);
      if (record === null) break;
      if (record === undefined) continue;
      const [model] = taught.lacking(id, modelsReading(record));
      // The findings of reviews are in no file that the operator could report.
      const kept = book.on(toHex(record.proposal.sender) || id).find(({ label }) => label.id === id);
      if (model !== undefined && !kept?.label.isFinding) return { open, problem: untaughtProblem(model, id) };
    }
    return { open };
  }
}

function untaughtProblem(model: string, id: string): Problem {
  const message = `The shared model ${model} lacks labels that this member gave to a retired model, so records that the retired model stopped may pass. Report your labels again with pq report. Otherwise this ends when their records are deleted. The newest such record is ${id}.`;
  return { code: 'MODEL_UNTAUGHT', level: 'warn', about: 'models', message };
}
