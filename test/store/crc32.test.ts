import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { changedByteOf } from '../../src/store/crc32.ts';

test('one changed byte is told from other damage', async () => {
  const bytes = fc.uint8Array({ minLength: 1, maxLength: 200 });
  const change = fc.integer({ min: 1, max: 255 });
  await fc.assert(
    fc.property(bytes, fc.nat(), change, fc.nat(), (written, at, bits, seed) => {
      const crc = crc32(written, seed);
      expect(changedByteOf(written, crc, seed)).toBeNull();
      const changed = written.with(at % written.length, written[at % written.length]! ^ bits);
      expect(changedByteOf(changed, crc, seed)).not.toBeNull();
      expect(changedByteOf(written, (crc ^ (bits << 16)) >>> 0, seed)).toBe(written.length);
    }),
  );
  // A write that was cut off: the rest is what the file held before.
  const frame = Uint8Array.from({ length: 1000 }, (_, at) => (at * 37) % 251);
  expect(changedByteOf(frame.slice().fill(0, 512), crc32(frame))).toBeNull();
});
