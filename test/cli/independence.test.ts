import { expect, test } from 'vitest';
import { VERDICT } from '../../src/agent/opinion.ts';
import { independentMembers } from '../../src/backtest/rehearsal/independence.ts';

const VERDICTS = { a: VERDICT.APPROVE, r: VERDICT.REJECT, '?': VERDICT.ABSTAIN };

test.each([
  ['equal members', ['raaa', 'raaa', 'raaa', 'raaa'], 1],
  ['a wrong verdict and an abstention on the same record', ['raaa', '?aaa'], 1],
  ['unrelated members', ['rraa', 'rara'], 2],
  ['two pairs of equal members', ['rraa', 'rraa', 'rara', 'rara'], 2],
  ['members that never err together', ['rraa', 'aarr'], 2],
  ['members that never or always err', ['aaaa', '????'], null],
])('on four good records, %s with the verdicts %j count as %s', (_, members, count) => {
  const opinions = members.map((text) => ({ verdicts: Uint8Array.from(text, (letter) => VERDICTS[letter]) }));
  expect(independentMembers(opinions, [false, false, false, false])).toBe(count);
});
