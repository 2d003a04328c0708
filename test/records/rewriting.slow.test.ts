/** A dishonest client rewrites a record that is not approved, without changing its meaning. No rewriting may get a YES. */
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { seeded } from '../support/random.ts';
import { seeds } from '../support/seeds.ts';
import { policyNode } from './policy-node.ts';

const FIRST_SEED = Number(process.env.SEED ?? 0);
const [POLICIES, TRIALS] = [12, 30];
const HOUR_MS = 3_600_000;
const pick = (random, items) => items[random.below(items.length)];
const field = (path) => `data[${JSON.stringify(path)}]`;

/** Each guard stops the second payment of a card. All take an absent field as harmless, as trees do. */
const GUARDS = [
  () => ({ when: '(has(spent) ? spent : 0) > 1000' }),
  () => ({ when: '(has(payees) ? payees : 0) > 1' }),
  () => ({ input: 'default(n, 0)', limit: 1.5 }),
  ({ amount }) => ({ input: `default(${amount}, 0)`, limit: 700 }),
  ({ payee }) => ({ when: `has(${field(payee)}) && ${field(payee)} in blocked` }),
  ({ payee }) => ({ when: `has(${field(payee)}) && ${field(payee)} == "X 1"` }),
];

function policyOf(seed) {
  const random = seeded(seed);
  const names = {
    card: pick(random, ['card', 'payer.id', 'Card No']),
    amount: pick(random, ['amount', 'größe', 'sum.net']),
    payee: pick(random, ['payee', 'to.name']),
    time: 'time',
  };
  const kind = `k${seed}`;
  const window = (value) => ({ by: names.card, over: pick(random, ['6h', '1d', '7d']), value });
  const windows = {
    n: window('count'),
    spent: window(`sum(${names.amount})`),
    payees: window(`distinct(${names.payee})`),
  };
  const { when = 'false', input = 'default(n, 0)', limit = 1e6 } = GUARDS[seed % GUARDS.length](names);
  const objectOf = (entries) => ({
    type: 'object',
    required: entries.map(([name]) => name),
    properties: Object.fromEntries(entries),
  });
  const types = {
    card: { type: ['string', 'integer'] },
    amount: { type: 'number' },
    payee: { type: 'string' },
    time: { type: 'string' },
  };
  const schema = objectOf(
    Object.entries(names).map(([role, path]) => {
      const [outer, inner] = path.split('.');
      return [outer, inner ? objectOf([[inner, types[role]]]) : types[role]];
    }),
  );
  const model = { kind, input: [input], weights: [20 / limit], bias: -20 };
  return {
    kind,
    names,
    random,
    schema,
    model,
    set: { kind, time: 'time', late: 'any', windows },
    rules: [{ when, verdict: 'reject' }],
  };
}

const escaped = (text) =>
  `"${text.replace(/./gs, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)}"`;
const fullWidth = (text) => text.replace(/[!-~]/g, (char) => String.fromCharCode(char.charCodeAt(0) + 0xfee0));
const BLANKS = [(text) => `${text} `, (text) => `\t${text}`, (text) => `${text}\u00a0`, (text) => `${text}\u200b`];
const NAMES = [
  ...BLANKS,
  (name) => name.replace(/[a-z]/, (char) => char.toUpperCase()),
  (name) => name.normalize('NFD'),
];
const WRAPPED = [(value) => [value], (value) => ({ value })];
const VALUES = {
  card: [...WRAPPED, ...BLANKS, Number, fullWidth, (id) => `${id}.0`],
  payee: [...WRAPPED, ...BLANKS, fullWidth, (text) => text.replace(' ', '\u00a0')],
  amount: [...WRAPPED, String, (value) => value.toFixed(2), (value) => ` ${value}`],
  time: [
    ...WRAPPED,
    Date.parse,
    (time) => time.slice(0, 16),
    (time) => time.replace('T', ' ').replace('Z', '+00:00'),
    (time) => new Date(Date.parse(time) - 11 * HOUR_MS).toISOString().replace('Z', '-11:00'),
  ],
};

/** One member of a JSON object, as text. */
function member([outer, inner], value, write = JSON.stringify) {
  return `${write(outer)}:${inner ? `{${member([inner], value, write)}}` : JSON.stringify(value)}`;
}

/** `harmless`: a value of the field with which the record might pass. */
function rewritten(random, role, steps, value, harmless, mayOmit) {
  const at = random.below(steps.length);
  const misspelt = steps.with(at, pick(random, NAMES)(steps[at]));
  const twice = (other) => random.shuffled([other, member(steps, harmless)]);
  const otherValue = () => member(steps, pick(random, VALUES[role])(value));
  const ways = [
    otherValue,
    otherValue,
    () => member(misspelt, value),
    () => member(steps, value, escaped),
    () => member([steps.join('.')], value),
    () => member([`${steps.join('.')}.value`], value),
    () => member([steps[0]], steps[1] ? pick(random, [WRAPPED[0], JSON.stringify])({ [steps[1]]: value }) : value),
    () =>
      twice(pick(random, [member(misspelt, value), member(steps, value, escaped), member([steps.join('.')], value)])),
    ...(mayOmit ? [() => [], () => member(steps, pick(random, [null, '', ' ']))] : []),
  ];
  return pick(random, ways)();
}

/** Each gives the method, the body and further headers. */
const ROUTES = [
  (record) => ['Propose', `{"record":${record},"wait":"30s"}`],
  (record) => ['Propose', `{"record":${record},"wait":"30s"}`, { 'connect-timeout-ms': '40000' }],
  (record) => ['Propose', gzipSync(`{"record":${record},"wait":"30s"}`), { 'content-encoding': 'gzip' }],
  (record) => ['ProposeMany', `{"records":[${record}],"wait":"30s"}`],
];

test.each(
  seeds(
    [
      ['without a schema', false],
      ['with a schema, even if it leaves a field out', true],
      ['without a schema, on the scalar kernels', false, 'scalar'],
      ['with a schema, on the scalar kernels', true, 'scalar'],
    ],
    { gate: 1 },
  ),
)('no rewriting of a stopped record gets a YES %s', async (_, hasSchema, kernels) => {
  const policies = Array.from({ length: POLICIES }, (_, i) => policyOf(FIRST_SEED + i));
  const byKind = (part) => Object.fromEntries(policies.map((policy) => [policy.kind, policy[part]]));
  const { node, scanned } = await policyNode({
    models: policies.map(({ model }) => model),
    windows: policies.map(({ set }) => set),
    rules: byKind('rules'),
    lists: { blocked: ['X 1'] },
    schemas: hasSchema ? byKind('schema') : undefined,
    kernels,
  });
  const send = async (kind, members, route = ROUTES[0]) => {
    const [method, body, more] = route(`{"kind":"${kind}","data":{${members.flat()}}}`);
    const headers = { 'content-type': 'application/json', ...more };
    const response = await fetch(`${node.api}/pq.v1.Decisions/${method}`, { method: 'POST', headers, body });
    expect([200, 400]).toContain(response.status);
    return /"act":\s*"(\w+)"/.exec(await response.text())?.[1] ?? 'refused';
  };
  const passed = [];
  const tryAll = async ({ kind, names, random }) => {
    for (let trial = 0; trial < TRIALS; trial++) {
      // The two times come in either order.
      const time = () => new Date(Date.now() - random.below(5 * HOUR_MS)).toISOString();
      const first = { card: String(4700 + trial), amount: 500, payee: 'Shop', time: time() };
      const second = { ...first, amount: 900, payee: 'X 1', time: time() };
      const harmless = { ...first, card: `new ${trial}`, amount: 1, time: '2001-01-01T00:00:00Z' };
      const roles = random.shuffled(Object.keys(names));
      const plain = (values, role) => member(names[role].split('.'), values[role]);
      expect(
        await send(
          kind,
          roles.map((role) => plain(first, role)),
        ),
      ).toBe('YES');
      const changed = trial === 0 ? 0 : 1 + random.below(2);
      const members = roles.map((role, i) =>
        i < changed
          ? rewritten(random, role, names[role].split('.'), second[role], harmless[role], hasSchema)
          : plain(second, role),
      );
      const act = await send(kind, members, pick(random, ROUTES));
      if (act !== 'NO' && (act !== 'refused' || trial === 0)) passed.push(`${act} ${kind} {${members}}`);
    }
  };
  await Promise.all(policies.map(tryAll));
  expect(passed).toEqual([]);
  expect(await scanned()).toBeGreaterThan((POLICIES * TRIALS) / 2);
});
