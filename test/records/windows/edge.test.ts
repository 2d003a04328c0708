/** The oldest bucket of a window. */
import { expect, test } from 'vitest';
import { Member, policyOf, proposalOf } from '../../member/windows/block-draws.ts';

const SPENT = { by: 'card', over: '1d', value: 'sum(amount)' };

/** Each earlier payment has 600, and the last one 1. */
async function spentAfter(path, times, areDecided) {
  const member = new Member(path).start(await policyOf({ time: 'time', late: 'any', windows: { spent: SPENT } }));
  let spent = 0;
  for (const [i, time] of times.entries()) {
    const amount = i < times.length - 1 ? 600 : 1;
    const proposal = proposalOf({ card: 'C-1', amount, time: `2026-01-${time}Z` }, `P-${i}`);
    [spent] = (await member.judge([proposal]))[0].windows;
    if (areDecided) member.decide([proposal]);
  }
  return spent;
}

test.each([
  [['02T09:00:00', '03T08:59:59'], 601],
  [['02T09:00:00', '03T09:00:00'], 1],
  [['02T09:10:00', '03T09:09:59.999'], 601],
  [['02T09:00:00', '03T09:40:00'], 1],
  [['02T09:00:00', '02T09:30:00', '03T09:10:00'], 1201],
  [['02T09:00:00', '02T09:30:00', '03T09:30:00'], 1],
])('after payments at %j, a window of a day has %i', async (times, spent) => {
  for (const path of ['wasm', 'twin'])
    for (const areDecided of [true, false]) expect(await spentAfter(path, times, areDecided)).toBe(spent);
});
