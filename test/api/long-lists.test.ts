import { expect, test } from 'vitest';
import { Decisions } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { readJson } from '../../src/api/request-json.ts';

test.each([
  ['proposeMany', 'records', 'BATCH_BIG'],
  ['mask', 'records', 'BATCH_BIG'],
  ['reportMany', 'labels', 'BATCH_BIG'],
  ['importWindows', 'rows', 'RECORD_MANY'],
])('%s counts its %s before it decodes one', (method, field, code) => {
  const read = (count, item) => () =>
    readJson(Decisions.method[method].input, JSON.stringify({ [field]: Array(count).fill(item) }));
  expect(read(1000, {})).not.toThrow();
  expect(read(1001, 7)).toThrow(expect.objectContaining({ code }));
});
