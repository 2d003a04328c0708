import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Agent } from '../../src/validator/agent.ts';
import { Checks } from '../../src/validator/checks.ts';
import { devnetGenesis, devnetSeed } from '../../src/validator/devnet.ts';
import { LocalNode } from '../../src/validator/local-node.ts';
import { loadPolicy } from '../../src/validator/policy/policy.ts';
import { reload } from '../../src/validator/policy/reload.ts';
import { startValidator } from '../../src/validator/start.ts';
import { temporaryDirectory } from '../node/temporary.ts';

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
      stop: validator.stop,
      windows: validator.node.service.windows,
      pay: async (terminal) => {
        const { act, cause } = await node.propose({ kind: 'card', data: { terminal } });
        return cause?.code === 'VETO' ? 'VETO' : act;
      },
      reload: (changes = {}, isForced = false) =>
        reload(config, () => ({ ...settings, ...changes }), validator, { isForced, isDry: false }),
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
