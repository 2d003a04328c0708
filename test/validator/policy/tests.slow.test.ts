import { once } from 'node:events';
import { globSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { homePaths } from '../../../src/disk/home-layout.ts';
import { Agent } from '../../../src/validator/agent.ts';
import { devnetGenesis, devnetSeed } from '../../../src/validator/devnet.ts';
import { LocalNode } from '../../../src/validator/local-node.ts';
import { reload } from '../../../src/validator/policy/reload.ts';
import { changeAtStart } from '../../../src/validator/policy/tests.ts';
import { startValidator } from '../../../src/validator/start.ts';
import { startNode } from '../../../src/validator/start-node.ts';
import { folderWith } from '../../cli/plugins/files.ts';
import { overriding } from '../override.ts';

const SOON = { timeout: 30_000 };
const BLOCK = { when: 'terminal in blocked', verdict: 'reject' };
const APPROVE = { otherwise: 'approve' };
const listed = (...entries) => ({ lists: { blocked: { entries, holds: 'ids' } } });
const saying = (code, words) => ({ code, message: expect.stringContaining(words) });
const KEPT = { ...saying('MODEL_KEPT', 'TESTS_FAILED'), isReplaced: false };
const IN_FORCE = { ...saying('TESTS_FAILED', 'All changes are in force.'), isReplaced: true };
const HELD = { ...saying('TESTS_FAILED', 'can only stop records: blocked.'), isReplaced: true };
const LAX = { rules: { card: [APPROVE] } };

function workspace(rows = ['T-1,stop', 'T-2,approve']) {
  const folder = folderWith({});
  const home = join(folder, 'home');
  const write = (name, text) => join(folderWith({ [name]: text }, folder), name);
  const writeTests = (lines) => write('tests.csv', ['terminal,expect', ...lines].join('\n'));
  const usual = { ...listed('T-1'), rules: { card: [BLOCK, APPROVE] }, tests: { card: writeTests(rows) } };
  const start = async (more = {}, agent = new Agent()) => {
    const genesis = devnetGenesis(1);
    const settings = { ...usual, ...more };
    const config = { home, genesis, seed: devnetSeed(0), settings, agent, log() {} };
    const validator = await startValidator(config);
    onTestFinished(() => validator.stop());
    const node = new LocalNode(validator, genesis);
    return {
      agent,
      stop: validator.stop,
      problems: () => validator.node.status().problems.filter(({ code }) => code === 'TESTS_FAILED'),
      pay: async (terminal) => (await node.propose({ kind: 'card', data: { terminal } })).act,
      reload: (changes = {}, isForced = false, kept = undefined) => {
        const inMode = (mode) => reload(config, () => ({ ...settings, ...changes }), validator, mode, kept);
        return isForced ? overriding(inMode) : inMode({ isDry: false });
      },
    };
  };
  return { home, usual, write, writeTests, start };
}

/** A language model that objects to the terminal T-9, until a test replaces `answer`. An answer of undefined is an outage. */
async function hostedModel(write, name = 'judge.json', more = {}) {
  const host = { answer: (text) => (text.includes('T-9') ? 'Yes' : 'No') };
  const server = createServer(async (request, response) => {
    const content = await host.answer((await json(request)).messages.at(-1).content);
    if (content === undefined) return response.writeHead(400).end();
    response.end(JSON.stringify({ choices: [{ message: { content }, finish_reason: 'stop' }] }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const url = `http://127.0.0.1:${server.address().port}`;
  const card = { type: 'llm', url, model: 'm', kind: 'card', question: 'Is it fraud?', answer: 'text', ...more };
  return Object.assign(host, { settings: { models: [write(name, JSON.stringify(card))] } });
}

test('a reload that makes a test worse keeps the old policy, and stays visible until a reload succeeds', async () => {
  const node = await workspace().start();
  expect(node.problems()).toEqual([]);
  expect(await node.reload(LAX)).toMatchObject({ ...KEPT, message: expect.stringContaining('--force') });
  expect(await node.pay('T-1')).toBe('NO');
  expect(node.problems()).toMatchObject([saying('TESTS_FAILED', 'kept back')]);
  expect(await node.reload({ rules: { card: [{ otherwise: 'reject' }] } })).toMatchObject(KEPT);
  expect(await node.pay('T-2')).toBe('YES');
  expect(await node.reload(listed('T-1', 'T-3'))).toMatchObject({ code: 'MODEL_RELOADED' });
  expect(node.problems()).toEqual([]);
});

test('a fault that both policies have holds up nothing, but a wrong approval is worse than another fault', async () => {
  const node = await workspace(['T-1,review', 'T-2,approve']).start();
  expect(node.problems()).toMatchObject([saying('TESTS_FAILED', 'line 2: expected review, got reject')]);
  const stricter = { rules: { card: [BLOCK, { when: 'terminal == "T-3"', verdict: 'reject' }, APPROVE] } };
  expect(await node.reload(stricter)).toMatchObject(IN_FORCE);
  expect(await node.pay('T-3')).toBe('NO');
  expect(node.problems()).toHaveLength(1);
  expect(await node.reload(LAX)).toMatchObject(KEPT);
});

test('while tests fail, new entries stop records at once, and removed entries go on stopping them', async () => {
  const { start, writeTests } = workspace();
  const node = await start();
  const acts = () => Promise.all(['T-1', 'T-2', 'T-3', 'T-4'].map(node.pay));
  expect(await node.reload(listed('T-3'))).toMatchObject(HELD);
  expect(await acts()).toEqual(['NO', 'YES', 'NO', 'YES']);
  expect(node.problems()).toMatchObject([saying('TESTS_FAILED', 'line 2: expected stop, got approve')]);
  expect(await node.reload(listed('T-4'))).toMatchObject(HELD);
  expect(await node.reload(listed('T-4'))).toMatchObject(HELD);
  expect(await acts()).toEqual(['NO', 'YES', 'NO', 'NO']);
  writeTests(['T-4,stop']);
  expect(await node.reload(listed('T-4'))).toMatchObject({ code: 'MODEL_RELOADED' });
  expect(await acts()).toEqual(['YES', 'YES', 'YES', 'NO']);
  expect(node.problems()).toEqual([]);
});

test('restarts keep the held entries of a list, until a reload passes the tests or is forced', async () => {
  const { home, start } = workspace();
  const heldFiles = () => readdirSync(join(home, 'data/policies')).filter((name) => name.endsWith('.list'));
  let node = await start(listed('T-1', 'T-4'));
  const acts = () => Promise.all(['T-1', 'T-2', 'T-3', 'T-4', 'T-5'].map(node.pay));
  expect(await node.reload(listed('T-3'))).toMatchObject(HELD);
  const { id } = node.agent.policy;
  await node.stop();
  node = await start(listed('T-3'));
  expect(node.agent.policy.id).toBe(id);
  expect(await acts()).toEqual(['NO', 'YES', 'NO', 'NO', 'YES']);
  expect(node.problems()).toMatchObject([saying('TESTS_FAILED', 'can only stop records: blocked.')]);
  for (const entry of ['T-5', 'T-6']) {
    await node.stop();
    node = await start(listed(entry));
    expect(await acts()).toEqual(['NO', 'YES', 'NO', 'NO', 'NO']);
  }
  expect(await node.reload(listed('T-3'), true)).toMatchObject(IN_FORCE);
  expect(await acts()).toEqual(['YES', 'YES', 'NO', 'YES', 'YES']);
  expect(heldFiles()).toEqual([]);
});

test('a start without the held versions is refused if it would approve wrongly', async () => {
  const { home, start } = workspace();
  const node = await start();
  await node.reload(listed('T-3'));
  await node.stop();
  for (const file of globSync(join(home, 'data/policies/*.list'))) rmSync(file);
  await expect(start(listed('T-3'))).rejects.toMatchObject({ code: 'TESTS_FAILED' });
});

test('a start is refused if a record gets a vote, although a test expects a veto', async () => {
  await expect(workspace(['T-1,veto']).start()).rejects.toMatchObject(saying('TESTS_FAILED', 'got reject'));
});

test('a start with a new policy is refused for a wrong approval, and a forced reload survives a restart', async () => {
  const { start } = workspace();
  await expect(start(listed('T-3'))).rejects.toMatchObject(saying('TESTS_FAILED', 'line 2: expected stop'));
  const node = await start();
  expect(await node.reload(listed('T-3'), true)).toMatchObject(IN_FORCE);
  await node.stop();
  await expect(start(listed('T-4'))).rejects.toMatchObject({ code: 'TESTS_FAILED' });
  const restarted = await start(listed('T-3'));
  await expect.poll(restarted.problems, SOON).toMatchObject([saying('TESTS_FAILED', 'got approve')]);
  expect(restarted.problems()[0].message).not.toContain('new policy');
});

test('a table that cannot be read holds back a changed rule, but neither a restart nor a new list', async () => {
  const { start, usual } = workspace();
  const changed = { rules: { card: [{ ...BLOCK, verdict: 'veto' }, APPROVE] } };
  await (await start()).stop();
  rmSync(usual.tests.card);
  await expect(start(changed)).rejects.toMatchObject({ code: 'CONFIG_TESTS' });
  const node = await start();
  await expect.poll(node.problems, SOON).toMatchObject([saying('TESTS_FAILED', 'no such file')]);
  expect(await node.reload(changed)).toMatchObject({ ...saying('MODEL_KEPT', 'CONFIG_TESTS'), isReplaced: false });
  expect(node.problems()).toHaveLength(2);
  expect(await node.reload(listed('T-1', 'T-3'))).toMatchObject(HELD);
  expect(await node.reload(changed, true)).toMatchObject(IN_FORCE);
  expect(await node.reload({ tests: undefined })).toMatchObject({ code: 'MODEL_RELOADED' });
  expect(node.problems()).toEqual([]);
});

test('a swapped hosted model holds up neither a new list nor a start with one', async () => {
  const { start, write } = workspace(['T-1,veto', 'T-2,approve', 'T-9,stop']);
  const host = await hostedModel(write);
  const settings = { ...host.settings, rules: { card: [{ ...BLOCK, verdict: 'veto' }] } };
  const node = await start(settings);
  expect(node.problems()).toEqual([]);
  host.answer = () => 'No';
  expect(await node.reload(listed('T-1', 'T-3'))).toMatchObject(HELD);
  await node.stop();
  const restarted = await start({ ...settings, ...listed('T-1', 'T-4') });
  expect(restarted.problems()).toMatchObject([saying('TESTS_FAILED', 'line 4: expected stop, got approve')]);
  await restarted.stop();
  const refusal = { code: 'TESTS_FAILED' };
  await expect(start({ ...settings, confidenceThreshold: 0.8 })).rejects.toMatchObject(refusal);
  const forced = await start(settings);
  await forced.reload({}, true);
  await forced.stop();
  await expect(start({ ...settings, ...listed('T-4') })).rejects.toMatchObject(refusal);
});

test('a hosted model that answers otherwise each time holds up no list, but a new server is tested', async () => {
  const { start, write } = workspace(['T-1,stop', 'T-9,stop']);
  const host = await hostedModel(write);
  const node = await start(host.settings);
  const lenient = await hostedModel(write, 'lenient.json');
  lenient.answer = () => 'No';
  expect(await node.reload(lenient.settings)).toMatchObject(KEPT);
  const answers = ['No'];
  host.answer = (text) => (text.includes('T-9') ? answers.shift() : 'No');
  expect(await node.reload(listed('T-1', 'T-3'))).toMatchObject(HELD);
  expect(answers).toEqual([]);
});

test('an outage leaves tests unjudged, and holds up neither a start nor a reload', async () => {
  const { start, write } = workspace(['T-1,stop', 'T-2,approve', 'T-9,stop']);
  const host = await hostedModel(write);
  const { answer } = host;
  host.answer = () => undefined;
  const node = await start(host.settings);
  expect(node.problems()).toMatchObject([saying('TESTS_FAILED', '2 of 3 tests have not passed')]);
  expect(await node.reload({ confidenceThreshold: 0.8 })).toMatchObject(IN_FORCE);
  expect(await node.reload(listed('T-1', 'T-3'))).toMatchObject(IN_FORCE);
  expect(await node.reload(listed('T-3'))).toMatchObject(HELD);
  expect(await node.reload({}, true)).toMatchObject(IN_FORCE);
  // The server comes back just after the new policy has asked it.
  let isOut = true;
  host.answer = (text) => {
    if (!isOut || !text.includes('T-9')) return answer(text);
    isOut = false;
  };
  expect(await node.reload({ confidenceThreshold: 0.75 })).toMatchObject(IN_FORCE);
  expect(await node.reload()).toMatchObject({ code: 'MODEL_RELOADED' });
  expect(node.problems()).toEqual([]);
});

test('after an outage, only the unjudged tests are asked again, and their problem ends without a reload', async () => {
  const { start, write } = workspace(['T-2,approve', 'T-9,stop']);
  const host = await hostedModel(write);
  const { answer } = host;
  host.answer = (text) => (text.includes('T-9') ? undefined : answer(text));
  const node = await start(host.settings);
  expect(node.problems()).toMatchObject([saying('TESTS_FAILED', 'line 3: expected stop, got no answer')]);
  host.answer = vi.fn(answer);
  await expect.poll(node.problems, SOON).toEqual([]);
  expect(host.answer).not.toHaveBeenCalledWith(expect.stringContaining('T-2'));
});

test('a wrong approval that an outage has hidden from a reload shows when the outage ends', async () => {
  const { start, write } = workspace(['T-9,stop']);
  const host = await hostedModel(write);
  const node = await start(host.settings);
  host.answer = () => undefined;
  expect(await node.reload({ confidenceThreshold: 0.8 })).toMatchObject(IN_FORCE);
  host.answer = () => 'No';
  await expect.poll(node.problems, SOON).toMatchObject([saying('TESTS_FAILED', 'expected stop, got approve')]);
});

test('a restart votes while its tests still wait, and their late result does not undo a reload', async () => {
  const { start, writeTests } = workspace(['T-8,approve']);
  const service = Promise.withResolvers();
  const asked = [];
  const agentWith = (answer) => {
    const agent = new Agent();
    agent.addCheck('service', ({ data }) => data.terminal !== 'T-8' || (asked.push(data) && answer), ['card'], {
      windows: [],
    });
    return agent;
  };
  await (await start({}, agentWith(true))).stop();
  const node = await start({}, agentWith(service.promise));
  expect(await node.pay('T-2')).toBe('YES');
  await expect.poll(() => asked).toHaveLength(2);
  expect(node.problems()).toEqual([]);
  writeTests(['T-2,approve']);
  expect(await node.reload()).toMatchObject({ code: 'MODEL_RELOADED' });
  service.resolve(false);
  expect(await node.pay('T-3')).toBe('YES');
  expect(node.problems()).toEqual([]);
});

test("a home with new keys takes its predecessor's policy for the last one", async () => {
  const { start, home } = workspace();
  const node = await start();
  await node.stop();
  renameSync(homePaths(home).policies, homePaths(home).givenPolicies);
  expect(changeAtStart(home, node.agent)).toBe('none');
});

test('startNode takes tests, which change neither its policy nor its windows', async () => {
  const { usual, write } = workspace(['T-1,stop', 'T-2,approve']);
  const windows = { seen: { by: 'terminal', over: '1h', value: 'count' } };
  const settings = {
    ...usual,
    windows: [write('windows.json', JSON.stringify({ kind: 'card', windows }))],
    rules: { card: [BLOCK, { when: 'seen > 1', verdict: 'reject' }, APPROVE] },
    log() {},
  };
  const wrong = startNode({ ...settings, ...listed('T-3'), agent: new Agent() });
  await expect(wrong).rejects.toMatchObject({ code: 'TESTS_FAILED' });
  const ids = [];
  for (const tests of [usual.tests, undefined]) {
    const agent = new Agent();
    const node = await startNode({ ...settings, tests, agent });
    onTestFinished(() => node.stop());
    expect(agent.stats().scored).toBe(0);
    expect((await node.propose({ kind: 'card', data: { terminal: 'T-2' } })).act).toBe('YES');
    ids.push(agent.policy.id);
  }
  expect(ids[0]).toBe(ids[1]);
});

test('forests do not make the last policy look new', async () => {
  const { start, home } = workspace();
  const before = await start();
  await before.stop();
  const node = await start({ forests: { card: {} } });
  await expect.poll(() => node.agent.policy.forests).toHaveLength(1);
  await node.stop();
  expect(changeAtStart(home, before.agent)).toBe('none');
});

test("a client's record does not wait behind the rows of a reload", async () => {
  const { start, write } = workspace(Array(40).fill('T-2,approve'));
  const host = await hostedModel(write, 'judge.json', { calls: 1 });
  const node = await start(host.settings);
  const calls = [];
  let paid = Promise.resolve('');
  host.answer = async (text) => {
    if (text.includes('T-')) calls.push(text.includes('T-5'));
    if (calls.length === 1) {
      paid = node.pay('T-5');
      await vi.waitFor(() => expect(asked).toHaveBeenCalled(), SOON);
    }
    return 'No';
  };
  const asked = vi.spyOn(node.agent, 'opine');
  // A new model would have a queue of its own, so the test reloads as for the models of a plugin.
  expect(await node.reload({ models: [] }, false, new Set(node.agent.models()))).toMatchObject({ isReplaced: true });
  expect(await paid).toBe('YES');
  expect(calls.indexOf(true)).toBeLessThan(4);
});

test('a reload that a stop interrupts during its tests changes nothing', async () => {
  const { start, write } = workspace(['T-1,stop']);
  const host = await hostedModel(write);
  const node = await start(host.settings);
  host.answer = (text) => (text.includes('T-1') ? node.stop({ drain: false }) : 'No');
  expect(await node.reload(listed('T-3'))).toMatchObject({ isReplaced: false });
});
