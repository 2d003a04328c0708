/** The law of reviews, on real validators whose lists and checks change while a case is open. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { connect } from '../../../src/connect.ts';
import { runPq } from '../../cli/members.ts';
import { jsonFile } from '../../records/policy-node.ts';
import { ALL, LARGE, listing, modelWith, SOON, screenedNetwork } from './screened-network.ts';

/** Members 0 and 1 ask for a person on Birch, and the other two approve it. */
const splitOnBirch = (i) => (i < 2 ? [LARGE, { ...listing('Birch', 'review'), name: 'similar' }] : [LARGE]);
const unanswered = async (net, i) =>
  (await net.network.node(i).listReviews({ unanswered: true })).cases.map(({ id }) => id);
const down = () => {
  throw new Error('The service is down');
};

test('old votes stop counting when a rule rejects the record, and count again when it no longer does', async () => {
  const net = await screenedNetwork({ rules: splitOnBirch, hasChecks: false });
  const id = await net.open('Birch');
  await net.useRules([2, 3], [LARGE, listing('Birch')]);
  await expect.poll(() => unanswered(net, 2), SOON).toEqual([id]);
  await expect.poll(() => net.logs, SOON).toContain('REVIEW_OBJECTED');
  expect((await net.shown(2, id)).causes).toEqual([
    {
      type: 'REJECTION',
      name: 'listed',
      text: 'The rule listed rejects it: payee == "Birch"',
      newId: expect.any(String),
    },
    { type: 'MEMBERS', text: 'This member approved it, but too few others did.', isPast: true },
  ]);
  expect(await net.answer(1, id)).toBe('given');
  await net.letRulingsPass();
  expect(await net.act(id)).toBe('NOT_YET');
  await net.useRules([2, 3], [LARGE]);
  await expect.poll(() => net.act(id), SOON).toBe('YES');
});

test('an old vote does not count if a check rejects the record now, however new its last answer is', async () => {
  const net = await screenedNetwork({ rules: splitOnBirch });
  const id = await net.open('Birch');
  for (const i of [2, 3]) expect((await net.shown(i, id)).finding).toMatchObject({ answer: 'APPROVE' });
  await net.letRulingsPass();
  net.check = ({ payee }, i) => i < 2 || payee !== 'Birch' || 'Listed.';
  expect(await net.answer(1, id)).toBe('given');
  await net.letRulingsPass();
  expect(await net.act(id)).toBe('NOT_YET');
  expect(await unanswered(net, 3)).toEqual([id]);
});

test('an old vote does not count if a new model would not approve, and a person needs no second click then', async () => {
  const net = await screenedNetwork({ rules: splitOnBirch, hasChecks: false });
  const id = await net.open('Birch');
  await net.agents[2].changeModels({ add: [modelWith(0)] });
  expect(await net.answer(1, id)).toBe('given');
  await net.letRulingsPass();
  expect(await net.act(id)).toBe('NOT_YET');
  expect((await net.shown(2, id)).causes[0]).toEqual({ type: 'MODELS', text: expect.stringContaining('no longer') });
  expect(await net.answer(2, id)).toBe('given');
  await expect.poll(() => net.act(id), SOON).toBe('YES');
});

test('a check that had failed is asked again, and only an approval that names its objection overrules it', async () => {
  const net = await screenedNetwork();
  net.check = down;
  const [id, clean] = [await net.open('Cedar'), await net.open('Gum')];
  const failure = { type: 'FAILURE', text: expect.stringContaining('The service is down') };
  expect((await net.network.node(1).listReviews()).cases[0]).toMatchObject({ sender: 'node-1', causes: [failure] });
  net.check = ({ payee }) => payee !== 'Cedar' || 'Listed.';
  const client = await connect(net.network.urls[0], { genesis: net.network.genesis });
  for (const overrule of [undefined, undefined, ['0123456789ab']])
    await expect(client.answerReview(id, 'APPROVE', { overrule })).rejects.toMatchObject({
      code: 'REVIEW_OBJECTION',
      message: expect.stringContaining('The check "names" rejects it: Listed'),
    });
  const { check } = net;
  net.check = down;
  expect(await net.answer(0, id)).toBe('REVIEW_OBJECTION');
  net.check = check;
  expect(await net.answer(0, id)).toBe('REVIEW_OBJECTION');
  const { causes, finding } = await client.getReview(id);
  expect(finding).toBeUndefined();
  expect(causes).toMatchObject([
    { type: 'REJECTION', name: 'names' },
    { ...failure, isPast: true },
  ]);
  const given = await client.answerReview(id, 'APPROVE', { overrule: [causes[0].newId] });
  expect(given.finding).toEqual({ answer: 'APPROVE', source: 'PERSON', by: '', atMs: expect.any(Number) });
  await net.network.stop(0);
  await net.network.restart(0);
  await net.useRules([0], [LARGE]);
  await expect.poll(() => net.answer(0, id), SOON).toBe('given');

  const approve = (...words) => runPq('.', ['review', 'approve', id, '--api', net.network.urls[1], ...words]);
  const [, told] = /overrule (\w+)\./.exec((await approve()).stderr);
  expect((await runPq('.', ['review', 'list', '--api', net.network.urls[1]])).stdout).toMatch(
    new RegExp(`New objection ${told}: The check "names" rejects it.*At the vote: .*sent by node-1`, 's'),
  );
  await approve('--overrule', told);
  // A check's reason may quote the record, so only the check's name is kept.
  expect(net.lines.findLast(({ code }) => code === 'REVIEW_FINDING').data).toMatchObject({ overruled: ['names'] });
  expect(JSON.stringify([net.lines, (await net.shown(1, id)).findings])).not.toContain('Listed');
  expect(await net.answer(2, id)).toBe('REVIEW_OBJECTION');
  expect(await net.overrule(2, id)).toBe('given');
  await expect.poll(() => net.act(id), SOON).toBe('YES');

  expect((await runPq('.', ['review', 'show', id, '--api', net.network.urls[1]])).stdout).toContain('overruled names');

  // The check passes the other payment now, which still waits for its people.
  expect((await net.shown(3, clean)).causes).toEqual([{ ...failure, isPast: true }]);
  expect(await unanswered(net, 3)).toEqual([clean]);
});

test('each failed check is an objection of its own, and the id of release 0.9.0 still stands for all', async () => {
  const net = await screenedNetwork();
  let failing = () => ['names'];
  const checkOf = (name, i) => (failing(i).includes(name) ? down() : true);
  net.check = (_, i) => checkOf('names', i);
  for (const i of ALL) net.agents[i].addCheck('credit', () => checkOf('credit', i), ['payment'], { windows: [] });
  failing = (i) => (i === 0 ? ['names', 'credit'] : ['names']);
  const id = await net.open('Elm');
  failing = () => ['names', 'credit'];
  expect(await net.answer(0, id)).toBe('given');
  expect(await net.answer(1, id)).toBe('REVIEW_OBJECTION');
  const fresh = (await net.shown(1, id)).causes.filter(({ newId }) => newId);
  expect(fresh).toMatchObject([{ type: 'FAILURE', text: expect.stringContaining('"credit"') }]);
  const released = createHash('sha3-256').update(`${id} failed`).digest('hex').slice(0, 12);
  expect(await net.answer(2, id, 'APPROVE', { overrule: [released] })).toBe('given');
  expect(await net.overrule(1, id)).toBe('given');
  await expect.poll(() => net.act(id), SOON).toBe('YES');
});

test('objections from the vote need no second click, also if a new rule has shifted their names', async () => {
  const rules = (i) => [{ ...LARGE, name: 'payment.1' }, ...(i === 0 ? [listing('Elm')] : [])];
  const net = await screenedNetwork({ rules });
  net.check = (_, i) => (i === 1 ? down() : true);
  const id = await net.open('Elm', 9000);
  await net.useRules(
    [2],
    [
      { ...listing('Nobody'), name: 'payment.1' },
      { ...LARGE, name: 'payment.2' },
    ],
  );
  for (const i of [0, 1, 2]) expect(await net.answer(i, id)).toBe('given');
  await expect.poll(() => net.act(id), SOON).toBe('YES');
});

test('a changed condition of a rule that asks for a person is no new objection, but another rule is', async () => {
  const unnamed = { name: 'payment.2', when: 'amount > 6000', verdict: 'review', reason: 'Very large.' };
  const net = await screenedNetwork({ rules: () => [LARGE, unnamed], hasChecks: false });
  const id = await net.open('Elm', 9000);
  expect(await net.answer(0, id)).toBe('given');
  await net.useRules(
    [0, 1],
    [
      { ...LARGE, when: 'amount > 7000' },
      { ...unnamed, when: 'amount > 8000' },
    ],
  );
  const { finding, causes } = await net.shown(0, id);
  expect(finding).toMatchObject({ answer: 'APPROVE' });
  expect(causes.map(({ newId, isPast }) => newId ?? isPast)).toEqual([undefined, undefined]);
  expect(await net.answer(1, id)).toBe('given');
  await net.useRules([2], [LARGE, { ...listing('Elm', 'review'), name: 'payment.2' }]);
  expect(await net.answer(2, id)).toBe('REVIEW_OBJECTION');
});

test("a person's approval stops counting at each later objection, and no id overrules a veto", async () => {
  const net = await screenedNetwork();
  const id = await net.open('Alder', 9000);
  for (const i of [0, 1]) expect(await net.answer(i, id)).toBe('given');
  await net.useRules([0], [LARGE, listing('Alder')]);
  expect(await net.answer(2, id)).toBe('given');
  await net.letRulingsPass();
  expect(await net.act(id)).toBe('NOT_YET');
  expect(await net.answer(0, id)).toBe('REVIEW_OBJECTION');
  const overrule = [(await net.shown(0, id)).causes[0].newId];
  net.check = (_, i) => (i === 0 ? down() : true);
  expect(await net.answer(0, id, 'APPROVE', { overrule })).toBe('REVIEW_OBJECTION');
  await net.useRules([0], [LARGE, listing('Alder', 'veto')]);
  expect(await net.overrule(0, id)).toBe('RECORD_VETOED');
  expect((await net.shown(0, id)).causes[0]).toEqual({ type: 'VETO', text: expect.stringContaining('listed') });
  expect(await net.answer(0, id, 'APPROVE', { overrule: 'all' })).toBe('REVIEW_ANSWER');
});

test('a check that gives another reason has a new objection, and one that hangs has failed', async () => {
  const net = await screenedNetwork();
  net.check = (_, i) => i > 0 || 'SDN-1234, score 61%';
  const id = await net.open('Fir', 9000);
  net.check = (_, i) => (i > 0 ? new Promise(() => {}) : 'SDN-9999, score 100%');
  const answers = [net.answer(1, id), net.answer(0, id)];
  expect(await Promise.all(answers)).toEqual(['REVIEW_OBJECTION', 'REVIEW_OBJECTION']);
  expect((await net.shown(1, id)).causes[0].text).toContain('needed more than 500 ms');
});

test('a rejection that is given while an approval waits for the checks is the later answer', async () => {
  const net = await screenedNetwork();
  const id = await net.open('Fir', 9000);
  net.check = () => new Promise((resolve) => setTimeout(resolve, 100, true));
  await Promise.all([net.answer(0, id), net.answer(0, id, 'REJECT')]);
  expect((await net.shown(0, id)).finding.answer).toBe('REJECT');
});

test("rules are computed with today's windows, in which a case does not count against itself", async () => {
  const spent = { by: 'payee', over: '1d', value: 'sum(amount)', only: 'approved' };
  const net = await screenedNetwork({ hasChecks: false, windows: [jsonFile({ kind: 'payment', windows: { spent } })] });
  const rules = [LARGE, { name: 'limit', when: 'spent + amount > 10000', verdict: 'reject' }];
  await net.useRules(ALL, rules);
  const [first, second] = [await net.open('Oak', 7000), await net.open('Oak', 7001)];
  for (const i of [0, 1, 2]) expect(await net.answer(i, first)).toBe('given');
  await expect.poll(() => net.act(first), SOON).toBe('YES');
  expect(await net.answer(0, second)).toBe('REVIEW_OBJECTION');
});

test('with `sender: true`, three members cannot approve against the sender, and a later finding brings the ruling', async () => {
  const net = await screenedNetwork({ terms: { sender: true } });
  const [vetoed, rejected, waiting] = [await net.open('A', 9000), await net.open('R', 9000), await net.open('W', 9000)];
  expect(await net.shown(2, waiting)).toMatchObject({ sender: 'node-1', needsSender: true });
  expect(await net.answer(0, vetoed)).toBe('given');
  expect(await net.answer(0, rejected, 'REJECT')).toBe('given');
  await net.useRules([0], [LARGE, listing('A', 'veto')]);
  for (const id of [vetoed, rejected, waiting])
    for (const i of [1, 2, 3]) expect(await net.answer(i, id)).toBe('given');
  await net.letRulingsPass();
  for (const id of [vetoed, rejected, waiting]) expect(await net.act(id)).toBe('NOT_YET');
  expect(await net.answer(0, waiting)).toBe('given');
  await expect.poll(() => net.act(waiting), SOON).toBe('YES');

  const stopped = await net.open('S', 9000);
  for (const i of [2, 3]) expect(await net.answer(i, stopped, 'REJECT')).toBe('given');
  expect(await net.answer(0, stopped)).toBe('given');
  expect(await net.answer(1, stopped)).toMatch(/given|REVIEW_ENDED/);
  await expect.poll(() => net.act(stopped), SOON).toBe('NO');
  expect(net.logs).not.toContain('REVIEW_SENDER_SKIPPED');
});

test('a check that asks for a person opens a case, and only a namesake that it finds later needs a second click', async () => {
  const net = await screenedNetwork();
  net.check = ({ payee }) => payee !== 'Ilya' || { review: 'Resembles X (0.94).' };
  const [id, later] = [await net.open('Ilya'), await net.open('Ivan', 9000)];
  const text = 'The check "names" asks for a person: Resembles X (0.94).';
  expect((await net.shown(1, id)).causes).toEqual([{ type: 'REVIEW', name: 'names', text }]);
  net.check = () => ({ review: 'Resembles X (0.94).' });
  expect(await net.answer(0, later)).toBe('REVIEW_OBJECTION');
  for (const i of [0, 1, 2]) expect(await net.answer(i, id)).toBe('given');
  await expect.poll(() => net.act(id), SOON).toBe('YES');
  expect(net.logs).not.toContain('MODEL_PROBLEM');
});

test('under pooled score, a check that asks for a person fails, so that its abstention cannot help to approve', async () => {
  const net = await screenedNetwork({ rules: () => [], decide: { payment: 'pooled' } });
  net.check = () => ({ review: 'Resembles X.' });
  const record = { kind: 'payment', data: { payee: 'Ilya', amount: 5 } };
  expect(await net.agents[0].validateProposal(record)).toBeNull();
  expect(net.agents[0].stats().lastError).toContain('pooled score');
});

// Another member's notice renews only the vetoes. A rule that rejects is first computed again when the sender is about to propose.
test.each(['veto', 'reject'])(
  'with `sender: true`, the sender does not propose a case that no longer fits its limit: %s',
  async (verdict) => {
    const spent = { by: 'payee', over: '1d', value: 'sum(amount)', only: 'approved' };
    const windows = [jsonFile({ kind: 'payment', windows: { spent } })];
    const net = await screenedNetwork({ hasChecks: false, windows, terms: { sender: true } });
    await net.useRules([0], [LARGE, { name: 'limit', when: 'payee == "Oak" && spent + amount > 10000', verdict }]);
    const id = await net.open('Oak', 7000);
    expect(await net.answer(0, id)).toBe('given');
    // The sender's first ruling must have failed, or its own vote on it would show the new total.
    await net.letRulingsPass();
    const other = await net.network.node(1).propose({ kind: 'payment', data: { payee: 'Oak', amount: 4000 } });
    expect(other.act).toBe('YES');
    await Promise.all([1, 2, 3].map((i) => net.answer(i, id)));
    await net.letRulingsPass();
    expect(await net.act(id)).toBe('NOT_YET');
  },
);
