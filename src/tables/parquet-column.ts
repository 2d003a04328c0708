/**
 * A column of a Parquet file that has at most one value in each row. A page is decoded when somebody first asks for one of its rows. The
 * library unpacks it, and its values go straight into a vector: a dictionary is converted once, and numbers stay as they are.
 */
import type { ColumnMetaData, DecodedArray, SchemaTree } from 'hyparquet';
import { convert } from 'hyparquet/src/convert.js';
import { decompressPage, readDataPage, readDataPageV2 } from 'hyparquet/src/datapage.js';
import { readPlain } from 'hyparquet/src/plain.js';
import { getMaxDefinitionLevel } from 'hyparquet/src/schema.js';
import type { Json } from '../app/record-format.ts';
import { mostBytesOfText } from '../records/size-bound.ts';
import { at, Columns, NO_NUMBERS, NUMBER, type Vector } from '../records/vector.ts';
import { NOT_CALCULATED } from './grid.ts';
import type { Page } from './parquet-pages.ts';
import { cellsOf, textBytesOf } from './parquet-values.ts';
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

/** A page as the library gives it. Its cells and the bound of its texts are made on request. */
interface Unpacked {
  readonly page: Page;
  readonly values: DecodedArray;
  readonly levels: ArrayLike<number>;
  cells?: Vector;
  textBytes?: number;
}

const FORMULA = Buffer.from(NOT_CALCULATED);

/** Its methods throw the library's errors, and a `RangeError` for pages that contradict the file. Rows are counted from 0 in the file. */
export class PagedColumn {
  readonly #file: SlicedFile;
  readonly #leaf: SchemaTree;
  readonly #pages: DataPage[] = [];
  /** The definition level of a row that has a value. */
  readonly #level: number;
  #last: Unpacked | undefined;
  #dictionary: Unpacked | undefined;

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

  cellAt(row: number): Json {
    const page = this.#pages[this.#indexOf(row)]!;
    return at(this.#cellsOf(page), row - page.from) as Json;
  }

  vector(from: number, to: number): Vector {
    const parts = this.#pagesIn(from, to).map((page) =>
      new Columns(page.to - page.from, [this.#cellsOf(page)]).slice(Math.max(0, from - page.from), to - page.from),
    );
    return Columns.joined(parts).vectors[0]!;
  }

  /** See `GridBlock.textBytesIn`. It makes no text. */
  textBytesIn(from: number, to: number): number | undefined {
    const bytes = textBytesOf(this.#leaf.element);
    if (bytes !== 'as stored') return bytes;
    const bounds = this.#pagesIn(from, to).map((page) => {
      const unpacked = page.dictionary ? this.#dictionaryOf(page) : this.#unpacked(page);
      unpacked.textBytes ??= mostBytesOfText(longestOf(unpacked.values as Uint8Array[]));
      return unpacked.textBytes;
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

  #cellsOf(page: DataPage): Vector {
    const unpacked = this.#unpacked(page);
    if (unpacked.cells !== undefined) return unpacked.cells;
    const { values, levels } = unpacked;
    const count = page.to - page.from;
    const source = page.dictionary ? this.#dictionaryOf(page) : { values, cells: undefined };
    source.cells ??= cellsOf(this.#leaf, convert(source.values, page.decoder));
    const isWhole = !page.dictionary && values.length === count;
    unpacked.cells = isWhole
      ? source.cells
      : this.#spread(source.cells, source.values.length, page.dictionary && (values as number[]), levels, count);
    return unpacked.cells;
  }

  /** Gives each row that has a value the next one of `size` cells, or the one at the next of `places`. The other rows get null. */
  #spread(
    cells: Vector,
    size: number,
    places: readonly number[] | undefined,
    levels: ArrayLike<number>,
    count: number,
  ): Vector {
    const numbers = cells.numbers.length > 0 ? new Float64Array(count) : NO_NUMBERS;
    const hasGaps = (places?.length ?? size) < count;
    const codes = hasGaps || cells.codes ? new Int32Array(count).fill(NUMBER) : undefined;
    const level = this.#level;
    let next = 0;
    for (let row = 0; row < count; row++) {
      if (hasGaps && levels[row] !== level) {
        codes![row] = cells.words.length;
        continue;
      }
      const place = places === undefined ? next++ : places[next++]!;
      if (!(place >= 0 && place < size)) throw this.#contradiction('lacks a value');
      const code = cells.codes === undefined ? NUMBER : cells.codes[place]!;
      if (code === NUMBER) numbers[row] = cells.numbers[place]!;
      else codes![row] = code;
    }
    return { numbers, codes, words: hasGaps ? [...cells.words, null] : cells.words };
  }

  #unpacked(page: DataPage): Unpacked {
    if (this.#last?.page === page) return this.#last;
    const { header, decoder } = page;
    const { dataPage, definitionLevels = [] } = header.data_page_header
      ? readDataPage(this.#contentOf(page, decoder), header.data_page_header, decoder)
      : readDataPageV2(this.#bytesOf(page), header, decoder);
    this.#last = { page, values: dataPage, levels: definitionLevels };
    return this.#last;
  }

  #dictionaryOf({ dictionary, decoder }: DataPage): Unpacked {
    if (this.#dictionary !== undefined && this.#dictionary.page === dictionary) return this.#dictionary;
    const { buffer, byteOffset, byteLength } = this.#contentOf(dictionary!, decoder);
    const reader = { view: new DataView(buffer, byteOffset, byteLength), offset: 0 };
    const count = dictionary!.header.dictionary_page_header!.num_values;
    const values = readPlain(reader, decoder.type, count, decoder.element.type_length);
    this.#dictionary = { page: dictionary!, values, levels: [] };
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
