/** Counts history from before the network in the windows of one kind. A second import counts no row again. */

import type { Counter, Placed } from '../../../agent/windows/counter.ts';
import { bucketMsOf, reachMsOf } from '../../../agent/windows/series.ts';
import { numberOfHash } from '../../../agent/windows/sources.ts';
import { type JsonRecord, recordKey } from '../../../app/record-format.ts';
import { PqError } from '../../../errors.ts';
import { type CountedRecords, countedValuesOf, mayBeSameTime, numbersText, textOf } from './counted-records.ts';
import { type ImportTally, newestLackOf, Tallier } from './import-tally.ts';
import { addToPeriods } from './imported-periods.ts';
import { type Copy, importKeyless } from './keyless-imports.ts';
import { IMPORTED, type KindLabels } from './kind-labels.ts';
import type { KindParts } from './kind-parts.ts';
import { absentFields, addDigests, digestOf, type RowFields, rowFieldsOf } from './row-digest.ts';
import type { Progress } from './window-book.ts';

/** So many different rows may have one key and time. Each further one is compared with all of them. */
const MAX_VARIANTS = 64;

/** A row of history from before the network. */
export interface ImportedRecord {
  readonly record: JsonRecord;
  readonly reject: boolean | undefined;
  /** Its time, for a kind whose records state none. */
  readonly timeMs: number;
}

interface Kind {
  readonly counter: Counter;
  readonly counted: CountedRecords;
  readonly labels: KindLabels;
  /** One for each series of the counter. */
  readonly progress: readonly Progress[];
}

export class KindImports {
  readonly #parts: KindParts;
  readonly #kind: Kind;
  readonly #fields: RowFields;
  readonly #tallier: Tallier;
  readonly #seriesNumbers: readonly number[];
  /** The results of `newestLackOf` since the last import. Every vote needs them. */
  readonly #lacksMs = new Map<Progress, number>();

  constructor(parts: KindParts, kind: Kind) {
    this.#parts = parts;
    this.#kind = kind;
    this.#fields = rowFieldsOf(kind.counter);
    this.#seriesNumbers = kind.counter.series.map(({ id }) => numberOfHash(kind.counter.hashOf(`series ${id}`)));
    this.#tallier = new Tallier(kind.progress, this.#fields);
  }

  /** Checks rows before {@link add} gets them. Throws `WINDOWS_IMPORTED`, `RECORD_VALUE`. */
  admit(rows: readonly ImportedRecord[], run: number): void {
    const { imports, nextId: nextSeries } = this.#parts.book.head;
    const { kind } = this.#kind.counter.set;
    const timed = rows.map((row, i) => {
      const { timeMs, unusable: [problem] = [] } = this.#placed(row);
      if (problem === undefined) return { hasKey: row.record.key !== undefined, timeMs };
      const message = `In row ${i + 1} of this call, ${problem.join(' ')}. No row of the call was imported: correct it, and send them again.`;
      throw new PqError('RECORD_VALUE', message, { row: i + 1 });
    });
    const periods = imports.find((each) => each.kind === kind) ?? imports[imports.push({ kind, nextSeries }) - 1]!;
    const earlier = [periods.keyed, periods.keyless].flatMap((period) => period?.toMs ?? []);
    if (periods.tally === undefined && earlier.length > 0) periods.untalliedMs ??= Math.max(...earlier);
    addToPeriods(periods, timed, run);
    const times = timed.map(({ timeMs }) => timeMs).filter((timeMs) => !Number.isNaN(timeMs));
    for (const progress of times.length === 0 ? [] : this.#kind.progress) {
      if (progress.series.id < periods.nextSeries) continue;
      const all = [...times, ...(progress.importedMs ?? [])];
      progress.importedMs = [Math.min(...all), Math.max(...all)];
    }
  }

  /** True if a series has missed an import with rows of its time, and has not got them since. */
  areLacking(progress: Progress): boolean {
    const { series, importedMs } = progress;
    const periods = this.#parts.book.head.imports.find(({ kind }) => kind === series.kind);
    if (periods === undefined || series.only === 'rejected') return false;
    const nowMs = this.#parts.clock.systemMs();
    if (!this.#lacksMs.has(progress)) this.#lacksMs.set(progress, newestLackOf(periods.tally, progress));
    if (this.#lacksMs.get(progress)! + reachMsOf(series) >= nowMs) return true;
    if (series.id < periods.nextSeries) return false;
    // Of the imports of release 0.2.0, only the periods are known.
    const both = [periods.keyed, periods.keyless].flatMap((period) => period ?? []);
    const [oldestMs, newestMs] = [
      Math.min(...both.map(({ fromMs }) => fromMs)),
      Math.max(...both.map(({ toMs }) => toMs)),
    ];
    if (newestMs + reachMsOf(series) < nowMs) return false;
    if (importedMs === undefined) return true;
    // An export of exactly the window's time begins a little later than the window.
    const fromMs = nowMs - series.overMs + bucketMsOf(series);
    return importedMs[1] < newestMs || importedMs[0] > Math.max(oldestMs, fromMs);
  }

  /** True if a series counts as whole only because it has got rows of the same times as an import of release 0.2.0. */
  mayLack(progress: Progress): boolean {
    const { series } = progress;
    const periods = this.#parts.book.head.imports.find(({ kind }) => kind === series.kind);
    if (periods?.untalliedMs === undefined || series.id < periods.nextSeries) return false;
    return periods.untalliedMs + reachMsOf(series) >= this.#parts.clock.systemMs() && !this.areLacking(progress);
  }

  /** Call it after {@link add} has got the rows of a call. */
  settle(): void {
    this.#tallier.settle(this.#tally, this.#parts.time.passedMs());
    this.#lacksMs.clear();
  }

  get #tally(): ImportTally {
    const periods = this.#parts.book.head.imports.find(({ kind }) => kind === this.#kind.counter.set.kind)!;
    periods.tally ??= { changes: 0, days: {} };
    return periods.tally;
  }

  /**
   * Counts a row in all series that lack it, and takes its label. Returns `no time`, or whether any series lacked it. `partly known` is a row
   * without a key that only some series lacked. {@link Copy} explains `variant` and `reused key`. Throws `RECORD_VALUE`.
   */
  add(row: ImportedRecord, run: number): 'new' | 'variant' | 'reused key' | 'partly known' | 'known' | 'no time' {
    const { book, clock, name } = this.#parts;
    const { record, reject } = row;
    const placed = this.#placed(row);
    if (Number.isNaN(placed.timeMs)) return 'no time';
    const nowMs = clock.systemMs();
    const copies =
      record.key === undefined
        ? importKeyless(this.#kind.counter, book.pages, placed, {
            run,
            nowMs,
            untilMs: nowMs + this.#kind.counted.keepMs,
            digest: this.#digestOf(record, placed.timeMs),
          })
        : [this.#importKeyed(record.kind, record.key, placed)];
    const firstAt = copies.flatMap((copy) => copy.firstAt);
    const knownAt = copies.flatMap(({ places }) => places).filter((place) => !firstAt.includes(place));
    this.#tallier.add(this.#tally, { timeMs: placed.timeMs, record, firstAt, knownAt }, run, nowMs);
    this.#lacksMs.clear();
    if (reject !== undefined)
      for (const { identity, places } of copies)
        this.#kind.labels.apply(identity, placed, places, { member: name() ?? '', order: IMPORTED, reject });
    if (!copies.some(({ isNew }) => isNew)) return 'known';
    if (copies[0]!.isVariant) return 'variant';
    if (copies[0]!.reusesKey) return 'reused key';
    return record.key === undefined && knownAt.length > 0 ? 'partly known' : 'new';
  }

  /** The digests by which a later run recognises a row. A row with a label also has the digest of the same row without one. */
  namesOf(row: ImportedRecord): number[] {
    const { timeMs } = this.#placed(row);
    const { key = '', ...keyless } = row.record;
    const values = digestOf(keyless, timeMs, this.#tallier.fieldsAt(this.#tally, timeMs));
    const plain = addDigests(values, digestOf({ ...keyless, key }, timeMs, []));
    return row.reject === undefined ? [plain] : [addDigests(plain, 1), plain];
  }

  /** A table may have lost a column that no window reads any more. In any other column, an empty cell is a value. */
  #digestOf(record: JsonRecord, timeMs: number): number | undefined {
    const fields = this.#tallier.fieldsAt(this.#tally, timeMs);
    const isRead = (path: string): boolean => this.#fields.some(([each]) => each === path);
    return absentFields(record, fields).every(isRead) ? digestOf(record, timeMs, fields) : undefined;
  }

  #placed({ record, timeMs }: ImportedRecord): Placed {
    const counted = this.#kind.counter.read(this.#kind.counted.read(record.data));
    return this.#kind.counter.place(
      { ...counted, statedMs: counted.statedMs ?? timeMs },
      this.#parts.clock.systemMs(),
      true,
    );
  }

  /** Numbers may begin again each day. So a row of another time under an imported key is another row, unless only its zone or rounding differs. */
  #firstIdentityOf(key: string, row: Placed): string {
    const [{ counter }, { pages }, { timeMs }] = [this.#kind, this.#parts.book, row];
    const identity = counter.hashOf(key);
    const [firstMs = timeMs] = pages.readMark(`${identity}m`);
    if (firstMs === timeMs) return identity;
    const further = counter.hashOf(`${key}${timeMs}`);
    const isOther = pages.readMark(`${further}m`).length > 0 || this.#hasOtherValues(identity, row);
    const isSame = !isOther && (mayBeSameTime(firstMs, timeMs) || mayBeSameTime(timeMs, firstMs));
    return isSame ? identity : further;
  }

  /** Rows with one key and time are different rows if their ids or numbers differ. */
  #variantOf(first: string, row: Placed): string {
    let identity = first;
    for (let count = 1; this.#hasOtherValues(identity, row); count++) {
      if (count === MAX_VARIANTS) {
        const message = `More than ${MAX_VARIANTS} different rows have one key and the time ${new Date(row.timeMs).toISOString()}. The import stops here, so later rows are missing. Give the further ones keys of their own, and import the table again.`;
        throw new PqError('RECORD_VALUE', message);
      }
      identity = this.#kind.counter.hashOf(identity);
    }
    return identity;
  }

  /** A number that stands for a series, and one for the row's values in it. Undefined if the row is in none of its groups. */
  #readingOf(row: Placed, place: number): { readonly series: number; readonly values: number | undefined } {
    const { counter } = this.#kind;
    const [{ id }, group] = [counter.series[place]!, row.groups[place]];
    const text = group && `${id} ${group} ${numbersText(row, place)}`;
    return {
      series: this.#seriesNumbers[place]!,
      values: text === undefined ? undefined : numberOfHash(counter.hashOf(text)),
    };
  }

  #factsOf(row: Placed): number[] {
    const readings = row.groups.flatMap((_, place) => Object.values(this.#readingOf(row, place)));
    return [...countedValuesOf(row, this.#kind.counter.series), ...readings.filter((each) => each !== undefined)];
  }

  /** Only the series that have read the imported row can compare it. */
  #hasOtherValues(identity: string, row: Placed): boolean {
    const facts = this.#parts.book.pages.readMark(`${identity}g`);
    if (facts.length === 0) return false;
    return row.groups.some((_, place) => {
      const { series, values } = this.#readingOf(row, place);
      return facts.includes(series) && values !== undefined && !facts.includes(values);
    });
  }

  /** A table seldom has exactly the fields of a record. So a row is compared by the values that windows count. */
  #importKeyed(kind: string, key: string, placed: Placed): Copy {
    const keyHash = recordKey(this.#parts.kernels, kind, key);
    const ofTime = this.#firstIdentityOf(textOf(keyHash), placed);
    const ofKey = this.#variantOf(ofTime, placed);
    const facts = { timeMs: placed.timeMs, values: this.#factsOf(placed) };
    const first = this.#kind.counted.decisionOfRow(keyHash, facts);
    const { pages } = this.#parts.book;
    const mark = pages.readMark(`${ofKey}m`);
    const isImported = mark.length > 0;
    const decided = isImported ? undefined : first?.proposal()?.proposal;
    const identity = decided === undefined ? ofKey : this.#kind.counted.identityOf(decided);
    if (decided === undefined) this.#kind.counted.keepFacts(ofKey, facts);
    const places = this.#kind.counter.placesFor('approved');
    const skipped = this.#kind.counted.skippedBy(identity);
    // The series that began before its decision get the record from the archive.
    const lacking = places.filter(
      (place) => skipped.includes(place) || !(first && first.entry.timeMs >= this.#kind.progress[place]!.fromMs),
    );
    // A row that the network has decided may be counted without that mark, so it gets one of its own.
    const got = [...mark.slice(1), ...(first ? pages.readMark(`${ofKey}i`) : [])];
    const ids = this.#kind.counter.series.map(({ id }) => id);
    if (first)
      pages.writeMark(
        `${ofKey}i`,
        [...new Set([...got, ...ids])],
        this.#parts.clock.systemMs() + this.#kind.counted.keepMs,
      );
    return {
      identity,
      firstAt: places.filter((place) => !got.includes(ids[place]!)),
      places,
      isVariant:
        !isImported && (ofKey !== ofTime || (!first && this.#kind.counted.hasOwnRecord(keyHash, placed.timeMs))),
      reusesKey: !isImported && ofTime !== this.#kind.counter.hashOf(textOf(keyHash)),
      isNew: this.#kind.counted.countOnce(identity, placed, lacking, { isMarked: true }),
    };
  }
}
