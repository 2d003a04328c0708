/** Every reader of records, each with a small policy of its own. A reader does the work of a validator's main thread. */

import { readFileSync } from 'node:fs';
import { type Extractor, extractorFor, featuresOf } from '../../src/agent/features/extractor.ts';
import { tokensExtractor } from '../../src/agent/onnx/tokens.ts';
import { checkedKindOf, type JsonRecord, readRecord, recordProposal } from '../../src/app/record-format.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { RecordReading } from '../../src/node/drive/record-reading.ts';
import { Payload } from '../../src/protocol/blocks/payload.ts';
import { ProposalList } from '../../src/protocol/blocks/proposal-list.ts';
import { MAX_RECORD_BYTES } from '../../src/protocol/constants.ts';
import { FieldReader } from '../../src/records/fields.ts';
import { KindReaders } from '../../src/records/kind-readers.ts';
import { Mask } from '../../src/records/mask.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { Counter } from '../../src/records/windows/counter.ts';
import { Rows } from '../../src/records/windows/page.ts';
import { seriesFor } from '../../src/records/windows/series.ts';
import { SetCompiler } from '../../src/records/windows/set-compiler.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { withAnyWindows } from '../../src/records/windows/window-values.ts';
import { openRules } from '../../src/validator/policy/rules.ts';

export const KIND = 'order';
type Read = (record: JsonRecord) => unknown;

export interface Reader {
  readonly group: string;
  readonly name: string;
  readonly read: Read;
}

const FORMATS =
  'date date-time time duration uri email decimal hostname ipv4 ipv6 ipvanyaddress uuid uuid4 int32 int64 float double';
const TEXT = { type: 'string' };
const DECIMAL = { type: 'string', format: 'decimal' };
const SCHEMAS = [
  ...FORMATS.split(' ').map((format) => ({ format })),
  { minLength: 2, maxLength: 2_000_000, minItems: 1, maxItems: 2_000_000, minProperties: 1, maxProperties: 2_000_000 },
  { minimum: 0, maximum: 1e9, exclusiveMinimum: -1, exclusiveMaximum: 1e10, multipleOf: 0.01 },
  { pattern: '^(\\w+\\s?)*$' },
  { pattern: '[a-z]+\\.[0-9]+$' },
  { uniqueItems: true },
  { uniqueItems: true, items: TEXT },
  { items: { not: { enum: ['x', { x: 1 }, [1]] } } },
  { contains: { const: { x: 1 } }, minContains: 1, maxContains: 5 },
  { contains: { $ref: '#/$defs/tree' } },
  { contains: { minimum: 1e9 } },
  { prefixItems: [{}], unevaluatedItems: { anyOf: [TEXT, {}] } },
  { items: { oneOf: [TEXT, { not: TEXT }] } },
  { items: { if: TEXT, else: { allOf: [{ required: ['x'] }] } } },
  { propertyNames: { pattern: '^[^!]+$' }, additionalProperties: { type: 'number' } },
  { patternProperties: { '^k': { type: 'number' } }, unevaluatedProperties: false },
  { dependentRequired: { x: ['y'] }, dependentSchemas: { y: { required: ['x'] } } },
  { $ref: '#/$defs/tree' },
];
const $defs = { tree: { type: 'array', items: { $ref: '#/$defs/tree' } } };

const CONDITIONS = [
  ...['contains', 'startsWith', 'endsWith'].flatMap((name) => [`a.${name}("casino")`, `a.${name}(b)`]),
  ...['indexOf', 'lastIndexOf'].map((name) => `a.${name}(b) > 5`),
  ...['lowerAscii()', 'upperAscii()', 'trim()', 'charAt(5)', 'substring(2)'].map((call) => `a.${call} == "x"`),
  ...['int', 'uint', 'double', 'number', 'size'].map((name) => `${name}(a) == 5`),
  ...['string', 'host', 'address'].map((name) => `${name}(a) == "x"`),
  ...['""', '"."', 'b'].map((separator) => `size(a.split(${separator})) == 5`),
  ...['exists', 'all', 'exists_one'].map((name) => `a.${name}(i, i == b)`),
  'a.matches("[a-z]+[.][0-9]+$")',
  'bool(a)',
  'size(bytes(a)) == 5',
  'duration(a) > duration("1h")',
  'timestamp(a).getHours() == 5',
  'timestamp(0).getHours(a) == 5',
  'a == b',
  'a < b',
  'a == 5',
  'a > "5"',
  'a + b == b',
  'b in data.a',
  'a in ["x", "y"]',
  'a[b] == 5',
  'has(a.x) && a.x > 5',
  'a.sum() == 5',
  'a.exists(i, i.contains("ssn"))',
  'a.exists(i, has(b) && i == "x")',
  'a.exists(i, host(i) == "x")',
  'size(a.filter(i, has(i.x)).map(i, i.x)) == 5',
];

const SITES = ['bad.example', '*.evil.example'];
const LISTS = {
  hosts: { holds: 'hosts', entries: SITES },
  urls: { holds: 'urls', entries: ['https://bad.example/pay'] },
  addresses: { holds: 'addresses', entries: ['192.0.2.0/24', '2001:db8::/32'] },
  names: { holds: 'names', entries: ['Jörg Müller'], remark: '#' },
  ids: { holds: 'ids', entries: ['DE89 3704'] },
  loose: { match: 'loose', entries: ['DE89 3704'] },
  exact: { match: 'exact', entries: ['DE89 3704'] },
  untyped: [...SITES, 'https://bad.example/pay', '192.0.2.0/24', 'Jörg Müller', '4711'],
} as const;

const WINDOWS = [
  { by: 'a', value: 'count' },
  { by: 'b', value: 'distinct(a)' },
  { by: 'b', value: 'sum(a)' },
  { by: 'b', value: 'count', where: 'a == "x"' },
];
const COMPUTED_FIELDS = ['a.lowerAscii()', 'a + " " + b', 'a.split("@")[0]', 'size(a)'];
const FEATURES = ['log1p(a.x)', 'length(a)', 'equal(a, b)', 'equal(a, 5)', 'number(a)', "lookup(a, 't')"];
const EXTRACTORS = {
  'bytes/1': {},
  'text-ngrams/1': { field: 'a' },
  'origin-ngrams/1': { seed: 1, buckets: 1024, maxIds: 256, words: true, shape: true },
};

async function readersOf({ when, part, set }: { when?: string; part?: object; set?: object }): Promise<KindReaders> {
  const windows = set ? [parseWindowSet({ kind: KIND, ...set }, SetCompiler)] : [];
  const rules = when ? [{ name: 'rule', when, verdict: 'reject' as const }] : [];
  const { rulebook } = await openRules({ lists: LISTS, rules: { [KIND]: rules } }, {}, windows);
  const schema = part && (await schemaOf({ type: 'object', properties: { a: part, b: {} }, $defs }));
  return new KindReaders({ models: [], rulebook, windows, schemas: new Map(schema && [[KIND, schema]]) });
}

async function scanner(): Promise<Read> {
  const kernels = loadKernels();
  const readers = await readersOf({ when: 'a == b' });
  const reading = new RecordReading({ kernels, readers: () => readers, rules: {} });
  return (record) => {
    const proposal = recordProposal(kernels, record, new Uint8Array(16), 0, {}, MAX_RECORD_BYTES);
    return (
      checkedKindOf(kernels, proposal) &&
      (reading.scanAll(ProposalList.in(Payload.encode(kernels, [proposal])))[0] ?? readRecord(kernels, proposal))
    );
  };
}

async function schema(part: object): Promise<Read> {
  const readers = await readersOf({ part });
  return (record) => readers.one(recordData(record)).breach;
}

async function rule(when: string): Promise<Read> {
  const readers = await readersOf({ when });
  return (record) => readers.policy.rulebook.judge(readers.one(recordData(record)));
}

async function windows(set: object, part?: object): Promise<Read> {
  const readers = await readersOf({ set, ...(part && { part }) });
  const parsed = readers.policy.windows[0]!;
  const pages = { read: () => new Rows(), change: () => new Rows() };
  const counter = new Counter(
    parsed,
    seriesFor(parsed, [], () => 1),
    pages,
    '',
  );
  return (record) => {
    const read = readers.one(recordData(record));
    return [counter.read(read), withAnyWindows(read, parsed).data];
  };
}

function mask(fields: ConstructorParameters<typeof Mask>[1]): Read {
  const made = new Mask(KIND, fields, new Uint8Array(32));
  return (record) => made.apply(record, MAX_RECORD_BYTES);
}

function features(extractor: Extractor): Read {
  const reader = new FieldReader(extractor.fields);
  return ({ kind, data }) => {
    const row = reader.read(
      recordData({ kind, data: extractor.fields[0]!.path === 'origin' ? { origin: data.a! } : data }),
    );
    if (row === null) return null;
    const out = featuresOf(extractor, extractor.legible ? [extractor.legible(row[0] as string)] : row);
    return [out, extractor.isPartial?.(row)];
  };
}

function tokenizer(file: string): Read {
  const files = { tokenizer: readFileSync(file, 'utf8'), config: '{}', maxTokens: 512, fixedLength: undefined };
  return features(tokensExtractor(files, { field: 'a' }, [{ name: 'input_ids', type: 'int64', dims: [null, null] }]));
}

/** `tokenizers`: paths of `tokenizer.json` files. */
export async function allReaders(tokenizers: readonly string[]): Promise<Reader[]> {
  const all: Reader[] = [];
  const add = (group: string, subject: unknown, read: Read): void => {
    all.push({ group, name: typeof subject === 'string' ? subject : JSON.stringify(subject), read });
  };
  add('scanner', 'encode, check and parse', await scanner());
  for (const part of SCHEMAS) add('schemas', part, await schema(part));
  for (const when of CONDITIONS) add('rules', when, await rule(when));
  for (const list of Object.keys(LISTS)) {
    for (const when of [`a in ${list}`, `a.exists(i, i in ${list})`]) add('lists', when, await rule(when));
  }
  for (const fields of [{ shared: ['a'] }, { own: ['a'] }, { open: ['a'] }]) add('masks', fields, mask(fields));
  for (const window of WINDOWS) {
    const set = { windows: { w: { over: '1d', ...window } } };
    add('windows', window, await windows(set));
    add('windows', { ...window, a: 'decimal' }, await windows(set, DECIMAL));
  }
  for (const x of COMPUTED_FIELDS) add('computed fields', x, await windows({ fields: { x } }));
  const tables = { t: { keys: ['x'], values: [1], otherwise: 0 } };
  for (const feature of FEATURES)
    add('features', feature, features(extractorFor([feature], tables, [{ isText: false, width: 1 }])));
  for (const [name, given] of Object.entries(EXTRACTORS))
    add('features', name, features(extractorFor(name, given, [])));
  for (const file of tokenizers) add('tokenizers', file, tokenizer(file));
  return all;
}
