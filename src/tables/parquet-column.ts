/**
 * A column of a Parquet file that has at most one value in each row. A page is decoded when somebody first asks for one of its rows. The
 * library unpacks it, and its values go straight into a vector. Numbers and small dictionaries are converted once. Other texts are made for
 * one block at a time, because those of a whole page would live long enough to fill the heap.
 */
import type { ColumnMetaData, DecodedArray, SchemaTree } from 'hyparquet';
import { convert } from 'hyparquet/src/convert.js';
import { decompressPage, readDataPage, readDataPageV2 } from 'hyparquet/src/datapage.js';
import { readPlain } from 'hyparquet/src/plain.js';
import { getMaxDefinitionLevel } from 'hyparquet/src/schema.js';
import { mostBytesOfText } from '../records/size-bound.ts';
import { Columns, gathered, type Vector, vectorOf } from '../records/vector.ts';
import { NOT_CALCULATED } from './grid.ts';
import type { Page } from './parquet-pages.ts';
import { cellsOf, hasOnlyTexts, textBytesOf } from './parquet-values.ts';
import type { SlicedFile } from './source.ts';

/** The library's settings for one chunk. */
export type Decoder = Parameters<typeof convert>[1];

export interface Chunk {
  readonly rows: number;
  readonly meta: ColumnMetaData;
  readonly pages: readonly Page[];
}

interface DataPage extends Page {
  /** Its first row in the file, and the row behind its last one. */
  readonly from: number;
  readonly to: number;
  readonly decoder: Decoder;
  /** Present if its values are places in this page. */
  readonly dictionary: Page | undefined;
}

/** The values of a page as the library gives them. Their cells and the bound of their texts are made on request. */
interface Stored {
  readonly page: Page;
  readonly values: DecodedArray;
  cells?: Vector;
  textBytes?: number;
}

interface Unpacked {
  readonly page: Page;
  /** The page's own values, or those of its dictionary. */
  readonly stored: Stored;
  /** The place of each row's value among them; 0 for a gap. */
  readonly places: Int32Array;
  /** 1 for each row without a value. Absent if there is none. */
  readonly gaps: Uint8Array | undefined;
}

const GAP = vectorOf(1, () => null);
/** The most texts of a small dictionary. */
const FEW_TEXTS = 4096;
const FORMULA = Buffer.from(NOT_CALCULATED);

/** Its methods throw the library's errors, and a `RangeError` for pages that contradict the file. Rows are counted from 0 in the file. */
export class PagedColumn {
  readonly #file: SlicedFile;
  readonly #leaf: SchemaTree;
  readonly #pages: DataPage[] = [];
  /** The definition level of a row that has a value. */
  readonly #level: number;
  #last: Unpacked | undefined;
  #dictionary: Stored | undefined;

  /** `leaf`: the column with its whole type. `settings` have the type with which the library reads it. */
  constructor(file: SlicedFile, leaf: SchemaTree, chunks: readonly Chunk[], settings: Omit<Decoder, 'type' | 'codec'>) {
    this.#file = file;
    this.#leaf = leaf;
    this.#level = getMaxDefinitionLevel(settings.schemaPath);
    let from = 0;
    for (const { rows, meta, pages } of chunks) {
      const decoder = { ...settings, type: meta.type, codec: meta.codec };
      const first = pages.find(({ header }) => header.type === 'DICTIONARY_PAGE');
      const end = from + rows;
      for (const page of pages) {
        const { num_values: count = 0, encoding } =
          page.header.data_page_header ?? page.header.data_page_header_v2 ?? {};
        if (!(count > 0)) continue;
        const isCoded = encoding?.endsWith('_DICTIONARY') === true;
        if (isCoded && first === undefined) throw this.#contradiction('has no dictionary');
        this.#pages.push({ ...page, from, to: from + count, decoder, dictionary: isCoded ? first : undefined });
        from += count;
      }
      if (from !== end) throw this.#contradiction('has another number of rows than the file');
    }
  }

  vector(from: number, to: number): Vector {
    const parts = this.#pagesIn(from, to).map((page) => {
      const start = Math.max(from, page.from) - page.from;
      const end = Math.min(to, page.to) - page.from;
      return new Columns(end - start, [this.#cellsIn(page, start, end)]);
    });
    return Columns.joined(parts).vectors[0]!;
  }

  /** See `GridBlock.textBytesIn`. It makes no text. */
  textBytesIn(from: number, to: number): number | undefined {
    const bytes = textBytesOf(this.#leaf.element);
    if (bytes !== 'as stored') return bytes;
    const bounds = this.#pagesIn(from, to).map((page) => {
      const stored = page.dictionary ? this.#dictionaryOf(page) : this.#unpacked(page).stored;
      stored.textBytes ??= mostBytesOfText(longestOf(stored.values as Uint8Array[]));
      return stored.textBytes;
    });
    const most = bounds.reduce((one, other) => Math.max(one, other));
    return Number.isFinite(most) ? most : undefined;
  }

  #pagesIn(from: number, to: number): DataPage[] {
    return this.#pages.slice(this.#indexOf(from), this.#indexOf(to - 1) + 1);
  }

  #indexOf(row: number): number {
    let low = 0;
    for (let high = this.#pages.length - 1; low < high;) {
      const middle = (low + high) >> 1;
      if (this.#pages[middle]!.to <= row) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** `from` and `to` count from the page's first row. */
  #cellsIn(page: DataPage, from: number, to: number): Vector {
    const unpacked = this.#unpacked(page);
    const { stored } = unpacked;
    const places = unpacked.places.subarray(from, to);
    const gaps = unpacked.gaps?.subarray(from, to);
    const cellsFor = (values: DecodedArray): Vector => cellsOf(this.#leaf, convert(values, page.decoder));
    if (stored.values.length <= FEW_TEXTS || !hasOnlyTexts(this.#leaf.element)) {
      stored.cells ??= cellsFor(stored.values);
      return gathered([stored.cells, GAP], places, gaps);
    }
    const values = new Array<unknown>(places.length);
    for (let row = 0; row < places.length; row++) values[row] = stored.values[places[row]!];
    if (gaps === undefined) return cellsFor(values);
    const ownPlaces = places.map((_, row) => (gaps[row] ? 0 : row));
    return gathered([cellsFor(values), GAP], ownPlaces, gaps);
  }

  #unpacked(page: DataPage): Unpacked {
    if (this.#last?.page === page) return this.#last;
    const { header, decoder, dictionary } = page;
    const { dataPage: values, definitionLevels: levels = [] } = header.data_page_header
      ? readDataPage(this.#contentOf(page, decoder), header.data_page_header, decoder)
      : readDataPageV2(this.#bytesOf(page), header, decoder);
    const stored = dictionary ? this.#dictionaryOf(page) : { page, values };
    const size = stored.values.length;
    const places = new Int32Array(page.to - page.from);
    const gaps = values.length < places.length ? new Uint8Array(places.length) : undefined;
    const level = this.#level;
    for (let row = 0, next = 0; row < places.length; row++) {
      if (gaps !== undefined && levels[row] !== level) {
        gaps[row] = 1;
        continue;
      }
      const place: number = dictionary ? values[next++] : next++;
      if (!(place >= 0 && place < size)) throw this.#contradiction('lacks a value');
      places[row] = place;
    }
    this.#last = { page, stored, places, gaps };
    return this.#last;
  }

  #dictionaryOf({ dictionary, decoder }: DataPage): Stored {
    if (this.#dictionary !== undefined && this.#dictionary.page === dictionary) return this.#dictionary;
    const { buffer, byteOffset, byteLength } = this.#contentOf(dictionary!, decoder);
    const reader = { view: new DataView(buffer, byteOffset, byteLength), offset: 0 };
    const count = dictionary!.header.dictionary_page_header!.num_values;
    const values = readPlain(reader, decoder.type, count, decoder.element.type_length);
    this.#dictionary = { page: dictionary!, values };
    return this.#dictionary;
  }

  #contentOf(page: Page, { codec, compressors }: Decoder): Uint8Array {
    return decompressPage(this.#bytesOf(page), page.header.uncompressed_page_size, codec, compressors);
  }

  #bytesOf({ header, start }: Page): Uint8Array {
    const size = header.compressed_page_size;
    return new Uint8Array(this.#file.slice(start, start + size), 0, size);
  }

  #contradiction(what: string): RangeError {
    return new RangeError(`the column ${this.#leaf.path.join('.')} ${what}`);
  }
}

/** Infinite if a text costs its row. */
function longestOf(texts: readonly Uint8Array[]): number {
  let longest = 0;
  for (const text of texts) {
    if (text[0] === FORMULA[0] && FORMULA.equals(text)) return Number.POSITIVE_INFINITY;
    longest = Math.max(longest, text.length);
  }
  return longest;
}
