/** Law 10 for the tests of a policy. A real validator decides a history, and the same history is then played as a table of tests. */
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { runTests } from '../../src/agent/policy-tests/run.ts';
import { parseGenesis } from '../../src/protocol/committee/genesis.ts';
import { Agent } from '../../src/validator/agent.ts';
import { Checks } from '../../src/validator/checks.ts';
import { devnetGenesis, devnetSeed } from '../../src/validator/devnet.ts';
import { LocalNode } from '../../src/validator/local-node.ts';
import { equipAgent } from '../../src/validator/policy/equip.ts';
import { startValidator } from '../../src/validator/start.ts';
import { folderWith } from '../cli/plugins/files.ts';
import { fileOf, modelFileOf, settingsOf } from './files.ts';
import { addCode, ownModel } from './own-code.ts';
import { FIELDS, isOwn, policy, records, startable } from './policies.ts';

const POLICIES = Number(process.env.LAW_POLICIES || 12);
const WORDS = { APPROVE: 'approve', ABSTAIN: 'review', REJECT: 'reject' };

const count = (more) => ({ by: 'customer', over: '1h', value: 'count', ...more });
const sum = (by, more) => ({ by, over: '1h', value: 'sum(amount)', ...more });
const WINDOWS = {
  windows: {
    spent: sum('customer', { only: 'approved' }),
    spentOn: sum('payee'),
    spentVia: sum('channel'),
    largest: count({ value: 'max(amount)' }),
    tries: count(),
    refusals: count({ only: 'rejected' }),
  },
  fields: { gross: 'amount * 1.2' },
};
const BY_ATTEMPTS = [{ when: 'tries == 4', verdict: 'reject' }];
/** The outcome of a pooled decision need not be the member's vote, so only other kinds get these. */
const BY_OUTCOMES = [
  { when: 'spent + amount > 5500', verdict: 'veto' },
  { when: 'refusals == 2 && amount > 100', verdict: 'review' },
];

/** Each variant has a part that a few drawn policies could lack. */
const VARIANTS = [
  { kind: 'masked.order', schema: 'optional' },
  { isPooled: true },
  { more: { type: 'onnx', field: 'w' } },
  { kind: 'masked.order', schema: 'required', isPooled: true, more: { type: 'branching', field: 'w' } },
];

function policyOf(drawn, i) {
  const { isPooled = false, more, ...parts } = VARIANTS[i % VARIANTS.length];
  const usable = drawn.models.filter(({ type }) => ![more?.type, 'untrained', 'subclass'].includes(type));
  // Beside rules, a model must name its kinds.
  const models = [...usable.map((model) => ({ ...model, isKindless: false })), ...(more ? [more] : [])];
  const fitsPool = ({ when, verdict }) => verdict !== 'review' && !when?.startsWith('spent ');
  const rules = [...BY_ATTEMPTS, ...(isPooled ? drawn.rules.filter(fitsPool) : [...drawn.rules, ...BY_OUTCOMES])];
  return { ...drawn, ...parts, isPooled, models, rules };
}

function agentOf({ kind, models, code }) {
  const agent = new Agent();
  onTestFinished(() => agent.close());
  for (const model of models.filter(isOwn)) agent.addModel(ownModel(model, kind));
  for (const [i, each] of code.entries()) addCode(agent, `code ${i}`, each, kind);
  return agent;
}

async function wordFor(node, record) {
  try {
    const { id, decision } = await node.propose(record);
    if (decision === 'REFUSED') return 'veto';
    return WORDS[(await node.get(id, { votes: true })).votes[0].verdict];
  } catch (error) {
    if (error.code === 'RECORD_SCHEMA') return 'invalid';
    throw error;
  }
}

const DRAWN = await fc.sample(fc.tuple(policy.map(startable), records), {
  numRuns: POLICIES,
  plugins: [fc.unbiased()],
});

test.for(DRAWN.map(([drawn, some], i) => [policyOf(drawn, i), some]))(
  'law 10: a test sees the vote that a validator gives on the same history, by drawn policy %$',
  async ([drawn, some]) => {
    const { kind, models, isPooled } = drawn;
    const settings = {
      ...settingsOf(drawn),
      windows: [fileOf({ kind, ...WINDOWS })],
      models: models.flatMap((model) => (isOwn(model) ? [] : modelFileOf(model, kind))),
      timeoutPhase: 1000,
    };
    const usual = devnetGenesis(1);
    const application = { ...usual.application, ...(isPooled && { decide: { [kind]: 'pooled' } }) };
    const genesis = parseGenesis({ ...usual, application });
    const config = { genesis, settings, log() {} };
    const home = join(folderWith({}), 'home');
    const validator = await startValidator({ ...config, home, seed: devnetSeed(0), agent: agentOf(drawn) });
    onTestFinished(() => validator.stop());
    const node = new LocalNode(validator, genesis);
    await node.ready();
    const rows = [];
    for (const data of some.filter((each) => drawn.schema === 'required' || FIELDS.every((field) => field in each)))
      rows.push({ ...data, expect: await wordFor(node, { kind, data }) });

    const agent = agentOf(drawn);
    await equipAgent({ ...config, agent }, new Checks());
    const table = fileOf(rows.map((row) => JSON.stringify(row)).join('\n'), '.jsonl');
    const results = await runTests(agent.twin(), { [kind]: table });
    expect(results.filter(({ state }) => state !== 'passed')).toEqual([]);
    // A refusal would also meet the word reject.
    const seen = results.map(({ text }) => /got (\w+)/.exec(text)[1]);
    expect(seen).toEqual(rows.map((row) => row.expect));
  },
);
