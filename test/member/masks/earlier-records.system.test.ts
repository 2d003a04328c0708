import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { CARD_MASK, KIND, payment, startMaskedNetwork } from '../../support/masked-network.ts';

const WAIT = { timeout: 60_000 };
const RULES = [
  { when: 'amount > 1000', verdict: 'reject' },
  { when: 'amount == 77', verdict: 'review' },
  { otherwise: 'approve' },
];
const WINDOWS = { kind: KIND, windows: { visits: { by: 'customer', over: '1d', value: 'count' } } };
let network: Awaited<ReturnType<typeof startMaskedNetwork>>;

beforeAll(async () => {
  const settings = (_, write) => ({
    rules: { [KIND]: RULES },
    review: { [KIND]: { sender: false } },
    windows: [write('windows.json', WINDOWS)],
  });
  network = await startMaskedNetwork({ settings });
});
afterAll(() => network?.stop());

const notesOf = (index) => JSON.parse(readFileSync(join(network.homes[index], 'masks.json'), 'utf8'));
const otherSecret = () => ({ secret: network.write('other.secret', 'ab'.repeat(32)) });

async function restartWith(index, change = {}) {
  await network.restart(index, { masks: { [KIND]: { ...network.masksOf(index)[KIND], ...change } } });
  await network.nodes[index].ready(WAIT);
  return network.nodes[index];
}

async function loseNotes(index) {
  await network.nodes[index].stop({ drain: false });
  rmSync(join(network.homes[index], 'masks.json'));
}

test('a home without masks.json refuses each mask that has not made its records, until it has the right one', async () => {
  const { id } = await network.nodes[0].propose(payment('W-1'), WAIT);
  await loseNotes(0);
  const changes = [otherSecret(), { key: 'shared' }, { open: [...CARD_MASK.open, 'customer'], own: [] }];
  for (const change of changes) {
    const node = await restartWith(0, change);
    await expect(node.propose(payment('W-2'), WAIT)).rejects.toMatchObject({ code: 'MASK_CHANGED' });
    expect(JSON.stringify(await network.call(0, 'Status', {}))).toContain('could be approved twice');
    expect(notesOf(0)).toMatchObject({ format: 2, doubts: { [KIND]: 'different' } });
  }
  const rows = await network.call(0, 'ImportWindows', {
    kind: KIND,
    rows: [{ record: payment('old'), time: new Date() }],
  });
  expect(JSON.stringify(rows)).toContain('MASK_CHANGED');

  const node = await restartWith(0, { own: [...CARD_MASK.own, 'name'] });
  await expect(node.propose(payment('W-1'), WAIT)).rejects.toMatchObject({ code: 'KEY_TAKEN', data: { winner: id } });
  await expect.poll(() => notesOf(0).format, WAIT).toBe(1);
  expect(await (await restartWith(0)).propose(payment('W-1'), WAIT)).toMatchObject({ id, act: 'YES' });
});

test("neither a rejected record nor another member's record that a validator proposed after a ruling refuses its mask", async () => {
  let claimer = 0;
  for (let turn = 0; claimer === 0; turn++) {
    const record = payment(`case-${turn}`, { amount: 77 });
    const { id } = await network.nodes[0].propose(record, WAIT);
    for (const node of network.nodes.slice(1)) await vi.waitFor(() => node.answerReview(id, 'APPROVE'), WAIT);
    await expect.poll(() => network.nodes[0].get(record), WAIT).toMatchObject({ act: 'YES' });
    const { proposer } = await network.nodes[0].get(record);
    claimer = network.genesis.validators.findIndex(({ name }) => name === proposer);
  }
  expect(await network.nodes[claimer].propose(payment('big', { amount: 5000 }), WAIT)).toMatchObject({ act: 'NO' });
  await loseNotes(claimer);
  const node = await restartWith(claimer, otherSecret());
  expect(await node.propose(payment('W-1'), WAIT)).toMatchObject({ act: 'YES' });
  expect(network.logs[claimer]).toContainEqual(expect.objectContaining({ level: 'warn', code: 'MASK_NEW' }));
});
