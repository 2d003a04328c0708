import { expect, test } from 'vitest';
import { MissingVotes } from '../../../src/node/drive/missing-votes.ts';

test('each opinion that becomes no vote is counted once, with its cause', () => {
  const [cast, dropped, decided, late] = [1, 2, 3, 4].map((byte) => new Uint8Array(32).fill(byte));
  const wanted = new Set([cast, dropped]);
  const missing = new MissingVotes((digest) => wanted.has(digest));
  for (const digest of [cast, dropped, decided, late]) missing.formed(digest, digest === late);
  wanted.delete(cast);
  missing.cast([{ target: { digest: cast } }]);
  expect(missing.counts).toMatchObject({ decided: 1, late: 1 });
  wanted.clear();
  missing.sweep();
  missing.sweep();
  expect(missing.counts).toEqual({ decided: 2, late: 1, backlog: 0, failed: 0, noModel: 0 });
});
