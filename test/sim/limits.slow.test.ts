import { expect, test } from 'vitest';
import { shrunk } from '../../src/sim/limits/history.ts';
import { LimitLaws } from '../../src/sim/limits/laws.ts';
import { settingsOf } from '../../src/sim/limits/scenario.ts';
import { seeds } from '../support/seeds.ts';
import { scenario, simulate } from './run.ts';

const ALL = [0, 1, 2, 3];
const DAY_MS = 86_400_000;

function pay(atMs, member, payment, lifeMs?) {
  return { atMs, act: 'pay', member, lifeMs, payment: { card: 1, amount: 600, atMs, ...payment } };
}

/** The simulator throws if a law is broken. Returns the keys that a client was told `YES` for. */
async function play(steps, has = {}, overMs = DAY_MS) {
  const lines = [];
  const simulation = simulate(1, {
    ...settingsOf({ has, verdict: 'veto', overMs, farMs: 40, steps }),
    leadersPerRound: 0,
  });
  simulation.world.note = (line) => lines.push(line);
  await simulation.run();
  return lines.flatMap((line) => /^(P\d+) at v\d: YES/.exec(line)?.[1] ?? []);
}

// The test of all scenarios runs seed 1.
test.each(seeds([2, 3, 4, 5, 6, 7, 8, 9, 10], { gate: 2 }))(
  'the laws of limits hold in the history of seed %i',
  async (seed) => {
    expect((await scenario('limits', seed)).decisions.APPROVED).toBeGreaterThan(0);
  },
);

test.each(seeds([2, 3, 5], { gate: 2 }))('the laws of limits hold for the declared limit of seed %i', async (seed) => {
  expect((await scenario('declared-limits', seed)).decisions.APPROVED).toBeGreaterThan(0);
});

test('a vote on a block whose record was not opened does not count when a later block opens that record', async () => {
  expect((await scenario('limits', 926)).decisions.REJECTED).toBeGreaterThan(0);
});

test('of four payments of 330 that reach four members at once, three are paid', async () => {
  expect(await play(ALL.map((member) => pay(1500, member, { n: member, amount: 330 })))).toHaveLength(3);
});

test('of equal payments with an expiry and without a key, only the first is paid', async () => {
  expect(await play([1500, 2000, 2500].map((atMs) => pay(atMs, 0, { n: 1, atMs: 1500, key: 'none' })))).toEqual(['P1']);
});

test('a payment stays in flight through an outage of over a minute that no member has noticed', async () => {
  expect((await scenario('limits', 1857)).decisions.APPROVED).toBeGreaterThan(0);
});

test('records that had expired when their block was committed do not use up a limit', async () => {
  expect((await scenario('limits', 2000)).decisions.APPROVED).toBeGreaterThan(0);
});

const CASE = [pay(1500, 0, { n: 1, needsPerson: true }), { atMs: 3000, act: 'approve', card: 1 }];

test('a payment that people have approved counts while all members restart before it takes its key', async () => {
  const steps = [...CASE, { atMs: 3330, act: 'kill', members: ALL, forMs: 300 }, pay(3640, 3, { n: 2 })];
  expect(await play(steps, { reviews: true, liar: true })).toEqual([]);
});

test('a case that people answer long after its window is checked against the payments of its time', async () => {
  const late = { atMs: 900_000, act: 'approve', card: 1 };
  const steps = [CASE[0], pay(2500, 1, { n: 2 }), pay(800_000, 1, { n: 3, card: 2 }), late];
  expect(await play(steps, { reviews: true, lateReviews: true }, 120_000)).toEqual(['P2', 'P3']);
});

test('a payment that two members have masked counts once, although people approve both cases', async () => {
  const twice = [0, 1].map((member) => pay(1500, member, { n: 1, amount: 400, needsPerson: true }));
  // The fourth law lets the card pay its rest of 600 at the end.
  await expect(play([...twice, CASE[1]], { reviews: true, masks: true })).resolves.toEqual([]);
});

test.each([3, 4])(
  'of four cases of 300 of which each member approves %i in its own order, three are paid',
  async (among) => {
    const cases = ALL.map((member) => pay(1500 + 500 * member, member, { n: member, amount: 300, needsPerson: true }));
    // Each payment is sent again, to learn its answer.
    const again = cases.map((step) => ({ ...step, atMs: 20_000 }));
    expect(
      await play([...cases, { atMs: 7000, act: 'approve', card: 1, among }, ...again], { reviews: true }),
    ).toHaveLength(3);
  },
);

test('of two competing cases that half of the members have approved each, one can still be approved', async () => {
  const cases = [0, 1].map((n) => pay(1500 + 1500 * n, n, { n, needsPerson: true }));
  const approve = { act: 'approve', card: 1 };
  const steps = [...cases, { ...approve, atMs: 5000, among: 1 }, { ...approve, atMs: 150_000 }];
  const again = cases.map((step) => ({ ...step, atMs: 180_000 }));
  expect(await play([...steps, ...again], { reviews: true })).toHaveLength(1);
});

test('a payment that only competes with an open case is paid when that case has given up its room', async () => {
  const steps = [
    CASE[0],
    { ...CASE[1], members: [1] },
    ...[60_000, 63_000].map((atMs) => pay(atMs, 1, { n: 2, atMs: 60_000 })),
  ];
  expect(await play(steps, { reviews: true })).toContain('P2');
});

test('a ruling without a quorum leaves the limit free at the members that have not approved its case', async () => {
  const steps = [CASE[0], { ...CASE[1], members: [0] }, pay(12_000, 1, { n: 2 })];
  expect(await play(steps, { reviews: true })).toEqual(['P2']);
});

test("a liar's negative payment makes no room, also while it is in flight", async () => {
  const steps = [pay(1500, 3, { n: 1, amount: -5000 }), pay(1500, 3, { n: 2 }), pay(1500, 3, { n: 3 })];
  expect(await play(steps, { liar: true })).toEqual(['P2']);
});

test('the laws notice a passed limit, a second YES, a lost YES and a payment after a stop', () => {
  const laws = new LimitLaws();
  const breachesIn = (...paid) => [...laws.breachesIn({ overMs: 100, has: {} }, paid)].map((text) => text.slice(0, 5));
  const first = { n: 1, id: 'a', card: 1, amount: 600, atMs: 0 };
  expect(breachesIn(first, { ...first, n: 2, id: 'b', atMs: 100 })).toEqual([]);
  expect(breachesIn(first, { ...first, n: 2, id: 'b', atMs: 99 })).toEqual(['law 1']);
  expect(breachesIn(first, { ...first, id: 'b', atMs: 100 })).toEqual(['law 2', 'law 2']);
  laws.stopped.set(1, { fromMs: 50, untilMs: 200 });
  expect(breachesIn({ ...first, atMs: 51 })).toEqual(['law 3']);
  laws.told.add('b');
  expect(breachesIn(first)).toEqual(['law 2']);
});

test('a history shrinks to the steps that its failure needs', async () => {
  const steps = Array.from({ length: 23 }, (_, atMs) => ({ atMs }));
  const fails = async (history) => [3, 17, 22].every((atMs) => history.steps.includes(steps[atMs]));
  expect((await shrunk({ steps }, fails)).steps).toEqual([steps[3], steps[17], steps[22]]);
});
