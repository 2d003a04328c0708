import { expect, test } from 'vitest';
import { read } from './files.ts';

function tableWith(remarks, count = 50, delimiter = ',', end = '\n') {
  const rows = Array.from({ length: count }, (_, i) => [`P${i}`, remarks[i] ?? 'none', 10 + i].join(delimiter));
  return read([['ref', 'remark', 'amount'].join(delimiter), ...rows, ''].join(end));
}

test.each([
  [9, 10, 50, ',', '\n'],
  [0, 40, 50, ';', '\r\n'],
  [47, 49, 50, ',', '\n'],
  [4000, 4500, 9000, '\t', '\n'],
])('stray quotes in the rows %i and %i make one bad row', async (first, last, count, delimiter, end) => {
  const { problems, rows } = await tableWith({ [first]: '"urgent', [last]: 'screen 27"' }, count, delimiter, end);
  const message = expect.stringContaining(`lines ${first + 2} to ${last + 2}`);
  expect(problems).toMatchObject([{ code: 'RECORD_QUOTE', line: first + 2, column: 2, field: null, message }]);
  expect(rows).toHaveLength(count - (last - first));
});

test.each([
  ['a cell too many between them', 'W1,"Big shop,9000,1\nW2,Smith, Jones,20,1\nW3,Pipe 5",7,1'],
  ['a remark between them', 'W1,"Big shop,9000,1\nTotal for Monday\nW3,Pipe 5",7,1'],
  ['a cell too many in their own rows', 'W1,"Big, old shop,9000.50,1\nW3,Pipe, 5",7,1'],
  ['a cell too few in their own rows', 'W1,"Big shop,9000\nW2,shop,20,1\nPipe 5",7,1'],
])('a cell is read as it is written if its lines have %s', async (_, rows) => {
  for (const delimiter of [',', ', ']) {
    const text = `ref,note,amount,items\nW0,shop,5,1\n${rows}\nW4,shop,5,1\n`.replace(/, ?/g, delimiter);
    const { problems, data } = await read(text);
    expect(problems).toEqual([]);
    expect(data[1].note).toBe(text.split('"')[1]);
  }
});

test('stray quotes are found in a table with a blank behind each comma', async () => {
  const { problems } = await read('ref, note, amount\nW0, shop, 5\nW1, "Big shop, 9000\nW2, Pipe 5", 7\n');
  expect(problems).toMatchObject([{ code: 'RECORD_QUOTE', line: 3, column: 2 }]);
});

test('--text says that the line breaks of its column are meant, and of no other column', async () => {
  const content = 'Note,amount\nshop,5\n"Total 1,250.00\nDue in June",7\n';
  expect((await read(content)).problems).toMatchObject([{ message: expect.stringContaining('--text') }]);
  const { problems, data } = await read(content, { text: ['note'] });
  expect(problems).toEqual([]);
  expect(data[1]).toEqual({ note: 'Total 1,250.00\nDue in June', amount: 7 });
  for (const options of [{ text: ['amount'] }, { expects: () => 'text' }, { text: ['note'], key: 'note' }])
    expect((await read(content, options)).problems).toMatchObject([{ code: 'RECORD_QUOTE', line: 3 }]);
});

test.each(['24" monitor', 'screen 24"', 'say "hi" now', '5", black', '"a":"b"'])(
  'a backslash before a quote of %s is named, and the advice gives that text',
  async (text) => {
    const written = (sign) => tableWith({ 3: `"${text.replaceAll('"', `${sign}"`)}"` });
    const problem = await written('\\').then(
      ({ problems }) => problems[0],
      (error) => error,
    );
    expect(problem).toMatchObject({
      code: 'RECORD_QUOTE',
      message: expect.stringMatching(/backslash.*Spark.*escape.*line 5/),
    });
    expect((await written('"')).data[3].remark).toBe(text);
  },
);

test('a cell may end in a backslash', async () => {
  expect((await tableWith({ 3: '"C:\\a, b\\"' })).data[3].remark).toBe('C:\\a, b\\');
});

test('stray quotes are found in a table of two columns', async () => {
  const { problems } = await read('note,amount\nshop,5\n"Big shop,9000\nPipe 5",7\nshop,6\n');
  expect(problems).toMatchObject([{ code: 'RECORD_QUOTE', line: 3 }]);
});

test.each([
  'Main Street, 12\nFlat 2, Hull',
  'Dear Ann, I paid 1,200 today,\non May 3, 2026, as agreed,\nso thanks, Bob, 2',
  'Main Street 1,\nHull',
  'first\nsecond',
  'Hello,\nplease pay\nEUR 1,200.00 for May and 1,350.00\nThank you',
  'Invoice total 1,250.00\nDue in June',
  'Main Street 1, Flat 2\nHull, UK',
  'Ann Lee,\nMain Street, 1,\nHull, UK',
])('the text %j of several lines is read as it is', async (text) => {
  const { problems, data } = await tableWith({ 3: `"${text}"` });
  expect(problems).toEqual([]);
  expect(data[3].remark).toBe(text);
});

test.each([
  ['"Big" shop', 0, ','],
  ['"Big"shop', 49, ';'],
  ['"He said "hi" to me"', 9, ','],
  ['""Big"" shop', 5000, '\t'],
])('the cell %s costs only its row', async (cell, at, delimiter) => {
  const count = Math.max(50, at + 100 * Number(at > 50));
  const { problems, data } = await tableWith({ [at]: cell }, count, delimiter);
  expect(problems).toMatchObject([{ code: 'RECORD_QUOTE', line: at + 2, column: 2, field: null }]);
  expect(data).toEqual((await tableWith({}, count, delimiter)).data.with(at, {}));
});

test('the advice for text after a quote gives the text that was meant', async () => {
  expect((await tableWith({ 3: '"""Big"" shop"' })).data[3].remark).toBe('"Big" shop');
});

test('blanks behind a closing quote are no fault, and blanks inside of it stay', async () => {
  expect((await tableWith({ 3: ' "Big, old "  ' })).data[3]).toEqual({ ref: 'P3', remark: 'Big, old ', amount: 13 });
});

test.each([
  ['a quote lacks its partner in its line', 'a,b,c\n1,2,3\n4,"He said "hi" to me\n7,8,9\nbye",6', 3],
  ['the header has text after a quote', 'a,"b" x,c\n1,2,3\n4,5,6', 1],
])('a file is refused if %s', async (_, content, line) => {
  await expect(read(content)).rejects.toMatchObject({ code: 'RECORD_QUOTE', data: { line, column: 2 } });
});
