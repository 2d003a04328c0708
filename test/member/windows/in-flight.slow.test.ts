import { hash } from 'node:crypto';
import { expect, test } from 'vitest';
import { GroupMap, wordsOf } from '../../../src/member/windows/group-map.ts';
import { InFlight } from '../../../src/member/windows/in-flight.ts';
import { Counter } from '../../../src/records/windows/counter.ts';
import { seriesFor } from '../../../src/records/windows/series.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';
import { memoryPages } from '../../support/memory-pages.ts';
import { seeded } from '../../support/random.ts';

const NOW = 1_800_000_000_000;
const digest = (text) => hash('sha256', text, 'buffer');
const VALUES = ['count', 'sum(amount)', 'min(amount)', 'max(tip)', 'mean(tip)', 'distinct(shop)', 'since'];
const SET = parseWindowSet({
  kind: 'card',
  time: 'time',
  late: 'any',
  windows: {
    ...Object.fromEntries(VALUES.map((value, i) => [`card${i}`, { by: 'card', over: '1h', value }])),
    takings: { by: 'shop', over: '10min', value: 'sum(amount)' },
    own: { by: 'card', over: '1d', value: 'count', from: 'own' },
  },
});

function newCounter() {
  let id = 0;
  return new Counter(
    SET,
    seriesFor(SET, [], () => ++id),
    memoryPages(),
    'secret',
  );
}

test.each([1, 2, 3])('records in flight give the same values as counted ones (seed %i)', (seed) => {
  const random = seeded(seed);
  const counter = newCounter();
  const inFlight = new InFlight(counter, ({ body }) => counter.hashOf(body.toString()));
  const held = new Map();
  const draw = () => {
    const data = {
      // The first card has so many records that its group keeps their buckets.
      card: random.chance(500) ? 0 : random.below(20),
      shop: random.chance(100) ? undefined : random.below(5),
      amount: random.below(100) - 20,
      tip: random.chance(500) ? undefined : random.below(9),
      time: new Date(NOW - 1000 * random.below(4 * 3600)).toISOString(),
    };
    return counter.place(counter.read(data), NOW, random.chance(500));
  };
  for (let step = 0; step < 600; step++) {
    const record = draw();
    const counted = newCounter();
    for (const each of held.values()) for (const place of counted.series.keys()) counted.count(each.record, place, NOW);
    const values = counter.valuesOf(record, { more: inFlight.groups, nowMs: NOW });
    expect(values).toEqual(counted.valuesOf(record, { nowMs: NOW }));

    // Some records have no key, and some share one.
    const sender = random.chance(200) ? new Uint8Array(0) : digest(`key ${random.below(300)}`);
    const proposal = { sender, body: digest(`body ${step}`) };
    const sighting = { id: digest(`id ${step}`), proposal, identity: inFlight.identityFor(proposal), record, values };
    inFlight.add({ ...sighting, seenMs: step, isFirst: true });
    held.set(step, sighting);
    for (const [number, each] of held) {
      const slot = inFlight.withId(each.id);
      expect(inFlight.find(each.proposal, inFlight.identityFor(each.proposal))).toBe(slot);
      if (!random.chance(25)) continue;
      expect(inFlight.rows.recordAt(slot)).toEqual(each.record);
      expect(inFlight.valuesAt(slot)).toEqual(each.values);
      inFlight.delete(slot);
      held.delete(number);
    }
  }
  const [kept] = held.values();
  inFlight.expire(1e6, (id) => kept.id.equals(id));
  expect(Array.from(inFlight.all(), ({ proposal }) => proposal)).toEqual([kept.proposal]);
});

test('a map of groups agrees with a Map while names come and go', () => {
  const [random, groups, truth] = [seeded(1), new GroupMap(), new Map()];
  const names = Array.from({ length: 400 }, (_, i) => digest(`${i}`).toString('latin1', 0, 12));
  for (let step = 0; step < 20_000; step++) {
    const name = names[random.below(names.length)];
    expect(groups.get(wordsOf(name))).toBe(truth.get(name) ?? -1);
    groups.reserve(1);
    if (random.chance(500)) {
      groups.set(wordsOf(name), 0, step);
      truth.set(name, step);
    } else {
      groups.delete(wordsOf(name), 0);
      truth.delete(name);
    }
  }
});
