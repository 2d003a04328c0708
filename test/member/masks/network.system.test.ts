/** Four validators judge the same payments under a masked and a plain kind. The last one runs the last release, and has no mask. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, test, vi } from 'vitest';
import { filesIn } from '../../../src/disk/folders.ts';
import { Mask } from '../../../src/records/mask.ts';
import { maskedSchemaOf } from '../../../src/records/masked-schema.ts';
import { schemaOf } from '../../../src/records/schema.ts';
import { LAST_RELEASE } from '../../compatibility/release.ts';
import { CARD_MASK, CARD_SCHEMA, KIND, payment, startMaskedNetwork } from '../../support/masked-network.ts';
import { releasedProgram } from '../../support/released-program.ts';

const RELEASED = 3;
const KINDS = [KIND, 'card'];
const WAIT = { timeout: 30_000 };
const WINDOWS = {
  visits: { by: 'customer', over: '1d', value: 'count' },
  takings: { by: 'terminal', over: '1d', value: 'sum(amount)' },
};
/** The schema allows several spellings of a customer, whose own pseudonyms no window can join. */
const EXACT = { ...WINDOWS, visits: { ...WINDOWS.visits, match: 'exact' } };
const RULES = [
  { when: 'visits > 2 || takings > 500', verdict: 'reject' },
  { when: 'amount == 77', verdict: 'review' },
  { otherwise: 'approve' },
];
const VETO = { name: 'sanctions', when: 'has(name) && name.endsWith("Capone")', verdict: 'veto' };
let starting: ReturnType<typeof start>;
let network: Awaited<typeof starting>;

/** Each value that a mask hides has the mark of its kind. */
const markOf = (kind) => (kind === KIND ? 'HIDDEN7' : 'CONTROL7');
function marked(key, { customer = key, terminal = key, name = 'Zoë', ...data } = {}, kind = KIND) {
  const mark = markOf(kind);
  return payment(
    `${mark}k${key}`,
    { customer: `${mark}c${customer}`, terminal: `${mark}t${terminal}`, name: mark + name, ...data },
    kind,
  );
}

async function start(released) {
  const mask = new Mask(KIND, CARD_MASK, Buffer.alloc(32), Buffer.alloc(32, 0xff));
  const { document } = await maskedSchemaOf(await schemaOf(CARD_SCHEMA), mask);
  return startMaskedNetwork({
    program: (index) => (index === RELEASED ? released : undefined),
    settings: (index, write) => ({
      ...(index === RELEASED && { masks: undefined }),
      schemas: {
        [KIND]: write(`schema-${index}.json`, index === RELEASED ? document : CARD_SCHEMA),
        card: write('plain.json', CARD_SCHEMA),
      },
      windows: KINDS.map((kind) =>
        write(`${kind}-${index}.json`, { kind, windows: index === RELEASED ? WINDOWS : EXACT }),
      ),
      rules: { [KIND]: index === 0 ? [VETO, ...RULES] : RULES, card: RULES, 'maskd.card': [{ otherwise: 'approve' }] },
      review: { [KIND]: {} },
    }),
  });
}

beforeEach(async ({ skip }) => {
  starting ??= start(releasedProgram(LAST_RELEASE, skip));
  network = await starting;
});
afterAll(() => network?.stop());

test('the owner finds a record by either key, and only it gives the plain one', async () => {
  const [owner, other] = network.nodes;
  const record = marked('first');
  const { id, key, act, plainKey, salt, expiryMs } = await owner.propose(record, WAIT);
  expect(act).toBe('YES');
  expect(plainKey).toBe(record.key);
  expect(await owner.propose(record, WAIT)).toMatchObject({ id });
  for (const each of [key, record.key]) {
    expect(await owner.get({ kind: KIND, key: each }, { votes: true })).toMatchObject({ id, key, plain: { record } });
    for (const kind of [KIND, undefined])
      expect(await Array.fromAsync(owner.list({ kind, key: each }))).toMatchObject([{ id, key, plainKey }]);
  }
  expect(await other.get(id, { votes: true, ...WAIT })).not.toHaveProperty('plain');
  const labels = [{ kind: KIND, key: record.key, label: 'REJECT' }];
  expect((await network.call(0, 'ReportMany', { labels })).results).toMatchObject([{ id }]);
  const report = (given) => owner.report(id, 'reject', { publish: true, proposed: { record: given, salt, expiryMs } });
  await expect(report(marked('second'))).rejects.toMatchObject({ code: 'REPORT_RECORD' });
  expect((await report(record)).published).toHaveLength(1);
});

test('each wrong record gets its code, and no message has a hidden value', async () => {
  const maskedAt = async (index, record) =>
    (await network.call(index, 'Mask', { records: [record] })).results[0].record;
  const masked = await maskedAt(0, marked('edit'));
  const edited = (data) => ({ ...masked, data: { ...masked.data, ...data } });
  await network.nodes[0].propose(marked('taken'), WAIT);
  const cases = [
    ['RECORD_UNMASKED', edited({ amount: 1 })],
    ['RECORD_UNMASKED', edited({ _mask: masked.data._mask.slice(0, -4) })],
    ['RECORD_UNMASKED', await maskedAt(1, marked('edit'))],
    ['RECORD_UNMASKED', marked('taken', { _mask: 'x' })],
    ['RECORD_UNMASKED', { ...marked('a'), kind: 'masked.crad' }],
    ['RECORD_UNMASKED', { ...marked('a'), kind: 'maskd.card' }],
    ['RECORD_SCHEMA', marked('b', { name: 'x'.repeat(60) })],
    ['RECORD_VETOED', await maskedAt(0, marked('c', { name: 'Capone' }))],
    ['RECORD_BIG', marked('d', { name: 'x'.repeat(6000) })],
    ['KEY_TAKEN', marked('taken', { amount: 1 })],
    ['KEY_TAKEN', marked('taken ')],
    [undefined, masked],
  ];
  const { results } = await network.call(0, 'ProposeMany', { records: cases.map(([, record]) => record) });
  expect(results.map(({ code }) => code)).toEqual(cases.map(([code]) => code));
  const salted = await network.call(0, 'Propose', { record: marked('e'), salt: Buffer.alloc(16).toString('base64') });
  expect(salted.message).toMatch(/^RECORD_UNMASKED/);
  expect(JSON.stringify(results) + salted.message).not.toContain('HIDDEN7');
  for (const [code, rest] of [
    ['API_JSON', '"key": HIDDEN7'],
    ['API_JSON', '"data": {"HIDDEN7": 1, "HIDDEN7": 2}'],
    ['RECORD_KEY', '"key": 4711'],
    ['RECORD_VALUE', '"data": "HIDDEN7"'],
    ['RECORD_FIELD', '"kye": "HIDDEN7", "data": {}'],
  ]) {
    const answer = JSON.stringify(await network.call(0, 'Mask', `{"records": [{"kind": "${KIND}", ${rest}}]}`));
    expect(answer).toContain(code);
    expect(answer).not.toMatch(/HIDDEN|4711/);
  }
});

test('reviewers see plain values only at the owner, and their approval is carried out', async () => {
  const record = marked('case', { amount: 77 });
  const { id } = await network.nodes[0].propose(record, WAIT);
  for (const index of [0, 1, RELEASED]) {
    const node = network.nodes[index];
    const shown = await vi.waitFor(() => node.getReview(id), WAIT);
    expect(shown.plain?.record).toEqual(index === 0 ? record : undefined);
    await node.answerReview(id, 'APPROVE');
  }
  await expect.poll(() => network.nodes[0].get(record), WAIT).toMatchObject({ act: 'YES', plainKey: record.key });
});

test('a masked and a plain kind get the same decisions, also when the vote of a member without a mask is needed', async () => {
  const payments = [
    [0, 'ann', 'shop', 200, 'APPROVED'],
    [1, 'bob', 'shop', 200, 'APPROVED'],
    [1, 'eve', 'shop', 200, 'REJECTED'],
    [0, 'ann', 'bar', 10, 'APPROVED'],
    [0, 'ann', 'bar', 10, 'REJECTED'],
    [1, 'bob', 'bar', 10, 'APPROVED'],
  ];
  for (const [i, [index, customer, terminal, amount, decision]] of payments.entries()) {
    if (i === 3) await network.nodes[2].stop({ drain: false });
    const proposed = KINDS.map((kind) =>
      network.nodes[index].propose(marked(i, { customer, terminal, amount }, kind), WAIT),
    );
    expect(await Promise.all(proposed), `payment ${i}`).toMatchObject([{ decision }, { decision }]);
  }
});

test('no home, log or metric has a hidden value, and no answer of another member', async () => {
  await network.restart(2);
  for (const index of [2, RELEASED]) {
    const { id } = await network.nodes[0].get(marked(4));
    await vi.waitFor(() => network.nodes[index].get(id, WAIT), WAIT);
    const listed = await vi.waitFor(() => Array.fromAsync(network.nodes[index].list({ votes: true })), WAIT);
    const reasons = await Promise.all(listed.map((each) => network.call(index, 'Explain', { id: each.id })));
    const answers = JSON.stringify(listed) + JSON.stringify(reasons);
    expect(answers).toContain('CONTROL7');
    expect(answers).not.toContain('HIDDEN7');
  }
  for (const [index, home] of network.homes.entries()) {
    const metrics = await (await fetch(`${network.urls[index]}/metrics`)).text();
    expect(metrics).toContain('pq_');
    await network.nodes[index].stop({ drain: false });
    const filesWith = (mark) => filesIn(home).filter((file) => readFileSync(join(home, file)).includes(mark));
    expect(filesWith('CONTROL7')).not.toEqual([]);
    expect(filesWith('HIDDEN7')).toEqual([]);
    expect(metrics + JSON.stringify(network.logs[index])).not.toContain('HIDDEN7');
  }
});
