import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { allocateRows, extractorFor } from '../../src/agent/features/extractor.ts';
import { decodeKnown, domainOf, encodeKnown } from '../../src/agent/features/known.ts';
import { listExtractor } from '../../src/agent/features/list.ts';
import { foldedOf, hostOf, partsOf, skeletonOf } from '../../src/agent/features/origin.ts';
import { originIds } from '../../src/agent/features/origin-ngrams.ts';
import type { Feeds } from '../../src/agent/processes/protocol.ts';
import { Scorer } from '../../src/agent/processes/scorer.ts';
import type { Json } from '../../src/app/record-format.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { hash32 } from '../../src/protocol/text-hash.ts';
import { FieldReader, fieldText } from '../../src/records/fields.ts';
import { RecordReader } from '../../src/records/reader.ts';
import { Columns } from '../../src/records/vector.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { withWindows } from '../../src/records/windows/window-values.ts';

const code = (expected: string): unknown => expect.objectContaining({ code: expected });

describe('an origin', () => {
  test.each([
    ['https://www.Example.COM:8443/path?q#f', 'example.com'],
    ['wss://user:pass@rpc.example.org', 'rpc.example.org'],
    ['example.org.', 'example.org'],
    ['  app.example.org\\@evil.example ', 'app.example.org'],
    ['https://google.com@evil.example/', 'evil.example'],
    [`${'a.'.repeat(125)}google.com.evil.example`, ''],
    [`https://${'a.'.repeat(246)}google.com.evil.example`, ''],
    ['', ''],
  ])('%s is host %s', (origin, host) => {
    expect(hostOf(origin)).toBe(host);
  });

  test.each([
    ['shop.example.co.uk', 'example', 'co.uk', ['shop']],
    ['example.co', 'example', 'co', []],
    ['co.uk', 'co', 'uk', []],
    ['a.b.mine.github.io', 'mine', 'github.io', ['a', 'b']],
    ['github.io', 'github', 'io', []],
    ['10.0.0.1', '10.0.0.1', '', []],
    ['localhost', 'localhost', '', []],
  ])('%s is taken apart', (origin, label, suffix, subdomains) => {
    expect(partsOf(origin)).toMatchObject({ label, suffix, subdomains });
  });

  test('in punycode is read as what it looks like', () => {
    expect(skeletonOf('xn--80ak6aa92e.com')).toBe('apple.com');
    expect(skeletonOf('example.com')).toBe('example.com');
  });

  test('is seen by a hurried reader as the brand it imitates', () => {
    for (const imitation of ['rnetamask', 'metarnask', 'mettamask', 'm3tamask'])
      expect(foldedOf(imitation)).toBe('metamask');
    expect(foldedOf('paypa1')).toBe(foldedOf('paypai'));
  });

  test('of any text at all gives parts within bounds', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'binary', maxLength: 600 }), (origin) => {
        const { host, label, subdomains } = partsOf(origin);
        expect(host.length).toBeLessThanOrEqual(253);
        expect(host.includes(label)).toBe(true);
        expect(subdomains.join('.').length).toBeLessThanOrEqual(host.length);
      }),
    );
  });
});

const PARAMETERS = {
  seed: 7,
  buckets: 1009,
  maxIds: 300,
  host: [2, 4],
  label: [3, 3],
  folded: [3, 3],
  pattern: [4, 5],
  words: true,
  shape: true,
} as const;

describe('origin-ngrams/1', () => {
  test('hashes the same on every machine', () => {
    // FNV-1a's published values of "", "a" and "foobar", through MurmurHash3's finaliser in big integers.
    const finaliser = (hash: bigint): number => {
      const mask = 0xffffffffn;
      let h = hash;
      h = ((h ^ (h >> 16n)) * 0x85ebca6bn) & mask;
      h = ((h ^ (h >> 13n)) * 0xc2b2ae35n) & mask;
      return Number(h ^ (h >> 16n));
    };
    expect(hash32('', 0)).toBe(finaliser(0x811c9dc5n));
    expect(hash32('a', 0)).toBe(finaliser(0xe40c292cn));
    expect(hash32('foobar', 0)).toBe(finaliser(0xbf9cf968n));
  });

  test('are the hashes of exactly the n-grams', () => {
    const grams = ['<a', 'ab', 'b>', '<ab', 'ab>'].map((gram) => 1 + (hash32(`h${gram}`, 7) % 1009));
    const ids = originIds('ab', { seed: 7, buckets: 1009, maxIds: 50, host: [2, 3] });
    expect(new Set(ids)).toEqual(new Set(grams));
  });

  test('are distinct, in range, bounded, and a function of the origin alone', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.domain(), fc.string({ maxLength: 400 })), (origin) => {
        const ids = originIds(origin, PARAMETERS);
        expect(ids).toEqual(originIds(origin, PARAMETERS));
        expect(new Set(ids).size).toBe(ids.length);
        expect(ids.length).toBeLessThanOrEqual(300);
        expect(ids.every((id) => Number.isInteger(id) && id >= 1 && id <= 1009)).toBe(true);
      }),
    );
  });

  test('differ by seed', () => {
    expect(originIds('example.com', PARAMETERS)).not.toEqual(originIds('example.com', { ...PARAMETERS, seed: 8 }));
  });

  test('of a known domain, subdomains included, say only that', () => {
    const known = encodeKnown(['app.example.org', 'www.example.org', 'other.example.co.uk']);
    const isIn = decodeKnown(known);
    const isKnown = (origin: string): boolean => isIn(domainOf(origin));
    expect(['example.org', 'https://pay.example.org/x', 'example.co.uk'].map(isKnown)).toEqual([true, true, true]);
    expect(['example.net', 'example.org.evil.example', 'co.uk', ''].map(isKnown)).toEqual([false, false, false, false]);
    const extractor = extractorFor('origin-ngrams/1', { ...PARAMETERS, known }, []);
    const rows = allocateRows(extractor, 2);
    extractor.extract(Columns.of([['example.org'], ['example.net']]), rows);
    expect([...rows[0]!.slice(0, 4)]).toEqual([1010, 1010, 1010, 0]);
    expect([...rows[0]!.slice(300)]).not.toContain(1010);
  });

  test('give no padding to a model that takes rows of any width', async () => {
    const origins = [['example.org'], ['a-longer-name.example.org'], ['b.c']];
    const head = { tensor: 'sum', task: 'classifier', scale: 'probability', columns: [0], isNegated: false } as const;
    const rowsFor = async (width: number | null): Promise<{ width: number; ids: number[][] }> => {
      const inputs = [{ name: 'ids', type: 'int32', dims: [null, width] }];
      const plan = { input: 'origin-ngrams/1', parameters: PARAMETERS, inputs, unused: [], tokenizer: null };
      const graph = { categories: {}, textSteps: {}, mixesRows: false };
      const scorer = new Scorer({
        ...plan,
        ...graph,
        head: { ...head, transform: 'none', calibration: { method: 'none' } },
      });
      let given: Feeds = {};
      await scorer.score(Columns.of(origins), async ([feeds]) => {
        given = feeds!;
        return null;
      });
      const { dims, data } = given.ids!;
      const ids = origins.map((_, row) => Array.from(data as Int32Array).slice(row * dims[1]!, (row + 1) * dims[1]!));
      return { width: dims[1]!, ids };
    };
    const [open, fixed] = [await rowsFor(null), await rowsFor(PARAMETERS.maxIds)];
    expect(open.width).toBe(Math.max(...fixed.ids.map((row) => row.findLastIndex((id) => id !== 0) + 1)));
    expect(open.width).toBeLessThan(fixed.width);
    expect(open.ids).toEqual(fixed.ids.map((row) => row.slice(0, open.width)));
  });

  test('refuse parameters that they do not understand', () => {
    for (const wrong of [
      undefined,
      {},
      { ...PARAMETERS, buckets: 0 },
      { ...PARAMETERS, host: [3, 2] },
      { ...PARAMETERS, host: [1, 99] },
      { ...PARAMETERS, words: 1 },
      { ...PARAMETERS, known: '!' },
    ]) {
      expect(() => extractorFor('origin-ngrams/1', wrong, [])).toThrow(code('MODEL_INPUT'));
    }
  });
});

/** The numbers of one record; null if it lacks what they need. */
async function numbers(names: readonly string[], data: Readonly<Record<string, Json>>): Promise<number[] | null> {
  const extractor = listExtractor(names, [{ isText: false, width: null }]);
  const rows = allocateRows(extractor, 1);
  let isMade = false;
  await new FieldReader(extractor.fields).score([recordData({ kind: 'loan', data })], async (values) => {
    isMade = extractor.extract(values, rows)[0] === 0;
    return Float64Array.of(0);
  });
  return isMade ? [...(rows[0] as Float64Array)] : null;
}

describe('features of a list', () => {
  test('are fields by their names, inside of others too, and truth values are 0 and 1', async () => {
    const data = { amount: 5, applicant: { risk: 0.25 }, secured: true, 'a.b': 7, items: [{ price: 3 }] };
    expect(await numbers(['amount', 'applicant.risk', 'secured', 'a.b', 'items.0.price'], data)).toEqual([
      5, 0.25, 1, 7, 3,
    ]);
  });

  test.each<[string, Record<string, Json>, number | null]>([
    ['log1p(x)', { x: Math.E - 1 }, 1],
    ['log1p(x)', { x: 1 - Math.E }, -1],
    ['log1p(x)', {}, null],
    ['ratio(x, y)', { x: 1, y: 4 }, 0.25],
    ['ratio(x, y)', { x: 1, y: 0 }, 0],
    ['ratio(x, y)', { x: 1.5, y: 5e-324 }, null],
    ['default(x, -1)', {}, -1],
    ['default(x, -1)', { x: 2 }, 2],
    ['present(x)', { x: '' }, 0],
    ['present(x)', { x: false }, 1],
    ['length(x)', { x: 'abc' }, 3],
    ['length(x)', { x: 'a😀' }, 2],
    ['length(x)', { x: [1, 2] }, 2],
    ['length(x)', {}, 0],
    ['equal(x, y)', { x: 'a', y: 'a' }, 1],
    ["equal(x, 'DE')", { x: 'DE' }, 1],
    ["equal(x, 'a, b')", { x: 'a, b' }, 1],
    ['equal(x, y)', {}, 0],
    ['x', { x: '5' }, null],
    ['x', { x: null }, null],
    ['toString', {}, null],
    ['x.length', { x: 'abc' }, null],
  ])('%s of %j', async (name, data, wanted) => {
    const found = await numbers([name], data);
    if (wanted === null) expect(found).toBeNull();
    else expect(found?.[0]).toBeCloseTo(wanted, 12);
  });

  test('may be nan for models that know missing values', async () => {
    expect(await numbers(['default(x, nan)', 'log1p(y)'], { y: 0 })).toEqual([Number.NaN, 0]);
  });

  test('that do not exist are refused', () => {
    for (const name of ['sqrt(x)', 'log1p()', 'log1p(x, y)', 'default(x, y)', 'constructor(x)', '', "equal('a', x)"])
      expect(() => listExtractor([name], [{ isText: false, width: 1 }]), name).toThrow(code('MODEL_FEATURE'));
    expect(() => listExtractor([], [{ isText: false, width: 1 }])).toThrow(code('MODEL_FEATURE'));
    expect(() => listExtractor(['log1p(x)'], [{ isText: true, width: 1 }])).toThrow(code('MODEL_FEATURE'));
  });

  test('fill the inputs of a model in order, and must be as many as it takes', () => {
    const slots = [
      { isText: false, width: 2 },
      { isText: true, width: 1 },
      { isText: false, width: null },
    ];
    const extractor = listExtractor(['a', 'b', 'country', 'c', 'a'], slots);
    expect(extractor.fields.map(({ path }) => path)).toEqual(['a', 'b', 'country', 'c']);
    const rows = allocateRows(extractor, 1);
    expect(extractor.extract(Columns.of([[1, 2, 'DE', 3]]), rows)).toEqual(Uint8Array.of(0));
    expect(rows.map((row) => [...row])).toEqual([[1, 2], ['DE'], [3, 1]]);
    expect(() => listExtractor(['a', 'b', 'c'], slots)).toThrow(code('MODEL_INPUT'));
    expect(() => listExtractor(['a', 'b', 'c'], slots.slice(0, 2).reverse().slice(1))).toThrow(code('MODEL_INPUT'));
  });
});

describe('a reader of fields', () => {
  const item = (data: Readonly<Record<string, Json>>) => recordData({ kind: 'loan', data });
  const sure = async (rows: readonly unknown[]): Promise<Float64Array> => new Float64Array(rows.length).fill(0.5);
  const fields = listExtractor(['amount', 'default(risk, 0)'], [{ isText: false, width: 2 }]).fields;

  test('does not name a window that has had only gaps', async () => {
    const set = parseWindowSet({ kind: 'card', windows: { risk: { by: 'customer', over: '1d', value: 'since' } } });
    const first = withWindows(new RecordReader(fields).of(item({ amount: 1 })), set, [null]);
    const reader = new FieldReader(fields);
    await reader.score(new Array(100).fill(first), sure);
    expect(reader.problem()).toBeNull();
  });

  test('names an optional field that no proposal has had, until one has it', async () => {
    const reader = new FieldReader(fields);
    expect([...(await reader.score([item({}), item({ amount: 1 })], sure))!]).toEqual([Number.NaN, 0.5]);
    expect(reader.problem()).toBeNull();
    await reader.score(new Array(100).fill(item({ amount: 1 })), sure);
    expect(reader.problem()).toBe('reads risk (a number), which the 101 proposals so far did not have');
    await reader.score([item({ amount: 1, risk: 0 })], sure);
    expect(reader.problem()).toBeNull();
  });

  test.for([
    [{ sum: 1 }, 'It needs amount (a number), which the record does not have'],
    [{ amount: '1' }, 'It cannot read the record: amount is text and must be a number'],
    [{ amount: 1 }, 'It gives no number'],
  ])('says why a model has judged none of 20 proposals such as %j, until it judges one', async ([data, reason]) => {
    const reader = new FieldReader(fields);
    const mute = async ({ length }) => new Float64Array(length).fill(Number.NaN);
    await reader.score(new Array(19).fill(item(data)), mute);
    expect(reader.problem()).toBeNull();
    await reader.score([item(data)], mute);
    expect(reader.problem()).toBe(`has judged none of the 20 proposals so far. ${reason}`);
    await reader.score([item({ amount: 1, risk: 1 })], sure);
    expect(reader.problem()).toBeNull();
  });

  test('gives the whole record as canonical JSON for text()', () => {
    const { fields: whole } = listExtractor(['text()', 'text'], [{ isText: true, width: 2 }]);
    const text = '{"data":{"a":[1],"text":"own"},"kind":"loan"}';
    expect(new FieldReader(whole).read(item({ text: 'own', a: [1] }))).toEqual([text, 'own']);
  });

  test('tells what a record lacks', () => {
    expect(new FieldReader(fields).missing(item({ risk: 1 })).map(fieldText)).toEqual(['amount (a number)']);
    expect(new FieldReader(fields).missing(item({ amount: 1 }))).toEqual([]);
  });
});

test('bytes/1 takes head and tail and pads between', () => {
  const extractor = extractorFor('bytes/1', { head: 3, tail: 2, padding: 256 }, []);
  const rows = allocateRows(extractor, 2);
  extractor.extract(Columns.of([['\u0001'], ['\u0001\u0002\u0003\u0004\u0005\u0006']]), rows);
  expect([...rows[0]!]).toEqual([1, 256, 256, 256, 1, 1, 2, 3, 5, 6]);
  expect(extractor.fields[0]?.path).toBe('text()');
  expect(extractorFor('bytes/1', { field: 'script' }, []).fields[0]?.path).toBe('script');
  expect(() => extractorFor('bytes/1', { head: 0, tail: 0 }, [])).toThrow(code('MODEL_INPUT'));
});
