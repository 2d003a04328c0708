import { RE2JS } from '@bufbuild/re2';
import { expect, test } from 'vitest';
import { blockAt } from '../../../examples/blocks/blocks.ts';
import { Compiler } from '../../../src/records/rules/conditions.ts';
import { MAX_RULE_STEPS } from '../../../src/records/rules/limits.ts';
import { matcherOf } from '../../../src/records/rules/matcher.ts';
import { seeded } from '../../support/random.ts';

const SELECTORS = '3659cfe6|f2fde38b|4f1ef286|8f283970|715018a6|095ea7b3|a22cb465|2f2ff15d|d547741f|8456cb59';
const USUAL = blockAt(1, 950).transactions;
const LONG = Array(8).fill({ input: `0x${'60806040'.repeat(15_000)}` });
const WANTED = { input: `0x095ea7b3${'0'.repeat(64)}${'f'.repeat(64)}` };

function resultOf(pattern, transactions) {
  const compiler = new Compiler(new Map(), []);
  const { program } = compiler.compile('block.1', `transactions.exists(t, t.input.matches("${pattern}"))`);
  return program.test(compiler.inputsOf(compiler.read({ data: { transactions } })), MAX_RULE_STEPS, true);
}

test.each([
  `^0x(${SELECTORS})`,
  `(?i)^0x(?:${SELECTORS.toUpperCase()})`,
  `^0x(${SELECTORS}).*`,
  `^0x(${SELECTORS})[0-9a-f]*$`,
  SELECTORS.replace(/\w+/g, '^0x$&'),
  '^0x095ea7b3.{64}f{64}$',
  SELECTORS,
  `(?i)0x(${SELECTORS})`,
])('the pattern %s reads a block of a megabyte', (pattern) => {
  for (const transactions of [USUAL, LONG]) {
    expect(resultOf(pattern, transactions)).toBe(false);
    expect(resultOf(pattern, [...transactions, WANTED])).toBe(true);
  }
});

test.each(['^0x.*6.{30}z', '6.{30}z', '(?m)^6.{30}z', '^z|6.{30}z'])(
  'the pattern %s pays for the whole text',
  (pattern) => {
    expect(resultOf(pattern, LONG)).toMatch(/too many steps/);
  },
);

test('a matcher answers as the library does on the whole text', () => {
  const random = seeded(1);
  const pick = (items) => items[random.below(items.length)];
  const some = (most, items) => Array.from({ length: random.below(most + 1) }, () => pick(items)).join('');
  const parts = ['a', 'k', 's', '|', '(a|ks)', '(?:a|)', '.', '.', 'a?', 'k*', '.{2}', '^', '$', '\\b', '\\B', '😀'];
  const answers = { true: 0, false: 0 };
  for (let i = 0; i < 2000; i++) {
    const pattern = RE2JS.compile(pick(['', '', '(?i)', '(?m)']) + pick(['', '^']) + some(4, parts));
    for (let trial = 0; trial < 20; trial++) {
      const text = some(12, ['a', 'a', 'k', 's', 'A', '\u212a', 'ſ', ' ', '\n', '😀', '😀']);
      const answer = pattern.test(text);
      answers[answer]++;
      if (matcherOf(pattern).test(text) !== answer) expect.fail(`${pattern.pattern()} on ${JSON.stringify(text)}`);
    }
  }
  for (const count of Object.values(answers)) expect(count).toBeGreaterThan(10_000);
});
