import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { recordData } from '../../src/node/drive/described.ts';
import { Agent } from '../../src/validator/agent.ts';
import { Checks } from '../../src/validator/checks.ts';
import { devnetGenesis, devnetSeed } from '../../src/validator/devnet.ts';
import { LocalNode } from '../../src/validator/local-node.ts';
import { loadPolicy } from '../../src/validator/policy/policy.ts';
import { reload } from '../../src/validator/policy/reload.ts';
import { startValidator } from '../../src/validator/start.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { idsIn, overriding } from './override.ts';

const BLOCK = { when: 'terminal in blocked', verdict: 'reject' };
const APPROVE = { otherwise: 'approve' };
const listOf = (length: number) => ['terminal', ...Array.from({ length }, (_, i) => `T-${i}`), ''].join('\n');

function workspace() {
  const folder = temporaryDirectory();
  const write = (name: string, content: unknown) => {
    writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
    return join(folder, name);
  };
  const start = async (settings) => {
    const genesis = devnetGenesis(1);
    const config = { home: join(folder, 'home'), genesis, seed: devnetSeed(0), settings, agent: new Agent(), log() {} };
    const validator = await startValidator(config);
    onTestFinished(() => validator.stop());
    const node = new LocalNode(validator, genesis);
    return {
      agent: config.agent,
      stop: validator.stop,
      windows: validator.node.service.windows,
      pay: async (terminal) => {
        const { act, cause } = await node.propose({ kind: 'card', data: { terminal } });
        return cause?.code === 'VETO' ? 'VETO' : act;
      },
      reload: (changes = {}, isForced = false, forced = []) => {
        const inMode = (mode) => reload(config, () => ({ ...settings, ...changes }), validator, mode);
        return isForced ? overriding(inMode) : inMode({ forced, isDry: false });
      },
    };
  };
  return { folder, write, start };
}

test('a failed download replaces a list neither at a reload nor at the next start', async () => {
  const { write, start } = workspace();
  const file = write('blocked.csv', listOf(100));
  const settings = { lists: { blocked: file }, rules: { card: [BLOCK, APPROVE] } };
  const node = await start(settings);
  const longPage = `<!DOCTYPE html>\n${listOf(200).replaceAll('T-', '<p>')}`;
  for (const download of [longPage, 'Bad Gateway\n', listOf(0), listOf(100).slice(0, 70)]) {
    write('blocked.csv', download);
    expect(await node.reload()).toMatchObject({ code: 'MODEL_KEPT', message: expect.stringContaining('CONFIG_LIST') });
  }
  expect(await node.pay('T-99')).toBe('NO');
  await node.stop();
  await expect(start(settings)).rejects.toMatchObject({ code: 'CONFIG_LIST_SHRUNK' });

  write('blocked.csv', listOf(80));
  const restarted = await start(settings);
  write('blocked.csv', listOf(30));
  expect(await restarted.reload({}, true)).toMatchObject({ code: 'MODEL_RELOADED' });
  await restarted.stop();
  await (await start(settings)).stop();
  write('blocked.csv', listOf(0));
  const emptied = await start({ ...settings, lists: { blocked: { file, mayShrink: true } } });
  expect(await emptied.pay('T-1')).toBe('YES');
}, 120_000);

test('a reload shows all its refusals, and their id overrides no other', async () => {
  const { write, start } = workspace();
  const lists = { shops: write('shops.csv', listOf(20)), blocked: write('blocked.csv', listOf(2000)) };
  const rules = { card: [{ when: 'terminal in shops || terminal in blocked', verdict: 'veto' }, APPROVE] };
  const node = await start({ lists, rules });
  write('shops.csv', listOf(5));
  const first = await node.reload();
  expect(idsIn(first.message)).toHaveLength(1);

  write('blocked.csv', listOf(3));
  const both = await node.reload({}, false, idsIn(first.message));
  expect(both).toMatchObject({ code: 'MODEL_KEPT', message: expect.stringMatching(/list shops.*list blocked/) });
  expect(await node.pay('T-1500')).toBe('VETO');

  write('blocked.csv', listOf(2));
  expect(await node.reload({}, false, idsIn(both.message))).toMatchObject({ code: 'MODEL_KEPT' });
  write('blocked.csv', listOf(2000));
  expect(await node.reload({}, false, idsIn(first.message))).toMatchObject({ code: 'MODEL_RELOADED' });
  expect(await node.pay('T-1500')).toBe('VETO');
}, 120_000);

test('stale thresholds do not hide a failed test', async () => {
  const { write, start } = workspace();
  const modelOf = (weight) => write('m.json', { kind: 'card', input: ['risk'], weights: [weight], bias: -5 });
  const thresholds = { card: { approveBelow: 0.1, rejectAbove: 0.5 } };
  const tests = { card: write('tests.csv', 'risk,expect\n0,approve\n1,stop\n') };
  const node = await start({ models: [modelOf(10)], thresholds, tests });
  modelOf(1);
  expect((await node.reload()).message).toMatch(/THRESHOLDS_STALE.*TESTS_FAILED.*line 3.*If all 2 changes/);
}, 120_000);

test('a copied folder whose list is read from elsewhere is refused, and its entries stop records', async () => {
  const { folder, write, start } = workspace();
  const settings = { lists: { blocked: join(folder, 'v1/blocked.csv') }, rules: { card: [BLOCK, APPROVE] } };
  for (const [name, entries] of Object.entries({ v1: 1, v2: 2 })) {
    mkdirSync(join(folder, name));
    write(`${name}/config.yaml`, settings);
    write(`${name}/blocked.csv`, listOf(entries));
  }
  const node = await start({ ...settings, policy: join(folder, 'v1') });
  const copied = { ...settings, policy: join(folder, 'v2') };
  const { code, message } = await node.reload(copied);
  expect(code).toBe('MODEL_KEPT');
  expect(message).toContain('write home:blocked.csv');
  expect(idsIn(message)).toEqual([]);
  expect(await node.pay('T-1')).toBe('NO');
  await node.stop();
  await expect(start(copied)).rejects.toMatchObject({ code: 'POLICY_IGNORED' });
}, 120_000);

test('a model that has drifted stays so through a reload, and a retrained one votes again', async () => {
  const { write, start } = workspace();
  const modelOf = (bias) =>
    write('m.json', { kind: 'card', input: ['risk'], weights: [1], bias, metrics: { brier: 0.03 } });
  const node = await start({ models: [modelOf(-5)] });
  for (let i = 0; i < 200; i++) node.agent.noteLabel(recordData({ kind: 'card', data: { risk: 0 } }), i % 2 === 0);
  await expect.poll(() => node.agent.stats().models, { timeout: 60_000 }).toMatchObject([{ hasDrifted: true }]);
  expect(await node.reload()).toMatchObject({ isReplaced: true });
  expect(node.agent.stats().models).toMatchObject([{ hasDrifted: true }]);
  modelOf(-4);
  await node.reload();
  expect(node.agent.stats().models).toMatchObject([{ hasDrifted: false }]);
}, 120_000);

test('a reload keeps a working policy if the new one can approve nothing, unless that is meant', async () => {
  const { write, start } = workspace();
  const node = await start({ lists: { blocked: ['T-1'] }, rules: { card: [BLOCK, APPROVE], unused: [APPROVE] } });
  const refusal = { code: 'MODEL_KEPT', message: expect.stringContaining('POLICY_APPROVES_NOTHING') };
  expect(await node.reload({ rules: {} })).toMatchObject(refusal);
  expect(await node.pay('T-2')).toBe('YES');
  const schema = { type: 'object', properties: { terminal: { type: 'string' }, shop: {} }, required: ['shop'] };
  const windows = { kind: 'card', windows: { n: { by: 'termnal', over: '1h', value: 'count' } } };
  for (const changes of [
    { rules: { card: [BLOCK] } },
    { rules: { cards: [BLOCK, APPROVE] } },
    { schemas: { card: write('card.json', schema) } },
    { windows: [write('n.json', windows)], rules: { card: [{ when: 'n > 5', verdict: 'veto' }, APPROVE] } },
  ])
    expect(await node.reload(changes)).toMatchObject(refusal);
  expect(await node.pay('T-2')).toBe('YES');

  const ahead = {
    windows: [write('n.json', windows)],
    rules: { card: [{ when: '(has(n) ? n : 1) > 5', verdict: 'reject' }, APPROVE] },
  };
  for (const changes of [ahead, { lists: { blocked: ['T-2'] } }, { rules: { card: [{ otherwise: 'reject' }] } }])
    expect(await node.reload(changes)).toMatchObject({ code: 'MODEL_RELOADED' });
  expect(await node.reload({ rules: {} }, true)).toMatchObject({ code: 'MODEL_RELOADED' });
}, 120_000);

test.each([
  { card: undefined, errors: 1 },
  { card: {}, errors: 1 },
  { card: { kind: 'loan' }, errors: 0 },
  { card: { kind: '*' }, errors: 0 },
])('a veto beside a model with the card $card gives $errors errors about its kind', async ({ card, errors }) => {
  const { folder, write } = workspace();
  const file = join(folder, 'model.json');
  copyFileSync(join(import.meta.dirname, '../agent/fixtures/tree-releases/resumed.json'), file);
  if (card) write('model.json.json', card);
  const checks = new Checks('list');
  const policy = await loadPolicy({ rules: { loan: [{ when: 'amount > 9', verdict: 'veto' }] } }, undefined, checks);
  policy.checkWith([await new Agent().loadModel(file)]);
  expect(checks.problems).toMatchObject(
    Array(errors).fill({ code: 'MODEL_KINDS', level: 'error', message: expect.stringContaining(file) }),
  );
});

test('a reload fills a changed window while payments go on, and is refused if the window cannot be filled', async () => {
  const { folder, write, start } = workspace();
  const over = (time) => ({
    windows: [write('windows.json', { kind: 'card', windows: { n: { by: 'terminal', over: time, value: 'count' } } })],
  });
  const node = await start({ ...over('1d'), rules: { card: [{ when: 'n > 3000', verdict: 'veto' }, APPROVE] } });
  expect(await node.pay('T-1')).toBe('YES');
  const row = { record: { kind: 'card', data: { terminal: 'T-2' } }, timeMs: Date.now() - 36 * 3_600_000 };
  await node.windows.import('card', Array(3000).fill(row), 1);
  expect(await node.pay('T-2')).toBe('YES');
  let isDone = false;
  const reloading = node.reload(over('2d')).finally(() => {
    isDone = true;
  });
  let paid = 1;
  for (; !isDone; paid++) expect(await node.pay('T-1')).toBe('YES');
  expect(await reloading).toMatchObject({ code: 'MODEL_RELOADED' });
  expect(node.windows.show('card', { terminal: 'T-1' }).values).toEqual([paid]);
  expect(node.windows.show('card', { terminal: 'T-2' }).values).toEqual([3001]);
  await expect(node.pay('T-2')).resolves.toBe('VETO');

  rmSync(join(folder, 'home/data/window-rows'), { recursive: true });
  const refusal = { code: 'MODEL_KEPT', message: expect.stringMatching(/WINDOWS_UNFILLED.*pq windows import/) };
  expect(await node.reload(over('3d'))).toMatchObject(refusal);
  expect(await node.pay('T-1')).toBe('YES');
}, 120_000);

test('a list stays loaded if its file gets a line of another type, or if a file in brackets is gone', async () => {
  const { write, start } = workspace();
  const file = write('blocked.txt', 'bad.example\n');
  const node = await start({ lists: { blocked: { file, holds: 'hosts' } }, rules: { card: [BLOCK, APPROVE] } });
  write('blocked.txt', 'worse.example\naddress=/bad.example/\n');
  expect(await node.reload()).toMatchObject({ code: 'MODEL_KEPT', message: expect.stringContaining('Line 2') });
  expect(await node.reload({ lists: { blocked: ['gone.txt'] } })).toMatchObject({ code: 'MODEL_KEPT' });
  expect(await node.pay('https://bad.example/pay')).toBe('NO');
  expect(await node.pay('worse.example')).toBe('YES');
});
