import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { notePreviousHomes } from '../../../src/home/hand-over/previous-home.ts';
import { Agent, startNode } from '../../../src/index.ts';
import { Accounts } from '../../../src/member/learning/privacy/accounts.ts';
import { BUDGETS_CARRIER } from '../../../src/member/learning/privacy/budgets-file.ts';
import { openStore } from '../../../src/store/store.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const PRIVACY = { privacy: { epsilon: 8 } };
const budgetsFile = (home: string): string => join(home, 'privacy.jsonl');
const POLL = { timeout: 30_000 };

/** Starts a network of one that learns from 200 records of each name. */
async function learner(home: string, names: readonly string[], settings: object = PRIVACY) {
  const codes: string[] = [];
  const agent = new Agent();
  for (const name of names)
    for (let i = 0; i < 200; i++)
      agent.addTrainingData({ input: { kind: 'order', data: { origin: `${name}-${i}` } }, label: i % 2 ? 1 : -1 });
  const node = await startNode({ agent, home, ...settings, log: ({ code }) => void codes.push(code) });
  return { node, codes };
}

async function codesUntil(code: string, ...start: Parameters<typeof learner>): Promise<string[]> {
  const { node, codes } = await learner(...start);
  try {
    await expect.poll(() => codes, POLL).toContain(code);
  } finally {
    await node.stop();
  }
  return codes;
}

test('spent budgets move with a copy of the home, and later ones with the previous home', async () => {
  const [old, restored, rotated, damaged] = ['old', 'restored', 'rotated', 'damaged'].map((name) => {
    const home = join(temporaryDirectory(), name);
    mkdirSync(home);
    return home;
  }) as [string, string, string, string];
  await BUDGETS_CARRIER.copy(old, restored);
  expect(existsSync(budgetsFile(restored))).toBe(false);
  const first = await learner(old, ['early']);
  const { id } = await first.node.propose({ kind: 'order', data: { origin: 'reported.example' } });
  await first.node.report(id, 'reject');
  await first.node.syncSharedMemory({ round: 2 });
  for (const to of [restored, rotated]) await BUDGETS_CARRIER.copy(old, to);
  await first.node.stop();
  const second = await learner(old, ['early', 'late']);
  const { round } = await second.node.syncSharedMemory();
  await second.node.syncSharedMemory({ round: round + 3 }).finally(() => second.node.stop());

  writeFileSync(budgetsFile(damaged), readFileSync(budgetsFile(restored), 'utf8').replace(/\n.*\n/, '\n'));
  await expect(learner(damaged, ['early'])).rejects.toMatchObject({ code: 'PRIVACY_FILE' });

  expect(await codesUntil('PRIVACY_PAUSED', restored, ['early'])).toContain('PRIVACY_BUDGET_UNKNOWN');
  expect(existsSync(budgetsFile(restored))).toBe(false);

  writeFileSync(join(old, 'validator.json'), '{"publicKey": "ab"}');
  notePreviousHomes(rotated, [{ home: old, key: 'ab' }]);
  expect(await codesUntil('PRIVACY_PAUSED', rotated, ['early', 'late'])).not.toContain('PRIVACY_BUDGET_UNKNOWN');
});

test('a file of format 1 with the budgets of release 0.1.0-c is taken', async () => {
  const home = temporaryDirectory();
  const fixture = new URL('../../compatibility/fixtures/budgets-2/privacy.jsonl.br', import.meta.url);
  writeFileSync(budgetsFile(home), brotliDecompressSync(readFileSync(fixture)));
  const store = await openStore(join(home, 'data'));
  await BUDGETS_CARRIER.takeOver({ from: home, home, store });
  const accounts = new Accounts(store, 'learned');
  expect([accounts.head?.hasFormat1, accounts.firstInFormat1('01a817ddd936954afe4823eb48b9d258')]).toEqual([
    true,
    -200,
  ]);
  await store.close();
});
