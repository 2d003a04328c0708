import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { EntryList } from '../../../src/records/rules/entry-list.ts';
import { ListPacker } from '../../../src/records/rules/list-packer.ts';
import { readListFile } from '../../../src/tables/list-file.ts';
import { loadList } from '../../../src/validator/policy/lists.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

function fileOf(content: string | Uint8Array): string {
  const file = join(temporaryDirectory(), 'list.csv');
  writeFileSync(file, content);
  return file;
}

async function readFile(source) {
  const packer = new ListPacker();
  const notes = await readListFile(source, packer);
  return { packed: packer.pack(), notes };
}

const read = (content: string | Uint8Array, column?: string) =>
  readFile({ file: fileOf(content), column, names: ['blocked', 'Empfänger'] });

test.each<[string, string | Uint8Array, string?]>([
  ['a usual header', 'Account Number\n007\nNA\nMüller\n'],
  ['the name of the field', 'empfänger\n007\nNA\nMüller\n'],
  ['a named header', 'Konto\n007\nNA\nMüller\n', 'Konto'],
  ['no header', '007\nNA\nMüller'],
  ['no header, and a word first', 'Müller\nNA\n007'],
  ['gaps, quotes and repeats', '\ufeffid\r\n\r\n"007"\r\n NA \r\nMüller\r\n007\r\n'],
  ['several columns', 'since;Empfänger\n2020;007\n2021;NA\n2022;Müller\n2023;\n'],
  ['a named column', 'Empfänger,to.id\na,007\nb,NA\nc,Müller\n', 'to.id'],
  ['wide digits, and a delimiter after each entry', '００７,\nNA,\nMüller,\n'],
  ["the form of OFAC's lists", '2,"007",-0- \r\n3,"NA","a; b"\r\n4,-0- ,-0- \r\n5,"Müller",-0- \r\n\x1a', '2'],
  ['a numbered column below a header', 'no,name\n1,007\n2,NA\n3,Müller\n\x1a\r\n', '2'],
  ['numbers as names', '0,1\na,007\nb,NA\nc,Müller\n', '1'],
  ['gzip', gzipSync('007\nNA\nMüller')],
  ['JSON', '[{"x":"007"},{"x":"NA"},{"x":"Müller"}]'],
])('a list file with %s has the right entries', async (_, content, column) => {
  const expected = await loadList('blocked', ['007', 'NA', 'Müller'], [], []);
  expect((await read(content, column)).packed.sha256).toBe(expected.sha256);
});

test('a plain list with a line of more than 1 MiB is refused', async () => {
  const setting = { file: fileOf(`a\n${'"'.repeat(2 ** 21)}\n`), holds: 'ids' };
  await expect(loadList('blocked', setting, [], [])).rejects.toThrow('line 2 has more than 1 MiB');
});

test('a file of one line is one entry, or an empty list if the line is a header', async () => {
  expect(new EntryList((await read('4711')).packed).has(4711)).toBe(true);
  expect(new EntryList((await read('id\n')).packed).size).toBe(0);
});

test.each([
  ['', 'empty list'],
  ['a,b\n1,2\n', 'column: NAME'],
  ['id\n1\n4.11111E+15\n', 'Line 3 is a number that a spreadsheet has rounded'],
  ['id\n1\n"2\n3"\n', 'line break'],
  ['name\nAnn\nDoe, John\nBob\n', 'line 3'],
  [`id\n${'x'.repeat(300)}\n`, '256 characters'],
])('a doubtful list file is refused (case %#)', async (content, advice) => {
  await expect(read(content)).rejects.toThrow(advice);
});

test('a thread reads a long list, in which every entry is found, and no other', async () => {
  const entryOf = (i: number): string => `${['é', '😀', '\uffee', 'a'][i % 4]}${i}`;
  const file = fileOf(Array.from({ length: 20_000 }, (_, i) => entryOf(3 * i)).join('\n'));
  const list = await loadList('blocked', file, [], []);
  const wrong = Array.from({ length: 60_000 }, (_, i) => i).filter((i) => list.has(entryOf(i)) !== (i % 3 === 0));
  expect(wrong).toEqual([]);
  await expect(loadList('blocked', `${file}.gone`, [], [])).rejects.toMatchObject({ code: 'CONFIG_LIST' });
});

test('a list names its empty cells and the errors of a spreadsheet', async () => {
  const file = fileOf('payee,reason\nA,x\n,y\n#REF!,z\n');
  const { notes } = await readFile({ file, names: ['payee'] });
  expect(notes).toContainEqual(expect.stringMatching(/2 of 3 rows.*line 3/));
});

test.each([
  ['XX11BANK12345678', 'xx11 bank 1234 5678'],
  ['LUKASZ MULLER, NICOLAS', 'Łukasz Müller, Nicolás'],
  ['88123', '0088123'],
  ['+49 (30) 123-4', '0049301234'],
  ['Big.Thief@example.com', 'big.thief@example.com'],
  ['GROSS CO., LTD.', 'Groß Co Ltd'],
])('nobody knows whether %s is %s, whichever the list has', async (one, other) => {
  expect((await loadList('blocked', [one], [], [])).has(other)).toHaveProperty('problem');
  expect((await loadList('blocked', [other], [], [])).has(one)).toHaveProperty('problem');
});

test('an IP address with the same digits is another one', async () => {
  expect((await loadList('blocked', ['10.1.23.4'], [], [])).has('10.12.3.4')).toBe(false);
});

test.each([
  ['Rashid', 2],
  ['shopId', 1],
  ['accountnumber', 1],
])('a list of two lines that begins with %s has the size %i', async (first, size) => {
  expect(new EntryList((await read(`${first}\nAnn`)).packed).size).toBe(size);
});

test('a published list that ends within a row is refused', async () => {
  const whole = '7,"NAME",-0- ,-0- \r\n'.repeat(200);
  const read = (text) => readFile({ file: fileOf(text), column: 2, names: [] });
  await expect(read(whole)).resolves.toMatchObject({ notes: [] });
  await expect(read(`${whole}8,"OTHER",-0`)).rejects.toMatchObject({ code: 'CONFIG_LIST' });
});
