import { create, fromJsonString, ScalarType, toJson } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { answerJson } from '../../src/api/answer-json.ts';
import {
  ImportWindowsRequestSchema,
  ProposeManyRequestSchema,
  ProposeManyResponseSchema,
  ProposeRequestSchema,
} from '../../src/api/gen/pq/v1/pq_pb.ts';
import { readJson } from '../../src/api/request-json.ts';

const RUNS = { seed: 32, numRuns: 1500 };

function orRefused(read) {
  try {
    return read();
  } catch {
    return 'refused';
  }
}

const ODD = [
  '1e999',
  '-0',
  '"\\ud800"',
  '"a\\":{"',
  '"\\\\"',
  '"é:["',
  'null',
  '{"a":1,"\\u0061":2}',
  '{"__proto__":1}',
];
const value = fc.oneof(fc.json({ maxDepth: 2 }), fc.constantFrom(...ODD));
const objectOf = (members) => members.map((list) => `{${list.map(([name, text]) => `"${name}": ${text}`)}}`);
const data = objectOf(fc.array(fc.tuple(fc.constantFrom(...'abcdefghij:'), value), { maxLength: 3 }));
const withOthers = (usual, others) =>
  objectOf(fc.tuple(usual, fc.oneof(fc.constant([]), fc.array(others, { maxLength: 1 }))).map((all) => all.flat()));
// The library takes an empty key for none.
const filled = value.filter((text) => text !== '""' && text !== 'null');
const record = withOthers(
  data.map((text) => [
    ['kind', '"loan"'],
    ['data', text],
  ]),
  fc.tuple(fc.constantFrom('key', 'key', 'kind', 'other'), fc.oneof(fc.constant('"k"'), filled)),
);
const request = withOthers(
  fc.array(record, { maxLength: 2 }).map((list) => [['records', `[${list}]`]]),
  fc.constantFrom(
    ['wait', '"2s"'],
    ['wait', '2'],
    ['expire_time', '"2026-01-01T00:00:00Z"'],
    ['records', '[]'],
    ['x', '1'],
  ),
);

/** Expects the message that the library reads, if it reads one. Returns false if it does not. */
function isReadAsByLibrary(schema, text) {
  const expected = orRefused(() => fromJsonString(schema, text));
  if (expected === 'refused') return false;
  const plain = (message) =>
    JSON.parse(
      JSON.stringify(message, (name, value) =>
        name === '$typeName' ? undefined : typeof value === 'bigint' ? String(value) : value,
      ),
    );
  expect(plain(readJson(schema, text))).toEqual(plain(expected));
  return true;
}

test('a batch that is read directly is the message that the library reads', async () => {
  let compared = 0;
  await fc.assert(
    fc.property(request, (text) => {
      compared += Number(isReadAsByLibrary(ProposeManyRequestSchema, text));
    }),
    RUNS,
  );
  expect(compared).toBeGreaterThan(RUNS.numRuns / 4);
});

test.each([
  ['a name twice', '{"records":[{"kind":"a","data":{"amount":1,"amount":9}}]}'],
  ['data that is nested too deeply', `{"records":[{"kind":"a","data":{"a":${'['.repeat(1e5)}${']'.repeat(1e5)}}}]}`],
  ['a text that does not end', '{"records":[{"kind":"a\\'],
  ['no object', 'null'],
  ['a wait without a unit', '{"records":[],"wait":2}'],
  ['records that are no list', '{"records":{}}'],
])('a batch with %s is refused', (_, text) => {
  expect(() => readJson(ProposeManyRequestSchema, text)).toThrow(expect.objectContaining({ code: 'API_JSON' }));
});

test('a single record that is read directly is the message that the library reads', async () => {
  await fc.assert(
    fc.property(record, (json) => {
      isReadAsByLibrary(ProposeRequestSchema, `{"record":${json},"wait":"2s"}`);
      isReadAsByLibrary(
        ImportWindowsRequestSchema,
        `{"rows":[{"record":${json},"time":"2026-01-01T00:00:00Z","label":"REJECT"}]}`,
      );
    }),
    { ...RUNS, numRuns: 300 },
  );
});

const SCALARS = {
  [ScalarType.STRING]: fc.constantFrom('', 'é"'),
  [ScalarType.BYTES]: fc.uint8Array({ maxLength: 4 }),
  [ScalarType.BOOL]: fc.boolean(),
  [ScalarType.DOUBLE]: fc.constantFrom(0, 0.986),
  [ScalarType.INT32]: fc.nat(2),
  [ScalarType.UINT32]: fc.nat(2),
  [ScalarType.UINT64]: fc.constantFrom(0n, 7n),
};

/** It follows the schema, so it covers later fields too. */
function messagesOf({ name, fields }) {
  if (name === 'Timestamp') return fc.constantFrom(0, 1_800_000_000_000, 1_800_000_000_120).map(timestampFromMs);
  if (name === 'Struct') return fc.constantFrom({}, { length: 0, list: [null, { a: 1.5 }] });
  const entries = fields.map((field) => {
    const one = field.message ? messagesOf(field.message) : field.enum ? fc.nat(2) : SCALARS[field.scalar];
    return [field.localName, field.fieldKind === 'list' ? fc.array(one, { maxLength: 2 }) : one];
  });
  return fc.record(Object.fromEntries(entries), { requiredKeys: [] });
}

test('answers are written as the library writes them', async () => {
  const schema = ProposeManyResponseSchema;
  await fc.assert(
    fc.property(messagesOf(schema), (answer) => {
      expect(JSON.stringify(answerJson(schema, answer))).toBe(JSON.stringify(toJson(schema, create(schema, answer))));
    }),
    { ...RUNS, numRuns: 200 },
  );
});
