import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { openModel } from '../../../src/agent/model-file.ts';
import { EnsembleBuilder, READING } from '../../../src/agent/trees/ensemble.ts';
import { marginScorer } from '../../../src/agent/trees/margins.ts';
import { contributionsOf } from '../../../src/agent/trees/shap.ts';
import { readTrees } from '../../../src/agent/trees/tree-file.ts';
import { isPqError } from '../../../src/common/errors.ts';
import { recordData } from '../../../src/node/drive/described.ts';
import { SeededRandom } from '../../../src/sim/random.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const FIXTURES = join(import.meta.dirname, '../fixtures/trees');
const FILES = readdirSync(FIXTURES, { recursive: true }).filter((name) => /model\.\w+$/.test(name));
const pathOf = (pattern) =>
  join(
    FIXTURES,
    FILES.find((name) => pattern.test(name)),
  );
const [LIGHTGBM, XGBOOST, UBJSON] = [/lightgbm-plain/, /xgboost-(?!umlauts).*\.json/, /\.ubj/].map(pathOf);
const RECORD = { 'Loan Amount': 236.91, country: 'C34', days: 0, shop: 7995, grade: 'b' };

/** Opens a changed copy of a file. */
function opened(file, change = (text) => text, card?) {
  const copy = join(temporaryDirectory(), 'saved');
  writeFileSync(copy, change(readFileSync(file, 'utf8')));
  if (card) writeFileSync(`${copy}.json`, JSON.stringify(card));
  return openModel(copy);
}
const item = (data) => recordData({ kind: 'loan', data });
const scoreOf = async (model, data = RECORD) => (await model.score([item(data)], 60_000))[0];

describe('a file is refused by name', () => {
  test.each([
    [LIGHTGBM, 'num_class=1', 'num_class=3', /several classes/],
    [LIGHTGBM, 'is_linear=0', 'is_linear=1', /linear trees/],
    [LIGHTGBM, 'objective=binary sigmoid:1', 'objective=regression', /objective regression/],
    [LIGHTGBM, /objective=.*\n/, '', /objective custom/],
    [LIGHTGBM, /^.*$/s, '{"name": "tree", "version": "v4"}', /dump/],
    [XGBOOST, '"num_class":"0"', '"num_class":"3"', /several classes/],
    [XGBOOST, /"name":"(gbtree|dart)"\},"learner/, '"name":"gblinear"},"learner', /gblinear/],
    [XGBOOST, /"(binary|reg):\w+"/, '"binary:hinge"', /binary:hinge/],
  ])('%#: %s, with %s as %s', (file, from, to, message) =>
    expect(opened(file, (text) => text.replace(from, to))).rejects.toMatchObject({
      code: 'MODEL_TREES_UNSUPPORTED',
      message: expect.stringMatching(message),
    }),
  );

  test('if it lacks the names of its columns or of its categories, until a card has them', async () => {
    const nameless = (text) =>
      text.replace(/feature_names=.*/, 'feature_names=Column_0 Column_1 Column_2 Column_3 Column_4');
    await expect(opened(LIGHTGBM, nameless)).rejects.toMatchObject({ code: 'MODEL_NO_CARD' });
    const named = await opened(LIGHTGBM, nameless, { input: Object.keys(RECORD) });
    expect(await scoreOf(named)).toBe(await scoreOf(await openModel(LIGHTGBM)));
    const cut = (text) => text.slice(0, text.indexOf('\npandas_categorical'));
    const old = (text) =>
      text.replace(/"cats":.*?(?="gbtree_model_param")/, '').replace('"version":[3,2,0]', '"version":[2,1,4]');
    for (const opening of [() => opened(LIGHTGBM, cut), () => opened(XGBOOST, old), () => openModel(pathOf(/umlauts/))])
      await expect(opening()).rejects.toMatchObject({
        code: 'MODEL_NO_CARD',
        data: { fields: expect.arrayContaining(['country']) },
      });
  });

  test('if a tree is deeper than the limit, or is no tree', () => {
    const chain = (id) =>
      id < 0 ? { cover: 1, value: 0 } : { cover: 1, column: 0, threshold: 0, reading: 0, left: ~id, right: id + 1 };
    expect(() => new EnsembleBuilder(1).add(0, chain)).toThrow(expect.objectContaining({ code: 'MODEL_TOO_BIG' }));
    const ring = (id) => ({ ...chain(id), right: 0 });
    expect(() => new EnsembleBuilder(1).add(0, ring)).toThrow(expect.objectContaining({ code: 'MODEL_TREES_DAMAGED' }));
  });
});

test.each([LIGHTGBM, XGBOOST, UBJSON])('damage to %s gives a coded error, or trees that give numbers', (file) => {
  const [whole, random] = [readFileSync(file), new SeededRandom(7)];
  const words = ['-1', '0', '1e999', 'NaN', '4294967297', '0.5', '[', '""', 'null', ' ', '\n'];
  const changes = [
    (at) => whole.subarray(0, at),
    (at) => whole.with(at, random.below(256)),
    (at) => whole.with(at, whole[at] ^ (1 << random.below(8))),
    (at) =>
      Buffer.concat([whole.subarray(0, at), Buffer.from(random.pick(words)), whole.subarray(at + random.below(4))]),
  ];
  let refused = 0;
  for (let i = 0; i < Number(process.env.TREE_FUZZ ?? 1500); i++) {
    let ensemble = null;
    try {
      ({ ensemble } = readTrees(random.pick(changes)(random.below(whole.length)), 'model'));
    } catch (error) {
      if (!isPqError(error)) throw error;
      refused += 1;
      continue;
    }
    const row = Float64Array.from({ length: ensemble.columns }, () => random.pick([Number.NaN, 0, 3, 90]));
    const [own, twin] = ['wasm', 'twin'].map((kind) => marginScorer(ensemble, { kind })(row)[0]);
    expect([own, Number.isNaN(own)]).toEqual([twin, false]);
    expect(contributionsOf(ensemble, row, 0)).toHaveLength(ensemble.columns);
  }
  expect(refused).toBeGreaterThan(300);
});

test('a file that was saved on Windows or with indents scores the same', async () => {
  for (const [file, change] of [
    [LIGHTGBM, (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`],
    [LIGHTGBM, (text) => text.replaceAll('\n', '  \n')],
    [XGBOOST, (text) => JSON.stringify(JSON.parse(text), null, 2)],
    [XGBOOST, (text) => text.replaceAll('1E-45', 'NaN')],
  ])
    expect(await scoreOf(await opened(file, change))).toBe(await scoreOf(await openModel(file)));
});

test.each([LIGHTGBM, XGBOOST])('trees in UTF-16 get the advice to save them as UTF-8: %#', async (file) => {
  await expect(opened(file, (text) => Buffer.from(`\ufeff${text}`, 'utf16le'))).rejects.toThrow('Save it as UTF-8');
});

test('a category without the stray blank that it had in training gets the worse reading', async () => {
  const model = await opened(LIGHTGBM, (text) => text.replace('"C34"', '" C34"'));
  const known = await scoreOf(await openModel(LIGHTGBM));
  expect(await scoreOf(model, { ...RECORD, country: ' C34' })).toBe(known);
  expect(await scoreOf(model)).toBe(Math.max(known, await scoreOf(model, { ...RECORD, country: 'XX' })));
});

describe('a model abstains and says why', () => {
  test.each([
    [LIGHTGBM, { 'Loan Amount': '5' }, /is text/],
    [LIGHTGBM, { country: ['C1'] }, /is a list/],
    [XGBOOST, { country: 'C1 ' }, /not trained on/],
    [XGBOOST, { country: 'XX' }, /not trained on/],
    [XGBOOST, { 'Loan Amount': 1e39 }, /too large/],
  ])('%#: on %s with %j', async (file, change, problem) => {
    const [model, data] = [await openModel(file), { ...RECORD, ...change }];
    expect(await scoreOf(model, data)).toBeNaN();
    expect(model.reader.missing(item(data))[0].problem).toMatch(problem);
    expect(model.contributions(item(data))).toBeNull();
  });

  test('on a record without any of its fields', async () => {
    expect(await scoreOf(await openModel(LIGHTGBM), { other: 1 })).toBeNaN();
  });
});

test('LightGBM takes an unknown category as a missing one', async () => {
  const [model, { country: _, ...without }] = [await openModel(LIGHTGBM), RECORD];
  expect(await scoreOf(model, { ...RECORD, country: 'XX' })).toBe(await scoreOf(model, without));
});

describe('a card', () => {
  test('gives a kind, thresholds, the class to reject, other names and features', async () => {
    const thresholds = { approveBelow: 0.1, rejectAbove: 0.7 };
    const input = ['ratio(cents, hundred)', 'place.country', 'days', 'shop', 'grade'];
    const model = await opened(LIGHTGBM, undefined, {
      kind: 'loan',
      thresholds,
      input,
      output: { rejectClasses: ['0'] },
    });
    const data = { ...RECORD, country: 'C0', cents: 23_691, hundred: 100, place: { country: RECORD.country } };
    const plain = await openModel(LIGHTGBM);
    expect(model).toMatchObject({ kind: 'loan', thresholds });
    expect(await scoreOf(model, data)).toBeCloseTo(1 - (await scoreOf(plain)), 12);
    expect(model.contributions(item(data))[0]).toBe(-plain.contributions(item(RECORD))[0]);
  });

  test.each([
    [{ rejectClasses: [0] }, 'MODEL_CARD'],
    [{ output: { rejectClasses: ['bad'] } }, 'MODEL_CARD'],
    [{ categories: { contry: ['a'] } }, 'MODEL_CARD'],
    [{ input: ['a'] }, 'MODEL_INPUT'],
    [{ input: ['a', 'days', 'country', 'shop', 'grade'] }, 'MODEL_INPUT'],
    [{ sha256: '0'.repeat(64) }, 'MODEL_HASH'],
  ])('%j is refused', (card, code) => expect(opened(LIGHTGBM, undefined, card)).rejects.toMatchObject({ code }));

  test('is never the file of XGBoost beside a model, and model.json belongs to model.onnx', async () => {
    const [folder, exports] = [temporaryDirectory(), join(FIXTURES, '../exports')];
    const sourceOf = async () => (await openModel(join(folder, 'second.onnx'))).file.cardSource;
    cpSync(join(exports, 'column-names.onnx'), join(folder, 'second.onnx'));
    cpSync(LIGHTGBM, join(folder, 'model.txt'));
    cpSync(XGBOOST, join(folder, 'model.json'));
    expect([(await openModel(join(folder, 'model.txt'))).card, await sourceOf()]).toEqual([null, null]);
    writeFileSync(join(folder, 'model.json'), '{"kind": "loan"}');
    expect(await sourceOf()).toBe(join(folder, 'model.json'));
    cpSync(join(folder, 'second.onnx'), join(folder, 'model.onnx'));
    expect(await sourceOf()).toBeNull();
  });
});

test.each(FILES)('the kernel and its twin give the same sums for %s', (name) => {
  const { ensemble } = readTrees(readFileSync(join(FIXTURES, name)), name);
  const random = new SeededRandom(FILES.indexOf(name) + 1);
  const edges = [Number.NaN, 0, -0, -1, -0.5, 31, 32, 1e-40, 3e38, ...ensemble.thresholds.filter(Number.isFinite)];
  const draw = () => (random.chance(0.5) ? random.pick(edges) : random.below(64));
  const values = Float64Array.from({ length: 201 * ensemble.columns }, draw);
  const twin = marginScorer(ensemble, { kind: 'twin' })(values);
  for (const kind of ['wasm', 'wasm-scalar', 'wasm-debug'])
    expect(marginScorer(ensemble, { kind })(values)).toEqual(twin);
});

test('contributions equal the Shapley values over all subsets of columns', () => {
  const COLUMNS = 4;
  for (let seed = 1; seed <= 40; seed++) {
    const random = new SeededRandom(seed);
    const grow = (cover, depth) => {
      if (depth === 0 || random.chance(0.15)) return { cover, value: random.between(-1, 1) };
      const share = random.pick([0, 0.1, 0.5, 0.8]);
      const children = [grow(cover * share, depth - 1), grow(cover * (1 - share), depth - 1)];
      return {
        cover,
        column: random.below(COLUMNS),
        threshold: random.below(4),
        reading: READING.MISSING_LEFT,
        children,
      };
    };
    const nodes = [grow(100, 7)];
    const builder = new EnsembleBuilder(COLUMNS);
    builder.add(0, (id) =>
      nodes[id].children
        ? { ...nodes[id], left: nodes.length, right: nodes.push(...nodes[id].children) - 1 }
        : nodes[id],
    );
    const row = Float64Array.from({ length: COLUMNS }, () => random.below(5));
    const mean = (node, known) => {
      if (!node.children) return node.value;
      if (known & (1 << node.column)) return mean(node.children[Number(row[node.column] > node.threshold)], known);
      return node.children.reduce(
        (sum, child) => sum + (node.cover ? child.cover / node.cover : 0.5) * mean(child, known),
        0,
      );
    };
    const weights = [1 / 4, 1 / 12, 1 / 12, 1 / 4];
    for (const [column, value] of contributionsOf(builder.finish(0, false), row, 0).entries()) {
      const subsets = [...Array(1 << COLUMNS).keys()].filter((known) => !(known & (1 << column)));
      const gains = subsets.map(
        (known) =>
          weights[known.toString(2).replaceAll('0', '').length] *
          (mean(nodes[0], known | (1 << column)) - mean(nodes[0], known)),
      );
      expect(value).toBeCloseTo(
        gains.reduce((a, b) => a + b),
        9,
      );
    }
  }
});
