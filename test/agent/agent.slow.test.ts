import { afterEach, describe, expect, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import type { Model } from '../../src/agent/model.ts';
import type { ModuleVerdict } from '../../src/agent/modules.ts';
import { VERDICT } from '../../src/agent/opinion.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import type { Json } from '../../src/app/record-format.ts';
import { protocolData, recordData } from '../../src/node/drive/described.ts';
import { RECORD_KIND_NAME } from '../../src/protocol/constants.ts';
import { KIND_NAME, PROTOCOL_DATA } from '../../src/records/proposals.ts';

import { CARD, nanForZero, slowForBigAmounts, transaction, write } from './fixtures.ts';

const sigmoid = (x: number): number => 1 / (1 + Math.exp(-x));
const agents: Agent[] = [];

function agent(): Agent {
  const made = new Agent();
  // Machines that run tests are busy ones; what is tested here is never how fast.
  made.configure({ timeoutPhase: 30_000 });
  agents.push(made);
  return made;
}

afterEach(async () => {
  for (const each of agents.splice(0)) await each.close();
});

/** p = σ(8 · equal(from, to) − 4): 0.018 or 0.982. */
const SELF = SimpleModel.of({ kind: 'transaction', input: ['equal(from, to)'], weights: [8], bias: -4 });
const GOOD = transaction();
const BAD = transaction({ to: 'aa' });

describe('configuration', () => {
  test('has the documented defaults and keeps what is set', () => {
    const made = new Agent();
    expect(made.config).toMatchObject({ confidenceThreshold: 0.7, timeoutPhase: 500 });
    made.configure({ confidenceThreshold: 0.9 });
    expect(made.config).toMatchObject({ confidenceThreshold: 0.9, timeoutPhase: 500 });
  });

  test.each(['1.5s', '1500ms', '1500', 1500])('takes timeoutPhase as %j, as config.yaml does', (timeoutPhase) => {
    const made = new Agent();
    made.configure({ timeoutPhase });
    expect(made.config.timeoutPhase).toBe(1500);
  });

  test('refuses what is agreed elsewhere, unknown, or out of range, and then changes nothing', () => {
    const made = new Agent();
    const configure = made.configure.bind(made) as (changes: Record<string, unknown>) => void;
    const refusal = (changes: Record<string, unknown>): unknown => {
      try {
        return configure(changes);
      } catch (error) {
        return (error as { code: string }).code;
      }
    };
    expect(refusal({ requiredVotes: 3 })).toBe('CONFIG_AGREED');
    expect(refusal({ confidenceTreshold: 0.8 })).toBe('CONFIG_UNKNOWN');
    for (const confidenceThreshold of [0.5, 1, Number.NaN, '0.7'])
      expect(refusal({ confidenceThreshold })).toBe('CONFIG_RANGE');
    for (const timeoutPhase of ['', 'soon', '0s', '2min']) expect(refusal({ timeoutPhase })).toBe('CONFIG_RANGE');
    expect(refusal({ timeoutPhase: 100, maxProposalsPerSec: 0 })).toBe('CONFIG_RANGE');
    expect(made.config.timeoutPhase).toBe(500);
  });
});

describe('an opinion', () => {
  test('is never formed with neither a model nor a module', async () => {
    const made = agent();
    expect(await made.opine([GOOD])).toBeNull();
    expect([...made.modelId()]).toEqual(new Array(32).fill(0));
    made.addModule('eager', () => ({ verdict: 'approve', weight: 10 }));
    expect([...(await made.opine([GOOD]))!.verdicts]).toEqual([VERDICT.APPROVE]);
  });

  test('approves, rejects and says how sure it is', async () => {
    const made = agent();
    made.addModel(SELF);
    const opinion = await made.opine([GOOD, BAD]);
    expect([...opinion!.verdicts]).toEqual([VERDICT.APPROVE, VERDICT.REJECT]);
    expect(opinion!.p[1]).toBeCloseTo(sigmoid(4), 12);
    expect(opinion!.confidence).toBe(Math.round(sigmoid(4) * 10_000));
    expect(made.stats()).toMatchObject({ scored: 1, late: 0, failed: 0 });
  });

  test('abstains on what no model is for, and on an empty block is empty', async () => {
    const made = agent();
    made.addModel(SELF);
    const opinion = await made.opine([recordData({ kind: 'loan', data: {} }), BAD]);
    expect([...opinion!.verdicts]).toEqual([VERDICT.ABSTAIN, VERDICT.REJECT]);
    expect(opinion!.p[0]).toBe(0.5);
    expect(opinion!.confidence).toBe(Math.round(((0.5 + sigmoid(4)) / 2) * 10_000));
    expect(await made.opine([])).toMatchObject({ confidence: 0, verdicts: new Uint8Array(0) });
  });

  test('abstains where the model gives no number', async () => {
    const made = agent();
    await made.loadModel(write(nanForZero(), CARD));
    const opinion = await made.opine([GOOD, BAD]);
    expect([...opinion!.verdicts]).toEqual([VERDICT.ABSTAIN, VERDICT.REJECT]);
    expect([...opinion!.p].every(Number.isFinite)).toBe(true);
  });

  test('depends on the threshold', async () => {
    const made = agent();
    made.addModel(SimpleModel.of({ kind: 'transaction', input: ['equal(from, to)'], weights: [1.5], bias: 0 }));
    expect((await made.validateProposal(BAD))?.verdict).toBe('reject');
    made.configure({ confidenceThreshold: 0.9 });
    expect((await made.validateProposal(BAD))?.verdict).toBe('abstain');
  });

  test('abstains when a model fails', async () => {
    const made = agent();
    made.addModel({
      name: 'broken',
      kind: 'transaction',
      sha256: '00',
      score: () => Promise.reject(new Error('out of order')),
    });
    expect([...(await made.opine([GOOD]))!.verdicts]).toEqual([VERDICT.ABSTAIN]);
    expect(made.stats()).toMatchObject({ scored: 0, failed: 1, lastError: 'out of order' });
    expect(await made.validateProposal(GOOD)).toBeNull();
  });

  test('on a record that is late abstains; the model is started again and judges the next', async () => {
    const made = agent();
    await made.loadModel(write(slowForBigAmounts(), { kind: 'transaction', input: ['log1p(amount)'] }));
    const quick = transaction({ amount: 1 });
    expect((await made.opine([quick]))?.p[0]).toBe(0.5);
    expect((await made.opine([transaction({ amount: 1e12 })], 300, 0, 30_000))?.failed).toEqual(Uint8Array.of(1));
    expect(made.stats()).toMatchObject({ scored: 1, late: 1 });
    expect((await made.opine([quick]))?.p[0]).toBe(0.5);
    await expect
      .poll(() => made.stats(), { timeout: 10_000 })
      .toMatchObject({ scored: 2, late: 1, restarts: 1, failed: 0 });
    expect(made.stats().cpuMs).toBeGreaterThan(0);
  });

  test('that waits behind a late one is formed by the new child, if its own time allows', async () => {
    const made = agent();
    await made.loadModel(write(slowForBigAmounts(), { kind: 'transaction', input: ['log1p(amount)'] }));
    const late = made.opine([transaction({ amount: 1e12 })], 300, 0, 30_000);
    const patient = made.opine([transaction({ amount: 1 })]);
    const hasty = made.opine([transaction({ amount: 1 })], 50, 0, 50);
    expect(await hasty).toBeNull();
    expect((await late)?.failed).toEqual(Uint8Array.of(1));
    expect((await patient)?.p[0]).toBe(0.5);
    await expect.poll(() => made.stats(), { timeout: 10_000 }).toMatchObject({ scored: 1, late: 2, restarts: 1 });
  });

  test('comes out as none when the agent is closed', async () => {
    const made = agent();
    await made.loadModel(write(slowForBigAmounts(), { kind: 'transaction', input: ['log1p(amount)'] }));
    const pending = made.opine([transaction({ amount: 1e12 })]);
    await made.close();
    expect(await pending).toBeNull();
  });
});

describe('models', () => {
  test('are named together by one id that does not depend on their order, and none is in use twice', async () => {
    const loans = SimpleModel.of({ kind: 'loan', input: ['amount'], weights: [1], bias: 0 });
    const [one, two] = [agent(), agent()];
    for (const model of [SELF, loans]) one.addModel(model);
    for (const model of [loans, SELF]) two.addModel(model);
    expect(one.modelId()).toEqual(two.modelId());
    expect(() => one.addModel(SELF)).toThrow(expect.objectContaining({ code: 'MODEL_TWICE' }));
  });
});

test('an agent refuses a model whose `await` was forgotten, and a module that is no function', () => {
  const forgotten = Promise.resolve(SELF) as unknown as typeof SELF;
  expect(() => agent().addModel(forgotten)).toThrow(expect.objectContaining({ code: 'MODEL_INVALID' }));
  const nothing = undefined as unknown as () => ModuleVerdict;
  expect(() => agent().addModule('limit', nothing)).toThrow(expect.objectContaining({ code: 'MODULE_INVALID' }));
});

describe('kinds', () => {
  const NEVER = { weights: [0], bias: 4 };
  const loan = recordData({ kind: 'loan', data: { amount: 1 } });

  test('without a model of their own are judged by the model for every kind, those of the protocol are not', async () => {
    const made = agent();
    made.addModel(SELF);
    expect([made.judges('transaction'), made.judges('loan')]).toEqual([true, false]);
    made.addModel(SimpleModel.of({ input: ['amount'], ...NEVER }));
    expect([made.judges('loan'), made.judges(PROTOCOL_DATA.UPGRADE)]).toEqual([true, false]);
    const upgrade = protocolData(PROTOCOL_DATA.UPGRADE, { value: 'x' });
    const opinion = await made.opine([loan, GOOD, upgrade]);
    expect([...opinion!.verdicts]).toEqual([VERDICT.REJECT, VERDICT.APPROVE, VERDICT.ABSTAIN]);
  });

  test('and records that cannot be judged are told from others, with the reason', () => {
    const made = agent();
    // Without models it leaves the judgement to others.
    expect(made.unjudged(loan)).toBeNull();
    made.addModule('orders', () => ({ verdict: 'approve', weight: 1 }), ['order']);
    expect(made.unjudged(loan)).toMatch(/kind loan\. It judges order\.$/);
    made.addModel(SimpleModel.of({ input: ['applicant.risk'], ...NEVER }));
    expect(made.unjudged(loan)).toContain('applicant.risk (a number)');
    expect(made.unjudged(recordData({ kind: 'loan', data: { applicant: { risk: 1 } } }))).toBeNull();
    made.addModule('loans', () => ({ verdict: 'approve', weight: 1 }), ['loan']);
    expect(made.unjudged(loan)).toBeNull();
  });

  test('of the protocol are approved by a module that does not approve records called upgrade', async () => {
    const made = agent();
    made.addModule('upgrades', () => ({ verdict: 'approve', weight: 1 }), [PROTOCOL_DATA.UPGRADE]);
    expect([made.judges(PROTOCOL_DATA.UPGRADE), made.judges('upgrade')]).toEqual([true, false]);
    const items = [protocolData(PROTOCOL_DATA.UPGRADE, {}), recordData({ kind: 'upgrade', data: {} })];
    expect([...(await made.opine(items))!.verdicts]).toEqual([VERDICT.APPROVE, VERDICT.ABSTAIN]);
  });

  test('no record can have the kind of an upgrade of the protocol, and cards take the kinds that records take', () => {
    for (const kind of Object.values(PROTOCOL_DATA)) expect(RECORD_KIND_NAME.test(kind)).toBe(false);
    expect(KIND_NAME).toEqual(RECORD_KIND_NAME);
  });
});

describe('a problem', () => {
  test('with a field that no proposal has is told once, and kept in the figures until one has it', async () => {
    const made = agent();
    const told: string[] = [];
    made.onProblem((message) => told.push(message));
    made.addModel(SimpleModel.of({ kind: 'loan', input: ['applicant.risk'], weights: [1], bias: 0 }, 'risks'));
    const loan = (data: Record<string, Json>) => recordData({ kind: 'loan', data });
    for (let i = 0; i < 23; i += 1) await made.opine([loan({ amount: 1 })]);
    expect(told).toEqual([expect.stringMatching(/risks has judged none .* needs applicant\.risk/)]);
    expect(made.stats().problems).toEqual([expect.stringContaining('the 23 proposals so far')]);
    await made.opine([loan({ applicant: { risk: 1 } })]);
    expect(made.stats().problems).toEqual([]);
  });

  test('of a model that fails is told once, until it works again', async () => {
    const made = agent();
    const told: string[] = [];
    made.onProblem((message) => told.push(message));
    let isBroken = true;
    const score = async () => {
      if (isBroken) throw new Error('out of order');
      return Float64Array.of(0);
    };
    made.addModel({ name: 'moody', kind: 'transaction', sha256: '00', score });
    await made.opine([GOOD]);
    await made.opine([GOOD]);
    isBroken = false;
    await made.opine([GOOD]);
    isBroken = true;
    await made.opine([GOOD]);
    expect(told).toEqual([expect.stringContaining('out of order'), expect.stringContaining('out of order')]);
  });
});

describe('a shared model', () => {
  /** Knows that payments to oneself are bad; stands for the state that the network has learned. */
  const shared: Model = {
    ...{ name: 'shared', kind: 'transaction', sha256: '01' },
    score: (items) => SELF.score(items),
  };
  const teach = (made: Agent, isHeldOut: boolean): void => {
    for (let i = 0; i < 60; i += 1) made.noteLabel(i % 2 === 0 ? BAD : GOOD, i % 2 === 0, isHeldOut);
  };

  test('votes for an agent without models of its own once held-out labels show that it is good', async () => {
    const made = agent();
    made.shareModel(shared);
    expect(await made.opine([GOOD, BAD])).toBeNull();
    teach(made, false);
    teach(made, true);
    await expect
      .poll(async () => (await made.opine([GOOD, BAD]))?.verdicts)
      .toEqual(Uint8Array.of(VERDICT.APPROVE, VERDICT.REJECT));
  });

  test('does not vote while the own model is better, or on labels that it may have learned from', async () => {
    const [better, untried] = [agent(), agent()];
    const sure = { kind: 'transaction', input: ['equal(from, to)'], weights: [12], bias: -6 };
    better.addModel(SimpleModel.of(sure));
    untried.addModel(SimpleModel.of({ ...sure, weights: [0], bias: 0 }));
    for (const made of [better, untried]) made.shareModel(shared);
    teach(better, true);
    teach(untried, false);
    for (const made of [better, untried])
      await expect.poll(() => made.stats().models[0]?.labels, { timeout: 10_000 }).toBe(60);
    expect((await better.opine([BAD]))!.p[0]).toBeCloseTo(sigmoid(6), 6);
    expect((await untried.opine([BAD]))!.p[0]).toBe(0.5);
  });
});

describe('modules', () => {
  const verdict = (says: ModuleVerdict['verdict'], weight: number) => (): ModuleVerdict => ({ verdict: says, weight });

  test('move the verdict by their weight', async () => {
    const made = agent();
    made.addModel(SELF);
    made.addModule('fraud-detector', verdict('reject', 3));
    made.addModule('shy', verdict('abstain', 10));
    const found = await made.validateProposal(GOOD);
    expect(found?.p).toBeCloseTo((sigmoid(-4) + 3) / 4, 12);
    expect(found?.verdict).toBe('reject');
  });

  test('judge alone what no model is for', async () => {
    const made = agent();
    made.addModel(SELF);
    made.addModule('custom-validator', (item) => ({
      verdict: item.kind === 'dispute' ? 'reject' : 'abstain',
      weight: 1,
    }));
    const opinion = await made.opine([recordData({ kind: 'dispute', data: {} }), GOOD]);
    expect([...opinion!.verdicts]).toEqual([VERDICT.REJECT, VERDICT.APPROVE]);
  });

  test('that throw, lie about their weight or never answer prevent an approval, and are counted and named once to the operator', async () => {
    const made = agent();
    const problems: string[] = [];
    made.onProblem((message) => problems.push(message));
    made.addModel(SELF);
    made.addModule('throws', () => {
      throw new Error('no');
    });
    made.addModule('rejects', () => Promise.reject(new Error('no')));
    made.addModule('heavy', verdict('reject', 1e9));
    made.addModule('nonsense', (() => 'reject') as unknown as () => ModuleVerdict);
    made.addModule('hangs', () => new Promise<ModuleVerdict>(() => undefined));
    expect((await made.opine([GOOD], 50, 0, 30_000))?.verdicts).toEqual(Uint8Array.of(VERDICT.ABSTAIN));
    expect(made.stats()).toMatchObject({ failed: 1, modulesLeftOut: 5 });
    expect((await made.opine([BAD], 50, 0, 30_000))?.p[0]).toBeCloseTo(sigmoid(4), 12);
    expect(problems.sort()).toEqual([
      expect.stringMatching(/^The module "hangs" needed more than 50 ms/),
      expect.stringMatching(/^The module "heavy" failed: It returned no verdict: .* weight: 0 to 10 }\./),
      expect.stringMatching(/^The module "nonsense" failed: It returned no verdict/),
      expect.stringMatching(/^The module "rejects" failed: no\./),
      expect.stringMatching(/^The module "throws" failed: no\./),
    ]);
  });

  test('that have one verdict for a whole kind give a rule, which needs no look at the proposals', async () => {
    const { OTHER } = PROTOCOL_DATA;
    const item = protocolData(OTHER, {});
    const made = agent();
    expect(made.ruleFor(OTHER)).toBeNull();
    for (const says of ['reject', 'approve'] as const) {
      made.addModule(says, { verdict: says, weight: 1 }, [OTHER]);
      const { verdicts, p } = (await made.opine([item]))!;
      expect(made.ruleFor(OTHER)).toEqual({ verdict: verdicts[0], p: p[0] });
    }
    expect(made.ruleFor(OTHER)).toEqual({ verdict: VERDICT.ABSTAIN, p: 0.5 });
    expect(made.ruleFor('loan')).toBeNull();
    made.addModule('asked', verdict('approve', 1));
    expect(made.ruleFor(OTHER)).toBeNull();
  });

  test('give no rule for a kind that a model judges', () => {
    const made = agent();
    made.addModule('all', { verdict: 'approve', weight: 1 });
    expect(made.ruleFor('transaction')).toEqual({ verdict: VERDICT.APPROVE, p: 0 });
    made.addModel(SELF);
    expect(made.ruleFor('transaction')).toBeNull();
  });

  test('have names of their own', () => {
    const made = agent();
    made.addModule('same', verdict('abstain', 1));
    expect(() => made.addModule('same', verdict('abstain', 1))).toThrow(
      expect.objectContaining({ code: 'MODULE_NAME' }),
    );
  });
});
