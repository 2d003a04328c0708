import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EntryList, NOT_OF, RESPELT } from '../../../src/records/rules/entry-list.ts';
import { ListPacker } from '../../../src/records/rules/list-packer.ts';
import { readListFile } from '../../../src/tables/list-file.ts';
import { loadList } from '../../../src/validator/policy/lists.ts';
import { openRules } from '../../../src/validator/policy/rules.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const MATCHES = {
  hosts: {
    entries: ['Bad.example', 'bücher.example', '*.evil.example', 'metam-ask.example', '198.51.100.7'],
    sure: ['BAD.example.', 'bad。example', 'xn--bcher-kva.example', 'a.b.evil.example', '::ffff:198.51.100.7'],
    doubtful: [
      'evil.example',
      'bad.example:8',
      'https://a.evil.example/a b',
      'ann@bad.example',
      'mailto:ann@bad.example',
      'ssh://BAD.example',
      'https:\\\\b%61d.example',
      'https://good.example@bad.example',
      'https://good.example／@bad.example',
      'ht\ttp://bad.exam\nple',
      'http://3325256711/',
    ],
    absent: [
      'metamask.example',
      'a.bad.example',
      'https://bad.example@good.example/bad.example',
      '198.51.100.8',
      'localhost',
      'good.example/@bob',
      'https://good.example/a b.pdf',
    ],
    unknown: [
      'see bad.example',
      'Forbidden',
      'https://good.example/,https://bad.example/',
      'https://good.example/ https://bad.example/',
      'https://bad.example\nhi',
      'https://good.example\\@bad.example/',
      'javascript://good.example/%0aalert(1)',
      'mailto:a@good.example?cc=b%40bad.example',
      12,
      'good.example/a@bad.example',
      'a@bad.example,b@good.example',
      'bad.example,good.example',
      `${'字'.repeat(2600)}.example`,
      `https://good.example/${'a'.repeat(9000)}`,
    ],
  },
  urls: {
    entries: ['https://BAD.example/login', 'https://bad.example/（1）', `http://198.51.100.7/${'a'.repeat(500)}`],
    sure: [
      'https://bad.example/%EF%BC%881%EF%BC%89',
      'https://bad.example:443/./login',
      'https://@bad.example/login',
      `http://0xC6336407/${'a'.repeat(500)}`,
    ],
    doubtful: [
      'https://bad.example／@other.example/../login',
      'https://bad.example/login/#',
      'https://ann@bad.example.//L%6Fgin#top',
    ],
    absent: [
      'https://bad.example/',
      'http://bad.example/login',
      'https://bad.example/login?a',
      'https://b-ad.example/login',
    ],
    unknown: ['bad.example/login', 'https://', 'no link'],
  },
  addresses: {
    entries: ['198.51.100.0/24', '2001:db8::1', '10.0.0.5:8443', '010.0.0.1'],
    sure: ['198.51.100.7', '[2001:DB8:0::1]', '10.0.0.5:8443'],
    doubtful: [
      '198.51.100.7.',
      '0xC6.0x33.0x64.0x7',
      3325256711,
      '198.051.100.007',
      'http://198.51.100.7/',
      '10.0.0.5',
      '10.0.0.1',
      '8.0.0.1',
    ],
    absent: ['198.51.101.7', '198.51.101.7:443', 'fe80::1%eth0'],
    unknown: ['198.051.100.007.', 'shop.example', '198.51.100.256', '198.0.0.0/8', '192.0.2.1, 198.51.100.7'],
  },
  names: {
    entries: ['m.garcía', 'LÖWE, Jörg', '7-28'],
    sure: ['7-28'],
    doubtful: ['M.Garcia', 'Joerg Loewe'],
    absent: ['Jörg'],
    unknown: [4711, '???'],
  },
  ids: {
    entries: ['AB CD', '007', '10.0.0.0/8'],
    sure: ['007'],
    doubtful: ['ab-cd', 7],
    absent: ['CD AB', '10.0.0.1'],
  },
};

test.each(Object.entries(MATCHES))('a list of %s matches by its type', async (holds, { entries, ...groups }) => {
  const list = await loadList('blocked', { entries, holds }, [], []);
  const answers = { sure: true, doubtful: RESPELT, absent: false, unknown: NOT_OF[holds] };
  for (const [group, values] of Object.entries(groups))
    for (const value of values) expect(list.has(value), String(value)).toBe(answers[group]);
});

test('long values that follow each other get their own answers', async () => {
  const list = await loadList('blocked', { entries: ['AB'], holds: 'ids' }, [], []);
  const answers = [...'BBCB'].map((letter) => list.has(`A${'-'.repeat(9000)}${letter}`));
  expect(answers).toEqual([RESPELT, RESPELT, false, RESPELT]);
});

async function open(content, { holds, column, match }) {
  const file = join(temporaryDirectory(), 'list.txt');
  writeFileSync(file, content);
  const packer = new ListPacker(match, holds);
  const notes = await readListFile({ file, column, names: ['link'] }, packer);
  return { list: new EntryList(packer.pack()), notes };
}

const ACCOUNT = 'DeadDEAd00000000000000000000000000001300';

test.each([
  ACCOUNT,
  ACCOUNT.toUpperCase(),
  `${ACCOUNT} # stolen`,
  `0x${ACCOUNT}`,
  `ETH 0x${ACCOUNT}`,
  `Digital Currency Address - ETH 0x${ACCOUNT};`,
  `ETH:${ACCOUNT}`,
  `Exploiter #2 0x${ACCOUNT}`,
  `0xName [0x${ACCOUNT}]`,
  `https://explorer.example/address/0x${ACCOUNT}`,
  `0x${'2'.repeat(40)} 0x${ACCOUNT}`,
  `eip155:1:0x${ACCOUNT}`,
])('the entry %s stops its account with 0x and without', async (entry) => {
  const { list } = await open(`0x${'1'.repeat(40)}\n${entry}\n`, { holds: 'ids' });
  for (const prefix of ['0x', '', '0'.repeat(24), `0x${'0'.repeat(24)}`]) {
    expect(list.has(prefix + ACCOUNT.toLowerCase())).toBe(RESPELT);
    expect(list.has(prefix + ACCOUNT.replace('13', '14'))).toBe(false);
  }
});

test.each([40, 64])('a number that is padded to %i hex digits does not match a short id', async (digits) => {
  const { list } = await open(`1. 0x${ACCOUNT}\n4586\n`, { holds: 'ids' });
  for (const number of ['1', '4586']) expect(list.has(`0x${number.padStart(digits, '0')}`)).toBe(false);
});

test('an account in a remark is not listed', async () => {
  const { list } = await open(`T-11 # paid by 0x${ACCOUNT}\n`, { holds: 'ids' });
  expect(list.has(`0x${ACCOUNT}`)).toBe(false);
});

async function read(holds, content, column) {
  const { list, notes } = await open(content, { holds, column });
  return { entries: Buffer.from(list.lines).toString().split('\n').slice(0, -1), notes };
}

const HOSTS = ['a.example', 'b.example'];

test.each([
  ['hosts', '\ufeff#Title, date\r\n\r\n"a.example",\r\nb.example\t# why\r\n', HOSTS],
  ['hosts', '["a.example",\n "b\\u002eexample"]', HOSTS],
  ['hosts', '[{"site": "a.example"}, {"site": "b.example"}]', HOSTS],
  ['hosts', 'Hostname\na.example\n#c.example\nb.example', HOSTS],
  ['hosts', 'a.example\nintranet', ['a.example', 'intranet']],
  ['hosts', 'sep=;\nsince;link\n2020;a.example\n2021;b.example', HOSTS],
  ['hosts', '127.0.1.1\tdev-host\nfe80::1%lo0 localhost\n0.0.0.0 0.0.0.0\n0.0.0.0 \t a.example\tb.example#why', HOSTS],
  ['hosts', '[Adblock Plus 2.0]\n!Title\n||a.example^\n||192.0.2.5^', ['*.a.example', '192.0.2.5']],
  ['urls', 'http://a.example/1,2;3\nhttp://b.example/#a # why', ['http://a.example/1,2;3', 'http://b.example/#a']],
  ['urls', '# id,link\n1,http://a.example/\n2,http://b.example/', ['http://a.example/', 'http://b.example/']],
  ['addresses', '; Title\n192.0.2.0/24 ; R1\n::1#why', ['192.0.2.0/24', '::1']],
  ['addresses', '192.0.2.5\t12\n192.0.2.6\t3', ['192.0.2.5', '192.0.2.6'], 1],
  ['names', 'BRINDLE, Tessa\nVALE, Orrin\n"Store # 5"', ['BRINDLE, Tessa', 'Store # 5', 'VALE, Orrin']],
  ['urls', 'http://a.example/,', ['http://a.example/', 'http://a.example/,']],
  ['names', 'name\nDoe, Jane\nRoe, Rick', ['Doe, Jane', 'Roe, Rick']],
  ['names', 'name\nDoe, Jane', ['Doe, Jane'], 'name'],
  ['ids', 'id\nA-1\nauth|1\nA-2', ['A-1', 'A-2', 'auth|1']],
  [undefined, '# Title\nT-11\n# More\nT-27', ['T-11', 'T-27']],
  ['names', '"A,B"\n"C;D"', ['A,B', 'C;D']],
  ['hosts', 'host\na.example\nb.example # 1,000 hits', ['a.example', 'b.example']],
  ['ids', '# Orders\n#Order 17\nCH9300762011623852957 # why', ['#Order 17', 'CH9300762011623852957']],
  ['ids', '[12345678901234567890, "007"]', ['007', '12345678901234567890']],
])('a list of %s loads %j without a note', async (holds, content, entries, column = undefined) => {
  expect(await read(holds, content, column)).toEqual({ entries, notes: [] });
});

test.each([
  ['hosts', '# Domains\nserver:\nlocal-zone: "a.example." always_null', 2],
  ['hosts', 'a.example\r\n\r\nhttps://b.example/', 3],
  ['hosts', '||a.example^\n@@||b.example^', 2],
  ['hosts', 'a.example##.banner', 1],
  ['hosts', '192.0.2.5 spam', 1],
  ['hosts', '[\n"a.example",\n"b example"]', 3],
  ['hosts', 'domain\nForbidden', 2],
  ['urls', 'http://a.example/\nhttp://b.example/ 12', 2],
  ['addresses', '198.51.100.7 12', 1],
  ['addresses', '198.51.100.7\n198.51.10', 2],
  ['addresses', '198.51.100.0/33', 1],
  ['addresses', '# Blocks\n198.51.100.0\t198.51.100.255\t24', 2, 1],
  ['names', '36,Ann\n37,Bob', 1, 1],
  ['ids', 'A-1\nA-2,A-3\nA-4', 2],
  ...[';US', '|US'].map((cell) => ['names', `name\nAl Bo\nJane Doe${cell}`, 3]),
  ['names', 'Rick Roe\nJane Doe,US\nAl Bo', 2],
  ['names', 'name\nRick Roe;UK\nJane Doe;US', 2],
  ['ids', 'id\nA-1\n#N/A', 3],
  ['names', 'name\nRick Roe\nJane Doe,US\nA B', 3],
  ['urls', 'url\nhttps://a.example/,spam\nhttps://b.example/,spam', 2],
  ['addresses', 'from,to\n10.0.1.1,10.0.1.1\n10.0.0.1,10.0.0.9', 3, 'from'],
  ['urls', 'https://a.example/*', 1],
  ['urls', 'hxxps://a.example/', 1],
  ['addresses', 'start,end\n198.51.100.0,198.51.100.255', 2, 'start'],
])('a list of %s refuses %j at line %i', async (holds, content, line, column = undefined) => {
  const error = { code: 'CONFIG_LIST', message: expect.stringContaining(`Line ${line} `) };
  await expect(read(holds, content, column)).rejects.toMatchObject(error);
});

test.each([
  ['urls', 'http://a.example/,phishing\nhttp://b.example/,spam', 'column: NAME'],
  ['hosts', '["a.example", "b.exa', 'JSON'],
  ['ids', '["a", null]', 'Value 2'],
  ['ids', '<html>\n<p>', 'web page'],
  ['hosts', '', 'no entries'],
  [undefined, '["a.example", "b.example"]', 'holds'],
])('a list of %s refuses the whole file %j', async (holds, content, advice) => {
  await expect(read(holds, content)).rejects.toThrow(advice);
});

test.each([
  ['link in sites', 'https://a.example/', undefined],
  ['host(link) in sites', 'https://a.example/', 'approve'],
  ['!(link in sites)', 'https://b.example/', 'approve'],
  ['!(link in sites)', 'no host', undefined],
])('the approving rule %s gives %s the verdict %s', async (when, link, verdict) => {
  const lists = { sites: { entries: ['a.example'], holds: 'hosts' } };
  const { rulebook } = await openRules({ lists, rules: { visit: [{ when, verdict: 'approve' }] } });
  expect(rulebook.judge({ kind: 'visit', data: { link } }).verdict).toBe(verdict);
  expect(rulebook.lists[0].holds).toBe('hosts');
});

test.each([`https://a.example:${'0'.repeat(300)}443/`, `https://a${'%C2%AD'.repeat(99)}.example/`])(
  'padding %# does not get a URL past a list without holds',
  async (url) => {
    const list = await loadList('blocked', ['a.example'], [], []);
    expect(list.has(url)).toBe(NOT_OF.hosts);
  },
);

test('a final dot does not get a padded address past a list without holds', async () => {
  const list = await loadList('blocked', ['1.10.16.0/20'], [], []);
  expect(list.has('001.010.016.005.')).toEqual(RESPELT);
});

const REMARKS = [
  ' # why',
  ' #Why',
  '# why',
  ' //why',
  ' - why',
  ' [closed]',
  ' (closed)',
  '(closed)',
  ' 2026-01-02',
  ' # lost, see; mail',
  ' (lost, 2024)',
  '\t# why',
  '// why',
  '（盗難）',
  '，盗難',
  '、盗難',
  ' 3 May 2024',
  ' deceased',
];

test.each([
  ['ids', 'T-11', 't11', [...REMARKS, '|stolen', ' Jane Doe', ' STOLEN', ' # 4711', ' 2024', ':why', '--why', '—why']],
  ['ids', 'T11', 't-11', REMARKS],
  ['names', 'Jane Doe', 'DOE, Jane', [...REMARKS, ', US', ', 1 Jan 1970', ': fraud']],
  ['urls', 'https://a.example/pay', 'https://A.example/./pay', [';spam', '|spam', '（盗難）']],
])('a list of %s stops %s before a remark', async (holds, entry, respelt, remarks) => {
  for (const remark of remarks) {
    const { list } = await open(`link\n${entry}${remark}`, { holds });
    expect(list.has(entry), remark).toBe(RESPELT);
    expect(list.has(respelt), remark).toBe(RESPELT);
    expect(list.has(entry + remark.replace('\t', ' ')), remark).toBe(true);
  }
});

test.each([
  'T-11: stolen',
  'T-11- stolen',
  '"T-11" # stolen',
  '"T-11 # stolen, lost"',
  'link,since\nT-11 # stolen,2024',
  'T-11\t# a\nT-12\t# b',
])('an exact list with %j stops the id', async (content) => {
  const { list } = await open(content, { holds: 'ids', match: 'exact' });
  expect(list.has('T-11')).toBe(RESPELT);
});

test.each([
  ...[' (Lost)', ' #stolen', ' # 2024'].map((remark) => ['ids', 'T-11', remark]),
  ...[' (deceased)', ' - fraud', ' # Fraud'].map((remark) => ['names', 'Jane Doe', remark]),
])('a table of %s stops %s before "%s" in its cell', async (holds, entry, remark) => {
  const { list } = await open(`link,since\n${entry}${remark},2024`, { holds });
  expect(list.has(entry)).toBe(RESPELT);
});

test('a wide slash gives no sure match for a URL that is also listed with a remark', async () => {
  const { list } = await open('https://a.example/@b.example\nhttps://a.example/@b.example;ours', { holds: 'urls' });
  expect(list.has('https://a.example／@b.example')).toBe(RESPELT);
});

test('a remark leaves an exact list exact, and does not weaken another line', async () => {
  const { list } = await open('T-11 # stolen\nT-12 # stolen\nT-12', { holds: 'ids', match: 'exact' });
  expect(list.has('T-11')).toBe(RESPELT);
  expect(list.has('t11')).toBe(false);
  expect(list.has('T-12')).toBe(true);
});

test.each([
  ['ids', '"Shop North"', 'Shop'],
  ['ids', '["Shop North"]', 'Shop'],
  ['ids', 'link,since\nShop North,2020', 'Shop'],
  ['ids', '4111 1111 1111', '4111'],
  ['names', 'VISION (HONG KONG) TRADING', 'Vision'],
  ['urls', 'https://good.example;@bad.example/', 'https://good.example/'],
  ['names', 'Müller + Sohn', 'Müller'],
  ['names', 'Jan Peter van Dijk', 'Jan Peter'],
  ['names', 'GARCIA LOPEZ, Juan', 'Garcia Lopez'],
  ['names', 'Jane Doe-Smith & Sons', 'Jane Doe'],
])('a list of %s with %j does not stop %s', async (holds, content, value) => {
  const { list } = await open(content, { holds });
  expect(list.has(value)).toBe(false);
});
