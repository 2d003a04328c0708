/** A veto that fires only because of undecided records is temporary, so every client sends the record again. */
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/connect.ts';
import { Agent } from '../../src/index.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { rowsOf, runPq, SOON } from '../cli/members.ts';
import { folderWith } from '../cli/plugins/files.ts';
import { jsonFile, policyNode } from '../records/policy-node.ts';

const spent = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
const RULES = [
  { name: 'limit', when: 'spent + amount > 1000', verdict: 'veto' },
  { when: 'amount == 700', verdict: 'reject' },
  { when: 'amount == 900', verdict: 'review' },
  { otherwise: 'approve' },
];
/** Each second payment competes with the first of its card. Card A's first is approved, and card B's is rejected. */
const PAYMENTS = [
  ['A', 600],
  ['A', 600],
  ['B', 700],
  ['B', 600],
];
const WINDOWS = { kind: 'card', windows: { spent } };
const start = () => policyNode({ windows: [WINDOWS], rules: { card: RULES } });
const payment = ([card, amount], i) => ({ kind: 'card', key: `P-${i}`, data: { card, amount } });

function proposeRows(api, payments) {
  const folder = folderWith({ 'rows.csv': `ref,card,amount\n${payments.map((row, i) => `R-${i},${row}\n`).join('')}` });
  return runPq(folder, `propose rows.csv --kind card --key ref --api ${api}`);
}

test.for([
  ['a node in the program', (node) => node],
  ['a client', (node) => connect(node.api, { genesis: node.genesis })],
])('%s gets a final answer for a record that competes with one in flight', async ([, senderAt]) => {
  const sender = await senderAt((await start()).node);
  const outcomes = await Promise.all(PAYMENTS.map((each, i) => sender.propose(payment(each, i))));
  expect(outcomes.map(({ act, cause }) => cause?.code ?? act)).toEqual(['YES', 'VETO', 'RULE_REJECTS', 'YES']);
});

test('pq propose gets a final answer for a row that competes with an earlier row', async () => {
  const { stdout, stderr } = await proposeRows((await start()).node.api, PAYMENTS);
  const ends = rowsOf(stdout).map(({ act, cause }) => cause.split(' ')[0] || act);
  expect(ends, stderr).toEqual(['YES', 'VETO', 'RULE_REJECTS', 'YES']);
});

test('pq propose gives up on a row that competes with an open case, and decides the other rows', async () => {
  const policy = { windows: [jsonFile(WINDOWS)], rules: { card: RULES }, review: { card: {} } };
  const network = await startTestNetwork({ validators: 2, api: true, agent: () => new Agent(), ...policy });
  onTestFinished(() => network.stop());
  const { id } = await network.node(0).propose(payment(['A', 900], 0));
  await expect.poll(async () => (await network.node(0).listReviews()).cases, SOON).toHaveLength(1);
  await network.node(0).answerReview(id, 'APPROVE');
  const { stdout, stderr } = await proposeRows(network.urls[0], PAYMENTS.toSpliced(1, 2));
  expect(rowsOf(stdout), stderr).toMatchObject([
    { decision: 'REFUSED', reason: 'VETO_UNKNOWN', cause: 'COMPETING limit' },
    { act: 'YES' },
  ]);
});

test('a case that only competes with an approved one cannot be approved yet, and is not rejected for good', async () => {
  const policy = { windows: [jsonFile(WINDOWS)], rules: { card: RULES }, review: { card: {} } };
  const network = await startTestNetwork({ validators: 2, agent: () => new Agent(), ...policy });
  onTestFinished(() => network.stop());
  const node = network.node(0);
  const first = await node.propose(payment(['A', 900], 0));
  const second = await node.propose(payment(['A', 900], 1));
  await expect.poll(async () => (await node.listReviews()).cases, SOON).toHaveLength(2);
  await node.answerReview(first.id, 'APPROVE');
  await expect(node.answerReview(second.id, 'APPROVE')).rejects.toMatchObject({ code: 'VETO_UNKNOWN' });
});
