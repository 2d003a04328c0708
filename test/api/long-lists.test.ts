import { expect, test } from 'vitest';
import { Decisions } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { readJson } from '../../src/api/request-json.ts';

test.each([
  ['proposeMany', 'records', 'BATCH_BIG'],
  ['mask', 'records', 'BATCH_BIG'],
  ['reportMany', 'labels', 'BATCH_BIG'],
  ['importWindows', 'rows', 'RECORD_MANY'],
])('%s counts its %s before it decodes one', (method, field, code) => {
  const read = (count) => () =>
    readJson(Decisions.method[method].input, JSON.stringify({ [field]: Array(count).fill(7) }));
  expect(read(1000)).toThrow(expect.objectContaining({ code: 'API_JSON' }));
  expect(read(1001)).toThrow(expect.objectContaining({ code }));
});
