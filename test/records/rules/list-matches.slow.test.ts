import { readFileSync, writeFileSync } from 'node:fs';
import { BlockList } from 'node:net';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { RESPELT } from '../../../src/records/rules/entry-list.ts';
import { loadList } from '../../../src/validator/policy/lists.ts';
import { readLists } from '../../../src/validator/policy/rule-settings.ts';
import { openRules } from '../../../src/validator/policy/rules.ts';
import { filesNamedIn, resolveInHome } from '../../../src/validator/setting-files.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { seeded } from '../../support/random.ts';

/** A match that stops a record, and lets none pass. */
const STOPS = RESPELT;

const listOf = (setting, notes = []) => loadList('blocked', readLists({ a: setting }, 'lists').a, ['blocked'], notes);
const found = async (entry, value, match = undefined) => (await listOf({ entries: [entry], match })).has(value);

function fileOf(content, name = 'list.txt') {
  const file = join(temporaryDirectory(), name);
  writeFileSync(file, content);
  return file;
}

describe.each([
  ['0-post.example', 'post.example', false],
  ['e-brief.example', 'ebrief.example', false],
  ['meta.mask.example', 'metamask.example', false],
  ['mÿwallet.example', 'mywallet.example', false],
  ['j.smith@mail.example', 'jsmith@mail.example', false],
  ['https://my-wallet.example/a', 'https://mywallet.example/a', false],
  ['wallet.example', 'WALLET.example.', STOPS],
  ['bücher.example', 'xn--bcher-kva.example', STOPS],
  ['J.Smith', 'J Smith', STOPS],
  ['192.0.2.5', '::ffff:192.0.2.5', true],
  ['192.0.2.5', '::FFFF:c000:205', true],
  ['2001:db8::1', '2001:0DB8:0:0:0:0:0:1', true],
  ['2001:db8::1', '[2001:db8::1]', true],
  ['2001:db8::', '2001:db8:0:0:0:0:0:0', true],
  ['2001:db8::1', '2001:db8:1::', false],
  ['192.0.2.5', '::192.0.2.5', false],
  ['BRINDLE, Tessa', 'Tessa Brindle', STOPS],
  ["AL-AMIN, Sa'id Omar", 'Omar Said Al-Amin', STOPS],
  ['AL-AMIN, Omar', 'Omar Al Amin', STOPS],
  ['LÖWENZAHN, Jörg', 'Joerg Loewenzahn', STOPS],
  ['LÖWENZAHN, Jörg', 'Jorg Lowenzahn', STOPS],
  ['Müller & Söhne 24', 'MUELLER SOEHNE 24', STOPS],
  ['Baer', 'Bar', false],
  ['VALE, Orrin Tobias', 'Orrin Vale', false],
  ['12-34', '34-12', false],
  ['12 34', '34 12', false],
  ['A1 B2', 'B2 A1', false],
  ['LHR-JFK', 'JFK-LHR', false],
  ['LHR - JFK', 'JFK - LHR', false],
  ['LHR-JFK economy', 'JFK-LHR economy', false],
  ['XX11.BANK.1234.AB', 'xx11 bank 1234 ab', STOPS],
])('%s and %s', (one, other, result) => {
  test(`give ${result === STOPS ? 'a match that only stops' : result}, whichever the list has`, async () => {
    expect(await found(one, other)).toBe(result);
    expect(await found(other, one)).toBe(result);
  });
});

test.each([
  ['*.burner.example', 'a.b.Burner.example.', true],
  ['*.bücher.example', 'a.xn--bcher-kva.example', true],
  ['*.example', 'a.example', true],
  ['*.burner.example', `${'a.'.repeat(500)}burner.example`, true],
  ['*.burner.example', 'burner.example', STOPS],
  ['*.burner.example', 'other.example\\.burner.example', STOPS],
  ['*.burner.example', 'other.example/.burner.example', false],
  ['*.burner.example', 'afterburner.example', false],
  ['*.burner.example', 'a.burner.example.org', false],
  ['burner.example', 'a.burner.example', false],
  ['198.51.100.0/24', '::ffff:198.51.100.255', true],
  ['198.51.100.0/24', '198.51.101.0', false],
  ['198.51.100.0/24', '198.51.100.128/25', true],
  ['198.51.100.0/24', '198.51.100.0/23', false],
  ['198.51.100.0/24', '198.51.100.7:443', STOPS],
  ['198.51.100.0/24', '198.051.100.007', STOPS],
  ['198.51.100.7 - 198.51.100.9', '198.51.100.9', true],
  ['::ffff:198.51.100.0/120', '198.51.100.7', true],
  ['fe80::/10', 'fe80::1%eth0', STOPS],
  ['::/8', '198.51.100.7', false],
  ['::ffff:0:0/96', '198.51.100.7', false],
  ['0.0.0.0/0', '2001:db8::1', false],
])('the entry %s answers %s rightly', async (entry, value, result) => {
  expect(await found(entry, value)).toBe(result);
});

test('ranges that overlap cover the same addresses as those of Node.js', async () => {
  const random = seeded(7);
  const byte = (limit) => random.below(limit);
  const makers = {
    ipv4: [() => `10.${byte(2)}.${byte(256)}.${byte(256)}`, 22],
    ipv6: [() => `2001:db8::${byte(2)}:${byte(65_536).toString(16)}`, 118],
  };
  for (const [family, [address, fewestBits]] of Object.entries(makers)) {
    const networks = Array.from({ length: 300 }, () => [address(), fewestBits + byte(11)]);
    const reference = new BlockList();
    for (const [network, bits] of networks) reference.addSubnet(network, bits, family);
    const list = await listOf(networks.map((each) => each.join('/')));
    const asked = Array.from({ length: 3000 }, address);
    const covered = asked.filter((each) => reference.check(each, family));
    expect(covered.length).toBeGreaterThan(300);
    expect(asked.filter((each) => list.has(each))).toEqual(covered);
  }
});

test.each([
  ['aBc9', 'AbC9', STOPS],
  ['e-brief.example', 'ebrief.example', STOPS],
  ['BRINDLE, Tessa', 'Tessa Brindle', false],
  ['Jörg', 'Joerg', false],
  ['*.burner.example', 'a.burner.example', false],
  ['198.51.100.0/24', '198.51.100.7', false],
])(
  'with the entry %s, match: exact misses %s, and match: loose takes only its loose form',
  async (entry, value, loose) => {
    expect(await found(entry, value, 'exact')).toBe(false);
    expect(await found(entry, entry, 'exact')).toBe(true);
    expect(await found(entry, value, 'loose')).toBe(loose);
  },
);

test('a policy names the match of a list only if it is set', async () => {
  const rules = { pay: [{ when: 'payee in a || payee in b', verdict: 'veto' }] };
  const { rulebook } = await openRules({ rules, lists: { a: ['x'], b: { entries: ['x'], match: 'exact' } } });
  const [a, b] = rulebook.lists;
  expect(Object.keys(a)).toEqual(['name', 'entries', 'sha256']);
  expect(b).toEqual({ ...a, name: 'b', match: 'exact' });
});

test.each([
  '198.51.100.0/33',
  '198.51.100.9-198.51.100.7',
  '198.51.100.7 12',
  '2001:db8::1 12',
  '.burner.example',
  '0.0.0.0 a.example www.a.example',
  'address=/a.example/0.0.0.0',
  'local-zone: "a.example." always_null',
  'https://a.example/pay 2026',
  '||a.example^$all',
])('the entry %s gives one note, which names the list and advises holds', async (entry) => {
  const notes = [];
  await listOf([entry, entry], notes);
  await listOf({ entries: [entry], match: 'exact' }, notes);
  expect(notes).toEqual([expect.stringMatching(/list blocked .*2 entries.*holds/)]);
});

test.each([
  ['T-11 # stolen', 'T-11'],
  ['T-11 // case 4', 't11'],
  ['Jane Doe (deceased)', 'Doe Jane'],
  ['CH9300762011623852957 (closed)', 'CH9300762011623852957'],
])('without holds, the line %s stops %s, and approves only itself', async (line, value) => {
  const notes = [];
  const file = fileOf(`id\nT-10\n${line}\n`);
  for (const list of [await listOf(file, notes), await listOf([line], notes)])
    expect([value, line, 'T-12'].map((each) => list.has(each))).toEqual([STOPS, true, false]);
  expect(notes).toEqual([]);
  expect((await listOf({ file, remark: 'none' })).has(value)).toBe(false);
});

test('without holds, a range before a remark approves nothing', async () => {
  expect((await listOf(['198.51.100.0/24 # ours'])).has('198.51.100.7')).not.toBe(true);
});

test('a user name in small letters stops the name, but not a host that looks like it', async () => {
  const list = await listOf(['m.garcia', 'm-shop.example']);
  expect(list.has('M.García')).toBe(STOPS);
  expect(list.has('M.Shop.Example')).toBe(false);
});

test('ids, names and whole sites give no note', async () => {
  const notes = [];
  await listOf(['4111*', '411100-411199', 'Store # 5', 'TRADING CO.LTD', 'Alfa s.r.o.', 'J.P. Morgan'], notes);
  await listOf(['*.a.example', '198.51.100.0/24', 'ann@a.example', 'https://a.example/?to=b.example'], notes);
  expect(notes).toEqual([]);
});

test('a name with a misread apostrophe or letter loads with a note, and is found', async () => {
  const notes = [];
  const list = await listOf(fileOf('name\nAnn Lee\nO\u0092NEIL Tom\n\u008aimek Jan\n'), notes);
  expect(notes).toEqual([expect.stringMatching(/Line 3 has a control character.*2 entries/)]);
  expect(["Tom O'Neil", 'Jan Simek'].map((name) => list.has(name))).toEqual([STOPS, STOPS]);
});

describe('several files', () => {
  const filesOf = () => [
    fileOf('name\nAnn\n', 'main.csv'),
    fileOf('1,Bob\n2,Cy\n', 'aliases.csv'),
    fileOf('id\nDan\n'),
  ];

  test('are one list', async () => {
    const [main, aliases, more] = filesOf();
    const hashOf = async (setting) => (await listOf(setting)).sha256;
    expect(await hashOf([main])).toBe(await hashOf(['Ann']));
    expect(await hashOf({ file: [main, more], match: 'exact' })).toBe(await hashOf(['Ann', 'Dan']));
    expect(await hashOf([main, { file: aliases, column: 2 }])).toBe(await hashOf(['Ann', 'Bob', 'Cy']));
  });

  test('fail by the name of the one that is missing', async () => {
    const error = { code: 'CONFIG_LIST', data: { file: 'gone.csv' } };
    await expect(listOf([filesOf()[0], 'gone.csv'])).rejects.toMatchObject(error);
  });

  test('are not taken for entries in silence', async () => {
    const notes = [];
    expect((await listOf(['setup.exe', 'gone.txt'], notes)).has('gone.txt')).toBe(true);
    expect((await listOf({ entries: ['gone.txt'] }, notes)).has('gone.txt')).toBe(true);
    expect((await listOf(['robots.txt', 'gone.txt'], notes)).has('gone.txt')).toBe(true);
    expect((await listOf([fileOf('Ann', 'NAME'), 'Eve'], notes)).has('Eve')).toBe(true);
    expect(notes).toEqual(Array(3).fill(expect.stringContaining('reads no such file')));
  });

  test('are known to the home, to backups and to --rules', () => {
    const lists = {
      a: ['home:a.csv', { file: 'b.dat' }],
      b: { file: ['c.csv'] },
      c: ['x', 'y.csv'],
      d: { entries: ['z.csv'] },
    };
    const settings = structuredClone({ lists });
    resolveInHome(settings, 'h');
    expect(filesNamedIn(settings).map(({ path }) => path)).toEqual([join('h', 'a.csv'), 'b.dat', 'c.csv']);
  });

  test.each([
    [{ file: [] }],
    [['a.csv', { file: 'b.csv', holds: 'ids' }]],
    [{ file: 'a.csv', holds: 'domains' }],
    [{ file: 'a.csv', holds: 'hosts', match: 'loose' }],
    [['a.csv', { file: 'b.csv', match: 'exact' }]],
    [{ entries: ['a'], file: 'a.csv' }],
    [{ file: 'a.csv', match: 'fuzzy' }],
  ])('are refused as %j', (setting) => {
    expect(() => readLists({ a: setting }, 'lists')).toThrow(/lists\.a/);
  });
});

test.each([
  [
    'a title with commas',
    '# Bad networks, by us; free\r\n#\r\n#Updated: today\r\n192.0.2.0/24\r\n#192.0.2.9\r\na.example\r\n# End',
  ],
  ['remarks after semicolons', '; A list, 2026\n192.0.2.0/24 ; R1\na.example\t# why, and when\n'],
  ['the form of a hosts file', '# Hosts\n192.0.2.0/24\n0.0.0.0 a.example # why\n'],
  ['a long title and a header', `${'# Title, line\n'.repeat(150)}address\n192.0.2.0/24\n// more\na.example\n`],
  ['a header in a comment', '####\n# Terms, and more\n# no,host\n1,192.0.2.0/24\n2,a.example\n# End\n', 'host'],
  ['a remark without a blank', '192.0.2.0/24#why\na.example\n'],
  ['a numbered column', '# Terms, and more\n1,192.0.2.0/24\n2,a.example\n# End\n', 2],
])('a published list with %s has only its entries', async (_, content, column = undefined) => {
  const notes = [];
  const list = await listOf({ file: fileOf(content), column }, notes);
  expect(list.sha256).toBe((await listOf(['192.0.2.0/24', 'a.example'])).sha256);
  expect(notes).toEqual([]);
});

test('a row with cells is no comment, and gets a note', async () => {
  const notes = [];
  const list = await listOf({ file: fileOf('#,host\n1,b.example\n# 2,a.example\n'), column: 'host' }, notes);
  expect(list.has('a.example')).toBe(true);
  expect(notes).toEqual([expect.stringContaining('so its entry counts')]);
});

test.each([
  ['! Title: bad hosts\n||a.example^\n', ['www.a.example', 'a.example', 'www.a.example:443']],
  ['127.0.0.1\tlocalhost\n255.255.255.255\tbroadcasthost\n10.0.0.5\tnas\n0.0.0.0 a.example\n', ['a.example']],
  ['account\n#Order 17\n#INV.2024\n#4711\n', ['#Order 17', '#INV.2024', '#4711']],
  ['a.example\n', ['a.example:443']],
  ['at611904300234573201 # 2026\nBE68539007547034# y\n', ['AT611904300234573201', 'BE68539007547034']],
  [
    'CH9300762011623852957 # case 4\nGB29 NWBK 6016 1331 9268 19 ; case 5\n',
    ['CH9300762011623852957', 'GB29NWBK60161331926819'],
  ],
])('the list %j stops %j', async (content, values) => {
  const list = await listOf(fileOf(content));
  for (const value of values) expect(list.has(value), value).not.toBe(false);
  expect(list.has('b.example:443')).toBe(false);
});

test('an entry with # is no comment, and a line keeps its number below comments', async () => {
  const entries = ['#4711', '#tag', '#1 Motors', 'Store # 5', 'SK01 Warehouse North # 2', 'ab12cd34ef56ab78cd90#1'];
  expect((await listOf(fileOf(`# Shops\n${entries.join('\n')}`))).sha256).toBe((await listOf(entries)).sha256);
  await expect(listOf(fileOf('# A\n# B\nid\n4.11111E+15\n'))).rejects.toThrow('Line 4');
  expect((await listOf(fileOf('# Nothing is listed today.\n'))).size).toBe(0);
});

test('a list of ids says how many lines it took as comments although they may be entries', async () => {
  const notes = [];
  await listOf(fileOf('# Orders\n#Order 17\nA-1\n# 18\n'), notes);
  expect(notes).toEqual([expect.stringContaining('count as comments (2 in all)')]);
});

test('a list without holds keeps its frozen results', async () => {
  const frozen = JSON.parse(
    readFileSync(new URL('../../compatibility/fixtures/lists-1/results.json', import.meta.url), 'utf8'),
  );
  const texts = Object.keys(frozen);
  for (const entry of texts) {
    const list = await listOf({ entries: [entry] });
    const sure = texts.filter((value) => list.has(value) === true);
    const doubtful = texts.filter((value) => typeof list.has(value) !== 'boolean');
    expect({ sure, doubtful }, entry).toEqual({
      sure: frozen[entry].sure.map((i) => texts[i]),
      doubtful: frozen[entry].doubtful.map((i) => texts[i]),
    });
  }
});

describe.each([
  ['partner.example', 'bob@partner.example'],
  ['*.partner.example', 'https://www.partner.example/pay'],
  ['198.51.100.0/24', 'http://198.51.100.7/pay'],
])('a list without holds that has %s, and the value %s', (entry, from) => {
  async function judge(...mail) {
    const { rulebook } = await openRules({ lists: { known: [entry, 'ann@mail.example'] }, rules: { mail } });
    return rulebook.judge({ kind: 'mail', data: { from, amount: 5 } });
  }
  const approve = (when) => ({ when, verdict: 'approve' });

  test('a rule that would approve by the match does not fire, so the other rules decide', async () => {
    const known = approve('from in known');
    expect(await judge(known, approve('amount < 100'))).toEqual({ verdict: 'approve', fired: ['mail.2'] });
    expect(await judge(known, { otherwise: 'reject' })).toEqual({ verdict: 'reject', fired: ['mail.2'] });
  });

  test('the match never helps to approve', async () => {
    for (const when of ['from in known', '!(from in known)'])
      expect(await judge({ when, verdict: 'reject' })).toEqual({ verdict: 'reject', fired: ['mail.1'] });
    expect(await judge(approve('!(from in known)'))).toMatchObject({ fired: [], failed: [{ name: 'mail.1' }] });
  });
});

test('beside ids, a value without a scheme needs four parts to be an IP address', async () => {
  const ranges = ['185.220.0.0/16', '10.0.0.0/8'];
  const mixed = await listOf([...ranges, 'A-17']);
  const onlyRanges = await listOf(ranges);
  for (const value of ['3118211234', 170000000, '10.5.1', '10.5', '0xB9DC0001', '170000000/2', '１７０００００００']) {
    expect(mixed.has(value), value).toBe(false);
    expect(onlyRanges.has(value), value).toEqual(STOPS);
  }
  for (const value of [
    'http://3118211234/',
    '//10.5.1/',
    '10.0.0.1/a',
    '0xA.0.0.1',
    '[::ffff:a00:1]/a',
    '1／@10.0.0.1',
  ])
    expect(mixed.has(value), value).toEqual(STOPS);
});

test.for(['localhost', 'intranet', 'admin@corp.example', 'admin2@corp.example', '198.51.100.4 # scanner'])(
  'the entry %s is no id, so a disguised address is still stopped',
  async (entry) => {
    const list = await listOf(['203.0.113.0/24', entry]);
    for (const value of ['0xcb007109', '3405803785:8080/admin']) expect(list.has(value), value).toEqual(STOPS);
  },
);
