import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EntryList, RESPELT } from '../../../src/records/rules/entry-list.ts';
import { ListPacker } from '../../../src/records/rules/list-packer.ts';
import { readListFile } from '../../../src/tables/list-file.ts';
import { readLists } from '../../../src/validator/policy/rule-settings.ts';
import { openRules } from '../../../src/validator/policy/rules.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

function fileOf(content) {
  const file = join(temporaryDirectory(), 'list.csv');
  writeFileSync(file, content);
  return file;
}

async function listOf(content, { holds, remark, column }) {
  const packer = new ListPacker(undefined, holds, remark);
  expect(await readListFile({ file: fileOf(content), column, names: [] }, packer)).toEqual([]);
  return new EntryList(packer.pack());
}

const entriesOf = ({ lines }) => Buffer.from(lines).toString().trimEnd().split('\n');

test.for([
  ['plain lines', '# Cards\nT-11 #stolen, or lost; "maybe\nT#12\t# 5\n'],
  ['a first remark with the name of a column', 'T-11 # card, account\nT#12\n'],
  ['lines in quotes', '"T#12" # lost\n"T-11 # a, b"\n'],
  ['wide signs', 'T-11　＃盗難\nT#12\n'],
  ['a single column', 'card\nT-11 # stolen\nT#12\n', 'card'],
  ['a table', 'note,card\nsee # 4,T-11 # stolen\n,"T#12 # a, b"\n', 'card'],
  ['a table without a header', 'see # 4,T-11 # stolen\nb,T#12\n', 2],
])('with remark "#", an entry ends before a blank and that sign in %s', async ([, content, column]) => {
  for (const holds of ['ids', undefined])
    expect(entriesOf(await listOf(content, { holds, remark: '#', column }))).toEqual(['T#12', 'T-11']);
});

test.for([
  ['names', '(', 'Doe, Jane (deceased)', 'Doe, Jane'],
  ['names', '#', 'Acme (UK) - north # closed', 'Acme (UK) - north'],
  ['ids', '#', '["T-11 # stolen"]', 'T-11'],
  ['addresses', ';', '198.51.100.0/24 ; SBL1', '198.51.100.0/24'],
  ['urls', '//', 'https://a.example/b,c#d // bad', 'https://a.example/b,c#d'],
  ['hosts', '--', '0.0.0.0 ads.example -- see b.example', 'ads.example'],
  ['ids', 'none', 'shop.example # north', 'shop.example # north'],
])('a list of %s with the remark %s reads %s, and guesses nothing', async ([holds, remark, content, entry]) => {
  const list = await listOf(content, { holds, remark });
  expect(entriesOf(list)).toEqual([entry]);
  expect(list.has(entry)).toBe(true);
  expect(list.beginnings.size).toBe(0);
});

test.for(['ids', undefined])('each id of a line with several is a doubtful match, with holds %s', async (holds) => {
  const lines =
    'A-940\nA-941 A-942 A-943\nA-951|A-952\nA-953 / A-954\nA-960 since 2024\n4111 2222 3333 4444\nIR SY\nNEW YORK\n';
  const list = await listOf(lines, { holds });
  for (const id of ['A-941', 'A-943', 'A-952', 'A-954', 'IR', 'SY']) expect(list.has(id), id).toBe(RESPELT);
  for (const id of ['2024', '2222', 'A-944', 'YORK']) expect(list.has(id), id).toBe(false);
});

test.for(['ids', 'names', undefined])(
  'an entry after a number or a dash is a doubtful match, with holds %s',
  async (holds) => {
    const list = await listOf('A-940\n1. Jane Doe\n2) Jane Roe # left\n- John Poe\n• Ann Lee\n', { holds });
    for (const name of ['Jane Doe', 'Jane Roe', 'John Poe', 'Ann Lee']) expect(list.has(name), name).toBe(RESPELT);
    expect(list.has('Jane Poe')).toBe(false);
  },
);

test('with remark none, a rule stops only whole names, and the policy states the setting', async () => {
  const entries = ['PAYHUB *FAKE TICKETS', 'Northwind (refund desk)'];
  const rules = { card: [{ when: 'merchant in blocked', verdict: 'veto' }] };
  for (const source of [{ entries }, { file: fileOf(`merchant\n${entries.join('\n')}`), column: 'merchant' }]) {
    const lists = readLists({ blocked: { ...source, holds: 'names', remark: 'none' } }, 'lists');
    const { rulebook } = await openRules({ lists, rules });
    const isStopped = (merchant) => rulebook.judge({ kind: 'card', data: { merchant } }) !== undefined;
    expect([...entries, 'PAYHUB', 'Northwind'].filter(isStopped)).toEqual(entries);
    expect(rulebook.lists).toMatchObject([{ remark: 'none' }]);
  }
});

test.for([null, '', 'None', ' #', true])('the remark %j is refused with an example', (remark) => {
  expect(() => readLists({ a: { file: 'a.csv', remark } }, 'lists')).toThrow('in quotes, such as "#"');
});

test('all files of a list need the same remark', () => {
  expect(() => readLists({ a: [{ file: 'a.csv', remark: '#' }, 'b.csv'] }, 'lists')).toThrow('the same remark');
});

test('a name that contains the sign of remarks still stops its records', async () => {
  const list = await listOf('Harbour Store #12\n', { holds: 'names', remark: '#' });
  expect(list.has('Harbour Store #12')).toBe(RESPELT);
  expect(list.has('HARBOUR STORE #12')).toBe(RESPELT);
  expect(list.has('Hill Store #12')).toBe(false);
});
