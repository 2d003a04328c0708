/** Draws conditions and records in which hex texts, their other spellings and their slices often meet. */
const VALUES = [
  ...[171, '171', '0xab', '0xAB', '0x0ab', '0x00ab', 2, '2', '0x2', ' 0xab', 'x'],
  ...['0xdeadbeef', '0xDEADBEEF', '0xDEADBEEF00', '0xdeadbeef00', 'deadbeef', 'DEADBEEF', 'zzDEADBEEF00'],
];
export const ENTRIES = ['171', '0xdeadbeef'];

export function draws(random) {
  const pick = (items) => items[random.below(items.length)];
  const field = () => pick(['a', 'b']);
  const constant = () => JSON.stringify(pick(VALUES));
  const slice = (text) => `${text}.substring(${pick([0, 2, 2])}, 10)`;
  const value = (text) => pick([text, text, text, slice(text), slice(text), `${text}.lowerAscii()`]);
  const testOf = (operand) =>
    pick([
      () => `${operand} ${pick(['==', '!='])} ${constant()}`,
      () => `${operand} ${pick(['==', '!='])} ${pick([field(), '"deadbeef"'])}`,
      () => `${operand} ${pick(['<', '>='])} ${constant()}`,
      () => `${operand} in ${pick(['listed', `[${constant()}, ${constant()}]`, '{"0xAb": 1, "deadbeef": 2}'])}`,
      () => `${operand}.${pick(['startsWith', 'contains'])}(${pick(['"0xdead"', '"DEADBEEF"'])})`,
    ])();
  const part = () =>
    pick([
      ...Array(5).fill(() => testOf(value(field()))),
      () => `!(${testOf(value(field()))})`,
      () => `items.${pick(['all', 'exists'])}(x, ${testOf(value('x'))})`,
      () => `items.map(x, ${slice('x')}).exists(s, ${testOf('s')})`,
    ])();
  const cell = () => pick(random.chance(500) ? VALUES : VALUES.slice(-7));
  return {
    pick,
    part,
    by: () => pick(['a', 'b', 'other', 'other']),
    data: () => ({ a: cell(), b: cell(), items: [cell(), cell()].slice(random.below(2)) }),
  };
}
