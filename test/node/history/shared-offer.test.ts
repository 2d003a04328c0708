import { expect, test } from 'vitest';
import { sharedOffer } from '../../../src/node/history/transfer/shared-offer.ts';

const offer = (index: number, fill = 0) => ({ index, bytes: 100, hash: new Uint8Array(32).fill(fill) });
const sharedBy = (...lists) =>
  sharedOffer(
    lists.map((offers, peer) => ({ peer, stake: 1, offers })),
    2,
  );

test('the newest offer that f + 1 stake makes alike is taken, from those members', () => {
  const shared = sharedBy([offer(10), offer(20)], [offer(30), offer(10)], [offer(20), offer(10)]);
  expect(shared).toEqual({ offer: offer(20), peers: [0, 2], stake: 2 });
});

test('an offer counts once for each member, and only with the same hash', () => {
  expect(sharedBy([offer(20), offer(20)], [offer(10)])).toBeUndefined();
  expect(sharedBy([offer(20)], [offer(20, 1)])).toBeUndefined();
});
