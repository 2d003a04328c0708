import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { readRecord, recordProposal } from '../src/app/record-format.ts';
import { Agent, startNode } from '../src/index.ts';
import { parseJson } from '../src/json.ts';
import { loadKernels } from '../src/kernels/load.ts';
import { temporaryDirectory } from './node/temporary.ts';

/** The engine keeps the names of objects that are alive, and mistakes the start of an escaped name for them. */
const EARLIER = [JSON.parse(String.raw`{"q":1,"gr\\u0":1}`), JSON.parse(String.raw`{"q":1,"\\":1}`)];
const ESCAPED = String.raw`{"q":1,"gr\u00f6\u00dfe":180}`;

test('an earlier text renames no field that is written with escapes', () => {
  expect(EARLIER.map((each) => Object.keys(each)[1])).toEqual(['gr\\u0', '\\']);
  expect(parseJson(ESCAPED)).toEqual({ q: 1, größe: 180 });
  expect(parseJson(String.raw`[{"q":1,"\n" : {"q":"\":","\"":2}}]`)).toEqual([{ q: 1, '\n': { q: '":', '"': 2 } }]);
});

test('every value comes back, with the order of its names', () => {
  const name = fc.oneof(fc.constantFrom('\\', '\n', '"', 'q', '__proto__', 'n0', '1'), fc.string());
  const object = (value) => fc.array(fc.tuple(name, value), { maxLength: 4 }).map(Object.fromEntries);
  fc.assert(
    fc.property(object(fc.oneof(fc.jsonValue({ maxDepth: 1 }), object(name))), (value) => {
      const text = JSON.stringify(value);
      expect(JSON.stringify(parseJson(text))).toBe(text);
    }),
  );
});

test('errors, repeated names and the source of a number are as in JSON.parse', () => {
  expect(() => parseJson(String.raw`{"\n":}`)).toThrow(SyntaxError);
  expect(parseJson(String.raw`{"a":1,"\u0061":2}`)).toEqual({ a: 2 });
  const digits = (value, source) => (typeof value === 'number' ? source : value);
  expect(parseJson(String.raw`{"\n":[1.50]}`, digits)).toEqual({ '\n': ['1.50'] });
});

test('a validator reads a record with such a name as it was proposed', () => {
  const [kernels, record] = [loadKernels(), { kind: 'a', data: { '\t': 1, '\n': 2 } }];
  EARLIER.push({ '\t': 1, '\\': 2 });
  expect(readRecord(kernels, recordProposal(kernels, record, new Uint8Array(16), 1))).toEqual(record);
});

test('the API decides a record under the names that it was sent with', async () => {
  const [agent, seen] = [new Agent(), []];
  agent.addModule('watch', ({ data }) => ({ verdict: 'approve', weight: Math.sign(seen.push(data)) }));
  const node = await startNode({ agent, home: temporaryDirectory(), api: 0, log: () => {} });
  onTestFinished(() => node.stop());
  const record = `{"kind":"a","data":${ESCAPED}}`;
  for (const [method, body] of [
    ['Propose', `{"record":${record},"wait":"20s"}`],
    ['ProposeMany', `{"records":[${record}],"wait":"20s"}`],
  ]) {
    const headers = { 'content-type': 'application/json' };
    await (await fetch(`${node.api}/pq.v1.Decisions/${method}`, { method: 'POST', headers, body })).text();
  }
  expect(seen).toEqual([0, 1].map(() => ({ q: 1, größe: 180 })));
});
