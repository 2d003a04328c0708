import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { VERDICT } from '../../../src/agent/opinion.ts';
import { Agent, SimpleModel } from '../../../src/index.ts';
import { Policies, policyFilesIn } from '../../../src/member/policies/policies.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { DecisionList } from '../../../src/protocol/blocks/decisions.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { judgedRecord } from '../../support/proposal-lists.ts';

const [HOUR, DAY] = [3_600_000, 86_400_000];
const model = (bias) => SimpleModel.of({ kind: 'loan', input: ['x'], weights: [1], bias });
const idOf = (n) => Uint8Array.from(Buffer.from(String(n).padStart(16, '0').repeat(2)));

function policiesOf(more = {}) {
  const [folder, agent, logs] = [temporaryDirectory(), new Agent(), []];
  agent.addModel(model(0));
  const state = { nowMs: Date.now(), commit: 0, oldestMs: 0, timer: () => {} };
  const after = (_, run) => {
    state.timer = run;
    return () => {};
  };
  const clock = { now: () => state.nowMs, systemMs: () => state.nowMs, after };
  const files = policyFilesIn(folder);
  const parts = { agent, clock, log: ({ code }) => logs.push(code), commit: () => state.commit };
  const policies = new Policies({ ...files, ...parts, oldestMs: () => state.oldestMs, ...more });
  onTestFinished(() => policies.close());
  agent.onPolicy(() => policies.notePolicy());
  policies.notePolicy();
  const vote = async (numbers) => {
    const { basis } = await agent.opine(numbers.map((x) => recordData({ kind: 'loan', data: { x: x % 7 } })));
    const records = numbers.map((n, place) => judgedRecord(idOf(n), 'loan', place, { verdict: VERDICT.REJECT }));
    policies.noteVotes(records, basis);
  };
  const pass = (ms) => {
    state.nowMs += ms;
    state.timer();
    return policies.settled();
  };
  const find = (n, commit) => Array.fromAsync(policies.votes.find(idOf(n), commit));
  return { policies, folder, agent, state, files, logs, vote, pass, find };
}

test('each opinion is found by the commit of its decision, among many files', async () => {
  const { folder, state, vote, find } = policiesOf();
  for (state.commit = 0; state.commit < 1000; state.commit++)
    await vote(Array.from({ length: 128 }, (_, i) => 128 * state.commit + i));
  expect(readdirSync(folder).filter((name) => name.endsWith('.votes'))).toHaveLength(4);
  for (let n = 0; n < 128_000; n += 3331)
    for (const delay of [-2, 0, 400])
      expect(await find(n, (n >> 7) + delay)).toMatchObject([{ p: expect.closeTo(1 / (1 + Math.exp(-n % 7)), 9) }]);
  expect(await find(128_000, 1000)).toEqual([]);
});

test('opinions and copies of models go after their records, and the times of a policy stay', async () => {
  const { folder, agent, state, vote, pass, find } = policiesOf();
  const [{ key }, startMs] = [agent.policy.models[0], state.nowMs];
  await vote([1]);
  await pass(DAY);
  await vote([2]);
  await agent.replaceModel(agent.models()[0], model(1));
  await pass(1000);
  const kept = async () => [
    (await find(1, 0)).length,
    (await find(2, 0)).length,
    existsSync(join(folder, 'models', key)),
  ];
  state.oldestMs = startMs;
  await pass(DAY);
  expect(await kept()).toEqual([1, 1, true]);
  state.oldestMs = startMs + DAY;
  await pass(DAY);
  expect(await kept()).toEqual([0, 1, true]);
  state.oldestMs = startMs + DAY + 3 * HOUR;
  await pass(DAY);
  expect(await kept()).toEqual([0, 0, false]);
  expect(readdirSync(join(folder, 'models'))).toEqual([agent.policy.models[0].key]);
  expect(readdirSync(folder).filter((name) => name.endsWith('.policy'))).toHaveLength(2);
});

test('a full disk gives one warning, and later opinions are kept again', async () => {
  const { files, logs, vote, find } = policiesOf();
  await vote([1]);
  const { write } = files.disk;
  files.disk.write = (name, position, bytes) => {
    write.call(files.disk, name, position, bytes.subarray(0, 3));
    throw new Error('no space');
  };
  for (const n of [2, 3, 4]) await vote([n]);
  files.disk.write = write;
  await vote([5]);
  expect(logs).toEqual(['REASONS_NOT_KEPT']);
  expect((await Promise.all([1, 2, 5].map((n) => find(n, 0)))).map(({ length }) => length)).toEqual([1, 0, 1]);
});

test("counting causes reads the archive only for stopped records that may be this member's own", () => {
  const read = [];
  const { policies } = policiesOf({ mayBeSelf: (_, author) => author === 0, archived: (id) => void read.push(id) });
  policies.causes.remember(idOf(3), { code: 'MODEL_REJECTS' });
  const decisions = ['APPROVED', 'REJECTED', 'REJECTED', 'REJECTED'].map((decision, n) => ({
    id: idOf(n),
    decision,
    reason: 'QUORUM',
    confidence: 0,
  }));
  policies.countCauses(0, DecisionList.of(decisions), [0, 0, 1, 1]);
  expect(read).toEqual([idOf(1), idOf(3)]);
});
