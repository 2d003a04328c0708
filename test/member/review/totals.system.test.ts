/** The causes of a case show the windows by which its rules judge it now. */
import { expect, onTestFinished, test } from 'vitest';
import { addClient } from '../../../src/node/access/clients-file.ts';
import { call } from '../../api/calls.ts';
import { jsonFile } from '../../records/policy-node.ts';
import { KIND, payment, startMaskedNetwork } from '../../support/masked-network.ts';
import { ALL, LARGE, SOON, screenedNetwork } from './screened-network.ts';

const spent = { by: 'payee', over: '1d', value: 'sum(amount)', only: 'approved' };
const WINDOWS = {
  kind: 'payment',
  fields: { total: 'spent + amount' },
  windows: { spent, seen: { by: 'payee', over: '1d', value: 'count' } },
};

async function limitedNetwork(rules) {
  const net = await screenedNetwork({ hasChecks: false, windows: [jsonFile(WINDOWS)] });
  await net.useRules(ALL, rules);
  return Object.assign(net, {
    pay: (amount) => net.network.node(0).propose({ kind: 'payment', data: { payee: 'Oak', amount } }),
    cause: async (id, i = 0) => (await net.shown(i, id)).causes[0],
    async approve(id) {
      for (const i of [0, 1, 2]) expect(await net.overrule(i, id)).toBe('given');
      await expect.poll(() => net.act(id), SOON).toBe('YES');
    },
  });
}

test.each([
  [[{ name: 'limit', when: 'spent + amount > 1000', verdict: 'review' }]],
  [[{ name: 'limit', when: 'total > 1000', verdict: 'review', reason: 'Over the limit.' }]],
  [
    [
      { name: 'fits', when: 'spent + amount <= 1000', verdict: 'approve' },
      { name: 'limit', when: 'otherwise', verdict: 'review' },
    ],
  ],
])('each case shows the total with the cases that were approved before it, in cents: %j', async (rules) => {
  const net = await limitedNetwork(rules);
  expect(await net.pay(900.1)).toMatchObject({ act: 'YES' });
  const cases = [await net.open('Oak', 500.2), await net.open('Oak', 500.3), await net.open('Oak', 500.4)];
  for (const [i, total] of ['900.1', '1400.3', '1900.6'].entries()) {
    const { text } = await net.cause(cases[i]);
    expect(text).toMatch(new RegExp(`^The rule limit asks for a person: .*[^.]\\. Now spent is ${total}\\.$`));
    expect((await net.network.node(0).listReviews()).cases[0].causes[0].text).toBe(text);
    await net.approve(cases[i]);
  }
});

test('the total with other spellings of an id has a sentence of its own', async () => {
  const net = await limitedNetwork([{ name: 'limit', when: 'spent + amount > 1000', verdict: 'review' }]);
  expect(await net.pay(900)).toMatchObject({ act: 'YES' });
  const { text } = await net.cause(await net.open('O.A.K.', 500));
  expect(text).toContain('Now spent is 0. If records that spell payee in another way count too, spent is 900.');
});

test('the id of an objection stays while its total grows, and the refusal of an approval names the total', async () => {
  const net = await limitedNetwork([LARGE, { name: 'limit', when: 'spent + amount > 10000', verdict: 'reject' }]);
  const cases = [await net.open('Oak', 7000), await net.open('Oak', 7001), await net.open('Oak', 7002)];
  await net.approve(cases[0]);
  const { newId, text } = await net.cause(cases[2]);
  expect(text).toContain('Now spent is 7000.');
  await net.approve(cases[1]);
  expect(await net.cause(cases[2])).toMatchObject({ newId, text: expect.stringContaining('Now spent is 14001.') });
  await expect(net.network.node(0).answerReview(cases[2], 'APPROVE')).rejects.toThrow('Now spent is 14001.');
  expect(await net.answer(0, cases[2], 'APPROVE', { overrule: [newId] })).toBe('given');
});

test('a veto that has begun to fire shows its total, also if that rests on a case without a ruling', async () => {
  const net = await limitedNetwork([LARGE, { name: 'limit', when: 'spent + amount > 10000', verdict: 'veto' }]);
  const cases = [await net.open('Oak', 7000), await net.open('Oak', 7001)];
  expect(await net.answer(0, cases[0])).toBe('given');
  const forbids = "This member's rule limit forbids the record.";
  expect(await net.cause(cases[1])).toEqual({
    type: 'FAILURE',
    text: expect.stringMatching(/still undecided.* Now spent is 0 \(7000 with the records that are being decided\)\.$/),
  });
  await net.approve(cases[0]);
  await expect.poll(() => net.cause(cases[1]), SOON).toEqual({ type: 'VETO', text: `${forbids} Now spent is 7000.` });
  expect(JSON.stringify(net.lines)).not.toContain('Now spent');
});

test('a masked kind shows its totals, but no answer shows them to a client whose scope hides windows', async () => {
  const windows = { kind: KIND, windows: { spent: { ...spent, by: 'terminal' } } };
  const rules = [
    { when: 'spent + amount > 9000', verdict: 'veto' },
    { when: 'spent + amount > 5000', verdict: 'reject' },
    { when: 'amount >= 2000', verdict: 'review' },
    { otherwise: 'approve' },
  ];
  const network = await startMaskedNetwork({
    validators: 2,
    settings: (_, write) => ({
      windows: [write('windows.json', windows)],
      rules: { [KIND]: rules },
      review: { [KIND]: {} },
    }),
  });
  onTestFinished(() => network.stop());
  const clients = ['all', 'member', 'own'].map((scope) => {
    const token = addClient(network.homes[0], scope, ['propose', 'review'], { scope });
    const headers = { authorization: `Bearer ${token}` };
    return (method, message) => call({ url: network.urls[0] }, method, message, headers);
  });
  const propose = async (key, amount) =>
    (await clients[2]('Propose', { record: payment(key, { amount }), wait: '30s' })).json;
  const { id } = await propose('case', 4000);
  await expect.poll(async () => (await clients[2]('ListReviews', {})).json.open, SOON).toBe(1);
  const expectTotal = async (cause, total) => {
    for (const [method, message] of [
      ['ListReviews', {}],
      ['GetReview', { id }],
      ['AnswerReview', { id, answer: 'APPROVE' }],
    ]) {
      for (const [i, ask] of clients.entries()) {
        const { text } = await ask(method, message);
        expect(text).toContain(cause);
        expect(text.includes(`spent is ${total}`), `${method} of client ${i}`).toBe(i === 0);
      }
    }
  };
  expect(await network.nodes[1].propose(payment('other', { amount: 1234.5 }))).toMatchObject({ act: 'YES' });
  await expect.poll(async () => (await clients[0]('GetReview', { id })).text, SOON).toContain('spent is 1234.5');
  await expectTotal('rejects it', 1234.5);
  const veto = { when: 'spent + amount > 5000', verdict: 'veto' };
  await network.restart(0, { rules: { [KIND]: [veto, ...rules] } });
  await expect.poll(async () => (await clients[0]('GetReview', { id })).text, SOON).toContain('forbids');
  await expectTotal('forbids', 1234.5);
  expect((await clients[2]('AnswerReview', { id, answer: 'REJECT' })).text).not.toContain('spent is');
});
