import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withPolicy } from '../../../src/validator/policy/equip.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const STRICT = { approveBelow: 0.02, rejectAbove: 0.1 };
const VETO = { when: "payee == 'X'", verdict: 'veto' };
const APPROVE = { otherwise: 'approve' };

function fileOf(content) {
  const file = join(temporaryDirectory(), 'file.json');
  writeFileSync(file, JSON.stringify(content));
  return file;
}

const modelWith = (more) => fileOf({ kind: 'order', input: ['risk'], weights: [10], bias: -7, ...more });

function open({ card, ...settings }, willVote = true) {
  const source = { settings: { models: [modelWith(card)], ...settings }, genesis: undefined, willVote };
  return withPolicy(source, async () => 'opened');
}

const REFUSED = [
  ['thresholds under a misspelt kind', 'Write order.', () => ({ thresholds: { orders: STRICT } })],
  ['thresholds under another word', 'Write order.', () => ({ thresholds: { purchase: STRICT } })],
  ['combine under a misspelt kind', 'Write order.', () => ({ combine: { oder: 'worst' } })],
  ['a veto under a misspelt kind', 'Write order.', () => ({ rules: { orders: [VETO] } })],
  ['a whole rulebook under a misspelt kind', 'name order too', () => ({ rules: { orders: [VETO, APPROVE] } })],
  [
    'a veto beside the approving rule of its kind',
    'Write pay.',
    () => ({ models: [], rules: { pays: [VETO], pay: [APPROVE] } }),
  ],
  [
    'a schema under a misspelt kind',
    'Write order.',
    () => ({ schemas: { orders: fileOf({ type: 'object', properties: { risk: { type: 'number' } } }) } }),
  ],
  ['a card with the entry threshold', '"threshold"', () => ({ card: { threshold: 0.05 } })],
  ['a card with a bare approveBelow', '"approveBelow"', () => ({ card: { approveBelow: 0.05 } })],
  ['a missing file in the brackets of a list', 'no file blocked.csv', () => ({ lists: { blocked: ['blocked.csv'] } })],
];

test.each(REFUSED)('a policy with %s is refused', async (_, words, settingsOf) => {
  const refusal = { code: 'POLICY_IGNORED', message: expect.stringContaining(words) };
  await expect(open(settingsOf())).rejects.toMatchObject(refusal);
});

test.each(REFUSED)('a policy with %s still opens for a comparison', async (_, _words, settingsOf) => {
  expect(await open(settingsOf(), false)).toBe('opened');
});

test.each([
  ['rules alone for another kind', () => ({ rules: { refund: [VETO, APPROVE] } })],
  ['two similar kinds that are both named', () => ({ rules: { orders: [APPROVE], order: [] } })],
  ['thresholds for a kind whose model comes later', () => ({ thresholds: { order: STRICT, loan: STRICT } })],
  ['a veto before any model is added', () => ({ models: [], rules: { order: [VETO] } })],
  ['a card that names who approved it', () => ({ card: { approvedBy: 'the board' } })],
  ['a file name as an entry', () => ({ lists: { paths: { entries: ['robots.txt'], holds: 'ids' } } })],
])('a policy with %s opens', async (_, settingsOf) => {
  expect(await open(settingsOf())).toBe('opened');
});
