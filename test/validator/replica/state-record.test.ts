import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { recordText } from '../../../src/app/record-format.ts';
import { toHex } from '../../../src/common/bytes.ts';
import { MAX_BLOCK_RECORDS, sharedAttemptOf, stateRecordOf } from '../../../src/validator/replica/state-record.ts';

test('a state record keeps the format of its fixture, which is never regenerated', () => {
  const pinned = JSON.parse(readFileSync(new URL('fixtures/state-record-1.json', import.meta.url), 'utf8'));
  const record = stateRecordOf('transfer', { height: 7, hash: 'abc', through: '000000000042-00000003' });
  const { salt, expiryMs } = sharedAttemptOf(record, pinned.nowMs);
  expect(recordText(record)).toBe(pinned.text);
  expect(toHex(salt)).toBe(pinned.salt);
  expect(expiryMs).toBe(pinned.expiryMs);
  expect(MAX_BLOCK_RECORDS).toBe(pinned.maxBlockRecords);
});
