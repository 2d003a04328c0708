import { createHash } from 'node:crypto';
import { afterEach, expect, test, vi } from 'vitest';
import { EntryList } from '../../../src/records/rules/entry-list.ts';
import { ListPacker } from '../../../src/records/rules/list-packer.ts';
import { Rulebook, type RuleVerdict } from '../../../src/records/rules/rulebook.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';

type Data = Record<string, unknown>;

const WINDOWS = parseWindowSet({
  kind: 'card',
  windows: {
    cards: { by: 'device', over: '1d', value: 'distinct(card)' },
    count: { by: 'device', over: '1d', value: 'count' },
    gap: { by: 'device', over: '1h', value: 'since' },
  },
});
const packer = new ListPacker();
for (const entry of ['4711', '5,000', 'A\u200bB', 'holder', 'cardNumber']) packer.add(entry, 'An entry');
const BLOCKED = new EntryList(packer.pack());

function rulebookOf(when: string, verdict: RuleVerdict = 'reject', length = 1): Promise<Rulebook> {
  const rules = Array.from({ length }, (_, i) => ({ kind: 'card', name: `card.${i}`, when, verdict }));
  return Rulebook.of(rules, new Map([['blocked', BLOCKED]]), [WINDOWS]);
}

async function resultOf(when: string, data: Data, verdict?: RuleVerdict, rules?: number): Promise<boolean | string> {
  const outcome = (await rulebookOf(when, verdict, rules)).judge({ kind: 'card', data });
  return outcome?.failed?.[0]?.problem ?? outcome !== undefined;
}

afterEach(() => vi.unstubAllEnvs());

test('a loop cannot be computed over a sparse array that arrives as an object', async () => {
  expect(await resultOf('tags.exists(tag, tag == "stolen")', { tags: { 0: 'new', 2: 'gold' } })).toContain('list');
});

test.each([
  'a == "AB"',
  'a == "AB "',
  'a in ["AB"]',
  'a in {"AB": 1}',
  '{"AB": 1}[a] == 1',
  'a in blocked',
  '"AB" in tags',
  '"AB" in names',
  'a.startsWith("AB") && a.endsWith("AB")',
  'a.contains("ＡＢ")',
  'a.matches("^AB$")',
  'a.lowerAscii() == "ab"',
  'a.substring(0, 1) == "A"',
  'a.substring(size(a) - 1) == "B"',
  'a.indexOf("AB") == 0',
  'a.indexOf("AB") != -1',
  'a >= "AA" && a <= "AC"',
  '!(a.lowerAscii() != "ab")',
  'a.lowerAscii().split(",").exists(x, x == "ab")',
  '"ab" in tags.map(x, x.lowerAscii())',
  'tags[0].startsWith("AB")',
  'size(tags.filter(x, x.startsWith("AB"))) != 0',
  'names.exists(k, k.matches("^AB$"))',
  'items.exists(x, x.a == "AB")',
])('the rule %s fires on every spelling of AB, and not on another text', async (when) => {
  const on = (a: string) => resultOf(when, { a, tags: [a], items: [{ a }], names: { [a]: 1 } });
  for (const a of ['AB', 'AB ', '\u00a0AB', 'ＡＢ', 'A\u200bB']) expect(await on(a), a).toBe(true);
  expect(await on(' XYZ')).not.toBe(true);
});

test('a rule approves only if it holds for the written and for the plain text', async () => {
  for (const when of ['a == 7995', 'a.startsWith("79")', 'a.matches("^7995")', 'a.lowerAscii() in ["7995"]'])
    for (const a of [' 7995', '７９９５'])
      expect([await resultOf(when, { a }), (await resultOf(when, { a }, 'approve')) === true], when).toEqual([
        true,
        false,
      ]);
  expect(await resultOf('a != "AB"', { a: 'AB ' }, 'approve')).toBe(false);
  expect(await resultOf('a == "AB"', { a: 'AB ' }, 'approve')).toBe(false);
  expect(await resultOf('a != "AB"', { a: 'CD ' }, 'approve')).toBe(true);
});

test.each([
  ['a.contains("casino")', ' '],
  ['a == "Y"', ' '],
  ['size(a) > 5', 'abcd…'],
  ['size(a.trim()) > 5', 'น้ำดำ'],
  ['a.split(" ").exists(x, size(x) > 5)', 'น้ำดำ'],
  ['size(a) != 8', 'AB12    '],
  ['a.substring(4, 8) == "XXXX"', 'AB12    '],
  ['a.substring(2, 4) != "AB"', '  AB12'],
  ['!a.matches("^[ｦ-ﾟ ]+$")', 'ﾔﾏﾀﾞ'],
  ['a.matches("[^ｦ-ﾟ ]")', 'ﾔﾏﾀﾞ'],
  ['!a.lowerAscii().matches("^[0-9]+ m²$")', '50 m²'],
  ['!a.startsWith("RE: ")', 'RE: '],
  ['a.contains("™")', 'ATM'],
])('the rule %s reads %j as it is written', async (when, a) => {
  expect(await resultOf(when, { a })).toBe(false);
  expect(await resultOf(`!(${when})`, { a }, 'approve')).toBe(true);
  expect(await resultOf(`b.startsWith("KP") && !(${when})`, { a, b: ' ＫＰ' })).toBe(true);
});

test('a field is an id if it is compared with the id of a later rule', async () => {
  const rules = ['a == b', 'b == "x"'].map((when) => ({ kind: 'card', name: when, when, verdict: 'veto' as const }));
  expect((await Rulebook.of(rules, new Map())).fieldsOf(rules[0]!).map(({ use }) => use)).toEqual(['id', 'id']);
});

test.each<[string, Data, boolean | RegExp]>([
  ['a in blocked', { a: ' ' }, /only blanks/],
  ['has(a) && a in blocked', { a: ' ' }, false],
  ['items.exists(x, has(x.p))', { items: [{ ｐ: 1 }] }, /other capitals/],
  ['a < "2026-03-01"', { a: '2026-02-28T23:30:00-05:00' }, /zone/],
  ['"2026-03-01T00:00" > a', { a: '2026-03-01T00:30:00+01:00' }, /zone/],
  ['a == "2026-03-01"', { a: '2026-03-01T00:00+01:00' }, /zone/],
  ['a < "2026-03-01"', { a: '2026-03-01T00:00:00-05:00' }, false],
  ['a.exists(p, p == "7995")', { a: { 0: '7995' } }, /send a list/],
  ['a.exists(p, p == "7995")', { a: { value: '7995' } }, /send a list/],
  ['a.exists(p, p in blocked)', { a: { first: '4711' } }, /send a list/],
  ['a.exists(p, p == "7995")', { a: { mcc: '7995' } }, /send a list/],
  ['a.exists(p, p in ["7995", "7801"])', { a: { mcc: ' 7801' } }, /send a list/],
  ['a.exists(p, p.lowerAscii().contains("casino"))', { a: { x: 'The Casino' } }, /send a list/],
  ['a.exists(p, p.matches("^79"))', { a: { x: '7995' } }, /send a list/],
  ['a.exists(p, p == "7995" && b == "x")', { a: { x: '7995' }, b: 'x' }, /send a list/],
  ['"7995" in a', { a: { mcc: '7995' } }, /send a list/],
  ['a.map(p, p.lowerAscii()).exists(p, p == "7995")', { a: { mcc: '7995' } }, /send a list/],
  ['"7995" in data.a.map(p, p.trim())', { a: { mcc: 7995 } }, /send a list/],
  ['a.filter(p, p != "x").exists(p, p == "7995")', { a: { x: '7995' } }, /send a list/],
  ['["7995"].exists(b, a.exists(p, p == b))', { a: { mcc: '7995' } }, /send a list/],
  ['a.exists(p, p >= "7995" && p <= "7999")', { a: { mcc: '7995' } }, /send a list/],
  ['a.exists(p, p == b)', { a: { mcc: 'x' }, b: 'x' }, /send a list/],
  ['a.exists(p, p == "7995")', { a: { mcc: ['7995'] } }, /send a list/],
  ['"7995" in a', { a: { b: { c: '7995' } } }, /send a list/],
  ['!a.all(p, p != "7995")', { a: { mcc: 7995 } }, /send a list/],
  ['a.all(p, p in blocked)', { a: { mcc: '4711' } }, /send a list/],
  ['a.exists(p, p.matches("^[0-9a-z]+$") && p in blocked)', { a: { mcc: '4711' } }, /send a list/],
  ['a.all(p, p.matches("^[0-9a-z]+$") && p in blocked)', { a: { mcc: '4711' } }, /send a list/],
  ['has(fee) && fee.amount > 1000', { 'fee.amount': 5000 }, /fields inside of it/],
  ['has(a.fee) && a.fee.net.amount > 1000', { a: { 'fee.net.amount': 5000 } }, /fields inside of it/],
  ['has(fee) && fee.amount > 1000', { fee: { amount: 5 }, 'fee.amount': 5 }, false],
  ['has(fee) && fee.amount > 1000', { 'fees.amount': 5000 }, false],
  ['has(fee) && fee > 9 || fee.net > 9', { 'fee.net': 5 }, false],
  ['"owner" in card && card.owner.id in blocked', { card: { 'owner.id': '4711' } }, /name with dots/],
  ['a.exists(i, "shop" in i && i.shop.id in blocked)', { a: [{ 'shop.id': '4711' }] }, /name with dots/],
  ['"owner" in card', { card: { no: '1', 'owner.name': 'x' } }, /name with dots/],
  ['card.exists(k, k == "owner")', { card: { no: '1', 'owner.name': 'x' } }, /name with dots/],
  ['card.exists(k, k == "owner")', { card: { no: '1', Owner: { name: 'x' } } }, true],
  ['card.exists(k, k in ["owner", "a"])', { card: { 'Owner.name': 'x' } }, /name with dots/],
  ['["owner"].exists(k, k in data.card)', { card: { 'Owner.name': 'x' } }, /name with dots/],
  ['["owner"].exists(n, card.exists(k, k == n))', { card: { 'Owner.name': 'x' } }, /name with dots/],
  ['card.exists(k, k == name)', { name: 'owner', card: { Owner: 'x' } }, true],
  ['card.exists(k, k.startsWith("own"))', { card: { no: '1', Owner: 'x' } }, /other capitals/],
  ['card.exists(k, k.startsWith("own") && card[k] > 5)', { card: { owned: 1, OWNER: 9 } }, /other capitals/],
  ['card.exists(k, k.startsWith("own"))', { card: { Owner: 'x', owner: 'x' } }, true],
  ['card.exists(k, k.contains("Hold"))', { card: { cardholder: 'x' } }, /other capitals/],
  ['card.exists(k, k.endsWith("ner"))', { card: { 'owner.name': 'x' } }, /name with dots/],
  ['card.filter(k, k != "no").exists(k, k.matches("^own[a-z]*$"))', { card: { Owner: 'x' } }, /other capitals/],
  ['card.exists(k, k.matches("^owner$"))', { card: { 'owner.name': 'x' } }, /name with dots/],
  ['card.exists(k, k in blocked)', { card: { Holder: 'x' } }, true],
  ['card.exists(k, k in blocked)', { card: { 'HOLDER.name': 'x' } }, /name with dots/],
  ['card.exists(k, k.lowerAscii().startsWith("own") && card[k] > 5)', { card: { Owner: 1 } }, false],
  ['prices.exists(k, k.matches("^[A-Z]{3}$") && prices[k] > 5)', { prices: { EUR: 1, fee: 9 } }, false],
  ['hosts.exists(k, k == host)', { host: 'example', hosts: { 'example.com': 1 } }, false],
  ['tags.exists(x, x.startsWith("own"))', { tags: ['Owner'] }, false],
  ['card.exists(k, k in blocked)', { card: { CARDnumber: 'x' } }, true],
  ['card.exists(k, k.lowerAscii() in blocked)', { card: { 'Holder.name': 'x' } }, /name with dots/],
  ['card.exists(k, "owner,cvv".contains(k))', { card: { Owner: 'x' } }, /other capitals/],
  ['card.exists(k, k.contains("ssn"))', { card: { ownerSSN: 'x' } }, /other capitals/],
  ['card.exists(k, k.contains("cardholder"))', { card: { cardHolder: 'x' } }, /other capitals/],
  ['card.exists(k, k.contains("ssn"))', { card: { businessName: 'x' } }, false],
  ['!card.all(k, k == "id" || k == "ID" || k == "pan")', { card: { id: 1, ID: 1, pan: 2 } }, false],
  ['!card.all(k, k.startsWith("usd") || k.startsWith("USD"))', { card: { USD: 1 } }, false],
  ['card.exists(k, k.endsWith("cardnumber"))', { card: { creditCardNumber: 'x' } }, /other capitals/],
  ['card.exists(k, k.contains("apikey"))', { card: { my_apiKey2: 'x' } }, /other capitals/],
  ['card.exists(k, k.lowerAscii() in blocked)', { card: { cardNumber: 'x' } }, true],
  ['card.exists(k, k == "owner") || role == "Owner"', { role: 'x', card: { Owner: 'x' } }, true],
  ['card.exists(k, k.contains("cardnumber"))', { card: { VISACardNumber: 'x' } }, /other capitals/],
  ['card.exists(k, k.contains("cardnumber"))', { card: { giftcardNumber: 'x' } }, /other capitals/],
  ['card.exists(k, k == "owner") || a.exists(k, k == "Owner")', { a: ['x'], card: { Owner: 'x' } }, true],
  ['card.exists(k, k == "owner" || card[k] == "Owner")', { card: { Owner: 'x' } }, true],
  ['host in data.hosts', { host: 'example', hosts: { 'example.com': 1 } }, false],
  ['"example.org" in hosts', { hosts: { 'example.com': 1 } }, false],
  ['prices.exists(k, prices[k] > 1000)', { prices: { b: 1 }, 'prices.a': 5000 }, /name with dots/],
  ['has(items) && items.exists(i, i.price > 1000)', { 'items.0.price': 5000 }, /fields inside of it/],
  ['items.exists(i, i > 1000)', { items: [1], 'items.1': 5000 }, /name with dots/],
  ['a.exists(o, o.fee.amount > 1000)', { a: [{ fee: { amount: 1 }, 'fee.amount': 5000 }] }, /name with dots/],
  ['a.map(p, p)[0] == "7995"', { a: { mcc: '7995' } }, /send a list/],
  [
    'a.exists(c, c in blocked) && b.exists(k, k.size() == 5)',
    { a: { mcc: '4711' }, b: { debug: 'on' } },
    /send a list/,
  ],
  [
    'b.exists(k, k.size() == 5) && a.exists(c, c in blocked)',
    { a: { mcc: '4711' }, b: { debug: 'on' } },
    /send a list/,
  ],
  ['a.exists(c, c in blocked) && b.exists(c, c in blocked)', { a: { mcc: '4711' }, b: { mcc: '4711' } }, /send a list/],
  ['a.exists(c, c in blocked) && b.exists(k, k.size() == 5)', { a: { mcc: '5411' }, b: { debug: 'on' } }, false],
  ['!a.exists(k, k == "vip")', { a: { vip: 'yes', tip: 1 } }, false],
  ['!a.all(k, k == "tip" || k == "fee")', { a: { tip: 1, fee: 2 } }, false],
  ['!a.all(k, k in ["tip", "fee"])', { a: { tip: 1, fee: 2 } }, false],
  ['a.exists(k, k.startsWith("x"))', { a: { tip: 1, note: 'none', paid: true } }, false],
  ['a.exists(k, k == "vip")', { a: { vip: 'yes' } }, true],
  ['a.all(k, k in ["tip", "fee"])', { a: { tip: 1, fee: 2 } }, true],
  ['"vip" in a', { a: { tip: 1 } }, false],
  ['"7995" in a', { a: { 2: '7995' } }, /send a list/],
  ['a.exists(k, k in blocked)', { a: { 4711: 5 } }, true],
  ['a.exists(k, k in blocked)', { a: { 4712: 5 } }, false],
  ['a.exists(k, a[k] in blocked)', { a: { 0: '4711' } }, true],
  ['a >= "10000" && a <= "19999"', { a: '80331-1234' }, false],
  ['a >= "10000" && a <= "19999"', { a: 'SW1A 1AA' }, false],
  ['a > "900"', { a: '1000eur' }, /spell numbers/],
  ['a > b', { a: '1000', b: 'unknown' }, /spell numbers/],
  ['a == 1 && 0 != a && b == false && a in [1]', { a: true, b: 0 }, true],
  ['a == 2', { a: true }, /compares a boolean/],
  ['a > 0 || a + 1 == 2', { a: true }, /cannot be used/],
  ['a != a.trim()', { a: 'x ' }, true],
  ['!has(a)', { a: ' ' }, true],
  ['a in {"7995": 1} && b in {7995: 1} && {"7995": 1}[a] == {7995: 1}[b]', { a: 7995, b: '7995' }, true],
  ['a in {"7995": 1}', { a: 5411 }, false],
  ['a in blocked', { a: '4711.0' }, true],
  ['a in blocked', { a: '4.71111E+15' }, /rounded/],
  ['a in blocked', { a: '5000' }, true],
  ['a in blocked', { a: 1.1 }, /fraction/],
  ['a in ["4711111111111111"]', { a: '4.71111E+15' }, /rounded/],
  ['string(a) in blocked', { a: 2 ** 60 }, /cannot use/],
  ['a == "7995"', { a: '7995.0' }, /two spellings/],
  ['a == 1000', { a: '1,000.00' }, /compares text/],
  ['a == 1000', { a: '100' }, false],
  ['a == 1', { a: 'true' }, /compares text/],
  ...['1000', '1,000.00', '1.000', ' 950 EUR', '$1000', '1e3', '1 000'].map((a): [string, Data, RegExp] => [
    'a > b',
    { a, b: '900' },
    /spell numbers/,
  ]),
  ['a > b', { a: ' 950', b: '900' }, true],
  ['a > b', { a: '10:15', b: '9:30' }, /spell numbers/],
  ['a > "09:30" && b >= "01000" && c < "N"', { a: '10:15', b: '01067', c: 'M' }, true],
  ['a > b && a >= "2026-03"', { a: '2026-03-01T08:00-05:00', b: '2026-03-01T09:00Z' }, true],
  ['a == b', { a: '2026-03-01 10:00+01:00', b: '2026-03-01T09:00Z' }, true],
  ['a > "2026-01-01"', { a: '03/01/2026' }, /ISO 8601/],
  ['a + b > c', { a: '1', b: '2', c: '9' }, /adds texts/],
  ['a + b == 1000', { a: '600', b: '400' }, /adds texts/],
  ['a + b in blocked && string(a) + b == c', { a: '47', b: '11', c: '4711' }, true],
  ['a + b in blocked', { a: 47, b: 11 }, /joining texts/],
  ['int(a) == 16', { a: '0x10' }, /cannot use/],
  ['int(a) == 0', { a: ' ' }, /cannot use/],
  ['int(a) == -12', { a: '-012' }, true],
  ['has(a) && a > 1', { A: 5 }, /other capitals/],
  ['has(a.b)', { a: 5 }, /no object/],
  ['items.exists(x, has(x.price) && x.price > 1)', { items: [{ Price: 5 }] }, /other capitals/],
  ['items.exists(x, x.price > 1)', { items: [{ price: 0, 'price ': 5 }] }, /other capitals/],
  ['items.exists(x, "price" in x)', { items: [{ Price: 5 }] }, true],
  ['has(items[0].price)', { items: [[{ price: 5 }]] }, /no object/],
  ['items.exists(x, has(x["unit price"]))', { items: [{ tax: 1 }, null] }, false],
  ['items.map(x, items.filter(y, y < x)) == [[], [1], [1, 2]]', { items: [1, 2, 3] }, true],
  ['a.substring(1, 4) == "BET" && a.charAt(0) == "🎲" && a.split("")[1] == "B"', { a: '🎲BET' }, true],
  ['a.indexOf("B") == 1 && a.lastIndexOf("B") == 3 && a.indexOf("B", 2) == 3', { a: '🎲B🎲B' }, true],
  ['a.substring(2) == "x"', { a: '🎲' }, /cannot use/],
  ['a.split("-", 2) == ["a", "b-c"]', { a: 'a-b-c' }, true],
  ['a.matches(r"\\bcasino\\b \\d+")', { a: 'to casino 12' }, true],
  ['timestamp(int(a)).getFullYear() == 2026 && int(timestamp(int(a))) == a', { a: 1790000000 }, true],
  ['timestamp(int(a)).getFullYear() == 2026', { a: 1790000000000 }, /cannot use/],
  ['timestamp(a) == timestamp(b)', { a: '2026-03-01T03:00', b: '2026-03-01 04:00:00+01:00' }, true],
  ['timestamp(a).getMonth() == 1', { a: '2026-02-31T09:00:00Z' }, /cannot use/],
  ['cards > 10 && cards >= 64 && cards != 3 && (has(cards) ? double(cards) : 0) * 2 > 100', { cards: 64 }, true],
  ['cards < 5 || cards in [1, 2] || -cards > 0 || count / cards > 2', { cards: 64, count: 100 }, false],
  ['cards > 65', { cards: 63 }, false],
  ['cards / count > 0.9', { cards: 64, count: 70 }, true],
  ...[
    'cards > 64',
    'cards == 70',
    'cards in [70]',
    'cards > a',
    'cards / count > 0.9',
    'cards % 2 == 1',
    'string(cards) == "70"',
    '1 / (cards - 70) > 0.5',
    'cards > cards',
  ].map((when): [string, Data, RegExp] => [when, { cards: 64, a: 65, count: 100 }, /stops counting at 64/]),
  ...['gap > 7200', 'gap < 7200', 'gap >= 3600', 'gap / 60 > a'].map((limit): [string, Data, RegExp] => [
    `has(gap) && ${limit}`,
    { a: 90 },
    /last 3600 seconds/,
  ]),
  ['has(gap) && gap <= 3600', {}, false],
  ['has(gap) && gap > 1800', {}, false],
  ['has(gap) && gap > 7200', { gap: 5 }, false],
  ['has(gap) && gap > 7200 && a > 100', { a: 5 }, false],
  ['!has(gap) || gap > 3600', {}, true],
])('the condition %s on %j gives %s', async (when, data, expected) => {
  expect(await resultOf(when, data)).toEqual(expected instanceof RegExp ? expect.stringMatching(expected) : expected);
});

test.each(['UTC', 'Europe/Berlin', 'America/New_York'])(
  'times have the same parts on a machine in %s',
  async (zone) => {
    vi.stubEnv('TZ', zone);
    const data = { spring: '2026-03-29T02:30:00Z', summer: '2026-07-01T00:30:00Z' };
    for (const when of [
      'timestamp(spring).getHours() == 2 && timestamp(spring).getHours("UTC") == 2',
      'timestamp(spring).getHours("Europe/Berlin") == 4 && timestamp(spring).getMinutes("Asia/Kathmandu") == 15',
      'timestamp(summer).getDayOfYear() == 181 && timestamp(summer).getDate("-00:45") == 30',
      'timestamp(summer).getDayOfWeek("America/New_York") == 2 && timestamp(summer).getDayOfMonth("UTC") == 0',
    ])
      expect(await resultOf(when, data), when).toBe(true);
  },
);

test('a pattern with a backspace is refused, with the right form', async () => {
  await expect(rulebookOf('a.matches("\\bbet\\b")')).rejects.toMatchObject({
    code: 'CONFIG_RULE',
    message: expect.stringContaining('r"\\bcasino\\b"'),
  });
});

test('a limit that its window cannot reach gets a warning', async () => {
  for (const when of ['cards > 64', '64 < cards', 'cards == 70', 'gap > 3600', 'gap < 2 * 3600'])
    expect((await rulebookOf(when)).warnings, when).toHaveLength(1);
  expect((await rulebookOf('cards >= 64 && 64 > cards && gap <= 3600 && count > 99')).warnings).toEqual([]);
});

test('the steps of filter grow with its list, and no faster', async () => {
  const when = 'items.filter(x, x.p > 0).size() > 3';
  const items = (length: number) => ({ items: Array.from({ length }, () => ({ p: 1 })) });
  expect(await resultOf(when, items(2000))).toBe(true);
  expect(await resultOf(when, items(100), 'reject', 200)).toBe(true);
});

test('a field is copied once for all rules', async () => {
  let reads = 0;
  const element = Object.defineProperty({}, 'p', { enumerable: true, get: () => ++reads });
  await resultOf('amount > 1', { amount: [element] }, 'reject', 20);
  expect(reads).toBe(1);
});

test('the hash of a list keeps the invisible characters of its entries, as in 0.2.0', () => {
  expect([BLOCKED.size, BLOCKED.sha256]).toEqual([
    5,
    createHash('sha256').update('4711\n5,000\nA\u200bB\ncardNumber\nholder\n').digest('hex'),
  ]);
});

test.each([
  ['a + b > 1 && c * d < e && count > f && (has(g) ? g : 0) > 1', 'number'],
  ['a in blocked && b == "x" && c in ["x"] && {"x": 1}[d] > 0', 'value id'],
  ['string(a) in blocked && string(b).startsWith("+49") && string(c) + string(d) == e', 'value id'],
  ['a in blocked || a == b || c in [b] || d != device', 'value id'],
  ['a > b && a > 5', 'number'],
  ['timestamp(a) - timestamp(b) > duration("1h") && c > "2026-01-01"', 'text time'],
  ['a.startsWith(b) && c.matches("x") && d.trim() in blocked && e + f in blocked', 'text'],
  ['a > b && c == 1 && double(d) > 1 && size(e) > 1 && type(f) == double && f > 1', 'value'],
])('the fields of %s have the type %s', async (when, type) => {
  const book = await rulebookOf(when);
  const types = book.fieldsOf(book.rules[0]!).map(({ wants, use = '' }) => `${wants} ${use}`.trim());
  expect([...new Set(types)]).toEqual([type]);
});
