import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { connectQzmq, encodeRecord } from '../../src/client.ts';
import { PqError } from '../../src/common/errors.ts';
import { Agent, SimpleModel } from '../../src/index.ts';
import { checkPolicy, policyAdvice, trySchemas } from '../../src/records/policy-check.ts';
import { Rulebook } from '../../src/records/rules/rulebook.ts';
import { schemaOf } from '../../src/records/schema.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { Outcomes } from '../../src/service/outcomes.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { jsonFile, minutesAgo, policyNode } from './policy-node.ts';

const SOON = { timeout: 30_000 };
const SPENT = { by: 'card', over: '1d', value: 'sum(amount)' };
const SET = { kind: 'card', time: 'time', late: 'any', windows: { spent: SPENT } };
const limit = (verdict) => ({ card: [{ when: 'spent > 1000', verdict }, { otherwise: 'approve' }] });
const SCHEMA = {
  type: 'object',
  required: ['card', 'amount', 'time'],
  additionalProperties: false,
  properties: { card: { type: 'string' }, amount: { type: 'number' }, time: { type: 'string', format: 'date-time' } },
};
const payment = (more = {}) => ({ card: 'A', amount: 900, time: minutesAgo(0), ...more });
const schemas = async () => new Map([['card', await schemaOf(SCHEMA)]]);
const rulebookOf = (when, verdict = 'reject') =>
  Rulebook.of([{ kind: 'card', name: 'mine', when, verdict }], new Map());

test.each(['NODE_STARTING', 'ARCHIVE_DAMAGED'])(
  'a taken record is never refused with %s, so nobody sends it twice',
  async (code) => {
    const { call } = await policyNode({ rules: { card: [{ otherwise: 'approve' }] } });
    const spy = vi.spyOn(Outcomes.prototype, 'of').mockImplementation(() => {
      throw new PqError(code, 'A part of the archive is wanted.');
    });
    onTestFinished(() => spy.mockRestore());
    const record = { kind: 'card', data: { amount: 1 } };
    const one = await call('Propose', { record, wait: '20s' });
    const { results } = await call('ProposeMany', { records: [record], wait: '20s' });
    spy.mockRestore();
    for (const answer of [one, results[0].proposal]) {
      expect(answer).toMatchObject({ state: 'PENDING', act: 'NOT_YET', problem: 'NODE_STARTING' });
      expect((await call('Get', { id: answer.id, wait: '20s' })).act).toBe('YES');
    }
  },
);

describe('the windows of a node', () => {
  test('five payments of 900 get one YES under a limit of 1 000, in any order, one by one or in one call', async () => {
    const { act, call } = await policyNode({ windows: [SET], rules: limit('reject') });
    for (const hours of [
      [0, 5, 10, 15, 23],
      [23, 15, 10, 5, 0],
      [10, 23, 0, 15, 5],
    ]) {
      const all = (card) => hours.map((hour) => payment({ card, time: minutesAgo(60 * hour) }));
      const acts = [];
      for (const data of all(`single ${hours}`)) acts.push(await act(data));
      const records = all(`batch ${hours}`).map((data) => ({ kind: 'card', data }));
      const { results } = await call('ProposeMany', { records, wait: '30s' });
      for (const each of [acts, results.map(({ proposal }) => proposal.act)])
        expect(each).toEqual(['YES', 'NO', 'NO', 'NO', 'NO']);
    }
  });

  test('a late record is not charged with two records that share no window', async () => {
    const { act, seen } = await policyNode({ windows: [SET], watched: ['spent'], rules: limit('reject') });
    for (const [hours, amount] of [
      [40, 600],
      [0, 700],
      [20, 100],
    ])
      await act(payment({ amount, time: minutesAgo(60 * hours) }));
    expect(seen.map(({ spent }) => spent)).toEqual([600, 700, 800]);
  });

  test('a record beyond "late" has unknown windows, and still counts for others', async () => {
    const { node, act, call } = await policyNode({ windows: [{ ...SET, late: '2min' }], rules: limit('reject') });
    for (const time of [minutesAgo(3), '1970-01-21T19:00:00Z']) {
      const { id } = await node.propose({ kind: 'card', data: payment({ time }) });
      expect(await call('Explain', { id })).toMatchObject({ verdict: 'ABSTAIN', windows: [{ unknown: 'LATE' }] });
    }
    expect([await act(payment()), await act(payment({ card: 'B', time: minutesAgo(1) }))]).toEqual(['NO', 'YES']);
  });

  test('a payment that people approve after "late" counts, and is not reported as late again', async () => {
    const set = { ...SET, late: '2min', windows: { spent: { ...SPENT, only: 'approved' } } };
    const rules = { card: [{ when: 'spent + amount > 1000', verdict: 'reject' }, { otherwise: 'approve' }] };
    const { node, call } = await policyNode({ windows: [set], rules, review: { card: {} } });
    await expect.poll(() => call('ListReviews', {}), SOON).toMatchObject({ kinds: ['card'] });
    const { id } = await node.propose({ kind: 'card', key: 'P', data: payment({ time: minutesAgo(3) }) });
    await expect.poll(() => call('AnswerReview', { id, answer: 'APPROVE' }), SOON).toBeDefined();
    await expect.poll(() => call('Get', { kind: 'card', key: 'P' }), SOON).toMatchObject({ act: 'YES' });
    expect(await call('ShowWindows', { kind: 'card', data: { card: 'A' } })).toMatchObject({
      windows: [{ value: 900 }],
    });
    expect(await (await fetch(`${node.api}/metrics`)).text()).toMatch(/window_gaps_total.*"late".* 1$/m);
  });

  test.each([{ late: 600 }, { late: 'never' }, { late: '1h', time: undefined }])(
    'a file with %j is refused',
    (more) => {
      expect(() => parseWindowSet({ ...SET, ...more })).toThrow(expect.objectContaining({ code: 'WINDOWS_INVALID' }));
    },
  );

  test('an unusable value is named in the reasons, and records without "by" are counted and logged', async () => {
    const { node, act, call, logs } = await policyNode({ windows: [SET], rules: limit('reject') });
    const { id } = await node.propose({ kind: 'card', data: payment({ amount: '5000.00' }) });
    const { windows, notes } = await call('Explain', { id });
    expect([windows[0].unknown, notes[0]]).toEqual(['UNUSABLE', expect.stringContaining('amount is text')]);
    for (const card of [null, '']) await act(payment({ card }));
    expect(await (await fetch(`${node.api}/metrics`)).text()).toMatch(/window_gaps_total.*"no_by".* 2$/m);
    expect(logs.flatMap(({ code, data }) => (code === 'WINDOWS_RECORDS' ? data.cause : []))).toEqual([
      'unusable',
      'no_by',
    ]);
    const rows = [{ record: { kind: 'card', data: payment({ amount: '1' }) } }];
    await expect(call('ImportWindows', { kind: 'card', rows })).rejects.toMatchObject({ code: 'RECORD_VALUE' });
  });
});

describe('a schema', () => {
  test("refuses a client's record before it is sent, is served, and is a part of the policy", async () => {
    const { node, agent, act, seen } = await policyNode({
      windows: [SET],
      rules: limit('reject'),
      schemas: { card: SCHEMA },
    });
    for (const more of [{ amount: '5' }, { card: ' ' }, { time: '2026-03-01T03:00' }, { spent: 0 }])
      expect(await act(payment(more))).toBe('RECORD_SCHEMA');
    expect([seen.length, await act(payment())]).toEqual([0, 'YES']);
    expect(await (await fetch(`${node.api}/v1/kinds`)).json()).toContainEqual(
      expect.objectContaining({ kind: 'card', schema: SCHEMA }),
    );
    const { id } = agent.policy;
    agent.use({ schemas: new Map() });
    expect(agent.policy.id).not.toBe(id);
  });

  test('leaves earlier records their answers, and their place in a new window', async () => {
    const { node, agent, act, call } = await policyNode({ rules: { card: [{ otherwise: 'approve' }] } });
    const old = payment({ memo: 'x' });
    await act(old, 'old');
    const keyless = { kind: 'card', data: { memo: 'x' } };
    const { salt, expiryMs } = await node.propose(keyless);
    agent.use({ schemas: await schemas() });
    expect((await node.propose(keyless, { salt, expiryMs })).act).toBe('YES');
    expect([await act(old, 'old'), await act(old, 'new')]).toEqual(['YES', 'RECORD_SCHEMA']);
    agent.use({ windows: [parseWindowSet(SET)] });
    await expect
      .poll(() => call('ShowWindows', { kind: 'card', data: old }), SOON)
      .toMatchObject({ windows: [{ value: 900 }] });
    expect(trySchemas(await schemas(), {}, [{ kind: 'card', data: old }])).toEqual([expect.stringContaining('memo')]);
  });

  const model = (name, kind = 'card') => SimpleModel.of({ kind, input: [name], weights: [1], bias: 0 });
  const policy = async (parts) => ({
    models: [],
    rulebook: Rulebook.EMPTY,
    windows: [],
    schemas: await schemas(),
    ...parts,
  });

  test.each([
    ['model .* reads amuont', () => ({ models: [model('amuont')] })],
    ['model .* reads card as a number', () => ({ models: [model('card')] })],
    ['rule mine reads tip', async () => ({ rulebook: await rulebookOf('has(tip)') })],
    ['rule mine reads card as a number', async () => ({ rulebook: await rulebookOf('card > 5') })],
    [
      'window spent reads Card',
      () => ({ windows: [parseWindowSet({ ...SET, windows: { spent: { ...SPENT, by: 'Card' } } })] }),
    ],
    [
      'window n reads amount as',
      () => ({ windows: [parseWindowSet({ ...SET, time: 'amount', windows: { n: { ...SPENT, value: 'count' } } })] }),
    ],
  ])('refuses a policy in which the %s', async (words, parts) => {
    const misfit = await policy(await parts());
    expect(() => checkPolicy(misfit)).toThrow(
      expect.objectContaining({ code: 'SCHEMA_MISMATCH', message: expect.stringMatching(words) }),
    );
  });

  test('gets no warning if it allows text for a number', async () => {
    const decimal = await schemaOf({ properties: { amount: { anyOf: [{ type: 'number' }, { type: 'string' }] } } });
    const warnings = checkPolicy(await policy({ models: [model('amount')], schemas: new Map([['card', decimal]]) }));
    expect(warnings).toEqual([]);
  });

  test('does not bind a model for every kind that cannot judge its records', async () => {
    expect(checkPolicy(await policy({ models: [model('origin', '*')] }))).toEqual([]);
  });

  test.each([
    [{}, 'veto', 0],
    [{ time: 'time', late: '1d' }, 'reject', 0],
    [{ time: 'time', late: '2d' }, 'reject', 1],
    [{ time: 'time', late: 'any' }, 'veto', 1],
    [{ time: 'time', late: '1min', windows: { spent: { by: 'card', over: '1min', value: 'count' } } }, 'veto', 1],
  ])('gets advice if earlier times can pass a limit: %j, %s', async (set, verdict, count) => {
    const windows = [parseWindowSet({ kind: 'card', windows: { spent: { ...SPENT, value: 'count' } }, ...set })];
    const advice = policyAdvice(await policy({ windows, rulebook: await rulebookOf('spent > 3', verdict) }));
    expect(advice).toEqual(Array(count).fill(expect.stringContaining('false times')));
  });

  test('is not demanded for a kind with windows, and a misspelt kind is named', async () => {
    const windows = [parseWindowSet(SET)];
    expect(policyAdvice(await policy({ windows, schemas: new Map() }))).toEqual([]);
    expect(checkPolicy(await policy({ models: [model('amount', 'cards')] }))).toEqual([
      expect.stringContaining('kind card,'),
    ]);
    await expect(policyNode({ windows: [{ ...SET, kind: 'cards' }], rules: limit('reject') })).rejects.toMatchObject({
      code: 'WINDOWS_KIND',
    });
  });
});

describe('a veto', () => {
  test('refuses a listed payee with its reason, and a record for which it cannot be computed', async () => {
    const rules = {
      card: [{ when: 'payee in blocked', verdict: 'veto', reason: 'Sanctioned.' }, { otherwise: 'approve' }],
    };
    const { node, act, seen } = await policyNode({ rules, lists: { blocked: ['X', '4916'] } });
    const cause = { code: 'VETO', message: expect.stringContaining('Sanctioned.') };
    await expect(node.propose({ kind: 'card', key: 'k', data: { payee: 'X ' } })).resolves.toMatchObject({ cause });
    expect([await act({}), await act({ Payee: 'X' }), seen]).toEqual(['VETO_UNKNOWN', 'VETO_UNKNOWN', []]);
    expect(await act({ payee: '+4916' })).toBe('RECORD_VETOED');
    expect(await act({ payee: 'Y' }, 'k')).toBe('YES');
  });

  test('and a schema hold for QZMQ clients too', async () => {
    const { node } = await policyNode({ windows: [SET], rules: limit('veto'), schemas: { card: SCHEMA } });
    const client = await connectQzmq(node.address, node.genesis);
    onTestFinished(() => client.close());
    const sent = client.submit(
      ['5', 5000, 5].map((amount) => encodeRecord({ kind: 'card', data: payment({ amount }) })),
    );
    const ends = sent.map(({ certified }) =>
      certified.then(
        ({ decision }) => decision.decision,
        ({ code }) => code,
      ),
    );
    expect(await Promise.all(ends)).toEqual(['RECORD_SCHEMA', 'RECORD_VETOED', 'APPROVED']);
  });

  test('on a window counts the earlier records of the same call, and no refused one', async () => {
    const { call, seen } = await policyNode({ windows: [SET], watched: ['spent'], rules: limit('veto') });
    const records = [900, 900, 100, 1].map((amount) => ({ kind: 'card', data: payment({ amount }) }));
    const { results } = await call('ProposeMany', { records, wait: '30s' });
    expect(results.map((result) => result.proposal?.act ?? result.code)).toEqual([
      'YES',
      'RECORD_VETOED',
      'YES',
      'RECORD_VETOED',
    ]);
    expect(seen.map(({ spent }) => spent)).toEqual([900, 1000]);
  });

  test('as otherwise refuses what no other rule has claimed', async () => {
    const { act } = await policyNode({
      rules: { card: [{ when: 'amount < 5', verdict: 'approve' }, { otherwise: 'veto' }] },
    });
    expect([await act({ amount: 1 }), await act({ amount: 9 }), await act({})]).toEqual([
      'YES',
      'RECORD_VETOED',
      'VETO_UNKNOWN',
    ]);
  });
});

test("a member rejects another's record by its veto, and its imports keep apart from another's keys", async () => {
  const agents = [new Agent(), new Agent()];
  for (const agent of agents) agent.addModule('all', { verdict: 'approve', weight: 1 }, ['card']);
  const windows = [jsonFile({ ...SET, windows: { spent: SPENT, reported: { ...SPENT, value: 'reported' } } })];
  const network = await startTestNetwork({
    consensus: 3,
    validators: 2,
    agent: (i) => agents[i],
    windows,
    api: true,
    decide: { card: 'pooled' },
    log: () => {},
  });
  onTestFinished(() => network.stop());
  const properties = { ...SCHEMA.properties, amount: { type: 'number', minimum: 0 } };
  agents[1].use({ schemas: new Map([['card', await schemaOf({ ...SCHEMA, properties })]]) });
  agents[1].use({ rulebook: await rulebookOf('card == "X"', 'veto') });
  const bob = (method, request) => new HttpNode(network.urls[1]).call(method, request, 30_000);
  const time = minutesAgo(1);
  const record = (key, more) => ({ kind: 'card', key, data: payment({ time, ...more }) });
  const fromAlice = async (...parts) => {
    const { id } = await network.node(0).propose(record(...parts));
    return bob('Get', { id, wait: '30s' });
  };
  const valuesOf = async (card) =>
    (await bob('ShowWindows', { kind: 'card', data: { card } })).windows.map(({ value }) => value);
  const { id, act } = await fromAlice('mine', { card: 'X', amount: 'no number' });
  expect(act).toBe('NO');
  expect(await bob('Explain', { id })).toMatchObject({
    verdict: 'REJECT',
    modules: [{ name: 'mine', verdict: 'REJECT' }, { name: 'schema', reason: 'amount must be a number.' }, {}],
  });

  // Its amount can be read, but a refused record that breaks the schema must not lower the card's sum.
  expect((await fromAlice('odd', { card: 'X', amount: -900 })).act).toBe('NO');

  const imported = (...parts) =>
    bob('ImportWindows', { kind: 'card', rows: [{ record: record(...parts), label: 'REJECT' }] });
  await fromAlice('1001', { card: 'Alice' });
  await fromAlice('2001', { card: 'Both' });
  for (const key of ['1001', '1002']) expect(await imported(key, { card: 'Bob' })).toEqual({ counted: 1 });
  for (const key of ['2001', '2002']) await imported(key, { card: 'Both' });
  await fromAlice('1002', { card: 'Alice' });
  await fromAlice('2002', { card: 'Both' });
  expect(await imported('1001', { card: 'Bob' })).toEqual({ known: 1 });
  await expect
    .poll(() => Promise.all(['X', 'Alice', 'Bob', 'Both'].map(valuesOf)), SOON)
    .toEqual([
      [undefined, 0],
      [1800, 0],
      [1800, 2],
      [1800, 2],
    ]);
});

test('a loop reads only the keys of a field that the schema declares as an object, also in a veto', async () => {
  const rules = { card: [{ when: '!prices.exists(k, k.size() == 3)', verdict: 'veto' }, { otherwise: 'approve' }] };
  const declared = await policyNode({ rules, schemas: { card: { properties: { prices: { type: 'object' } } } } });
  const undeclared = await policyNode({ rules });
  const acts = ({ act }) => Promise.all([{ eur: 5 }, { euro: 'eur' }].map((prices) => act({ prices })));
  expect(await acts(declared)).toEqual(['YES', 'RECORD_VETOED']);
  expect(await acts(undeclared)).toEqual(['VETO_UNKNOWN', 'RECORD_VETOED']);
});

test('a schema also settles loops over objects inside of lists and maps', async () => {
  const when = 'orders.exists(o, o.shops.exists(s, o.shops[s].exists(k, k == "casino")))';
  const shops = { type: 'object', additionalProperties: { type: 'object' } };
  const { act } = await policyNode({
    rules: { card: [{ when, verdict: 'veto' }, { otherwise: 'approve' }] },
    schemas: { card: { properties: { orders: { type: 'array', items: { properties: { shops } } } } } },
  });
  const acts = [{ 1: 'red' }, { note: 'casino' }, { casino: 1 }].map((a) => act({ orders: [{ shops: { a } }] }));
  expect(await Promise.all(acts)).toEqual(['YES', 'YES', 'RECORD_VETOED']);
});

test('a key with other capitals passes no veto, unless the schema names that key', async () => {
  const when = 'card.exists(k, k.startsWith("own"))';
  const rules = { card: [{ when, verdict: 'veto' }, { otherwise: 'approve' }] };
  const card = { type: 'object', properties: { Ownership: { type: 'string' } } };
  const { act } = await policyNode({ rules, schemas: { card: { properties: { card } } } });
  const acts = ['owner', 'Owner', 'Ownership'].map((key) => act({ card: { [key]: 'x' } }));
  expect(await Promise.all(acts)).toEqual(['RECORD_VETOED', 'VETO_UNKNOWN', 'YES']);
});

test('a name with dots passes no veto that asks for the object around it', async () => {
  const rules = { card: [{ when: 'has(fee) && fee.amount > 1000', verdict: 'veto' }, { otherwise: 'approve' }] };
  const fee = { type: 'object', properties: { amount: { type: 'number' } } };
  for (const schemas of [undefined, { card: { properties: { fee } } }]) {
    const { act } = await policyNode({ rules, schemas });
    const acts = [{ 'fee.amount': 5000 }, { fee: { amount: 5 } }, { other: 1 }].map((data) => act(data));
    expect(await Promise.all(acts)).toEqual(['VETO_UNKNOWN', 'YES', 'YES']);
  }
});

test('a member that is cut off warns that its windows may count too little', async () => {
  const network = await startTestNetwork({
    consensus: 3,
    validators: 4,
    windows: [jsonFile(SET)],
    api: true,
    log: () => {},
  });
  onTestFinished(() => network.stop());
  const shown = () => new HttpNode(network.urls[0]).call('ShowWindows', { kind: 'card', data: { card: 'A' } }, 30_000);
  await expect.poll(shown, SOON).toEqual({ windows: [expect.objectContaining({ name: 'spent' })] });
  await Promise.all([1, 2, 3].map((each) => network.stop(each)));
  await expect.poll(async () => (await shown()).warning, SOON).toContain('may count too little');
});

const WITH_OBJECT = { type: 'object', properties: { tags: { type: 'object' } } };

test.each([
  { items: { anyOf: [WITH_OBJECT, { type: 'object' }] } },
  { anyOf: [{ items: WITH_OBJECT }, {}] },
  { prefixItems: [{}], items: WITH_OBJECT },
])('the schema %j does not settle a loop, because it allows more than an object', async (orders) => {
  const { act } = await policyNode({
    rules: {
      card: [{ when: 'orders.exists(o, o.tags.exists(t, t == "casino"))', verdict: 'veto' }, { otherwise: 'approve' }],
    },
    schemas: { card: { properties: { orders } } },
  });
  expect(await act({ orders: [{ tags: { 0: 'casino' } }] })).toBe('VETO_UNKNOWN');
});

test('members change their schemas one after another, and no good payment gets a lasting NO', async () => {
  const agents = Array.from({ length: 4 }, () => new Agent());
  for (const agent of agents) agent.addModule('all', { verdict: 'approve', weight: 1 }, ['card']);
  const network = await startTestNetwork({ consensus: 3, validators: 4, agent: (i) => agents[i], log: () => {} });
  onTestFinished(() => network.stop());
  const use = async (members, document) => {
    const schema = await schemaOf(document);
    for (const agent of members) agent.use({ schemas: new Map([['card', schema]]) });
  };
  const send = (member, key, data) => network.node(member).propose({ kind: 'card', key, data });
  const allowing = { ...SCHEMA, properties: { ...SCHEMA.properties, channel: { type: 'string' } } };
  await use(agents, SCHEMA);
  for (const [i, agent] of agents.entries()) {
    await expect(send(i, `early ${i}`, payment({ channel: 'web' }))).rejects.toMatchObject({ code: 'RECORD_SCHEMA' });
    await use([agent], allowing);
    expect((await send(0, `new ${i}`, payment({ channel: 'web' }))).act).toBe('YES');
  }
  await use(agents.slice(1), { ...allowing, required: ['channel'] });
  const old = payment();
  expect((await send(0, 'old', old)).decision).toBe('EXPIRED');
  await use(agents, allowing);
  expect((await send(0, 'old', old)).act).toBe('YES');
});

test('a node counts, imports and limits amounts that are texts, and approves one spelling of a key', async () => {
  const amount = { type: 'string', minimum: 0 };
  const { act, call, scanned } = await policyNode({
    windows: [SET],
    rules: limit('veto'),
    models: [{ kind: 'card', input: ['amount'], weights: [1], bias: -500 }],
    schemas: { card: { ...SCHEMA, properties: { ...SCHEMA.properties, amount } } },
  });
  const rows = ['100.00', '200.00'].map((amount) => ({ record: { kind: 'card', data: payment({ amount }) } }));
  expect(await call('ImportWindows', { kind: 'card', rows })).toEqual({ counted: 2 });
  expect(await act(payment({ amount: '400.00' }), '7001')).toBe('YES');
  expect(await act(payment({ amount: '300.01' }))).toBe('RECORD_VETOED');
  expect(await act(payment({ amount: '-5.00' }))).toBe('RECORD_SCHEMA');
  expect(await act(payment({ amount: '1,00' }))).toBe('VETO_UNKNOWN');
  expect(await act(payment({ amount: '600.00', card: 'B' }))).toBe('NO');
  expect(await scanned()).toBeGreaterThan(0);

  const small = payment({ amount: '1' });
  for (const key of ['7001.0', '7001  ']) expect(await act(small, key)).toBe('KEY_TAKEN');
  for (const key of ['7002.0', '7002.0', '07001']) expect(await act(small, key)).toBe('YES');
  const records = ['P-9', 'P-9 '].map((key) => ({ kind: 'card', key, data: small }));
  const { results } = await call('ProposeMany', { records, wait: '30s' });
  expect(results.map((result) => result.proposal?.act ?? result.code)).toEqual(['YES', 'KEY_TAKEN']);
});
