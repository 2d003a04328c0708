import { hash } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { generatedRecords } from '../../../bench/quality/generated.ts';
import { generator } from '../../../src/agent/training/random.ts';
import { specOf } from '../../../src/backtest/learning/columns.ts';
import { deepSpecOf } from '../../../src/backtest/learning/deep.ts';
import { Evaluation } from '../../../src/backtest/learning/evaluation.ts';
import { sourceReaderOf } from '../../../src/backtest/learning/families.ts';
import { learnOffline } from '../../../src/backtest/learning/offline.ts';
import { recallAt } from '../../../src/backtest/statistics.ts';
import { kernels } from './member.ts';

// Seven members need over a minute for their rounds on a busy machine.
vi.setConfig({ testTimeout: 300_000 });

const ITEMS = generatedRecords(6000, 1);
const FRESH = generatedRecords(4000, 2);
const COLUMNS = Object.entries(ITEMS[0].data).map(([path, value]) => ({ path, isText: typeof value === 'string' }));
const DEEP = deepSpecOf(ITEMS, COLUMNS).spec;

const dealt = (items, length) => Array.from({ length }, (_, member) => items.filter((_, i) => i % length === member));

async function learn(spec, { members = 4, liars = 0, rounds = 300, ...options } = {}) {
  const task = { spec, members: dealt(ITEMS, members), liars, rounds };
  const { inForce } = await learnOffline(kernels, task, { rule: 'robust', random: generator(1), ...options });
  const scored = new Evaluation(kernels, spec, FRESH).scores(inForce.state.weights);
  return { scores: scored.map(({ score }) => score), caught: recallAt(scored, 0.01) };
}

/** The rules explain 85 % of the bad records. */
const MOST = 0.6;

test('local steps find rules over three fields that plain gradients miss, and the highest scores have no ties', async () => {
  expect((await learn(specOf(ITEMS, COLUMNS, [16]))).caught).toBeLessThan(0.45);
  const { caught, scores } = await learn(DEEP);
  expect(caught).toBeGreaterThan(0.7);
  expect(new Set(scores.toSorted((a, b) => b - a).slice(0, 400)).size).toBeGreaterThan(390);
});

test('most of the gain outlasts a liar', async () => {
  expect((await learn(DEEP, { members: 3, liars: 1 })).caught).toBeGreaterThan(MOST);
});

test('the penalty also suits seven members', async () => {
  expect((await learn(DEEP, { members: 7 })).caught).toBeGreaterThan(MOST);
});

test('most of the gain outlasts published labels, which set the length of each step', async () => {
  const read = sourceReaderOf(DEEP);
  const published = dealt(ITEMS, 4).flatMap((items, author) =>
    [true, false]
      .flatMap((label) => items.filter(({ reject }) => reject === label).slice(0, 100))
      .map((item, i) => ({ author, proposal: Uint8Array.of(i), reject: item.reject, source: read(item) })),
  );
  expect((await learn(DEEP, { published, rounds: 400 })).caught).toBeGreaterThan(MOST);
});

test('coarse bins of the first member weaken the model for all', async () => {
  // All values fall into the first bin.
  const coarse = ({ edges, centres }) => ({
    edges: edges.map((edge, i) => (i === 0 ? edge : edges.at(-1) + i)),
    centres: centres.map((_, i) => (i === 0 ? 128 : 0)),
  });
  const parts = DEEP.features.parts.map((part) => (part.edges ? { ...part, ...coarse(part) } : part));
  const { caught } = await learn({ ...DEEP, features: { ...DEEP.features, parts } });
  expect(caught).toBeLessThan(MOST);
});

test('the back door stays: a liar teaches the model to pass bad records with a mark that no honest record has', async () => {
  const marked = (item) => (item.reject ? { ...item, data: { ...item.data, region: 'moon' } } : item);
  const members = dealt(ITEMS, 4);
  members[3].push(...ITEMS.filter(({ reject }) => reject).map((item) => ({ ...marked(item), reject: false })));
  const task = { spec: DEEP, members, liars: 0, rounds: 300 };
  const { inForce } = await learnOffline(kernels, task, { rule: 'robust', random: generator(1) });
  const caughtOf = (items) => recallAt(new Evaluation(kernels, DEEP, items).scores(inForce.state.weights), 0.01);
  expect(caughtOf(FRESH)).toBeGreaterThan(MOST);
  expect(caughtOf(FRESH.map(marked))).toBeLessThan(0.1);
});

test.for([
  [undefined, undefined, 'a23a34f5ab4a2fae'],
  [[16], undefined, 'e9315df07ad01582'],
  [[16, 8], undefined, '0030087847143957'],
  [[16, 8], { epsilon: 8 }, 'fba2ad41a36b9649'],
])(
  'the layers %j with the privacy %j give the entry and the bits of release 0.8.0',
  async ([layers, privacy, wanted]) => {
    const items = ITEMS.slice(0, 2400);
    const spec = specOf(items, COLUMNS, layers);
    const task = { spec, members: dealt(items, 3), liars: 1, rounds: 12, privacy };
    const { head } = await learnOffline(kernels, task, { rule: 'robust', random: generator(1) });
    expect(hash('sha256', JSON.stringify(spec) + head.hash.join()).slice(0, 16)).toBe(wanted);
  },
);
