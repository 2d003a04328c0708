import { expect, test } from 'vitest';
import { EntryList, RESPELT } from '../../../src/records/rules/entry-list.ts';
import { ListPacker } from '../../../src/records/rules/list-packer.ts';
import { readListFile } from '../../../src/tables/list-file.ts';
import { readLists } from '../../../src/validator/policy/rule-settings.ts';
import { openRules } from '../../../src/validator/policy/rules.ts';
import { fileOf } from '../../tables/files.ts';

const ALIASES = 'id,name,aliases\n1,Nordlicht LLC,Northlight;Nordlicht Marine\n2,Alder Ltd,Alder Cargo\n3,Birch,\n';
const SPREAD = 'Last Updated,03/06/2026\nName 6,Name 1,Name 2,Group ID\nVORONTEK,Ilya,Petrovich,1\nBIRCH LLC,,,2\n';

async function read(content, { holds = 'names', remark = undefined, ...file }) {
  const packer = new ListPacker(undefined, holds ?? undefined, remark);
  const notes = await readListFile({ file: fileOf(content), names: [], ...file }, packer);
  const list = new EntryList(packer.pack());
  return { entries: Buffer.from(list.lines).toString().trimEnd().split('\n'), notes, list };
}

test.for([
  ['a table with empty cells', 'id,aliases\n1,Al; Bo ;;\n2,\n3,Cy\n', { column: 'aliases' }],
  ['a table with semicolons', 'id;aliases\n1;"Al;Bo"\n3;Cy\n', { column: 'aliases' }],
  ['a table without a header', '1,"Al;Bo",x\n2,-0- ,x\n3,Cy,x\n', { column: 2 }],
  ['a list without holds', 'id,aliases\n1,Al;Bo\n3,Cy\n', { column: 'aliases', holds: null }],
  ['a single column', 'aliases\nAl;Bo\n"Cy;"\n', { column: 'aliases' }],
  ['plain lines', '# Names; all\nAl;Bo\nCy;Al\n', {}],
  ['a JSON array', '["Al;Bo", "Cy"]', {}],
  ['JSON lines', '{"aliases": "Al;Bo"}\n{"aliases": "Cy"}\n', { column: 'aliases' }],
  ['cells with remarks', 'id,aliases\n1,Al # old;Bo\n3,Cy\n', { column: 'aliases', remark: '#' }],
  ['a cell with a number among its names', 'id,aliases\n1,Al;313;Bo\n3,Cy\n', { column: 'aliases' }],
  ['cells with another sign', 'id,aliases\n1,Al|Bo\n3,Cy\n', { column: 'aliases', split: '|' }],
  ['cells with lines', 'id,aliases\n1,"Al\r\nBo"\n3,Cy\n', { column: 'aliases', split: '\n' }],
])('split divides the entries of %s', async ([, content, options]) => {
  const { entries, notes } = await read(content, { split: ';', ...options });
  expect(entries).toEqual(['Al', 'Bo', 'Cy']);
  expect(notes).toEqual([]);
});

test('a part in quotes is one entry', async () => {
  const content = 'id,aliases\n1,"""OOO """"Al; Bo"""""";""Cy"" Ltd;Di"\n';
  expect((await read(content, { column: 'aliases', split: ';' })).entries).toEqual(['"Cy" Ltd', 'Di', 'OOO "Al; Bo"']);
});

test('with split, a wrong column and a lost cell are still noticed', async () => {
  const options = { column: 'aliases', split: ';' };
  await expect(read('id,aliases\n1,7;8\n', options)).rejects.toThrow('Line 2');
  for (const rows of ['1,\n2,\n', '1,Al\n2,#REF!\n'])
    expect((await read(`id,aliases\n${rows}`, options)).notes).toEqual([expect.stringContaining('empty or an error')]);
});

test.for(['names', 'ids', null])('without split, the parts of a cell only stop records: holds %s', async (holds) => {
  const values = ['Northlight', 'nordlicht marine', 'Northlight;Nordlicht Marine', 'Alder Cargo', 'Birch'];
  const answersOf = async (options) => {
    const { list, notes } = await read(ALIASES, { column: 'aliases', holds, ...options });
    expect(notes.join()).not.toContain('semicolon');
    return values.map((value) => list.has(value));
  };
  expect(await answersOf({})).toEqual([RESPELT, RESPELT, true, true, false]);
  expect(await answersOf({ split: 'none' })).toEqual([false, false, true, true, false]);
});

test('a part loses its remark, and not every semicolon divides a cell', async () => {
  const has = async (cell, value, options) =>
    (await read(`id,aliases\n1,${cell}\n`, { column: 'aliases', ...options })).list.has(value);
  expect(await has('Al # old;Bo # new', 'Bo')).toBe(RESPELT);
  expect(await has('Al # old;Bo # new', 'Bo', { remark: '#' })).toBe(RESPELT);
  expect(await has('Al &amp; Bo', 'Bo')).toBe(false);
  expect(await has('Cy ; Di', 'Di', { remark: ';' })).toBe(false);
  await expect(has('Alder;'.repeat(50), 'Alder')).rejects.toThrow('add split');
});

test.for(['ID,ALIASES\n1,Al\n', 'id," Aliases "\n1,Al\n', 'Aliases\nAl\n'])(
  'the column of %j is found in other capitals',
  async (content) => {
    for (const holds of ['names', null])
      expect((await read(content, { column: 'aliases', holds })).entries).toEqual(['Al']);
  },
);

test.for([
  ['by name', SPREAD, ['Name 1', 'Name 2', 'Name 6']],
  ['by number', '1,VORONTEK,Ilya Petrovich\n2,BIRCH LLC,-0- \n', [3, 2]],
  ['in JSON', '[{"a": "Ilya Petrovich", "b": "VORONTEK"}, {"a": null, "b": "BIRCH LLC"}]', ['a', 'b']],
])('columns are joined with blanks %s', async ([, content, column]) => {
  const { entries, notes } = await read(content, { column });
  expect(entries).toEqual(['BIRCH LLC', 'Ilya Petrovich VORONTEK']);
  expect(notes.join()).not.toContain('empty');
});

test('every joined column must exist, and hold texts', async () => {
  await expect(read(SPREAD, { column: ['Name 1', 'Name 7'] })).rejects.toThrow('no column "Name 7"');
  await expect(read('[{"a": "Al", "b": ["Bo"]}]', { column: ['a', 'b'] })).rejects.toThrow('Line 1');
  expect((await read('a,b\nAl,#REF!\n', { column: ['a', 'b'] })).notes.join()).toContain('an error');
});

test('a veto stops each alias and each joined name of the setting', async () => {
  const sanctioned = [
    { file: fileOf(ALIASES), holds: 'names', column: 'aliases', split: ';' },
    { file: fileOf(SPREAD), holds: 'names', column: ['Name 1', 'Name 2', 'Name 6'] },
  ];
  const rules = { payment: [{ when: 'payee in sanctioned', verdict: 'veto' }] };
  const { rulebook } = await openRules({ lists: readLists({ sanctioned }, 'lists'), rules });
  const listed = ['Alder Cargo', 'Nordlicht Marine', 'Ilya Petrovich Vorontek'];
  const isStopped = (payee) => rulebook.judge({ kind: 'payment', data: { payee } }) !== undefined;
  expect([...listed, 'Ben Bauer', 'Ilya'].filter(isStopped)).toEqual(listed);
});

test.for([{ split: '' }, { split: ' ' }, { split: 'or' }, { column: [] }, { column: ['name', 'aliases'], split: ';' }])(
  'the setting %j of a list is refused',
  (setting) => {
    expect(() => readLists({ a: { file: 'a.csv', ...setting } }, 'lists')).toThrow(
      expect.objectContaining({ code: 'CONFIG_VALUE' }),
    );
  },
);
