import { expect, test } from 'vitest';
import { generator } from '../../src/agent/training/random.ts';
import { recordsOf } from '../../src/backtest/model/records.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { Column } from '../../src/records/column.ts';
import { FieldReader, fieldValue } from '../../src/records/fields.ts';
import { RecordReader } from '../../src/records/reader.ts';
import { largeRowsIn } from '../../src/records/size-bound.ts';
import { valueIn, without } from '../../src/tables/row.ts';
import { openTable } from '../../src/tables/table.ts';
import { draws } from '../support/seeds.ts';
import { fileOf } from './files.ts';

/** Names that hold, split, misspell or respell each other. */
const NAMES = 'a,A,a.b,a.B,a.1,a．1,a.b.c,a_b,a b,a_b.c,a_b_c,b,b.0,c.d,__proto__,toString,label,label.x'.split(',');
const CELLS = ['', '', '0', '7', '-1.25', '0.1234567890123', 'true', 'x', 'X', 'größe'];
const TABLES = draws({ gate: 100, all: 400 });

function drawn(seed) {
  const random = generator(seed);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const some = (most) => [...new Set(Array.from({ length: 1 + Math.floor(most * random()) }, () => pick(NAMES)))];
  const header = ['id', ...some(4)];
  const cells = header.map(() => (random() < 0.1 ? ['', '[5]', '[]'] : [pick(CELLS), pick(CELLS), '']));
  const lines = Array.from({ length: 8 }, (_, i) => [`r${i}`, ...cells.slice(1).map(pick)].join());
  const fields = some(3).map((path) => ({
    path,
    wants: pick(['number', 'text', 'value']),
    spelling: pick([undefined, undefined, 'exported', 'withoutSpaces']),
    categories: pick([undefined, ['x', '']]),
  }));
  return { csv: [header.join(), ...lines].join('\n'), fields };
}

/** Each record as the commands get it, beside the same row as plain objects. */
async function pairsOf(csv) {
  const table = await openTable(fileOf(csv));
  const rows = await Array.fromAsync(table.rows());
  const records = await Array.fromAsync(recordsOf(table, { label: 'label', kind: 'loan' }));
  return records.map((record, i) => ({
    ...record,
    plainRow: rows[i],
    plain: recordData({ kind: 'loan', data: without(rows[i].data, 'label') }),
  }));
}

test('a flat row gives every column, name and text as its objects do, and its size has a true bound', async () => {
  const counts = { flat: 0, other: 0 };
  for (let seed = 1; seed <= TABLES; seed++) {
    const { csv, fields } = drawn(seed);
    const reader = new RecordReader(fields);
    const columns = fields.map((field) => new Column(field.path, field.wants, field));
    for (const { item, row, plain, plainRow } of await pairsOf(csv)) {
      const read = reader.of(item);
      const place = `seed ${seed}, line ${row.line}`;
      counts[read.flat ? 'flat' : 'other']++;
      expect(read.cells(columns), place).toEqual(reader.of(plain).cells(columns));
      expect(
        NAMES.map((name) => valueIn(row, name)),
        place,
      ).toEqual(NAMES.map((name) => valueIn(plainRow, name)));
      expect(item.text, place).toBe(plain.text);
      for (const name of NAMES) expect(fieldValue(item, name), place).toEqual(fieldValue(plain, name));
      const large = item.flat && largeRowsIn(item.flat.block, 'loan', Buffer.byteLength(plain.text) - 1);
      expect(large?.has(item.flat.row), place).not.toBe(false);
    }
  }
  expect(Math.min(counts.flat, counts.other)).toBeGreaterThan(TABLES);
});

test('a batch of flat rows and objects gives a model the columns that single records give', async () => {
  let mixed = 0;
  for (let seed = 1; seed <= TABLES; seed++) {
    const { csv, fields } = drawn(seed);
    const wanted = fields.map((field, i) => ({ ...field, isOptional: (seed + i) % 2 === 0 }));
    const pairs = await pairsOf(csv);
    const items = pairs.map(({ item, plain }, i) => ((seed + i) % 5 === 0 ? plain : item));
    const expected = pairs.map(({ plain }) => new FieldReader(wanted).read(plain));
    for (const given of [items, new RecordReader(fields).read(items)]) {
      const { rows, places } = new FieldReader(wanted).readAll(given);
      expect(rows.rows(), `seed ${seed}`).toEqual(expected.filter(Boolean));
      expect(places, `seed ${seed}`).toEqual([...expected.keys()].filter((i) => expected[i]));
      if (places.some((i) => given[i].flat) && places.some((i) => !given[i].flat)) mixed++;
    }
  }
  expect(mixed).toBeGreaterThan(TABLES / 4);
});

test('a flat row under a misspelt name is unusable, and not absent', async () => {
  const [{ item }] = await pairsOf('id,Debt\nr1,900');
  const read = new RecordReader([{ path: 'debt', wants: 'number' }]).of(item);
  expect(read.value(new Column('debt', 'number')).problem).toContain('other capitals');
});

test('a flat row gets the check of its kind', async () => {
  const [{ item }] = await pairsOf('id,amount\nr1,-5');
  const reader = new RecordReader([], ({ amount }) => (amount < 0 ? 'amount is negative' : undefined));
  expect(reader.of(item).breach).toBe('amount is negative');
});
