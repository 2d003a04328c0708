/** Seeded windows with `where`, `only` and `for`, and a plain recount that shares no code with the counter. */
import { seeded } from '../../support/random.ts';

const VALUES = ['count', 'sum(amount)', 'mean(amount)', 'min(amount)', 'max(amount)', 'distinct(shop)', 'since'];
const FILTERS = {
  'amount >= 20 && amount < 70': ({ amount }) => amount >= 20 && amount < 70,
  'has(channel) && channel.startsWith("w")': ({ channel }) => channel === 'web',
};
const GROUPS = [
  { by: ['payer'] },
  { by: ['payee'], for: ['payer'] },
  { by: ['payer', 'payee'], for: ['payee', 'payer'] },
];

/** Each combination of the entries gets two windows. The payments lie one minute apart, and end about now. */
export function seededPayments(seed: number, count: number, minutes: number) {
  const random = seeded(seed);
  const pick = (all) => all[random.below(all.length)];
  const windows = {};
  for (const group of [...GROUPS, ...GROUPS])
    for (const where of [undefined, ...Object.keys(FILTERS)])
      for (const only of [undefined, 'approved', 'rejected'])
        windows[`w${Object.keys(windows).length}`] = {
          ...group,
          where,
          only,
          over: `${minutes}min`,
          value: pick(VALUES),
        };
  const startMs = 60_000 * (Math.floor(Date.now() / 60_000) - count);
  const payments = Array.from({ length: count }, (_, i) => ({
    time: new Date(startMs + 60_000 * i).toISOString(),
    payer: pick('ABC'),
    payee: pick('ABC'),
    shop: pick('stuv'),
    amount: random.below(100),
    ...pick([{}, { channel: 'web' }, { channel: 'till' }]),
  }));
  return { set: { kind: 'card', time: 'time', late: 'any', windows }, payments, pick };
}

/** The values that `data` gets. `earlier`: the other records, each with its `data` and its `outcomes`. */
export function recount({ windows }, earlier, data) {
  return Object.values(windows).map((window) => {
    const { by, where, only, over, value } = window;
    const bucketOf = ({ time }) => Math.floor(Date.parse(time) / ((60_000 * Number.parseInt(over, 10)) / 32));
    const isIn = (other) =>
      by.every((field, i) => other[field] === data[(window.for ?? by)[i]]) &&
      bucketOf(data) - bucketOf(other) <= 32 &&
      (where === undefined || FILTERS[where](other));
    const near = earlier.flatMap((each) => (!only || each.outcomes.includes(only) ? each.data : [])).filter(isIn);
    const recent = near.filter(
      ({ time }) => Date.parse(data.time) - Date.parse(time) < 60_000 * Number.parseInt(over, 10),
    );
    const hasRecent = (other) => recent.some((each) => bucketOf(each) === bucketOf(other));
    const others = /^(since|distinct)/.test(value) ? near : near.filter(hasRecent);
    const all = !only && isIn(data) ? [...others, data] : others;
    const amounts = all.map(({ amount }) => amount);
    const sum = amounts.reduce((a, b) => a + b, 0);
    if (value === 'count') return all.length;
    if (value === 'sum(amount)') return sum;
    if (value === 'distinct(shop)') return new Set(all.map(({ shop }) => shop)).size;
    if (value === 'since')
      return others.length === 0 ? null : (Date.parse(data.time) - Date.parse(others.at(-1).time)) / 1000;
    if (all.length === 0) return null;
    return value === 'mean(amount)' ? sum / all.length : Math[value.slice(0, 3)](...amounts);
  });
}
