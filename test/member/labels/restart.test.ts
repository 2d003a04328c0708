import { expect, test, vi } from 'vitest';
import { GAP } from '../../../src/agent/assessment.ts';
import { Jury } from '../../../src/agent/vote/jury.ts';
import { SharedModel } from '../../../src/app/learning/shared-model.ts';
import { toHex } from '../../../src/common/bytes.ts';
import { Labeller } from '../../../src/member/labels/labeller.ts';
import { SimArchiveDisk } from '../../../src/sim/edges/archive-disk.ts';
import { budgetOf } from '../../agent/budget.ts';
import { CrashingStore, kernels, SPEC, started } from '../learning/member.ts';

const labelsOf = (count, { from = 0, badEvery = 2 } = {}) =>
  Array.from({ length: count }, (_, i) => {
    const reject = i % badEvery === 0;
    const id = new Uint8Array(32);
    id.set([Number(reject), (from + i) >> 8, from + i]);
    const proposal = { id, proposal: { kind: 1, body: new Uint8Array(1), sender: new Uint8Array(0) } };
    return { proposal, reject, votes: [], hasRecordOf: () => false };
  });
const LABELS = labelsOf(100);
const itemOf = ({ id }) => {
  const data = { origin: `${id[0] ? 'bad' : 'good'}-${id[1]}-${id[2]}` };
  return { kind: SPEC.kind, data, text: JSON.stringify({ data }) };
};
const model = (name, scoreOf) => ({
  name,
  kind: SPEC.kind,
  sha256: name,
  score: async (items) =>
    Float64Array.from(items, ({ data }) =>
      data.origin === undefined && name === 'shared' ? Number.NaN : scoreOf(data.origin?.startsWith('bad')),
    ),
});
const newHome = () => ({ store: new CrashingStore(), labelDisk: new SimArchiveDisk(), archive: new Map() });

/** Starts a member in this home. Its own model knows nothing, and by default the shared one knows the fraud. */
async function start(
  home,
  { names = ['origins'], own = () => 0.4, shared = (isBad) => (isBad ? 0.99 : 0.01), ...options } = {},
) {
  const terms = { added: [], retired: [] };
  const { learner, models } = started(options, 2000, home.store, 0, { terms });
  const amend = (next, spec = SPEC) => {
    terms.retired.push(...models.map(({ spec }) => spec.name).filter((name) => !next.includes(name)));
    terms.added.push(...next.filter((name) => name !== SPEC.name));
    models.splice(0, models.length, ...next.map((name) => new SharedModel(kernels, { ...spec, name })));
  };
  amend(names);
  const jury = new Jury(budgetOf);
  jury.add(model('own', own));
  jury.share(model('shared', shared));
  const noteLabel = vi.fn((item, reject, isHeldOut, _, origin) => jury.learn({ item, reject, isHeldOut, ...origin }));
  const labeller = new Labeller(
    {
      ...home,
      application: { sharedModels: () => models, paymentSources: () => ({}), describe: itemOf },
      agent: { noteLabel, isSharing: (kind) => jury.isSharing(kind) },
      archived: (id) => home.archive.get(id),
      terms: () => terms,
      clock: { systemMs: () => 1 },
      log() {},
    },
    learner,
  );
  await labeller.book.open();
  labeller.start();
  const report = async (labels = LABELS, more = {}) => {
    for (const { proposal } of labels) home.archive.set(toHex(proposal.id), proposal);
    const results = await labeller.add(labels, { by: '', ...more });
    await new Promise(setImmediate);
    return results;
  };
  return {
    amend,
    jury,
    learner,
    report,
    stopsFraud: async () => (await jury.assess([itemOf(LABELS[0].proposal)], budgetOf())).scores[0] > 0.8,
    untaught: labeller.untaught,
    problems: () => labeller.problems().map(({ code }) => code),
    heldOut: () =>
      noteLabel.mock.calls.flatMap(([, reject, isHeldOut, , { id }]) => (isHeldOut ? `${id} ${reject}` : [])).sort(),
  };
}

async function homeWith(labels = LABELS, options = {}) {
  const home = newHome();
  const before = await start(home, options);
  await before.report(labels);
  return { home, before };
}

test('the first vote after a restart uses the shared model, and each held-out label counts once', async () => {
  const labels = labelsOf(1000);
  const { home, before } = await homeWith(labels);
  const member = await start(home);
  expect(await member.stopsFraud()).toBe(true);
  await member.report(labels);
  expect(member.heldOut()).toEqual(before.heldOut());
  expect(member.problems()).toEqual([]);
});

test('a restart holds out the same labels although a table was taught before them', async () => {
  const home = newHome();
  const before = await start(home);
  for (const { proposal, reject } of labelsOf(4, { from: 500 })) before.learner.teach({ ...itemOf(proposal), reject });
  await before.report();
  expect((await start(home)).heldOut()).toEqual(before.heldOut());
});

test("a table's rows do not displace the restored labels", async () => {
  const member = await start((await homeWith()).home);
  // The shared model cannot read these rows, so they confirm nothing.
  const item = { kind: SPEC.kind, data: {}, text: '{}' };
  for (const { reject } of labelsOf(2000)) member.jury.learn({ item, reject, isHeldOut: true, isRepeated: true });
  await member.stopsFraud();
  await new Promise(setImmediate);
  expect(await member.stopsFraud()).toBe(true);
});

test('a restart restores a corrected label once, with its correction', async () => {
  const { home, before } = await homeWith();
  const ids = before.heldOut().map((line) => line.split(' '));
  await before.report(LABELS.map((label) => ({ ...label, reject: !label.reject })));
  const member = await start(home);
  expect(await member.stopsFraud()).toBe(false);
  expect(member.heldOut()).toEqual(ids.map(([id, reject]) => `${id} ${reject === 'false'}`));
});

test('a shared model that is too afraid for the true share of frauds votes neither before nor after a restart', async () => {
  // 8 % are bad. Among the newest 250 of each label, 13 % are, and that share would let the model pass.
  const options = { own: () => 0.01, shared: (isBad) => (isBad ? 0.9999 : 0.965) };
  const { home, before } = await homeWith(labelsOf(1100, { badEvery: 12 }), options);
  await before.report(labelsOf(1100, { from: 1100, badEvery: 12 }));
  const member = await start(home, options);
  await member.stopsFraud();
  expect(before.jury.isSharing(SPEC.kind)).toBe(false);
  expect(member.jury.isSharing(SPEC.kind)).toBe(false);
  expect(member.problems()).toEqual([]);
});

test.each([
  ['the same', LABELS],
  ['newer', labelsOf(100, { from: 100 })],
])('without the records, a restart has a problem until %s labels are reported', async (_, labels) => {
  const { home } = await homeWith();
  home.archive.clear();
  const member = await start(home);
  expect(member.problems()).toEqual(['MODEL_LABELS_LOST']);
  await member.report(labels);
  expect(await member.stopsFraud()).toBe(true);
  expect(member.problems()).toEqual([]);
});

test('an own model that fails at the start gives a problem until the labels are reported again', async () => {
  let p = Number.POSITIVE_INFINITY;
  const member = await start((await homeWith()).home, { own: () => p });
  await member.stopsFraud();
  expect(member.problems()).toEqual(['MODEL_LABELS_LOST']);
  p = 0.4;
  const meanwhile = await member.jury.assess([itemOf(LABELS[0].proposal), itemOf(LABELS[1].proposal)], budgetOf());
  expect(meanwhile.gaps).toEqual([GAP.FAILED, GAP.NONE]);
  await member.report();
  expect(await member.stopsFraud()).toBe(true);
  expect(member.problems()).toEqual([]);
});

test('labels that were too few to confirm a model are not missed', async () => {
  const { home } = await homeWith(labelsOf(20));
  home.archive.clear();
  expect((await start(home)).problems()).toEqual([]);
});

test('after a replacement, a problem outlasts restarts until all labels are reported again', async () => {
  const { home, before } = await homeWith();
  before.amend(['second']);
  expect(before.problems()).toEqual(['MODEL_UNTAUGHT']);
  const member = await start(home, { names: ['second'] });
  await member.report(LABELS.slice(1));
  expect(member.problems()).toEqual(['MODEL_UNTAUGHT']);
  await member.report();
  expect(member.problems()).toEqual([]);
  const again = await start(home, { names: ['second'] });
  expect(await again.stopsFraud()).toBe(true);
  expect(again.problems()).toEqual([]);
});

test('a label behind more deleted records than one search reads is found once these are dropped', async () => {
  const labels = labelsOf(1200);
  const { home, before } = await homeWith(labels);
  before.amend(['second']);
  for (const { proposal } of labels.slice(100)) home.archive.delete(toHex(proposal.id));
  expect(before.problems()).toEqual([]);
  expect(before.problems()).toEqual([]);
  expect(before.untaught.dropSettled()).toBe(true);
  expect(before.problems()).toEqual(['MODEL_UNTAUGHT']);
});

test('the problem of a replacement ends when the records are deleted', async () => {
  const { home, before } = await homeWith();
  before.amend(['second']);
  expect(before.problems()).toEqual(['MODEL_UNTAUGHT']);
  home.archive.clear();
  expect(before.problems()).toEqual([]);
});

test.each([
  ['no labels', [], {}, ['second'], SPEC],
  ['only findings', LABELS, { isFinding: true }, ['second'], SPEC],
  ['no retired model', LABELS, {}, ['origins', 'second'], SPEC],
  ['a new model of another kind', LABELS, {}, ['second'], { ...SPEC, kind: 'loan' }],
])('an amendment gives no problem with %s', async (_, labels, labelling, names, spec) => {
  const member = await start(newHome());
  await member.report(labels, labelling);
  member.amend(names, spec);
  expect(member.problems()).toEqual([]);
});

test.each([true, false])('with the consent %s, the result of a new or repeated label says so', async (isGiven) => {
  const member = await start((await homeWith()).home, { names: ['second'], isApproved: () => isGiven });
  const results = await member.report([LABELS[0], ...labelsOf(1, { from: 100 })]);
  expect(results.map(({ lacksConsent }) => lacksConsent)).toEqual([!isGiven, !isGiven]);
});
