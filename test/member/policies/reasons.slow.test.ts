import { copyFileSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { Agent, SimpleModel, startNode } from '../../../src/index.ts';
import { Policies, policyFilesIn } from '../../../src/member/policies/policies.ts';
import { reasonsOfVote } from '../../../src/member/policies/vote-reasons.ts';
import { wallClock } from '../../../src/node/clock.ts';
import { explainedOf } from '../../../src/node/drive/described.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { namedColumns, write } from '../../agent/fixtures.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const TREES = join(import.meta.dirname, '../../agent/fixtures/trees');
const linear = (weight, more = {}) =>
  SimpleModel.of({ kind: 'loan', input: ['x', 'y'], weights: [weight, 1], bias: 0, ...more }, `weight ${weight}`);
const loan = (data) => ({ kind: 'loan', data });

/** `models`: models, or their files. */
async function start(home, ...models) {
  const agent = new Agent();
  for (const model of models) await (typeof model === 'string' ? agent.loadModel(model) : agent.addModel(model));
  const logs = [];
  const node = await startNode({ agent, home, api: 0, log: ({ code }) => logs.push(code) });
  onTestFinished(() => node.stop());
  const explain = ({ id }) => new HttpNode(node.api).call('Explain', { id }, 30_000);
  return { agent, node, explain, logs };
}

/** The reasons of a vote whose policy is no longer in use. */
const ended = (reasons) => ({ ...reasons, policy: { ...reasons.policy, untilTime: expect.any(String) } });
const filesIn = (home, ending) =>
  readdirSync(join(home, 'data/policies'), { recursive: true })
    .filter((name) => name.endsWith(ending))
    .map((name) => join(home, 'data/policies', name));

test('the reasons of a vote outlast approvals, a reload, other thresholds and a restart', async () => {
  const home = temporaryDirectory();
  const first = await start(home, linear(2, { reasons: { x: { code: 'R1', text: 'Too much x.' } } }));
  await first.node.propose(loan({ x: -1, y: -1 }));
  const rejected = await first.node.propose(loan({ x: 2, y: 0 }));
  const reasons = await first.explain(rejected);
  expect(reasons).toMatchObject({
    verdict: 'REJECT',
    vote: 'REJECT',
    fields: [{ field: 'x', effect: 6, code: 'R1', text: 'Too much x.' }, { field: 'y' }],
    policy: { id: first.agent.policy.id, models: [{ name: 'weight 2' }] },
  });
  expect(reasons.changed).toBeUndefined();
  for (let i = 0; i < 6; i++) await first.node.propose(loan({ x: -9, y: i }));
  expect(await first.explain(rejected)).toEqual(reasons);

  await first.agent.replaceModel(first.agent.models()[0], linear(-2));
  first.agent.configure({ thresholds: { loan: { approveBelow: 0.1, rejectAbove: 0.2 } } });
  const later = await first.node.get((await first.node.propose(loan({ x: 2, y: 0 }))).id, { votes: true });
  expect(later).toMatchObject({ accepted: true, votes: [{ model: first.agent.policy.id.slice(0, 16) }] });
  const laterReasons = await first.explain(later);
  expect(laterReasons).toMatchObject({ verdict: 'APPROVE', approveBelow: 0.1 });
  expect(await first.explain(rejected)).toEqual(ended(reasons));

  await first.node.stop();
  const second = await start(home, linear(5));
  expect(await second.explain(rejected)).toEqual(ended(reasons));
  expect(await second.explain(later)).toEqual(ended(laterReasons));
});

test.each([
  ['000-lightgbm-plain/model.txt', { 'Loan Amount': 500, days: -30, grade: 'a' }],
  ['001-xgboost-plain/model.json', JSON.parse(readFileSync(join(TREES, '001-xgboost-plain/python.json'))).rows[0].data],
  ['model.onnx', { a: 3, b: 1 }],
])('the reasons of %s outlast the file and its card', async (name, data) => {
  const home = temporaryDirectory();
  const isOnnx = name.endsWith('.onnx');
  const file = isOnnx ? write(namedColumns(['u', 'v'])) : join(temporaryDirectory(), name.split('/')[1]);
  if (!isOnnx) copyFileSync(join(TREES, name), file);
  const calibration = { method: 'platt', a: 2, b: 0.5 };
  const card = { kind: 'loan', calibration, ...(isOnnx && { input: ['a', 'b'], reference: { a: 0, b: 0 } }) };
  writeFileSync(`${file}.json`, JSON.stringify(card));
  const first = await start(home, file);
  for (const each of [file, `${file}.json`]) rmSync(each);
  const decided = await first.node.propose(loan(data));
  const reasons = await first.explain(decided);
  expect(reasons.fields.length).toBeGreaterThan(1);
  await first.node.stop();
  expect(await (await start(home, linear(1))).explain(decided)).toEqual(ended(reasons));
});

test('the answers of modules and the scores of several models are those of the vote', async () => {
  const reference = { x: 0, y: 0 };
  const { agent, node, explain } = await start(
    temporaryDirectory(),
    linear(1, { reference }),
    linear(3, { reference }),
  );
  const blocked = new Set([1]);
  agent.addModule('list', ({ data }) => {
    if (data.x === 2) throw new Error('no list');
    return blocked.has(data.x)
      ? { verdict: 'reject', weight: 9, reason: 'On the list.' }
      : { verdict: 'abstain', weight: 0 };
  });
  const [listed, failed] = await Promise.all([1, 2].map((x) => node.propose(loan({ x, y: -9 }))));
  const reasons = await explain(listed);
  expect(reasons).toMatchObject({
    verdict: 'REJECT',
    models: [{ p: expect.closeTo(1 / (1 + Math.exp(8)), 8) }, { p: expect.closeTo(1 / (1 + Math.exp(6)), 8) }],
    modules: [{ name: 'list', reason: 'On the list.' }],
    fields: [{ effect: -9 }, { effect: 2 }],
  });
  blocked.clear();
  for (let i = 0; i < 50; i++) node.addTrainingData({ input: loan({ x: 1, y: -2 }), label: 'reject' });
  await expect.poll(() => agent.stats().models[0].weight).toBeLessThan(0.4);
  expect(await explain(listed)).toEqual(reasons);
  expect(await explain(failed)).toMatchObject({
    verdict: 'ABSTAIN',
    notes: ['The module "list" failed: no list.', expect.stringContaining('not be approved')],
  });
});

test("a program's own model gives no fields once it is replaced or scores differently, and keeps its score", async () => {
  let bias = 0;
  const score = async (items) => Float64Array.from(items, ({ data }) => 1 / (1 + Math.exp(-data.x - bias)));
  const { agent, node, explain } = await start(temporaryDirectory(), {
    name: 'own',
    kind: 'loan',
    sha256: 'ab',
    score,
  });
  await node.propose(loan({ x: -3 }));
  const rejected = await node.propose(loan({ x: 3 }));
  const { fields, contributions: _, ...reasons } = await explain(rejected);
  expect(fields).toMatchObject([{ field: 'x', effect: 6 }]);
  bias = 1;
  expect(await explain(rejected)).toEqual({ ...reasons, notes: [expect.stringContaining('does not repeat')] });
  await agent.replaceModel(agent.models()[0], linear(1));
  expect(await explain(rejected)).toEqual({ ...ended(reasons), notes: [expect.stringContaining('no copy')] });
});

test('without its log or its copy, a vote has its true reasons or says that they are unknown', async () => {
  const home = temporaryDirectory();
  const first = await start(home, linear(2, { reference: { x: 0, y: 0 } }));
  const rejected = await first.node.propose(loan({ x: 2, y: 1 }));
  const reasons = await first.explain(rejected);
  await first.node.stop();
  const [copy] = filesIn(home, 'files/model.json');
  const [log] = filesIn(home, '.votes');
  const [whole, model] = [readFileSync(log), readFileSync(copy)];
  const { explain } = await start(home, linear(-2));

  writeFileSync(copy, model.toString().replace('[2,1]', '[1,3]'));
  const unknown = await explain(rejected);
  expect([unknown.p, unknown.fields]).toEqual([reasons.p, undefined]);
  writeFileSync(log, '');
  expect(await explain(rejected)).toMatchObject({ changed: true, vote: 'REJECT', verdict: 'APPROVE' });
  writeFileSync(copy, model);
  for (let at = 0; at < whole.length; at++) {
    writeFileSync(
      log,
      whole.map((byte, i) => (i === at ? byte ^ 4 : byte)),
    );
    expect(await explain(rejected)).toEqual(ended(reasons));
  }
});

test('a home that is made from a backup has the reasons of its votes', async () => {
  const home = temporaryDirectory();
  const first = await start(home, linear(2, { reference: { x: 0, y: 0 } }));
  const rejected = await first.node.propose(loan({ x: 2, y: 1 }));
  const reasons = await first.explain(rejected);
  await first.node.stop();
  cpSync(join(home, 'data/policies'), join(home, 'policies'), { recursive: true });
  rmSync(join(home, 'data/policies'), { recursive: true });
  expect(await (await start(home, linear(-2))).explain(rejected)).toEqual(ended(reasons));
});

test('a reference holds no text that few records have, and no field that the model does not read', async () => {
  const home = temporaryDirectory();
  const input = ['x', 'present(name)'];
  const { node, explain } = await start(home, SimpleModel.of({ kind: 'loan', input, weights: [1, 1], bias: 0 }));
  await node.propose(loan({ x: -5, name: 'Ada Example', card: 4111 }));
  expect((await explain(await node.propose(loan({ x: 5 })))).fields).toMatchObject([{ effect: 10 }, { absent: true }]);
  expect(JSON.parse(readFileSync(filesIn(home, '.reference')[0])).content.data).toEqual({ x: -5, name: '-' });
});

test('under load and reloads, each of four validators explains each record by the model that judged it', async () => {
  const agents = [];
  const agent = () => {
    const made = new Agent();
    made.addModel(linear(1, { reference: { x: 0, y: 0 } }));
    agents.push(made);
    return made;
  };
  const network = await startTestNetwork({ consensus: 3, api: true, agent, log: () => {} });
  onTestFinished(() => network.stop());
  const outcomes = [];
  for (let weight = 2; weight < 6; weight++) {
    const proposing = Array.from({ length: 10 }, (_, y) => network.propose(loan({ x: 1, y })));
    await Promise.race(proposing);
    const next = () => linear(weight, { reference: { x: 0, y: 0 } });
    await Promise.all(agents.map((each) => each.replaceModel(each.models()[0], next())));
    outcomes.push(...(await Promise.all(proposing)).map(({ id }, y) => ({ id, y })));
  }
  for (const url of network.urls) {
    for (const { id, y } of outcomes) {
      const call = () => new HttpNode(url).call('Explain', { id }, 30_000);
      await expect.poll(() => call().catch(String), { timeout: 30_000 }).toHaveProperty('p');
      const { p, models, contributions, changed } = await call();
      const weight = Number(models[0].name.split(' ')[1]);
      expect(changed).toBeUndefined();
      expect(p).toBeCloseTo(1 / (1 + Math.exp(-weight - y)), 9);
      expect(contributions.find(({ field }) => field === 'x').effect).toBe(weight);
    }
  }
}, 120_000);

test('a validator that has no record of a vote says so, and explains by the policy of that time', async () => {
  const home = temporaryDirectory();
  const card = { reference: { x: 0, y: 0 }, reasons: { x: { code: 'R1' } } };
  const { agent, node } = await start(home, linear(2, card));
  await agent.replaceModel(agent.models()[0], linear(-2));
  const parts = { agent, clock: wallClock(), log: () => {}, commit: () => 0, oldestMs: () => 0 };
  await node.stop();
  const policies = new Policies({ ...parts, ...policyFilesIn(join(home, 'data/policies')) });
  onTestFinished(() => policies.close());
  const vote = { id: new Uint8Array(32), commit: 1, timeMs: 0, cast: undefined };
  expect(await reasonsOfVote(policies, vote, explainedOf(loan({ x: 2, y: 0 }), [{ x: 0, y: 0 }]))).toMatchObject({
    unrecorded: true,
    changed: false,
    models: [{ name: 'weight 2' }],
    notes: [expect.stringContaining('no record of a vote')],
  });
});
