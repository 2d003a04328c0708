import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { layoutOf, rowsOf, valuesOf } from '../../../src/agent/forest/columns.ts';
import { readForest } from '../../../src/agent/forest/format.ts';
import { Guard } from '../../../src/agent/forest/guard.ts';
import { ForestScorer } from '../../../src/agent/forest/scorer.ts';
import { Weigher } from '../../../src/agent/forest/weigher.ts';
import { openModel } from '../../../src/agent/model-file.ts';
import { NO_MODULES } from '../../../src/agent/modules.ts';
import { logitByte, VERDICT } from '../../../src/agent/opinion.ts';
import { meanRarity, rarityOf, referenceOf } from '../../../src/agent/pooling/rarity.ts';
import { DEFAULT_ALARM_BUDGET as BUDGET } from '../../../src/agent/training/alarm-budget.ts';
import { noAnswers } from '../../../src/agent/vote/answers.ts';
import { voteOn } from '../../../src/agent/vote/ballot.ts';
import { exchangeOffline, OfflineMember, voteOffline } from '../../../src/backtest/learning/offline-forests.ts';
import { POOLED_MARGIN } from '../../../src/protocol/constants.ts';
import { Unusable } from '../../../src/records/values.ts';
import { Columns } from '../../../src/records/vector.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { FAMILIES, loans, USUAL } from './loans.ts';

const FOREST = {
  type: 'forest',
  kind: 'loan',
  input: ['amount', 'purpose'],
  trees: [[0, 950, [1, 'car', -12, 40], 7]],
};
const COLUMNS = [
  { path: 'purpose', isText: true },
  { path: 'amount', isText: false },
];
const chain = (depth) => (depth === 0 ? 1 : [0, depth, 0, chain(depth - 1)]);

describe('the format', () => {
  test('a record goes right above the number or at the text, and a missing value goes left', () => {
    const scorer = new ForestScorer(readForest(JSON.stringify(FOREST)).trained, COLUMNS);
    const rows = [
      ['car', 950],
      ['car', 951],
      ['boat', 1],
      [undefined, 1],
      ['car', undefined],
    ];
    expect([...scorer.scores(Columns.of(rows))].map((score) => 256 * score)).toEqual([40, 7, -12, -12, 40]);
    expect(scorer.covers(Columns.of(rows))).toEqual([5, 4, 1, 2, 2]);
  });

  test('the 32nd and later categories of an input are told apart', () => {
    const trees = Array.from({ length: 70 }, (_, i) => [1, `t${i}`, 0, i + 1]);
    const scorer = new ForestScorer(
      readForest(JSON.stringify({ ...FOREST, input: ['amount', 'purpose'], trees })).trained,
      COLUMNS,
    );
    expect([...scorer.scores(Columns.of([['t31'], ['t32'], ['t69'], ['t70']]))].map((score) => 256 * score)).toEqual([
      32, 33, 70, 0,
    ]);
  });

  test.each([
    ['a later version', { version: 2 }],
    ['a kind that is a path', { kind: '../loan' }],
    ['65 inputs', { input: Array.from({ length: 65 }, (_, i) => `f${i}`) }],
    ['an input that is a function', { input: ['log1p(amount)', 'purpose'] }],
    ['the whole record as an input', { input: ['amount', 'text()'] }],
    ['no tree', { trees: [] }],
    ['513 trees', { trees: new Array(513).fill(0) }],
    ['a depth of 7', { trees: [chain(7)] }],
    ['a leaf of 32 768', { trees: [32_768] }],
    ['a leaf that is a fraction', { trees: [0.5] }],
    ['an input that it does not list', { trees: [[2, 1, 0, 0]] }],
    ['numbers and texts for one input', { trees: [[0, 1, 0, [0, 'a', 0, 0]]] }],
    ['256 categories', { trees: Array.from({ length: 256 }, (_, i) => [1, `t${i}`, 0, 0]) }],
    ['too few covers', { covers: [1] }],
  ])('a forest with %s is refused', (_, changes) => {
    expect(() => readForest(JSON.stringify({ ...FOREST, ...changes }))).toThrow(
      expect.objectContaining({ code: 'FOREST_INVALID' }),
    );
  });

  test('any text is a forest that gives finite scores, or is refused with a code', async () => {
    const { node } = fc.letrec((tie) => ({
      node: fc.oneof(
        { depthSize: 'small' },
        fc.integer({ min: -9, max: 9 }),
        fc.jsonValue({ maxDepth: 1 }),
        fc.tuple(fc.integer({ min: -1, max: 2 }), fc.oneof(fc.double(), fc.string()), tie('node'), tie('node')),
      ),
    }));
    const texts = fc.oneof(
      fc.json(),
      fc.array(node, { maxLength: 2 }).map((trees) => JSON.stringify({ ...FOREST, trees })),
    );
    const nested = JSON.stringify({ ...FOREST, trees: ['X'] }).replace(
      '"X"',
      `${'['.repeat(100_000)}${']'.repeat(100_000)}`,
    );
    const outcomeOf = (text) => {
      try {
        return String(
          new ForestScorer(readForest(text).trained, COLUMNS).scores(Columns.of([['car', 1]])).every(Number.isFinite),
        );
      } catch (error) {
        return error.code;
      }
    };
    await fc.assert(
      fc.property(texts, (text) => void expect(outcomeOf(text)).toMatch(/^(true|FOREST_INVALID|FOREST_FIELD)$/)),
      { examples: [[nested]], numRuns: 500 },
    );
  });

  test('a forest opens as a model of its kind, with exact contributions', async () => {
    const file = join(temporaryDirectory(), 'forest.json');
    writeFileSync(file, JSON.stringify(FOREST));
    const model = await openModel(file);
    const item = { kind: 'loan', data: { amount: 1, purpose: 'car' }, text: '' };
    expect(model.kind).toBe('loan');
    expect((await model.score([item], 30_000))[0]).toBeCloseTo(1 / (1 + Math.exp(-40 / 256)), 9);
    // Without covers, each side of a split has half of the records.
    expect(256 * model.contributions(item).reduce((a, b) => a + b)).toBeCloseTo(40 - (7 + (40 - 12) / 2) / 2, 9);
  });
});

describe('the table of a member', () => {
  const lessons = (items, id?) =>
    items.map(({ data, reject }, i) => ({ values: valuesOf(data, []), reject, id: id && `${id}${i}` }));
  const paths = (all, windows = [], ignore = []) => layoutOf(all, windows, ignore).columns.map(({ path }) => path);
  const withData = (items, more) => items.map((item, i) => ({ ...item, data: { ...item.data, ...more(i) } }));

  test('free text and ignored fields are left out', () => {
    const all = lessons(withData(loans(1, 200), (i) => ({ name: `customer ${i}`, card: { number: i } })));
    expect(paths(all)).toEqual(['age', 'amount', 'card.number', 'purpose']);
    expect(paths(all, [], ['card', 'age'])).toEqual(['amount', 'purpose']);
  });

  test('a field that only reported records have is no sign of fraud', () => {
    const reported = lessons(
      withData(loans(2, 20, 0), () => ({ channel: 1 })),
      'id',
    );
    expect(paths([...lessons(loans(1, 200)), ...reported])).toEqual(['age', 'amount', 'purpose']);
  });

  test('a record with an unknown window is left out, and one with a missing value is not', () => {
    const columns = [{ path: 'count', isText: false }, ...COLUMNS];
    const values = [
      { count: 3 },
      { count: null },
      valuesOf({ count: new Unusable('is unknown') }, []),
      { count: 'three' },
    ];
    const all = values.map((each, i) => ({ id: `${i}`, reject: true, values: { amount: 1, ...each } }));
    expect(rowsOf(all, columns, ['count']).map(({ row }) => row[0])).toEqual([3, undefined]);
  });

  test('the same records give the same forest, and it names no rare text', () => {
    const items = withData(loans(1, 300, 2), (i) => (i >= 321 ? { purpose: 'secret' } : {}));
    const { published } = new OfflineMember(items, BUDGET);
    expect(new OfflineMember(items, BUDGET).published).toBe(published);
    expect(published).toContain('"casino"');
    expect(published).not.toMatch(/secret|covers/);
  });

  test('a missing value can be a sign of fraud', () => {
    const member = new OfflineMember(
      withData(loans(1, 300), (i) => (i < 30 ? { amount: undefined } : {})).map((item, i) => ({
        ...item,
        reject: i < 30,
      })),
      BUDGET,
    );
    const [missing, least] = member.rarities(
      [{ age: 40 }, { age: 40, amount: -5 }].map((data) => ({ kind: 'loan', data })),
    )[0];
    expect(missing).toBeGreaterThan(100);
    expect(least).toBeLessThan(10);
  });

  test('where all good records score alike, the own forest approves them', () => {
    for (let seed = 0; seed < 8; seed++) {
      const items = loans(seed, 300, 0).map(({ data: { amount }, ...item }) => ({ ...item, data: { amount } }));
      const { decisions } = voteOffline([new OfflineMember(items, BUDGET)], items, { ...BUDGET, alone: 'review' });
      expect(decisions).toEqual(items.map(({ reject }) => (reject ? VERDICT.REJECT : VERDICT.APPROVE)));
    }
  });
});

describe('the rule of rarity', () => {
  const scores = fc.array(fc.integer({ min: -300, max: 300 }), { minLength: 1, maxLength: 600, size: 'max' });

  test('a rarity is that of the formula, or up to 1 % lower', async () => {
    await fc.assert(
      fc.property(scores, fc.integer({ min: -310, max: 310 }), (all, score) => {
        const exact = (all.length + 1) / (1 + all.filter((each) => each >= score).length);
        const rarity = rarityOf(referenceOf(Float64Array.from(all)), score, false);
        expect(rarity >= Math.max(1, 0.99 * exact) && rarity <= exact).toBe(true);
      }),
    );
    expect(referenceOf(Float64Array.from({ length: 100_000 }, (_, i) => i)).scores.length).toBeLessThan(1000);
  });

  test('a constant forest says nothing, and only the own forest counts beyond its reference', () => {
    const reference = referenceOf(new Float64Array(99).fill(2));
    expect([rarityOf(reference, 2, false), rarityOf(reference, 9, false)]).toEqual([1, 100]);
    expect(rarityOf(reference, 3, true)).toBeCloseTo(100 * Math.E);
  });

  test('no forests of f liars lower the mean rarity below (n − f) / n of the honest mean', async () => {
    const honest = fc.array(fc.double({ min: 1, max: 1e4, noNaN: true }), { minLength: 3, maxLength: 7 });
    await fc.assert(
      fc.property(
        honest,
        fc.array(fc.tuple(scores, fc.integer()), { minLength: 1, maxLength: 3 }),
        (rarities, lies) => {
          const all = [
            ...rarities,
            ...lies.map(([some, score]) => rarityOf(referenceOf(Float64Array.from(some)), score, false)),
          ];
          expect(meanRarity(all)).toBeGreaterThan((rarities.length / all.length) * meanRarity(rarities));
        },
      ),
    );
  });

  const weigherOf = (alone, size = 4) => {
    const forests = Array.from({ length: size }, (_, i) => ({ isOwn: i === 0, guard: new Guard() }));
    const weigher = new Weigher({ ...BUDGET, alone, faulty: Math.floor((size - 1) / 3) }, forests);
    const vote = (rarities, { p = Number.NaN, sum = NO_MODULES, gap = 0 } = {}) => {
      const answers = { ...noAnswers(1), scores: [p], gaps: [gap], sums: [sum] };
      return voteOn({ ...answers, forests: [weigher.weigh(rarities, true)] }, { confidenceThreshold: 0.7 });
    };
    return { vote, verdict: (...given) => vote(...given).verdicts[0], guards: forests.map(({ guard }) => guard) };
  };

  test('with alone: review, a record is rejected or approved only if the honest forests would do so, whatever models and modules say', async () => {
    const rarity = fc.oneof(fc.double({ min: 1, max: 300, noNaN: true }), fc.constant(1e5));
    const share = fc.double({ min: 0, max: 1, noNaN: true });
    await fc.assert(
      fc.property(
        fc.tuple(rarity, rarity, rarity),
        rarity,
        fc.option(share, { nil: Number.NaN }),
        share,
        fc.nat(3),
        (honest, lie, p, part, weight) => {
          const others = { p, sum: { weight, rejectWeight: part * weight, hasFailed: false } };
          const loud = weigherOf('review').verdict([...honest, lie], others);
          const silent = weigherOf('reject').verdict([...honest, 1], others);
          expect(loud !== VERDICT.REJECT || silent === VERDICT.REJECT).toBe(true);
          expect(loud !== VERDICT.APPROVE || silent === VERDICT.APPROVE).toBe(true);
        },
      ),
      { numRuns: 1000 },
    );
  });

  test('the higher of the scores of models and forests decides, and a failed model lets nothing be approved', () => {
    const { verdict } = weigherOf('review');
    expect([
      verdict([1, 1, 1, 1]),
      verdict([1, 1, 1, 1], { p: 0.5 }),
      verdict([1, 1, 1, 1], { p: 0.9 }),
      verdict([1, 1, 1, 1], { gap: 3 }),
      verdict([900, 1, 1, 1], { p: 0.01 }),
      verdict([1, 900, 1, 1], { p: 0.01 }),
      verdict([1, 900, 900, 1]),
    ]).toEqual([
      VERDICT.APPROVE,
      VERDICT.ABSTAIN,
      VERDICT.REJECT,
      VERDICT.ABSTAIN,
      VERDICT.REJECT,
      VERDICT.ABSTAIN,
      VERDICT.REJECT,
    ]);
  });

  test('the guard turns the 201st lone rejection into the highest abstention, and opens when they have become rare', () => {
    const { vote, verdict, guards } = weigherOf('reject');
    const verdicts = Array.from({ length: 201 }, () => verdict([1, 1, 1, 900]));
    expect(verdicts.lastIndexOf(VERDICT.REJECT)).toBe(199);
    expect(logitByte(vote([1, 1, 1, 900]).scaled[0])).toBe(128 + POOLED_MARGIN - 1);
    expect(verdict([1, 900, 1, 1])).toBe(VERDICT.REJECT);
    for (let i = 0; i < 1950; i++) verdict([1, 1, 1, 1]);
    expect(verdict([1, 1, 1, 900])).toBe(VERDICT.REJECT);
    expect(guards.map(({ stopped }) => stopped)).toEqual([0, 1, 0, 203]);
  });

  test('two liars that reject together both meet the guard', () => {
    const { verdict } = weigherOf('reject', 7);
    expect(Array.from({ length: 201 }, () => verdict([1, 1, 1, 1, 1, 900, 900])).at(-1)).toBe(VERDICT.ABSTAIN);
  });

  test('members stop the families that only the others know', () => {
    const members = exchangeOffline(
      [0, 1, 2, undefined].map((family, i) => loans(i, 600, family)),
      BUDGET,
    );
    const items = [{}, ...FAMILIES].map((changes, i) => ({
      kind: 'loan',
      data: { ...USUAL, ...changes },
      reject: i > 0,
    }));
    const decide = (alone) => voteOffline(members, items, { ...BUDGET, alone }).decisions;
    expect(decide('reject')).toEqual([VERDICT.APPROVE, VERDICT.REJECT, VERDICT.REJECT, VERDICT.REJECT]);
    expect(decide('review')).toEqual([VERDICT.APPROVE, VERDICT.ABSTAIN, VERDICT.ABSTAIN, VERDICT.ABSTAIN]);
  });
});
