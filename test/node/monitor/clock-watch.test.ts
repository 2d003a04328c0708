import { expect, test } from 'vitest';
import { ClockWatch } from '../../../src/node/monitor/clock-watch.ts';
import type { AcceptedBlock, AuthorIndex } from '../../../src/protocol/types.ts';
import { makeCommittee } from '../../support/chain.ts';
import { kernels } from '../../support/consensus-bench.ts';
import { ManualClock } from '../manual-clock.ts';

/** Validator 0. `offsets` says how far each validator's system clock is ahead, in milliseconds. */
function watched(offsets: number[]) {
  const time = new ManualClock();
  const clock = { now: () => time.now(), systemMs: () => time.now() + offsets[0]!, after: time.after.bind(time) };
  const codes: string[] = [];
  let round = 0;
  const accept = (author: number, timestampMs: number) => {
    const block = { ref: { round, author }, header: { timestampMs, parents: [{ round: round - 1, author: 0 }] } };
    watch.record({ type: 'accepted', block: block as unknown as AcceptedBlock });
  };
  const makeRounds = () => {
    for (const end = round + 2; round < end;) {
      round += 1;
      for (const [author, offsetMs] of offsets.entries()) accept(author, time.now() + offsetMs);
    }
  };
  const consensus = { committee: makeCommittee(kernels, { validators: offsets.length }), self: 0 as AuthorIndex };
  const watch = new ClockWatch({
    clock,
    consensus,
    makeRounds,
    followers: () => [],
    log: ({ code }) => void codes.push(code),
  });
  return { watch, time, codes, makeRounds, accept };
}

test.each([-90_000, 3_600_000])('a step by %i ms in an idle network is reported, and so is its correction', (ms) => {
  const offsets = [0, 0, 0, 0];
  const { watch, time, codes } = watched(offsets);
  for (const offsetMs of [ms, 0]) {
    offsets[0] = offsetMs;
    watch.look();
    time.advance(1_000);
    expect(watch.look()).toBe(offsetMs !== 0);
  }
  expect(codes).toEqual(['CLOCK_SKEW', 'CLOCK_RIGHT']);
});

test.each([[[0, 0, 0, 1e6]], [[0, 0, -1e6]], [[0, 1e6]], [[0, 0, 0, 0, 0, 1e6, 1e6]]])(
  'wrong clocks of a minority do not make this clock wrong: %j',
  (offsets) => {
    const { watch, makeRounds } = watched(offsets);
    makeRounds();
    expect(watch.look()).toBe(false);
  },
);

test('the offset of each clock is known, and a block that arrives late does not count as one', () => {
  const { watch, time, makeRounds, accept } = watched([1_000, 1_000, 6_000, -2_000]);
  makeRounds();
  time.advance(60_000);
  accept(1, time.now() + 1_000 - 60_000);
  expect([...watch.offsets()]).toEqual([
    [1, 0],
    [2, 5_000],
    [3, -3_000],
  ]);
});

test('liars that are the only ones to have sent blocks do not make this clock wrong', () => {
  const { watch, time, accept } = watched([0, 0, 0, 0, 0, 0, 0]);
  for (const liar of [5, 6]) accept(liar, time.now() + 1e6);
  expect(watch.look()).toBe(false);
});

test('blocks that arrive an hour late do not make this clock wrong', () => {
  const { watch, time, makeRounds, accept } = watched([0, 0, 0, 0]);
  makeRounds();
  time.advance(3_600_000);
  for (const author of [1, 2, 3]) accept(author, time.now() - 3_600_000);
  expect(watch.look()).toBe(false);
});

test('a machine that was suspended, so that only its system clock went on, is not reported', () => {
  const offsets = [0, 0, 0, 0];
  const { watch, time, codes, makeRounds } = watched(offsets);
  makeRounds();
  offsets.fill(3_600_000);
  watch.look();
  time.advance(1_000);
  expect([watch.look(), codes]).toEqual([false, []]);
});

test.each([
  [0, false],
  [-90_000, true],
  [90_000, true],
])('a clock that is off by %i ms from the start is compared before a client is blamed', async (offsetMs, isWrong) => {
  const { watch, time } = watched([offsetMs, 0, 0, 0]);
  const rechecked = watch.recheck();
  expect(watch.comparison).toBeUndefined();
  time.advance(1_000);
  expect(await rechecked).toBe(isWrong);
  // The next one needs no time.
  expect(await watch.recheck()).toBe(isWrong);
});

test('a wrong clock stays wrong in a new epoch, and the offsets follow their members', () => {
  const { watch, makeRounds } = watched([0, 0, 90_000, 91_000, 92_000]);
  makeRounds();
  expect(watch.look()).toBe(true);
  const before = makeCommittee(kernels, { validators: 5 });
  const validators = before.validators.toSpliced(1, 1).map((each, index) => ({ ...each, index: index as AuthorIndex }));
  watch.record({ type: 'epoch', committee: { ...before, validators }, certificate: null });
  expect(Object.fromEntries(watch.offsets())).toEqual({ 1: 90_000, 2: 91_000, 3: 92_000 });
  expect(watch.look()).toBe(true);
});
