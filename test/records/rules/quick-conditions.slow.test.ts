import { expect, test } from 'vitest';
import { Compiler } from '../../../src/records/rules/conditions.ts';
import { EntryList } from '../../../src/records/rules/entry-list.ts';
import { MAX_RECORD_STEPS, MAX_RULES_PER_KIND } from '../../../src/records/rules/limits.ts';
import { ListPacker } from '../../../src/records/rules/list-packer.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';
import { seeded } from '../../support/random.ts';

const { windows } = parseWindowSet({
  kind: 'card',
  windows: { cards: { by: 'id', over: '1d', value: 'distinct(card)' }, gap: { by: 'id', over: '1h', value: 'since' } },
});
const packer = new ListPacker();
for (const entry of ['4711', '007', 'x']) packer.add(entry, 'An entry');
const LISTS = new Map([['blocked', new EntryList(packer.pack())]]);
const NUMBERS = [0, 1, 2, 7, 64, -3, 0.5, 3600, 4711, 2 ** 53 - 1];
const TEXTS = ['x', 'x ', ' ', '4711', '4711.0', '7', '1,000', '2026-03-01', '2026-03-01T00:00+01:00', 'x'.repeat(128)];
const ODD = [true, false, null, '', undefined, [1], { a: 1 }, 2 ** 53, 'x'.repeat(40_000)];

function compiled(when) {
  const compiler = new Compiler(LISTS, windows);
  return { compiler, program: compiler.compile('card.1', when).program };
}

function draws(random) {
  const pick = (items) => items[random.below(items.length)];
  const field = () => pick(['a', 'a', 'b', 'c.d', 'cards', 'gap']);
  const constant = () => JSON.stringify(pick(random.chance(700) ? NUMBERS : [...TEXTS, true]));
  const value = (depth) => {
    if (depth === 0 || random.chance(600)) return random.chance(600) ? field() : constant();
    return random.chance(100) ? `-(${value(depth - 1)})` : `(${value(depth - 1)} ${pick('+-*/%')} ${value(depth - 1)})`;
  };
  const test = (depth) =>
    pick([
      () => `${value(2)} ${pick(['<', '<=', '>', '>=', '==', '!='])} ${value(1)}`,
      () => `${field()} ${pick(['>', '=='])} ${constant()}`,
      () => pick([`has(${field()})`, field(), `${value(1)} in blocked`, `${value(1)} in [${constant()}, ${value(0)}]`]),
      ...(depth === 0 ? [] : [() => `!(${test(depth - 1)})`]),
      ...(depth === 0 ? [] : ['&&', '||'].map((word) => () => `(${test(depth - 1)}) ${word} (${test(depth - 1)})`)),
    ])();
  const cell = () => pick(random.chance(700) ? NUMBERS : random.chance(600) ? TEXTS : ODD);
  const windowValue = () => pick([undefined, 1, 63, 64]);
  const data = () => ({ a: cell(), b: cell(), c: { d: cell() }, cards: windowValue(), gap: windowValue() });
  return { when: () => test(3), data };
}

test('a closure answers as the library does, even with the smallest share of steps', () => {
  const { when, data } = draws(seeded(Number(process.env.SEED ?? 1)));
  const answers = { true: 0, false: 0, undefined: 0 };
  for (let i = 0; i < 500; i++) {
    const condition = when();
    let made: ReturnType<typeof compiled>;
    try {
      made = compiled(condition);
    } catch (error) {
      expect(error.code).toBe('CONFIG_RULE');
      continue;
    }
    const { compiler, program } = made;
    for (let trial = 0; trial < 40; trial++) {
      const record = compiler.read({ data: data() });
      const answer = program.quick?.(record);
      answers[answer]++;
      for (const strict of answer === undefined ? [] : [true, false]) {
        const result = program.test(compiler.inputsOf(record), MAX_RECORD_STEPS / MAX_RULES_PER_KIND, strict);
        if (result !== answer) expect.fail(`${condition} is ${result} on ${JSON.stringify(record.data).slice(0, 400)}`);
      }
    }
  }
  for (const count of Object.values(answers)) expect(count).toBeGreaterThan(1500);
});

test.each(['a > 500 && b == 1', 'has(c.d) && c.d in blocked', 'a / 2 > -b || !(id in ["x", "y"])', 'cards > 3'])(
  'the condition %s needs no library on plain values',
  (when) => {
    const { compiler, program } = compiled(when);
    expect(program.quick(compiler.read({ data: { a: 900, b: 1, c: { d: 'x' }, id: 'z', cards: 4 } }))).toBe(true);
  },
);
