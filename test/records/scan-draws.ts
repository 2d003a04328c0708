/** Draws policies and records, and compares the reader's quick path with the reader. */

import { isDeepStrictEqual } from 'node:util';
import { readRecord, recordProposal, recordText } from '../../src/app/record-format.ts';
import { loadKernels, loadRecordScan } from '../../src/kernels/load.ts';
import { RecordReading } from '../../src/node/drive/record-reading.ts';
import { Column } from '../../src/records/column.ts';
import { KindReaders } from '../../src/records/kind-readers.ts';
import { Rulebook } from '../../src/records/rules/rulebook.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { scanOne } from '../support/proposal-lists.ts';
import { seeded } from '../support/random.ts';

const kernels = loadKernels();
const SCANS = ['wasm', 'wasm-scalar'].map((kind) => loadRecordScan({ kind }));
const RECORDS_PER_POLICY = 200;
const NAMES = ['a', 'b', 'id', 'a b', 'a_b', 'a.b', 'b.id', 'größe', '0', 'length', 'time', 'say "hi"', '\uffee', '😀'];
const ODD_NAMES = ['A', 'a ', 'ID', 'a.B', 'a.value', 'GRÖSSE', '', '__proto__', 'valueOf', 'a\n', 'a\u200b', 'a-b'];
const NUMBERS = [0, 1, -1, 7, 4711, 0.5, -0.25, 1e-6, 1e-7, 1.5e-300, 0.1 + 0.2, 123456789012345.6, 2 ** 53 - 1];
const TEXTS = ['', ' ', 'x', '4711', '4711.0', 'é€😀', 'a"b\\c\n', '\u0001\u001f\u007f', '2026-03-01T09:00:00Z'];
const TYPES = ['number', 'text', 'value', 'id', 'time'];
const JSON_TYPES = ['number', 'integer', 'string', 'boolean', 'null', 'object', 'array'];
const SNIPPETS = [
  ...'"\\{}[],:-.0 1eE+',
  'null',
  '\\u0041',
  '\\u000a',
  '\\u001F',
  '\\ud800',
  '\\/',
  '.0',
  'e-7',
  '"a":1,',
];

export function readingOf({ fields, schema }, kernel = SCANS[0]) {
  const readers = new KindReaders({
    models: [{ name: 'model', kind: 'card', reader: { fields } }],
    rulebook: Rulebook.EMPTY,
    windows: [],
    schemas: new Map(schema && [['card', schema]]),
  });
  return { readers, reading: new RecordReading({ kernels, readers: () => readers, rules: {} }, kernel) };
}

export const proposalOf = (data, key?) =>
  recordProposal(kernels, { kind: 'card', ...(key && { key }), data }, new Uint8Array(16), 0);

function draws(random) {
  const pick = (items) => items[random.below(items.length)];
  const some = (most, make) => Array.from({ length: random.below(most + 1) }, make);
  const names = random.shuffled(NAMES).slice(0, 2 + random.below(4));
  const number = () =>
    random.chance(500)
      ? pick(NUMBERS)
      : Number(
          ((random.below(2 ** 32) / 2 ** 31 - 1) * 10 ** (random.below(24) - 9)).toPrecision(1 + random.below(17)),
        );
  const scalar = () =>
    pick([
      number,
      number,
      () => pick(TEXTS),
      () => pick(TEXTS).repeat(random.below(20)),
      () => pick([true, false, null]),
    ])();
  const name = () => pick(random.chance(30) ? ODD_NAMES : names);
  const value = (depth) => {
    if (depth === 0 || random.chance(750)) return scalar();
    return random.chance(750) ? object(depth - 1) : some(3, () => value(depth - 1));
  };
  const object = (depth) => Object.fromEntries(some(5, () => [name(), value(depth)]));
  const field = () => ({
    path: [pick(names), ...(random.chance(300) ? some(2, () => pick(names)) : [])].join('.'),
    wants: pick(TYPES.slice(0, 3)),
    ...(random.chance(300) && { use: 'id' }),
    ...(random.chance(200) && { categories: some(3, () => pick(TEXTS)) }),
    ...(random.chance(200) && { spelling: pick(['exported', 'withoutSpaces']) }),
  });
  const restrictions = [
    () => ({ [pick(['minimum', 'maximum', 'exclusiveMinimum', 'exclusiveMaximum'])]: pick(NUMBERS) }),
    () => ({ [pick(['minLength', 'maxLength', 'minProperties', 'maxItems'])]: random.below(3) }),
    () => pick([{ enum: [1, 'x', null] }, { format: 'date-time' }, { pattern: '^4' }, { multipleOf: 0.5 }]),
    () => ({ anyOf: [{ type: pick(JSON_TYPES) }, { type: 'null' }] }),
    () => ({ title: 'A note' }),
  ];
  const members = (depth) => ({
    properties: Object.fromEntries([pick(names), ...some(4, name)].map((each) => [each, part(depth)])),
    required: [...new Set(some(1, name))],
    ...(random.chance(500) && { additionalProperties: random.chance(700) ? false : part(0) }),
  });
  const part = (depth) => {
    if (random.chance(60)) return pick([true, false, ...(depth > 0 ? [{ $ref: '#/$defs/inner' }] : [])]);
    return {
      ...(random.chance(600) && { type: random.shuffled(JSON_TYPES).slice(0, 1 + random.below(6)) }),
      ...(random.chance(400) && pick(restrictions)()),
      ...(depth > 0 && random.chance(300) && members(depth - 1)),
    };
  };
  const document = () => ({
    type: 'object',
    ...members(2),
    $defs: { inner: members(0) },
    ...(random.chance(50) && { maxProperties: 2 }),
  });
  const damaged = ({ body, ...proposal }) => {
    const at = 16 + random.below(body.length - 16);
    const put = random.chance(200) ? random.bytes(1) : random.chance(800) ? Buffer.from(pick(SNIPPETS)) : [];
    return {
      ...proposal,
      body: Uint8Array.of(...body.subarray(0, at), ...put, ...body.subarray(at + random.below(3))),
    };
  };
  const deep = () => Array.from({ length: 13 + random.below(3) }).reduce((inner) => [inner], 1);
  const proposal = () => {
    const data = random.chance(20) ? { [name()]: deep() } : object(2);
    const whole = proposalOf(data, pick([undefined, 'key', 'ké"y']));
    if (!random.chance(20)) return random.chance(400) ? damaged(whole) : whole;
    const deeper = Buffer.from(whole.body).toString().replace('[1]', '[[1]]');
    return { ...whole, body: Uint8Array.from(Buffer.from(deeper)) };
  };
  return { fields: [field(), ...some(4, field)], stranger: field(), document, proposal };
}

/** Returns the differences for one seed, and adds to `counts` how the records were read. */
export async function differencesOf(seed, counts) {
  const random = seeded(seed);
  const { fields, stranger, document, proposal } = draws(random);
  const schema = seed % 4 === 0 ? await schemaOf(document()) : undefined;
  const ways = SCANS.map((kernel) => readingOf({ fields, schema }, kernel));
  const columns = [...fields, stranger].flatMap((field) => TYPES.map((type) => new Column(field.path, type, field)));
  const differences = [];
  for (let i = 0; i < RECORDS_PER_POLICY; i++) {
    const drawn = proposal();
    const record = readRecord(kernels, drawn);
    const scanned = ways.map(({ reading }) => scanOne(reading, drawn));
    const differs = (what) => differences.push(`seed ${seed}, ${what}: ${Buffer.from(drawn.body.subarray(16))}`);
    if (scanned.includes(undefined) && scanned.some(Boolean)) differs('only one build takes it');
    for (const [build, quick] of scanned.entries()) {
      if (quick === undefined) continue;
      if (record === null || recordText(record) !== quick.text) {
        differs('it is no record');
        continue;
      }
      const parsed = ways[build].readers.of(record.kind).of(record);
      if (parsed.breach !== undefined) differs(parsed.breach);
      for (const column of columns)
        if (!isDeepStrictEqual(quick.value(column), parsed.value(column))) differs(`the column ${column.path}`);
    }
  }
  for (const [cause, count] of Object.entries(ways[0].reading.counts)) {
    const name = schema && cause === 'scanned' ? 'scanned with a schema' : cause;
    counts[name] = (counts[name] ?? 0) + count;
  }
  return differences;
}
