import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type FileOptions, readTask } from '../../../src/cli/learning/labelled-file.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const OPTIONS: FileOptions = { without: [], members: 3, liars: 0, rounds: 10 };
const ROWS = Array.from({ length: 300 }, (_, i) => [
  `payment ${i}`,
  (i * 1.25).toFixed(2),
  `bank-${i % 4}`,
  i % 3 === 0 ? 'fraud' : 'ok',
]);
const CSV = [['memo', 'amount', 'bank', 'Outcome'], ...ROWS].map((row) => row.join(',')).join('\n');

function read(content: string, options: Partial<FileOptions> = {}) {
  const file = join(temporaryDirectory(), 'labels.csv');
  writeFileSync(file, content);
  return readTask(file, { ...OPTIONS, ...options });
}

describe('a file of labelled records', () => {
  test('becomes features, members and held-out records without being told anything', async () => {
    const { task, label } = await read(CSV);
    expect(label).toBe('Outcome');
    expect(task.spec.features).toMatchObject({
      type: 'joined',
      parts: [
        { type: 'ngrams', field: 'memo', size: 2048 },
        { type: 'number', field: 'amount', decimals: 2 },
        { type: 'categories', field: 'bank' },
      ],
    });
    const all = [...task.members.flat(), ...task.heldOut];
    expect(all).toHaveLength(300);
    expect(new Set(all.map(({ data }) => data.memo)).size).toBe(300);
    expect(all.filter(({ reject }) => reject)).toHaveLength(100);
    expect(task.members).toHaveLength(3);
  });

  test('holds out a fifth of a rare label too, so that fifty such records are enough', async () => {
    const rows = Array.from({ length: 2000 }, (_, i) => `${i},${i % 40 === 0 ? 'fraud' : 'ok'}`);
    const { task } = await read(`amount,label\n${rows.join('\n')}`, { members: 4 });
    expect([task.heldOut.length, task.heldOut.filter(({ reject }) => reject).length]).toEqual([400, 10]);
  });

  test('is of the kind that is named, unless its records name theirs', async () => {
    expect((await read(CSV)).task.spec.kind).toBe('record');
    expect((await read(CSV, { kind: 'loan' })).task.spec.kind).toBe('loan');
    const lines = ROWS.map(([memo, , , label]) => JSON.stringify({ kind: 'alert', data: { memo }, label }));
    expect((await read(lines.join('\n'), { kind: 'loan' })).task.spec.kind).toBe('alert');
  });

  test('gives the same task as JSON lines', async () => {
    const lines = ROWS.map(([memo, amount, bank, Outcome]) =>
      JSON.stringify({ memo, amount: Number(amount), bank, Outcome }),
    );
    expect((await read(lines.join('\n'))).task.spec).toEqual((await read(CSV)).task.spec);
  });

  test('is divided by a column, whose values each go to one member', async () => {
    const { task } = await read(CSV, { by: 'bank' });
    const banks = task.members.map((items) => new Set(items.map(({ data }) => data.bank)));
    expect(banks.reduce((sum, { size }) => sum + size, 0)).toBe(4);
    expect(JSON.stringify(task.spec.features)).not.toContain('"bank"');
  });

  test('keeps a column of numbers that has gaps and a bad cell, which costs only its row', async () => {
    const { task, columns, leftOut } = await read(`${CSV}\nrent,NA,bank-1,ok\ngas,12 EUR,bank-1,ok\nwater,5`);
    expect(columns.find(({ path }) => path === 'amount').isText).toBe(false);
    expect([...task.members.flat(), ...task.heldOut]).toHaveLength(301);
    expect(leftOut.join()).toMatch(/2 of 303 rows.*line 303, column 2.*line 304/);
  });

  test('keeps the rows with a bad cell in a column that is left out', async () => {
    const { task } = await read(`${CSV}\ngas,12 EUR,bank-1,ok`, { without: ['amount'] });
    expect([...task.members.flat(), ...task.heldOut]).toHaveLength(301);
  });

  test('leaves out a record of JSON with a text in a column of numbers', async () => {
    const lines = ROWS.map(([, amount, , label], i) => JSON.stringify({ amount: i === 7 ? 'ten' : +amount, label }));
    const { task, leftOut } = await read(lines.join('\n'));
    expect(task.spec.features.parts).toMatchObject([{ type: 'number' }]);
    expect(leftOut.join()).toContain('line 8');
  });

  test('may have labels of its own, also such that usually mean the opposite', async () => {
    const { task } = await read(CSV.replaceAll('fraud', '2').replaceAll(',ok', ',1'), { reject: ['2'] });
    expect(task.spec).toEqual((await read(CSV)).task.spec);
  });

  test.each([
    ['memo,amount\na,1', {}, 'RECORD_LABEL', 'memo, amount'],
    [CSV, { label: 'result' }, 'RECORD_HEADER', '"result"'],
    [CSV, { without: ['sum'] }, 'RECORD_HEADER', '"sum"'],
    [CSV, { without: ['memo', 'amount', 'bank'] }, 'RECORD_COLUMNS', 'not 0'],
    [CSV, { members: 16 }, 'RECORD_FEW', '--members'],
    [`${CSV}\nrent,5,bank-1,perhaps`, {}, 'RECORD_LABEL', 'line 302, column 4'],
    [
      '{"kind":"loan","data":{"a":1},"label":1}\n{"kind":"card","data":{"a":2},"label":0}',
      {},
      'RECORD_KIND',
      'loan and card',
    ],
    [`${CSV}${'\nrent,5,ok'.repeat(30)}`, {}, 'RECORD_COLUMNS', 'line 302'],
    [CSV, { privacy: { epsilon: 8 } }, 'RECORD_FEW', '--epsilon'],
    [CSV, { reject: ['frod'] }, 'RECORD_FEW', '--reject'],
  ])('that cannot be learned from is refused: %#', async (content, options, code, text) => {
    await expect(read(content, options)).rejects.toThrow(
      expect.objectContaining({ code, message: expect.stringContaining(text) }),
    );
  });
});
