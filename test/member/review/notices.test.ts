import { expect, test } from 'vitest';
import { Notices } from '../../../src/member/review/notices.ts';

test('a notice counts only if it comes from a member', () => {
  const handlers = [];
  const taken = [];
  const channel = { offer: (_feature, handler) => handlers.push(handler) };
  const consensus = { authorsOf: (peers) => peers.filter((peer) => peer < 4) };
  new Notices({ channel, consensus }, (notice, _id, member) => taken.push(`${notice} ${member}`));
  for (const handler of handlers) for (const peer of [0, 7]) handler(peer, new Uint8Array(32));
  expect(taken).toEqual(['approved 0', 'ready 0']);
});
