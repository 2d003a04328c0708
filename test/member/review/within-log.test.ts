import { expect, test } from 'vitest';
import { mergeWithinLogs, WithinLog } from '../../../src/member/review/within-log.ts';
import { Values } from '../../../src/member/stored/stored-values.ts';

const storeWith = (name, text) => new Values([[`review/${name}`, Buffer.from(text)]]);

test.each([
  ['release 0.2.0', storeWith('head', '{"kinds":{"loan":{"withinMs":7}}}'), [7, 7, 9]],
  ['format 1', storeWith('within/1', '[["loan",[[10,5],[100,7]]]]'), [5, 7, 9]],
])('a new home with another within keeps the deadlines of a home of %s', (_, previous, expected) => {
  const own = new Values();
  const early = new WithinLog(own);
  early.note('loan', 9, 200);
  early.save();
  for (let times = 0; times < 2; times++) mergeWithinLogs(previous, own);
  expect([100, 200, 201].map((endedMs) => new WithinLog(own).at('loan', endedMs))).toEqual(expected);
});

test('a change of within by a clock that was ahead holds from the next start', () => {
  const log = new WithinLog(storeWith('within/1', '[["loan",[[10,5],[9000,7]]]]'));
  log.note('loan', 7, 100);
  expect([log.at('loan', 100), log.at('loan', 101)]).toEqual([5, 7]);
});
