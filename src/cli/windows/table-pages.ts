/**
 * The pages of a table's windows, packed outside the heap. A sorted table needs only the two newest spans of each series. So when the
 * memory is full, the spans that were used longest ago go to the disk whole.
 */
import type { Pages } from '../../records/windows/counter.ts';
import { NO_PAGE, type OpenPage, type Page, pageOf, Rows } from '../../records/windows/page.ts';

export interface PageDisk {
  get(key: Uint8Array): Uint8Array | undefined;
  writeThrough(writes: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]): void;
}

export interface TableLimits {
  /** Each takes 8 bytes outside the heap. */
  readonly numbers: number;
  /** Each takes about 80 bytes of the heap. */
  readonly pages: number;
}

const LIMITS: TableLimits = { numbers: 96_000_000, pages: 2_000_000 };
/** A span takes as much of the heap as so many pages. */
const SPAN_WEIGHT = 8;
/** Room for pages that grow, as a share of the numbers in use. */
const HEADROOM = 0.3;
const PAGES_PER_WRITE = 20_000;

/** The pages of one series in one span of time. Each is its length and then its numbers. One that grows moves to the end. */
class Span {
  readonly places = new Map<string, number>();
  numbers = new Float64Array(0);
  usedAt = 0;
  #end = 0;
  #used = 0;

  pageAt(at: number): Page {
    return { numbers: this.numbers, from: at + 1, to: at + 1 + this.numbers[at]! };
  }

  set(group: string, { numbers, to: length }: Rows): void {
    let at = this.places.get(group);
    this.#used += length - (at === undefined ? -1 : this.numbers[at]!);
    if (at === undefined || length > this.numbers[at]!) {
      if (this.#end + length >= this.numbers.length) this.#compact(length + 1);
      at = this.#end;
      this.#end += length + 1;
      this.places.set(group, at);
    }
    this.numbers[at] = length;
    for (let i = 0; i < length; i++) this.numbers[at + 1 + i] = numbers[i]!;
  }

  #compact(room: number): void {
    const { numbers: old, places } = this;
    const numbers = new Float64Array(Math.ceil(this.#used * (1 + HEADROOM)) + 2 * room);
    let end = 0;
    for (const [group, at] of places) {
      places.set(group, end);
      for (let from = at, last = at + old[at]!; from <= last; from++) numbers[end++] = old[from]!;
    }
    [this.numbers, this.#end] = [numbers, end];
  }
}

export class TablePages implements Pages {
  readonly #disk: PageDisk;
  readonly #limits: TableLimits;
  /** The spans in memory, by name. A name is the id of the series, a dot, and the number of the span. */
  readonly #spans = new Map<string, Span>();
  /** For each series, the newest span that has pages on the disk. */
  readonly #stored = new Map<number, number>();
  /** The page that the caller is changing. */
  #open: { readonly group: string; readonly name: string } | undefined;
  readonly #changed = new Rows();
  #numbers = 0;
  #pages = 0;
  #uses = 0;

  constructor(disk: PageDisk, limits = LIMITS) {
    this.#disk = disk;
    this.#limits = limits;
  }

  read(group: string, series: number, number: number): Page {
    this.#close();
    const name = `${series}.${number}`;
    const span = this.#spans.get(name);
    const at = span?.places.get(group);
    if (span !== undefined) span.usedAt = ++this.#uses;
    if (at !== undefined) return span!.pageAt(at);
    if (this.#stored.size === 0) return NO_PAGE;
    const isStored = number <= (this.#stored.get(series) ?? Number.NEGATIVE_INFINITY);
    const value = isStored ? this.#disk.get(Buffer.from(name + group, 'latin1')) : undefined;
    return value === undefined
      ? NO_PAGE
      : pageOf(new Float64Array(new Uint8Array(value.subarray(0, value.length)).buffer));
  }

  change(group: string, series: number, number: number): OpenPage {
    const stored = this.read(group, series, number);
    this.#changed.resize(0);
    this.#changed.append(stored);
    this.#open = { group, name: `${series}.${number}` };
    return this.#changed;
  }

  #close(): void {
    if (this.#open === undefined) return;
    const { group, name } = this.#open;
    this.#open = undefined;
    let span = this.#spans.get(name);
    if (span === undefined) {
      span = new Span();
      this.#spans.set(name, span);
      this.#pages += SPAN_WEIGHT;
    }
    const [numbers, pages] = [span.numbers.length, span.places.size];
    span.set(group, this.#changed);
    span.usedAt = ++this.#uses;
    this.#numbers += span.numbers.length - numbers;
    this.#pages += span.places.size - pages;
    if (this.#isOver(1)) this.#makeRoom();
  }

  #isOver(share: number): boolean {
    return this.#numbers > share * this.#limits.numbers || this.#pages > share * this.#limits.pages;
  }

  #makeRoom(): void {
    for (const [name, span] of [...this.#spans].sort(([, a], [, b]) => a.usedAt - b.usedAt)) {
      if (!this.#isOver(0.9)) return;
      const groups = [...span.places.keys()].sort();
      for (let from = 0; from < groups.length; from += PAGES_PER_WRITE) {
        const writes = groups.slice(from, from + PAGES_PER_WRITE).map((group) => {
          const page = span.pageAt(span.places.get(group)!);
          const { buffer, byteOffset, byteLength } = page.numbers.subarray(page.from, page.to);
          return { key: Buffer.from(name + group, 'latin1'), value: new Uint8Array(buffer, byteOffset, byteLength) };
        });
        this.#disk.writeThrough(writes);
      }
      const [series, number] = partsOf(name);
      this.#stored.set(series, Math.max(number, this.#stored.get(series) ?? number));
      this.#spans.delete(name);
      this.#numbers -= span.numbers.length;
      this.#pages -= span.places.size + SPAN_WEIGHT;
    }
  }
}

function partsOf(name: string): [series: number, span: number] {
  const dot = name.indexOf('.');
  return [Number(name.slice(0, dot)), Number(name.slice(dot + 1))];
}
