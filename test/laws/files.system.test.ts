/** Law 10, with the real commands. Windows, labels and forests depend on a validator's history, so these policies have none. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { connect } from '../../src/connect.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { RULES_FILE_SETTINGS } from '../../src/validator/settings.ts';
import { rowsOf, runPq, SOON } from '../cli/members.ts';
import { folderWith } from '../cli/plugins/files.ts';
import { Running } from '../cli/running.ts';
import { modelFileOf, settingsOf } from './files.ts';
import { FIELDS, isOwn, policy, records, startable } from './policies.ts';
import { verdictsOf } from './validator.ts';

const POLICIES = Number(process.env.LAW_POLICIES || 8);
const VERDICTS = { APPROVED: 'approve', EXPIRED: 'abstain', REJECTED: 'reject', REFUSED: 'reject' };

const inFiles = policy
  .map(startable)
  .map((drawn) => ({
    ...drawn,
    forests: undefined,
    labels: undefined,
    rules: drawn.rules.filter(({ when }) => !when?.includes('spent')),
    models: drawn.models
      .filter(({ type }) => !['untrained', 'subclass', 'windowed'].includes(type))
      .map((model) => ({ ...model, isGrouped: false })),
  }))
  .filter(({ models }) => models.length > 1);

/** With `isPlugged`, the plugin chooses how scores become votes, and the operator names only another kind. */
function filesOf(drawn) {
  const { kind, models, code, isPlugged } = drawn;
  const { thresholds, combine, confidenceThreshold, ...settings } = settingsOf(drawn);
  const voting = { thresholds, combine, confidenceThreshold };
  // A model for every kind would have two pairs for loans.
  const hasPair = models.some((model) => model.isGeneral && model.thresholds);
  // Thresholds for a kind that nothing judges would be refused as misspelt.
  const ofLoans = hasPair
    ? {}
    : { review: { loan: {} }, thresholds: { loan: { approveBelow: 0.4, rejectAbove: 0.6 } } };
  const ofOperator = isPlugged ? ofLoans : voting;
  const plugin = `import { addCode, ownModel } from '${new URL('own-code.ts', import.meta.url)}';
export default ({ agent }) => {
  for (const model of ${JSON.stringify(models.filter(isOwn))}) agent.addModel(ownModel(model, '${kind}'));
  for (const [i, each] of ${JSON.stringify(code)}.entries()) addCode(agent, 'code ' + i, each, '${kind}');
  agent.configure(${JSON.stringify(isPlugged ? voting : {})});
};`;
  const files = models.flatMap((model) => (isOwn(model) ? [] : modelFileOf(model, kind)));
  const config = { ...settings, ...ofOperator, models: ['none', ...files], plugins: ['own.mjs'], timeoutPhase: '5s' };
  const member = files.length === 0 ? [] : ['--member', files.join()];
  const windows = settings.windows ? ['--windows', ...settings.windows] : [];
  return { texts: { 'own.mjs': plugin, 'home/config.yaml': JSON.stringify(config) }, flags: [...member, ...windows] };
}

async function startValidator(folder, flags = []) {
  const [port, api] = await freePorts(2);
  const words = `node --node 1 --validators 1 --home home --port ${port} --api ${api}`;
  const node = new Running([...words.split(' '), ...flags], folder);
  onTestFinished(() => node.stop('SIGKILL'));
  const url = `http://localhost:${api}`;
  const isReady = () =>
    fetch(`${url}/readyz`).then(
      ({ ok }) => ok,
      () => node.state,
    );
  await expect.poll(isReady, SOON).toBe(true);
  const client = await connect(url);
  const decide = (kind, all) => Promise.all(all.map((data) => client.propose({ kind, data })));
  return { node, decide, explain: ({ id }) => new HttpNode(url).call('Explain', { id }, 60_000) };
}

const verdictsIn = (rows) => rows.map(({ decision }) => VERDICTS[decision]);

test.for(await fc.sample(fc.tuple(inFiles, records), { numRuns: POLICIES, plugins: [fc.unbiased()] }))(
  'law 10: a rehearsal, a validator, its reload and its restart vote alike by drawn policy %$',
  async ([drawn, some]) => {
    const { kind } = drawn;
    // A validator refuses a client's record that its schema or its models cannot take.
    const all = some.filter((data) => FIELDS.every((field) => field in data));
    const expected = await verdictsOf(drawn, all);
    const { texts, flags } = filesOf(drawn);
    const folder = folderWith({ ...texts, 'rows.jsonl': all.map((data) => JSON.stringify(data)).join('\n') });
    const words = `rehearse rows.jsonl --kind ${kind} --rules home/config.yaml --plugin own.mjs --out out.csv`;
    const rehearsal = await runPq(folder, [...words.split(' '), ...flags]);
    expect(rehearsal.code, rehearsal.stderr).toBe(0);
    expect(verdictsIn(rowsOf(readFileSync(join(folder, 'out.csv')))), 'rehearsal').toEqual(expected);

    const first = await startValidator(folder);
    const decided = await first.decide(kind, all);
    expect(verdictsIn(decided), 'validator').toEqual(expected);
    const voted = decided.find(({ id }) => id);
    const { verdict, p, approveBelow, rejectAbove, models } = await first.explain(voted);
    expect(await runPq(folder, 'model reload --home home')).toMatchObject({ code: 0 });
    expect(verdictsIn(await first.decide(kind, all)), 'reload').toEqual(expected);
    await first.node.stop();

    const second = await startValidator(folder);
    expect(verdictsIn(await second.decide(kind, all)), 'restart').toEqual(expected);
    const reasons = await second.explain(voted);
    expect(reasons).toEqual({ ...reasons, verdict, p, approveBelow, rejectAbove, models });
  },
);

test('law 10: each setting in the file of --rules counts in a validator as in a rehearsal', async () => {
  const drawn = {
    kind: 'masked.order',
    models: ['x', 'w'].map((field) => ({ type: 'simple', field })),
    code: [],
    rules: [{ when: 'customer in blocked', verdict: 'reject' }],
    schema: 'optional',
    combine: 'worst',
    confidenceThreshold: 0.9,
  };
  const all = [
    { x: -7.3, w: -7.3, customer: 'new' },
    { x: -7.3, w: -7.3, customer: 'barred' },
    { x: -7.3, w: 0.95, customer: 'new' },
    { x: -2, w: -2, customer: 'new' },
  ];
  const thresholds = { approveBelow: 0.005, rejectAbove: 0.01 };
  // The next test has the limits.
  const tried = [...Object.keys(settingsOf({ ...drawn, thresholds })), 'limits'];
  expect(tried.sort()).toEqual(RULES_FILE_SETTINGS.toSorted());
  const files = drawn.models.map((model) => modelFileOf(model, drawn.kind));
  // Stricter thresholds hide confidenceThreshold, so each needs a run of its own.
  for (const [more, expected] of [
    [{}, ['approve', 'reject', 'abstain', 'abstain']],
    [{ thresholds }, ['approve', 'reject', 'reject', 'reject']],
  ]) {
    const folder = folderWith({
      'rules.yaml': JSON.stringify(settingsOf({ ...drawn, ...more })),
      'rows.jsonl': all.map((data) => JSON.stringify(data)).join('\n'),
    });
    const words = `rehearse rows.jsonl --kind ${drawn.kind} --rules rules.yaml --out out.csv --member ${files}`;
    expect(await runPq(folder, words)).toMatchObject({ code: 0 });
    expect(verdictsIn(rowsOf(readFileSync(join(folder, 'out.csv')))), 'rehearsal').toEqual(expected);
    const flags = ['--rules', 'rules.yaml', ...files.flatMap((file) => ['--model', file])];
    const { node, decide } = await startValidator(folder, flags);
    expect(verdictsIn(await decide(drawn.kind, all)), 'validator').toEqual(expected);
    await node.stop();
  }
});

test('law 10: a limit in the file of --rules counts in a validator as in a rehearsal', async () => {
  const limits = { order: [{ name: 'hourly', by: 'card', sum: 'amount', max: 1000, over: '1h' }] };
  const all = [600, 500, 400].map((amount) => ({ time: new Date().toISOString(), card: 'C-1', amount }));
  const folder = folderWith({
    'rules.yaml': JSON.stringify({ limits, rules: { order: [{ otherwise: 'approve' }] } }),
    'rows.jsonl': all.map((data) => JSON.stringify(data)).join('\n'),
  });
  const expected = ['approve', 'reject', 'approve'];
  expect(await runPq(folder, 'rehearse rows.jsonl --kind order --rules rules.yaml --out out.csv')).toMatchObject({
    code: 0,
  });
  expect(verdictsIn(rowsOf(readFileSync(join(folder, 'out.csv')))), 'rehearsal').toEqual(expected);
  const { decide } = await startValidator(folder, ['--rules', 'rules.yaml']);
  const decided = [];
  for (const data of all) decided.push(...(await decide('order', [data])));
  expect(verdictsIn(decided), 'validator').toEqual(expected);
});
