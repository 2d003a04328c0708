/** Counts and shows the rows on which two policies differ. */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { Row } from '../../backtest/diff/shown-row.ts';
import type { Result } from '../../backtest/diff/side.ts';
import { isNewlyApproved } from '../../backtest/diff/unseen.ts';
import type { RowRecord } from '../../backtest/model/records.ts';
import { harmless, plural, shorten } from '../../common/format.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { csvText } from '../../tables/csv-text.ts';
import type { Terminal } from '../ui/terminal.ts';

const MAX_SHOWN_ROWS = 5;
const MAX_SHOWN_LENGTH = 200;
/** A long text must not push the other fields out of a shown row. */
const MAX_SHOWN_TEXT = 60;
const COLUMNS = ['line', 'key', 'old', 'new', 'oldCause', 'newCause', 'data', 'label'];
/** Rows of `--out` are kept packed, in pieces of so many characters, because their records may be large. */
const PIECE_LENGTH = 2 ** 16;

type Cause = Pick<Result, 'cause' | 'detail'>;

export class Changes {
  /** Sentences on all that the comparison cannot know beside single rows. */
  readonly problems: string[] = [];
  #rows = 0;
  /** Of the newly approved rows. */
  readonly #labels = { bad: 0, good: 0 };
  readonly #ways = new Map<string, { readonly old: string; readonly new: string; rows: number }>();
  readonly #stoppedBy = new Map<string, { readonly cause: string; rows: number }>();
  readonly #unknownBy = new Map<string, Cause & { readonly firstLine: number; rows: number }>();
  readonly #firstRows: (Row & { readonly cause: string })[] = [];
  readonly #out: string | undefined;
  readonly #pieces: Buffer[] = [];
  #piece = `${COLUMNS.join()}\n`;

  constructor(out: string | undefined) {
    this.#out = out;
  }

  /** `rowOf` is called only for a row that is shown or written. `unseen`: see `Unseen`. */
  add(before: Result, after: Result, unseen: Cause | undefined, { line, label }: RowRecord, rowOf: () => Row): void {
    this.#rows += 1;
    if (unseen !== undefined) this.addUnknown(unseen, line);
    if (before.verdict === after.verdict) return;
    count(this.#ways, `${before.verdict} ${after.verdict}`, { old: before.verdict, new: after.verdict });
    if (isNewlyApproved(before, after)) {
      count(this.#stoppedBy, before.cause, { cause: before.cause });
      if (label !== null) this.#labels[label ? 'bad' : 'good'] += 1;
      if (this.#firstRows.length < MAX_SHOWN_ROWS) this.#firstRows.push({ ...rowOf(), cause: causeText(before) });
    }
    if (this.#out === undefined) return;
    const row = rowOf();
    const results = [before.verdict, after.verdict, causeText(before), causeText(after)];
    this.#piece += csvText([[line, row.key, ...results, JSON.stringify(row.data), row.label]], COLUMNS);
    if (this.#piece.length < PIECE_LENGTH) return;
    this.#pieces.push(deflateRawSync(this.#piece, { level: 1 }));
    this.#piece = '';
  }

  addUnknown({ cause, detail }: Cause, firstLine: number): void {
    count(this.#unknownBy, cause, { cause, detail, firstLine });
  }

  /** Throws the errors of the disk. */
  write(): void {
    if (this.#out === undefined) return;
    const pieces = [...this.#pieces, deflateRawSync(this.#piece)];
    replaceFile(
      this.#out,
      { [Symbol.iterator]: () => pieces.values().map((piece) => inflateRawSync(piece)) },
      { isPrivate: true },
    );
  }

  /** `pq policy diff --json` writes these. */
  figures() {
    const changes = byRows(this.#ways);
    const stoppedBy = byRows(this.#stoppedBy);
    const unknownBy = byRows(this.#unknownBy);
    const counts = { changed: sumOf(changes), newlyApproved: sumOf(stoppedBy), unknown: sumOf(unknownBy) };
    return {
      rows: this.#rows,
      ...counts,
      labels: this.#labels,
      changes,
      stoppedBy,
      firstRows: this.#firstRows,
      unknownBy,
      problems: this.problems,
    };
  }

  show(terminal: Terminal, kind: string): void {
    const { rows, changed, newlyApproved, unknown, changes, stoppedBy, firstRows, unknownBy, problems } =
      this.figures();
    const are = (count: number): string => `${plural(count, 'row')} ${count === 1 ? 'is' : 'are'} newly approved`;
    terminal.line(`The verdict changes on ${changed} of ${plural(rows, 'row')} of kind ${harmless(kind)}.\n`);
    const ways = changes.map((way) => [`${way.old} → ${way.new}`, String(way.rows)]);
    if (changed > 0) terminal.table(['old → new', 'rows'], ways);
    if (changed > 0) terminal.line();
    if (newlyApproved > 0) {
      terminal.line(terminal.paint('red', `${are(newlyApproved)}${labelsText(this.#labels, newlyApproved)}.\n`));
      const causes = stoppedBy.map((each) => [harmless(each.cause), String(each.rows)]);
      terminal.table(['was stopped by', 'rows'], causes);
      terminal.line();
    }
    const short = (_: string, value: unknown) => (typeof value === 'string' ? shorten(value, MAX_SHOWN_TEXT) : value);
    for (const { line, key, label, cause, data } of firstRows) {
      const place = [`line ${line}`, key && `key ${shorten(key, MAX_SHOWN_LENGTH)}`, label && `labelled ${label}`];
      terminal.line(harmless(`${place.filter(Boolean).join(', ')}: ${cause}`));
      terminal.unwrapped(`  ${harmless(shorten(JSON.stringify(data, short), MAX_SHOWN_LENGTH))}`);
    }
    if (newlyApproved > firstRows.length && this.#out === undefined)
      terminal.line('--out FILE writes all changed rows.');
    if (unknown + problems.length > 0 && newlyApproved > 0) terminal.line();
    if (unknown + problems.length + newlyApproved === 0)
      terminal.line(terminal.paint('green', 'No row is newly approved.'));
    for (const problem of problems) terminal.line(terminal.paint('yellow', harmless(problem)));
    if (unknown > 0) terminal.line(terminal.paint('yellow', `It is not known whether ${are(unknown)}.`));
    for (const { cause, detail = '', rows, firstLine } of unknownBy)
      terminal.line(harmless(`${plural(rows, 'row')}, first in line ${firstLine}: ${cause}. ${detail}`).trimEnd());
  }
}

function labelsText({ bad, good }: Record<'bad' | 'good', number>, rows: number): string {
  if (bad + good === 0) return '';
  const lacking = bad + good < rows ? `. The label is not known for ${plural(rows - bad - good, 'row')}` : '';
  return `, and ${bad} of them ${bad === 1 ? 'is' : 'are'} bad${lacking}`;
}

function causeText({ cause, detail }: Cause): string {
  if (detail === undefined) return cause;
  return `${cause} (${typeof detail === 'number' ? `p = ${detail.toPrecision(3)}` : detail.replace(/\.$/, '')})`;
}

function count<Entry extends { rows: number }>(
  counts: Map<string, Entry>,
  key: string,
  first: NoInfer<Omit<Entry, 'rows'>>,
): void {
  if (!counts.has(key)) counts.set(key, { ...first, rows: 0 } as Entry);
  counts.get(key)!.rows += 1;
}

function byRows<Entry extends { readonly rows: number }>(counts: ReadonlyMap<string, Entry>): Entry[] {
  return [...counts.values()].sort((a, b) => b.rows - a.rows);
}

function sumOf(counts: readonly { readonly rows: number }[]): number {
  return counts.reduce((sum, { rows }) => sum + rows, 0);
}
