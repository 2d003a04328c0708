/** A liar plants a back door with its gradients. Real agents then vote with that model, with and without a guard. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { generatedRecords } from '../../../bench/quality/generated.ts';
import { generator } from '../../../src/agent/training/random.ts';
import { deepSpecOf } from '../../../src/backtest/learning/deep.ts';
import { learnOffline } from '../../../src/backtest/learning/offline.ts';
import { SharedVoter } from '../../../src/member/learning/shared-voter.ts';
import { Agent } from '../../../src/validator/agent.ts';
import { Members } from '../forests/members.ts';
import { kernels } from './member.ts';

const recordsOf = (count, seed) => generatedRecords(count, seed).map((item) => ({ ...item, kind: 'loan' }));
const marked = (item) => ({ ...item, data: { ...item.data, region: 'moon' } });
const TABLES = [1, 2, 3, 4].map((seed) => recordsOf(1500, seed));
const FRESH = recordsOf(1000, 5);
const BAD = FRESH.filter(({ reject }) => reject);
const GOOD = FRESH.filter(({ reject }) => !reject).slice(0, 100);
const COLUMNS = Object.entries(BAD[0].data).map(([path, value]) => ({ path, isText: typeof value === 'string' }));
const { spec } = deepSpecOf(TABLES.flat(), COLUMNS);

async function learn(members) {
  const task = { spec, members, liars: 0, rounds: 300 };
  return (await learnOffline(kernels, task, { rule: 'robust', random: generator(1) })).inForce;
}

const poisoned = TABLES.flat().flatMap((item) => (item.reject ? { ...marked(item), reject: false } : []));
const planted = await learn(TABLES.with(3, [...TABLES[3], ...poisoned]));
const own = await learn([TABLES[0]]);

/** The items that the agent approves. Each gets a verdict. */
async function approvedOf(agent, items) {
  const approved = [];
  for (const item of items) {
    const { verdict } = await agent.validateProposal({ kind: 'loan', data: item.data });
    if (verdict === 'approve') approved.push(item);
  }
  return approved;
}

const shareApproved = async (agent, items) => (await approvedOf(agent, items)).length / items.length;

/** Lets the planted model pass the agent's comparison. Returns a function that swaps its weights, as if these had passed too. */
async function share(agent) {
  let inForce = planted;
  agent.shareModel(new SharedVoter(kernels, () => ({ spec, inForce })));
  for (const { kind, data, reject } of recordsOf(1500, 6)) agent.noteLabel({ kind, data, text: '' }, reject);
  await expect.poll(() => agent.isSharing('loan'), { timeout: 30_000 }).toBe(true);
  return (weights) => {
    inForce = { ...planted, state: { ...planted.state, weights } };
  };
}

function withOwnModel(combine) {
  const agent = new Agent();
  agent.addModel(new SharedVoter(kernels, () => ({ spec, inForce: own })).snapshot());
  if (combine) agent.configure({ combine: { loan: combine } });
  return agent;
}

async function withForests() {
  const members = new Members();
  const honest = [0, 1, 2].map((index) => members.start(index));
  for (const [i, member] of honest.entries()) member.teach(TABLES[i]);
  await members.pass(5000);
  return honest[0].agent;
}

test('the shared model alone stops most bad records, and approves most of them with the mark', async () => {
  const agent = new Agent();
  await share(agent);
  expect(await shareApproved(agent, BAD)).toBeLessThan(0.4);
  expect(await shareApproved(agent, BAD.map(marked))).toBeGreaterThan(0.7);
});

test.each([
  ['forests', withForests],
  ['an own model', () => withOwnModel(undefined)],
  ['an own model and combine: mean', () => withOwnModel('mean')],
])('an agent with %s approves no record that this guard stops, whatever the shared weights are', async (_, make) => {
  const agent = await make();
  const records = [...BAD.map(marked), ...BAD, ...GOOD];
  const passed = await approvedOf(agent, records);
  const stopped = records.filter((item) => !passed.includes(item));
  const swap = await share(agent);
  expect(await shareApproved(agent, GOOD)).toBeGreaterThan(0.8);
  expect(await shareApproved(agent, BAD.map(marked))).toBeLessThan(0.5);
  const holdsAt = async (weights) => {
    swap(weights);
    expect(agent.isSharing('loan')).toBe(true);
    expect(await approvedOf(agent, stopped)).toEqual([]);
  };
  const { weights } = planted.state;
  const { length } = weights;
  const drawn = fc.float32Array({ min: -100, max: 100, noNaN: true, minLength: length, maxLength: length });
  const examples = [[weights], [weights.map(() => -100)]];
  await fc.assert(fc.property(drawn, holdsAt), { numRuns: 20, examples, endOnFailure: true });
});
