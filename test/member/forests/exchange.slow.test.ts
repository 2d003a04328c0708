import { expect, test } from 'vitest';
import { SimpleModel } from '../../../src/agent/simple-model.ts';
import { utf8 } from '../../../src/common/bytes.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';
import { withWindows } from '../../../src/records/windows/window-values.ts';
import { SimArchiveDisk } from '../../../src/sim/edges/archive-disk.ts';
import { checkForests } from '../../../src/validator/policy/forest-settings.ts';
import { aimedAt, FAMILIES, loans, USUAL } from './loans.ts';
import { Members } from './members.ts';

const [SOON, HOUR] = [5000, 3_600_000];
const [LARGE, YOUNG] = FAMILIES.map((changes) => ({ ...USUAL, ...changes }));

/** Alice knows large loans, and Bob young customers. */
async function pair(setting = {}) {
  const members = new Members();
  const [alice, bob] = [0, 1].map((index) => members.start(index, { setting }));
  alice.teach(loans(0, 500, 0));
  bob.teach(loans(1, 500, 1));
  await members.pass(SOON);
  return { members, alice, bob };
}

test("a peer's forest stops its family, and rejects it only with alone: reject", async () => {
  const { alice, bob } = await pair();
  expect([await alice.verdict(USUAL), await alice.verdict(LARGE), await alice.verdict(YOUNG)]).toEqual([
    'approve',
    'reject',
    'abstain',
  ]);
  const policy = bob.agent.policy.id;
  expect(bob.forests.configure({ loan: { alone: 'reject' } })).toBe(true);
  expect(await bob.verdict(LARGE)).toBe('reject');
  expect(bob.agent.policy.id).not.toBe(policy);
  bob.forests.configure({ loan: { without: ['alice'] } });
  expect([await bob.verdict(LARGE), bob.used()]).toEqual(['approve', ['bob']]);
  expect(bob.forests.configure({ card: {} })).toBe(false);
});

test('the reasons name the forest and the field that stopped a record', async () => {
  const { alice } = await pair();
  const { forests, fields, notes } = await alice.agent.explain({ kind: 'loan', data: YOUNG });
  expect(forests).toMatchObject({
    rejectAbove: 100,
    members: [
      { member: 'alice', isOwn: true },
      { member: 'bob', rarity: 501 },
    ],
  });
  expect(fields[0]).toMatchObject({ field: 'age', value: '5' });
  expect(notes).toEqual([expect.stringContaining('could lie')]);
});

test('the forests abstain on a value that they cannot read, and say why', async () => {
  const { alice } = await pair();
  for (const [data, problem] of [
    [{ ...USUAL, amount: '9000' }, 'amount is text'],
    [{ Amount: 9000, age: 40, purpose: 'car' }, 'amount'],
    [{ other: 1 }, 'amount'],
    [{ ...LARGE, amount: null }, 'amount'],
    [{ ...LARGE, amount: '' }, 'amount'],
  ]) {
    expect(await alice.agent.explain({ kind: 'loan', data })).toMatchObject({
      verdict: 'abstain',
      notes: [expect.stringContaining(problem)],
    });
    expect(alice.agent.unjudged({ kind: 'loan', data, text: '' })).toContain(problem);
  }
});

test('without enough good records, nothing is approved, not even by a module or for a pooled score', async () => {
  const members = new Members();
  const alice = members.start(0);
  alice.agent.addModule('yes', { verdict: 'approve', weight: 10 });
  alice.teach(loans(0, 99, 0));
  await members.pass(SOON);
  const { verdicts, failed } = await alice.agent.opine([{ kind: 'loan', data: USUAL, text: '' }]);
  expect([[...verdicts], [...failed], alice.codes()]).toEqual([[3], [1], ['FOREST_NO_LABELS']]);
});

test.each([
  ['is no JSON', utf8('{'), 'not JSON'],
  ['is no UTF-8', Uint8Array.of(255, 254), 'not JSON'],
  ['is too large', utf8(aimedAt(7).padEnd(256 * 1024 + 1)), 'more than 262144 bytes'],
  ['is for another kind', utf8(aimedAt(7).replace('loan', 'card')), 'for the kind card'],
  ['reads a serial number', utf8(aimedAt(7).replace('amount', 'serial\\u001b')), '"serial\\u001b" as a number'],
  ['reads a text as a number', utf8(aimedAt(7).replace('amount', 'purpose')), '"purpose" as a number'],
])("a forest that %s is refused, and leaves the member's former one in use", async (_, bytes, problem) => {
  const { members, alice } = await pair({ every: 10_000 });
  members.start(1, { answer: () => bytes });
  await members.pass(20_000);
  expect(alice.lines.filter(({ code }) => code === 'FOREST_REFUSED')).toMatchObject([
    { message: expect.stringContaining(problem) },
  ]);
  expect([await alice.verdict(USUAL), await alice.verdict(YOUNG)]).toEqual(['approve', 'abstain']);
});

test('a peer gets one forest taken in an hour, however often it connects, and a silent one costs no vote', async () => {
  const { members, alice } = await pair();
  members.start(2, { answer: () => new Promise(() => {}) });
  for (const amount of [250, 252, 251]) {
    members.start(3, { answer: () => utf8(aimedAt(amount)) });
    await members.pass(SOON);
  }
  const verdicts = () => Promise.all([250, 251].map((each) => alice.verdict({ ...USUAL, amount: each })));
  expect(await verdicts()).toEqual(['abstain', 'approve']);
  members.clock.advance(HOUR - 60_000);
  await members.pass(120_000);
  expect([await verdicts(), alice.used()]).toEqual([
    ['approve', 'abstain'],
    ['alice', 'bob', 'dave'],
  ]);
});

test('new labels change the references at once, and the forest after an hour', async () => {
  const { members, alice, bob } = await pair();
  const report = (items, name) =>
    items.map(({ reject, ...item }, i) => alice.forests.report(`${name}${i}`, reject, item));
  const casino = { ...USUAL, ...FAMILIES[2] };
  report(loans(5, 0, 2), 'casino');
  report(
    loans(6, 0, 1, 60).map((item) => ({ ...item, reject: false })),
    'young',
  );
  await members.pass(SOON);
  expect([await alice.verdict(YOUNG), await alice.verdict(casino), await bob.verdict(casino)]).toEqual([
    'approve',
    'approve',
    'approve',
  ]);
  await members.pass(HOUR);
  await members.pass(SOON);
  expect([await alice.verdict(casino), await bob.verdict(casino)]).toEqual(['reject', 'abstain']);

  // The records are deleted by now. A correction still finds their values, also after a restart.
  await alice.forests.close();
  const again = members.start(0);
  for (let i = 0; i < 30; i++) again.forests.report(`casino${i}`, false, undefined);
  again.teach(loans(0, 500, 0));
  await members.pass(SOON);
  expect(await again.verdict(casino)).toBe('approve');
});

test('after a restart, a validator votes by the same policy before it has its table, and its guard stays closed', async () => {
  const setting = { alone: 'reject' };
  const { members, alice } = await pair(setting);
  await alice.agent.opine(new Array(201).fill({ kind: 'loan', data: YOUNG, text: '' }), 500, 1, 5000, () => true);
  await members.pass(SOON);
  expect(alice.codes()).toContain('FOREST_GUARD');
  await alice.forests.close();
  const again = members.start(0, { setting });
  await members.pass(60_000);
  expect([again.agent.policy.id, await again.verdict(LARGE), await again.verdict(YOUNG)]).toEqual([
    alice.agent.policy.id,
    'reject',
    'abstain',
  ]);
  // The table comes in pieces, and no forest is trained on the first of them.
  for (const piece of [loans(0, 500, 0).slice(0, 510), loans(0, 500, 0).slice(510)]) {
    again.teach(piece);
    await members.pass(500);
  }
  await members.pass(SOON);
  expect([again.agent.policy.id, again.codes().includes('FOREST_TRAINED')]).toEqual([alice.agent.policy.id, false]);
  expect(again.forests.status()[1]).toMatchObject({
    member: 'bob',
    stoppedAlone: 201,
    rejectedAlone: 201,
    isGuarded: true,
  });
});

test('damaged files are trained and fetched again, and a full disk costs no vote', async () => {
  const { members, alice } = await pair();
  await alice.forests.close();
  for (const name of alice.disk.names()) alice.disk.write(name, 100, utf8('damage'));
  const full = Object.assign(new SimArchiveDisk(), { sync: () => Promise.reject(new Error('The disk is full.')) });
  for (const disk of [alice.disk, full]) {
    const again = members.start(0, { disk });
    again.teach(loans(0, 500, 0));
    await members.pass(SOON);
    expect([again.used(), again.codes().includes('FOREST_NOT_KEPT')]).toEqual([['alice', 'bob'], disk === full]);
    await again.forests.close();
  }
});

test('a member that leaves loses its place, its file, and the forests of the others', async () => {
  const { members, alice } = await pair();
  const files = alice.disk.names().length;
  members.committee = { validators: members.committee.validators.toSpliced(1, 1), faulty: 0 };
  await members.pass(SOON);
  expect([alice.used(), await alice.verdict(YOUNG), alice.disk.names().length]).toEqual([
    ['alice'],
    'approve',
    files - 1,
  ]);
  const ask = (index, text) => members.all[index].channel.request(0, 'forests/1', utf8(text));
  const request = '{"kind": "loan", "has": "", "own": ""}';
  members.start(2);
  await members.pass(SOON);
  expect([await ask(1, request), await ask(2, 'null'), await ask(2, '{')]).toEqual([undefined, undefined, undefined]);
  expect(new TextDecoder().decode(await ask(2, request))).toMatch(/^\{"type":"forest"/);
});

test('where two members can lie by their stakes, two forests cannot reject', async () => {
  const { members, alice } = await pair();
  members.committee = {
    validators: members.committee.validators.map((each, i) => ({ ...each, stake: i < 2 ? 3 : 1 })),
    faulty: 2,
  };
  for (const index of [2, 3]) members.start(index, { answer: () => utf8(aimedAt(250)) });
  await members.pass(SOON);
  expect([alice.used().length, await alice.verdict({ ...USUAL, amount: 250 })]).toEqual([4, 'abstain']);
});

test('a field that is ignored later takes its forests out of use', async () => {
  const { members, alice } = await pair();
  await alice.forests.close();
  const again = members.start(0, { setting: { ignore: ['age'] } });
  expect(again.used()).not.toContain('bob');
  again.teach(loans(0, 500, 0));
  await members.pass(SOON);
  expect([again.used(), await again.verdict(LARGE)]).toEqual([['alice'], 'reject']);
  expect(again.codes()).toContain('FOREST_REFUSED');
});

test('a member that has spent privacy budgets uses the forests of others, and keeps its own', async () => {
  const { members, alice } = await pair();
  const carol = members.start(2, { withholds: true });
  carol.teach(loans(2, 500, 2));
  await members.pass(SOON);
  expect([alice.used(), carol.used()]).toEqual([
    ['alice', 'bob'],
    ['carol', 'alice', 'bob'],
  ]);
});

test('forests read windows, abstain on an unknown one, and keep it from being removed', async () => {
  const set = parseWindowSet({ kind: 'loan', windows: { burst: { by: 'purpose', over: '1h', value: 'max(amount)' } } });
  const members = new Members();
  const alice = members.start(0, { windows: [set] });
  alice.teach(
    loans(0, 500).map((item, i) => ({ ...item, data: { ...item.data, ...(i % 4 > 0 && { burst: i % 4 }) } })),
  );
  const item = (value, data = USUAL) => withWindows({ kind: 'loan', data, text: '' }, set, [value]);
  for (const [i, { data }] of loans(1, 60).entries())
    alice.forests.report(`${i}`, true, item(i % 2 === 0 ? 50 : 'unknown', data));
  await members.pass(SOON);
  expect(alice.lines.find(({ code }) => code === 'FOREST_TRAINED').data).toMatchObject({ good: 500, bad: 30 });
  expect([...(await alice.agent.opine([50, null, 'unknown'].map((value) => item(value)))).verdicts]).toEqual([2, 1, 3]);
  alice.agent.use({ windows: [] });
  expect(() => alice.agent.requireWindows([set])).toThrow(expect.objectContaining({ code: 'MODEL_UNREADABLE' }));
});

test('forests are refused together with privacy, and for a pooled kind unless they may reject alone', () => {
  const refused = expect.objectContaining({ code: 'CONFIG_FORESTS' });
  expect(() => checkForests({ forests: { loan: {} }, privacy: { epsilon: 8 } })).toThrow(refused);
  expect(() => checkForests({ forests: { loan: {} } }, { loan: 'pooled' })).toThrow(refused);
  expect(checkForests({ forests: { loan: { alone: 'reject' } } }, { loan: 'pooled' })).toEqual([]);
  expect(checkForests({ forests: { loan: {}, card: {} }, review: { loan: {} } })).toEqual([
    expect.stringContaining('review: {card: {}}'),
  ]);
});

test('a field may be missing only if a good record of the table lacks it, also after a restart', async () => {
  const members = new Members();
  const withGaps = (item, i) => (i % 9 === 0 ? { ...item, data: { ...item.data, age: null } } : item);
  members.start(0).teach(loans(0, 500, 0).map(withGaps));
  await members.pass(SOON);
  const verdicts = (alice) =>
    Promise.all([{ age: null }, { amount: null }].map((gap) => alice.verdict({ ...USUAL, ...gap })));
  expect(await verdicts(members.all[0])).toEqual(['approve', 'abstain']);
  await members.all[0].forests.close();
  expect(await verdicts(members.start(0))).toEqual(['approve', 'abstain']);
});

test("peers' forests come back when a field is no longer ignored, and a wrong name in without is reported", async () => {
  const { members, alice } = await pair();
  alice.forests.configure({ loan: { ignore: ['age'], without: ['Bob'] } });
  await members.pass(SOON);
  expect(alice.used()).toEqual(['alice']);
  expect(alice.codes()).toContain('FOREST_UNKNOWN_MEMBER');
  alice.forests.configure({ loan: {} });
  await members.pass(SOON);
  expect([alice.used(), await alice.verdict(YOUNG)]).toEqual([['alice', 'bob'], 'abstain']);
});

test('a name in ignore that no labelled record has is reported, at the start and after a reload', async () => {
  const { members, alice } = await pair({ ignore: ['purpose', 'Age'] });
  const unknown = () => alice.lines.flatMap(({ code, data }) => (code === 'FOREST_UNKNOWN_FIELD' ? data.field : []));
  expect(unknown()).toEqual(['Age']);
  alice.forests.configure({ loan: { ignore: ['purpose', 'age', 'amout'] } });
  await members.pass(SOON);
  expect(unknown()).toEqual(['Age', 'amout']);
});

test('a field that was ignored at the start is read after a reload', async () => {
  const members = new Members();
  const [alice, bob] = [members.start(0, { setting: { ignore: ['age'] } }), members.start(1)];
  alice.teach(loans(0, 500, 0));
  bob.teach(loans(1, 500, 1));
  await members.pass(SOON);
  expect(await alice.verdict(YOUNG)).toBe('approve');
  alice.forests.configure({ loan: {} });
  await members.pass(SOON);
  expect([alice.used(), await alice.verdict(YOUNG)]).toEqual([['alice', 'bob'], 'abstain']);
});

test('the operator is told of labels that teach nothing, because their record is deleted or unreadable', async () => {
  const { members, alice } = await pair();
  alice.forests.report('deleted', true, undefined, 'loan');
  alice.forests.report('of another kind', true, undefined, 'card');
  alice.forests.report('unreadable', true, { kind: 'loan', data: { ...USUAL, amount: 'much' } });
  await members.pass(SOON);
  expect(alice.lines.filter(({ data }) => data.reports !== undefined)).toMatchObject([
    { code: 'FOREST_RECORD_GONE', data: { reports: 1 } },
    { code: 'FOREST_UNREAD', data: { reports: 1 } },
  ]);
});

test('a record without a window that every good record has gets an abstention', async () => {
  const members = new Members();
  const set = parseWindowSet({ kind: 'loan', windows: { count: { by: 'customer', over: '1h', value: 'count' } } });
  const alice = members.start(0, { windows: [set] });
  alice.teach(loans(0, 500, 0).map((item) => ({ ...item, data: { ...item.data, count: 1 } })));
  await members.pass(SOON);
  const verdictWith = (count) => alice.verdict(withWindows({ kind: 'loan', data: USUAL }, set, [count]).data);
  expect([await verdictWith(1), await verdictWith(null)]).toEqual(['approve', 'abstain']);
});

test('a table that is read slowly causes no warning about labels, and no training on its top', async () => {
  const members = new Members();
  const alice = members.start(0);
  await alice.forests.whileReading(async () => {
    await members.pass(SOON);
    alice.teach(loans(0, 200, 0));
    await members.pass(SOON);
    alice.teach(loans(1, 300, 1));
  });
  expect(alice.codes()).toEqual([]);
  await members.pass(SOON);
  expect(alice.lines).toMatchObject([{ code: 'FOREST_TRAINED', data: { good: 500 } }]);
});

test('by pooled score, a wave of fraud raises the alarm of the guard, and is still rejected', async () => {
  const members = new Members();
  const [alice, bob] = [0, 1].map((i) =>
    members.start(i, { setting: { alone: 'reject' }, decide: { loan: 'pooled' } }),
  );
  alice.teach(loans(0, 500, 0));
  bob.teach(loans(1, 500, 1));
  await members.pass(SOON);
  await alice.agent.opine(Array(300).fill({ kind: 'loan', data: YOUNG }), 500, 0, 2000, () => true);
  await members.pass(SOON);
  expect([alice.codes().includes('FOREST_GUARD'), await alice.verdict(YOUNG)]).toEqual([true, 'reject']);
});

test("forests do not approve a record that the validator's own model cannot judge", async () => {
  const { alice } = await pair();
  alice.agent.addModel(SimpleModel.of({ kind: 'loan', input: ['debt'], weights: [1], bias: -4 }));
  const records = [{ ...USUAL, debt: 0 }, USUAL, LARGE];
  expect(await Promise.all(records.map(alice.verdict))).toEqual(['approve', 'abstain', 'reject']);
  expect(alice.agent.unjudged({ kind: 'loan', data: USUAL, text: '' })).toContain('debt');
});
