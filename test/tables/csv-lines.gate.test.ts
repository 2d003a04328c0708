import { parse } from 'csv-parse/sync';
import { afterEach, expect, test, vi } from 'vitest';
import { generator } from '../../src/agent/training/random.ts';
import { at } from '../../src/records/vector.ts';
import { csvGrid } from '../../src/tables/csv.ts';
import { PlainLines } from '../../src/tables/csv-lines.ts';
import { rowsIn } from '../../src/tables/grid.ts';
import { plainNumberOf } from '../../src/tables/numbers.ts';

afterEach(() => vi.unstubAllEnvs());

const USUAL_CELLS = ['5', '12.50', 'x', '"z"', '2024-03-31T02:30:00'];
const BLANK_CELLS = ['', ' ', ' 5', '5 ', '\t', 'a\u00a0', '\u2003a', '\ufeff1', 'a\u0085', 'é', 'a\rb'];
const QUOTED_CELLS = [
  '" 5"',
  '"5" ',
  ' "5"',
  '""',
  '""""',
  '"a""b"',
  'a"b',
  'a"',
  '"a"b',
  '"a\nb"',
  '"a\r\nb"',
  '"a,b"',
  '"',
];
const DIALECT = { record_delimiter: ['\r\n', '\n', '\r'], relax_quotes: true, relax_column_count: true, trim: true };

test('the rows that are split without csv-parse have the cells that it gives', () => {
  let compared = 0;
  for (let seed = 1; seed <= 500; seed++) {
    const random = generator(seed);
    const pick = (list) => list[Math.floor(random() * list.length)];
    const delimiter = pick([',', ';', '\t']);
    const end = pick(['\n', '\r\n', '\r']);
    const odd = pick([0, 0.02, 0.1, 0.3]);
    const cell = () => pick(random() < odd ? [...BLANK_CELLS, ...QUOTED_CELLS] : USUAL_CELLS);
    const text = Array.from({ length: 12 }, () => Array.from({ length: pick([1, 4, 4]) }, cell).join(delimiter)).join(
      end,
    );
    const lines = PlainLines.of(delimiter, 1);
    const size = pick([1, 7, 1000]);
    const rows = [];
    let fed = '';
    while (fed.length < text.length && !lines.isUnsure) {
      const piece = text.slice(fed.length, fed.length + size);
      rows.push(...rowsIn(lines.rowsIn(piece)));
      fed += piece;
    }
    const split = fed.slice(0, fed.length - lines.rest.length);
    const expected = parse(split, { ...DIALECT, delimiter }).filter((cells) =>
      cells.some((each) => each.trim() !== ''),
    );
    expect(
      rows.map(({ cells }) => cells),
      JSON.stringify(text),
    ).toEqual(expected);
    expect(lines.line, JSON.stringify(text)).toBe(split.split(/\r\n|\r|\n/).length);
    compared += rows.length;
  }
  expect(compared).toBeGreaterThan(1600);
});

async function blocksOf(pieces, padded) {
  const grid = await csvGrid(async function* () {
    yield* pieces;
  }, []);
  return Array.fromAsync(grid.rows(padded));
}

test('the kernel and csv-parse take turns, and give the rows, lines and errors of csv-parse alone', async () => {
  const counts = { rows: 0, errors: 0 };
  for (let seed = 1; seed <= 250; seed++) {
    const random = generator(seed);
    const pick = (list) => list[Math.floor(random() * list.length)];
    // In a long piece, the two take several turns.
    const isLong = seed % 10 === 0;
    const odd = [...BLANK_CELLS, ...(isLong ? ['"a\r\nb"', ' "😀\n"'] : QUOTED_CELLS), ' "a"', '"a" '];
    const cell = () => pick(random() < 0.1 ? odd : USUAL_CELLS);
    const line = () => `${cell()},${cell()},${cell()}${pick(['\n', '\n', '\r\n', '\r', '\n\n', '\r\n\r\n', '\n \n'])}`;
    const text = `sep=,\na,b,c\n${Array.from({ length: isLong ? 120 : 16 }, line).join('')}${pick(['', 'x,y,z'])}`;
    const pieces = text.match(new RegExp(`[^]{1,${isLong ? 1500 : pick([3, 17, 60])}}`, 'gu'));
    const padded = pick([undefined, new Map([[1, new Set([' 5'])]])]);
    const results = [];
    for (const kernels of [pick(['', 'scalar']), 'twin']) {
      vi.stubEnv('PQ_KERNELS', kernels);
      const read = blocksOf(pieces, padded).then((blocks) => blocks.flatMap(rowsIn));
      results.push(await read.catch(({ message }) => message));
    }
    expect(results[0], JSON.stringify(pieces)).toEqual(results[1]);
    counts[Array.isArray(results[1]) ? 'rows' : 'errors']++;
  }
  expect(counts.rows).toBeGreaterThan(150);
  expect(counts.errors).toBeGreaterThan(5);
});

test('a doubtful row takes only a few of its neighbours to the library', async () => {
  const usual = `1,${'x'.repeat(100)}\n`.repeat(99);
  const blocks = await blocksOf([`a,b\n${`${usual}2, "y"\n`.repeat(8)}`, usual]);
  const ofLibrary = blocks.filter((block) => block.longestRow === undefined);
  expect(ofLibrary.flatMap(rowsIn).length).toBeLessThanOrEqual(8 * 4);
  expect(blocks.flatMap(rowsIn).map(({ line }) => line)).toEqual(Array.from({ length: 899 }, (_, i) => i + 2));
});

test('a table in which every row is doubtful has few blocks', async () => {
  const blocks = await blocksOf([`a,b\n${'2, "😀"\n'.repeat(5000)}`]);
  expect(blocks.length).toBeLessThan(25);
  expect(blocks.flatMap(rowsIn).map(({ cells }) => cells.join())).toEqual(new Array(5000).fill('2,😀'));
});

test.each(['', 'scalar'])(
  'a cell that the kernel reads as a number has the bits that JavaScript gives it (%s)',
  (kernels) => {
    vi.stubEnv('PQ_KERNELS', kernels);
    const random = generator(7);
    const digits = (most) => Array.from({ length: 1 + random() * most }, () => Math.floor(10 * random())).join('');
    const forms = [
      () => String((random() - 0.5) * 10 ** Math.floor(16 * random() - 4)),
      () => `${digits(17)}.${digits(20)}`,
      () => `-${digits(4)}.${digits(4)}`,
      () => `0.00000${digits(19)}`,
      () => Array.from({ length: 1 + random() * 4 }, () => '-.,01+e/:'[Math.floor(9 * random())]).join(''),
    ];
    const cells = Array.from({ length: 100_000 }, (_, i) => forms[i % forms.length]());
    const column = PlainLines.of(';', 1)
      .rowsIn(`${cells.join('\n')}\n`)
      .column(0, ['point']);
    const isRight = (cell, row) => at(column, row) === cell || Object.is(at(column, row), plainNumberOf(cell));
    expect(cells.filter((cell, row) => !isRight(cell, row))).toEqual([]);
    expect(cells.filter((cell, row) => at(column, row) !== cell).length).toBeGreaterThan(55_000);
  },
);
