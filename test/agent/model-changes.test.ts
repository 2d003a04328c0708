import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { DRIFT_PROPOSALS } from '../../src/agent/pooling/track-record.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { Agent, LLMModel, SimpleModel } from '../../src/index.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { REPEATED_VOTE } from '../../src/records/budget.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { namedColumns, write } from './fixtures.ts';

const model = (bias, more = {}) =>
  SimpleModel.of({ kind: 'loan', input: ['x'], weights: [1], bias, ...more }, `bias ${bias}`);
const loan = (data) => ({ kind: 'loan', data });
const verdictOf = async (agent, x) => (await agent.validateProposal(loan({ x }))).verdict;

function agentOf(...models) {
  const agent = new Agent();
  for (const one of models) agent.addModel(one);
  onTestFinished(() => agent.close());
  return agent;
}

describe('replaceModel', () => {
  test('changes the votes and the id of the models', async () => {
    const old = model(-5);
    const agent = agentOf(old);
    const id = agent.modelId();
    await agent.replaceModel(old, model(5));
    expect(await verdictOf(agent, 0)).toBe('reject');
    expect(agent.modelId()).not.toEqual(id);
    await expect(agent.replaceModel(old, model(1))).rejects.toMatchObject({ code: 'MODEL_UNKNOWN' });
  });

  test('keeps the old model if the new one is broken, of another kind, or not reachable', async () => {
    const old = model(-5);
    const agent = agentOf(old);
    const half = join(temporaryDirectory(), 'half.json');
    writeFileSync(half, '{"kind": "loan", "inp');
    const url = `http://127.0.0.1:${(await freePorts(1))[0]}/v1`;
    const away = new LLMModel({ url, model: 'any', kind: 'loan', question: 'Is it bad?' });
    const failures = { MODEL_CARD: half, MODEL_KINDS: model(5, { kind: 'order' }), MODEL_ENDPOINT: away };
    for (const [code, next] of Object.entries(failures)) {
      await expect(agent.replaceModel(old, next)).rejects.toMatchObject({ code });
      expect(agent.models()).toEqual([old]);
    }
    expect(await verdictOf(agent, 0)).toBe('approve');
  });

  test('lets an opinion that has begun end with the old model and its thresholds', async () => {
    const answer = Promise.withResolvers();
    const thresholds = { approveBelow: 0.01, rejectAbove: 0.05 };
    const old = { name: 'slow', kind: 'loan', sha256: '00', thresholds, score: () => answer.promise };
    const agent = agentOf(old);
    agent.configure({ timeoutPhase: 60_000 });
    const begun = verdictOf(agent, 0);
    await agent.replaceModel(old, model(-5));
    answer.resolve(Float64Array.of(0.1));
    expect(await begun).toBe('reject');
  });

  test('loses no opinion while ONNX models are replaced, and ends their old processes', async () => {
    const agent = agentOf();
    agent.configure({ timeoutPhase: 30_000 });
    const file = write(namedColumns(['risk', 'secured']));
    const first = await agent.loadModel(file);
    const opinions = [];
    const asking = setInterval(() => opinions.push(agent.opine([recordData(loan({ risk: 1, secured: 1 }))])), 5);
    const second = await agent.replaceModel(first, file).finally(() => clearInterval(asking));
    const formed = await Promise.all(opinions);
    expect(formed.length).toBeGreaterThan(0);
    expect(new Set(formed.map((opinion) => opinion?.p[0].toFixed(3)))).toEqual(new Set(['0.731']));
    await vi.waitFor(() => expect(first.pool.pids()).toEqual([]), 30_000);
    await agent.close();
    expect(second.pool.pids()).toEqual([]);
  });
});

test("people's findings on undecided records do not make a model drift", async () => {
  const agent = agentOf(model(0, { metrics: { brier: 0.02 } }));
  for (let i = 0; i < DRIFT_PROPOSALS; i++) agent.noteLabel(recordData(loan({ x: 0 })), i % 2 === 0, true, true);
  agent.noteLabel(recordData(loan({ x: -9 })), false);
  await vi.waitFor(() => expect(agent.stats().models).toMatchObject([{ labels: 1, hasDrifted: false }]), 30_000);
  expect(await verdictOf(agent, -9)).toBe('approve');
});

describe('a shadow model', () => {
  const standing = (agent) => agent.stats().shadows[0];

  test('never votes, and gets its disagreement and Brier score counted', async () => {
    const agent = agentOf(model(-5));
    await agent.addShadowModel(model(0));
    const id = agentOf(model(-5)).modelId();
    const items = [-3, -3, 3, 9].map((x) => recordData(loan({ x })));
    expect([...(await agent.opine(items)).verdicts]).toEqual([1, 1, 1, 2]);
    agent.noteLabel(recordData(loan({ x: 0 })), true);
    await vi.waitFor(() => expect(standing(agent)).toMatchObject({ compared: 4, disagreed: 1, brier: 0.25 }), 30_000);
    expect(agent.modelId()).toEqual(id);
  });

  test('is not asked when a review repeats a vote', async () => {
    const agent = agentOf(model(-5));
    const score = vi.fn(async (items) => new Float64Array(items.length));
    await agent.addShadowModel({ name: 'paid', kind: 'loan', sha256: '00', score });
    await agent.opine([recordData(loan({ x: 3 }))], undefined, REPEATED_VOTE);
    await agent.opine([-3, -3].map((x) => recordData(loan({ x }))));
    await vi.waitFor(() => expect(standing(agent).compared).toBeGreaterThan(0), 30_000);
    expect(score.mock.calls.flatMap(([items]) => items.map(({ data }) => data.x))).not.toContain(3);
  });

  test('that hangs delays no vote, and is skipped meanwhile', async () => {
    const agent = agentOf(model(-5));
    agent.configure({ timeoutPhase: 60_000 });
    await agent.addShadowModel({ name: 'stuck', kind: 'loan', sha256: '00', score: () => new Promise(() => {}) });
    for (let i = 0; i < 3; i++) expect(await verdictOf(agent, 0)).toBe('approve');
    expect(standing(agent)).toMatchObject({ compared: 0, skipped: 2 });
    expect(agent.stats()).toMatchObject({ late: 0, failed: 0, problems: [] });
  });
});

describe('explain', () => {
  const INPUT = ['amount', 'applicant.risk', 'age', 'secured'];
  const scoring = () => SimpleModel.of({ kind: 'loan', input: INPUT, weights: [1, 10, -1, 0.1], bias: -4 }, 'loans');
  const usual = (risk) => loan({ amount: 1, applicant: { risk }, age: 1, secured: 0, note: 'a' });
  const ODD = loan({ amount: 3, applicant: { risk: 0.9 }, age: 4, secured: 1, note: 'b' });

  test('names scores, thresholds, the modules that fired, and the three strongest fields', async () => {
    const agent = agentOf(scoring());
    agent.addModule('limit', () => ({ verdict: 'reject', weight: 1, reason: 'over the limit' }));
    agent.addModule('quiet', () => ({ verdict: 'abstain', weight: 1 }));
    const p = expect.closeTo(1 / (1 + Math.exp(-4.1)));
    expect(await agent.explain(ODD, [usual(0.1), usual(0.3)])).toMatchObject({
      verdict: 'reject',
      p,
      thresholds: { approveBelow: 0.3, rejectAbove: 0.7 },
      models: [{ name: 'loans', p }],
      modules: [{ name: 'limit', verdict: 'reject', weight: 1, reason: 'over the limit' }],
      fields: [
        { field: 'applicant.risk', value: '0.9', effect: 7 },
        { field: 'age', value: '4', effect: -3 },
        { field: 'amount', value: '3', effect: 2 },
      ],
      notes: [],
    });
  });

  test('compares with the records that the agent approved, and says when there is none', async () => {
    const agent = agentOf(scoring());
    expect(await agent.explain(ODD)).toMatchObject({ fields: [], notes: [expect.stringContaining('no approved')] });
    await agent.validateProposal(usual(0.2));
    expect((await agent.explain(ODD)).fields[0]).toMatchObject({ field: 'applicant.risk', effect: 7 });
  });

  test('says which value a model could not read', async () => {
    const explanation = await agentOf(scoring()).explain(loan({ ...ODD.data, amount: 'much' }), [usual(0.1)]);
    expect(explanation).toMatchObject({ verdict: 'abstain', p: null, notes: [expect.stringContaining('amount')] });
  });
});
