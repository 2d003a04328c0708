/** The thresholds that a calibration writes only tighten the operator's choice. */
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Agent } from '../../../src/agent/agent.ts';
import { fitOf } from '../../../src/agent/llm/fit.ts';
import { LLMModel } from '../../../src/agent/llm/llm-model.ts';
import { VERDICT } from '../../../src/agent/opinion.ts';
import { explainedOf } from '../../../src/node/drive/described.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { startService, written } from './endpoint.ts';
import { agentWith, call, judgeAt } from './judge.ts';

const NOWHERE = 'http://127.0.0.1:1/v1';
const SEVERITY = { [VERDICT.APPROVE]: 0, [VERDICT.ABSTAIN]: 1, [VERDICT.REJECT]: 2 };
const times = (count, value) => new Array(count).fill(value);
const percent = (min, max) => fc.integer({ min, max }).map((each) => each / 100);
const knownOf = ([badYes, badNo, goodYes, goodNo]) => [
  ...times(badYes, { output: 0.95, label: 1 }),
  ...times(badNo, { output: 0.05, label: 1 }),
  ...times(goodYes, { output: 0.95, label: 0 }),
  ...times(goodNo, { output: 0.05, label: 0 }),
];
const counts = fc.tuple(fc.nat(40), fc.integer({ min: 20, max: 60 }), fc.nat(60), fc.integer({ min: 20, max: 600 }));

/** The file after some calibrations. Release 0.10.0 wrote no `metrics.approveBelow`. */
function fileAfter(calibrations, isEarlier) {
  let file = {};
  for (const each of calibrations) {
    const { calibration, metrics, thresholds } = fitOf(knownOf(each), judgeAt(NOWHERE, file).thresholds);
    const { approveBelow: _, ...earlier } = metrics;
    file = JSON.parse(JSON.stringify({ calibration, thresholds, metrics: isEarlier ? earlier : metrics }));
  }
  return file;
}

const SCORES = Array.from({ length: 99 }, (_, i) => (i + 1.03) / 100);
const ITEMS = SCORES.map(String).map(call);
const modelOf = (name, thresholds, scoreOf) => ({
  name,
  kind: 'tool-call',
  sha256: (name === 'judge' ? '00' : '11').repeat(32),
  thresholds,
  score: async (items) => Float64Array.from(items, ({ data }) => scoreOf(Number(data.command))),
});

async function opinionBy(thresholds, { config, other, module }) {
  const agent = new Agent();
  agent.configure({ timeoutPhase: 30_000, ...config });
  agent.addModel(modelOf('judge', thresholds, (p) => p));
  if (other) agent.addModel(modelOf('other', other.thresholds, () => other.p));
  if (module) agent.addModule('module', module);
  return agent.opine(ITEMS).finally(() => agent.close());
}

const pair = fc.record({ approveBelow: percent(1, 50), rejectAbove: percent(50, 99) }, { noNullPrototype: true });
const setUps = fc.record({
  config: fc.record(
    {
      confidenceThreshold: fc.oneof(fc.constant(0.7), percent(51, 99)),
      combine: fc.constantFrom({ '*': 'mean' }, { '*': 'worst' }),
      thresholds: fc.option(pair).map((each) => (each && each.approveBelow < 0.1 ? { '*': each } : {})),
    },
    { noNullPrototype: true },
  ),
  other: fc.option(fc.record({ p: percent(1, 99), thresholds: fc.option(pair, { nil: undefined }) }), { freq: 2 }),
  module: fc.option(fc.record({ verdict: fc.constantFrom('approve', 'reject'), weight: percent(10, 200) }), {
    freq: 2,
  }),
});

test('no vote and no pooled score is milder than without the thresholds of a calibration', async () => {
  let tightened = 0;
  const calibrations = fc.array(counts, { minLength: 1, maxLength: 3 });
  await fc.assert(
    fc.property(calibrations, fc.boolean(), setUps, async (drawn, isEarlier, setUp) => {
      const { thresholds } = judgeAt(NOWHERE, fileAfter(drawn, isEarlier));
      const fitted = await opinionBy(thresholds, setUp);
      const chosen = await opinionBy(undefined, setUp);
      const gains = SCORES.map((_, i) => SEVERITY[fitted.verdicts[i]] - SEVERITY[chosen.verdicts[i]]);
      expect(Math.min(...gains)).toBeGreaterThanOrEqual(0);
      expect((fitted.scaled ?? fitted.p).every((p, i) => p >= (chosen.scaled ?? chosen.p)[i])).toBe(true);
      if (Math.max(...gains) > 0) tightened += 1;
    }),
    { seed: 11, numRuns: 500 },
  );
  expect(tightened).toBeGreaterThan(50);
});

test('a saved calibration keeps a strict setting, and the reasons name its thresholds', async () => {
  const { url } = await startService((_, text) => written(text.includes('odd') ? 'Yes' : 'No'));
  const model = judgeAt(url, { calls: 16 });
  await model.calibrate([
    ...times(15, { input: call('odd'), label: 'reject' }),
    ...times(25, { input: call('plain'), label: 'reject' }),
    ...times(4, { input: call('odd'), label: 'approve' }),
    ...times(156, { input: call('plain'), label: 'approve' }),
  ]);
  const file = join(temporaryDirectory(), 'judge.json');
  await model.save(file);
  const { agent, verdictOn } = agentWith(await LLMModel.open(file), { confidenceThreshold: 0.95 });
  expect(await verdictOn('plain')).toBe('abstain');
  expect(await verdictOn('odd')).toBe('reject');
  const reasons = await agent.explainItem(explainedOf({ kind: 'tool-call', data: { command: 'plain' } }, []));
  expect(reasons.thresholds).toEqual({ approveBelow: 0.05, rejectAbove: 0.7 });
  const usual = agentWith(await LLMModel.open(file));
  expect(await usual.verdictOn('plain')).toBe('approve');
  expect(await usual.verdictOn('odd')).toBe('reject');
});

const OWN = { approveBelow: 0.25, rejectAbove: 0.7 };
const RARE = [35, 45, 15, 305];
test.each([
  ['without a calibration', { thresholds: OWN }],
  ['before a calibration', fitOf(knownOf(RARE), OWN)],
  ['after a calibration', { ...fileAfter([RARE], false), thresholds: OWN }],
  ['after a calibration of release 0.10.0', { ...fileAfter([RARE], true), thresholds: { ...OWN, rejectAbove: 0.6 } }],
])('thresholds that the operator wrote %s count, and a written setting tightens them', async (_, file) => {
  const approvedWith = async (config) => {
    const { verdicts } = await opinionBy(judgeAt(NOWHERE, file).thresholds, { config });
    return verdicts.filter((verdict) => verdict === VERDICT.APPROVE);
  };
  expect(await approvedWith({})).toHaveLength(24);
  expect(await approvedWith({ confidenceThreshold: 0.95 })).toHaveLength(4);
});

test.each([{ approveBelow: 0.15 }, { rejectAbove: 0.6 }, { approveBelow: 0.01, rejectAbove: 0.5 }])(
  "lowering a calibration's thresholds by hand to %o makes no vote milder, and takes effect",
  async (lowered) => {
    const file = fileAfter([RARE], false);
    const config = { confidenceThreshold: 0.92 };
    const thresholds = { ...file.thresholds, ...lowered };
    const before = await opinionBy(judgeAt(NOWHERE, file).thresholds, { config });
    const after = await opinionBy(judgeAt(NOWHERE, { ...file, thresholds }).thresholds, { config });
    expect(SCORES.filter((_, i) => SEVERITY[after.verdicts[i]] < SEVERITY[before.verdicts[i]])).toEqual([]);
    const scoresWith = (verdict) => SCORES.filter((_, i) => after.verdicts[i] === verdict);
    expect(scoresWith(VERDICT.APPROVE)).toEqual(SCORES.filter((p) => p < Math.min(thresholds.approveBelow, 0.08)));
    expect(scoresWith(VERDICT.REJECT)).toEqual(SCORES.filter((p) => p > thresholds.rejectAbove));
  },
);
