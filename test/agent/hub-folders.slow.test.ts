/** Folders of text classifiers, as Hugging Face has them. */
import { appendFileSync, copyFileSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openModel } from '../../src/agent/model-file.ts';
import { modelKeyOf } from '../../src/agent/model-source.ts';
import { node, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { tryModels } from '../../src/agent/trial.ts';
import { readingOf } from '../../src/bulk/propose/readings.ts';
import { scoreRecords } from '../../src/cli/model/score.ts';
import { carryNamedFiles } from '../../src/cli/operator/named-files.ts';
import { hasShippedModel } from '../../src/devnet/launch-policy.ts';
import { KeptModels } from '../../src/member/policies/kept-models.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { PolicyFiles } from '../../src/validator/policy/policy-files.ts';
import { loadingOf } from '../../src/validator/settings.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const SEVERAL = { problem_type: 'multi_label_classification' };
const LABELS = ['insult', 'threat', 'spam'];
const sigmoid = (x) => 1 / (1 + Math.exp(-x));
const writeCard = (folder, card) => writeFileSync(join(folder, 'onnx/model.onnx.json'), JSON.stringify(card));
const scoreOf = async (model, text, field = 'text') =>
  (await model.score([recordData({ kind: 'comment', data: { [field]: text } })], 60_000))[0];

/** The word `w0` gives class 0 the logit 4 and the other classes −5, and so on. */
function hubFolder(names, config = {}, folder = temporaryDirectory()) {
  const words = [...names.map((_, i) => `w${i}`), '[UNK]'];
  const weights = words.flatMap((_, word) => names.map((_, column) => (word === column ? 4 : -5)));
  const bytes = writeModel({
    inputs: [valueInfo('input_ids', 'int64', ['batch', 'tokens'])],
    outputs: [valueInfo('logits', 'float32', ['batch', names.length])],
    constants: [
      tensor('weights', Float32Array.from(weights), [words.length, names.length]),
      tensor('axis', BigInt64Array.of(1n), [1]),
    ],
    nodes: [
      node('Gather', ['weights', 'input_ids'], ['each']),
      node('ReduceSum', ['each', 'axis'], ['logits'], { keepdims: 0n }),
    ],
  });
  mkdirSync(join(folder, 'onnx'), { recursive: true });
  writeFileSync(join(folder, 'onnx/model.onnx'), bytes);
  const model = { type: 'WordPiece', unk_token: '[UNK]', vocab: Object.fromEntries(words.map((word, i) => [word, i])) };
  const steps = { normalizer: null, pre_tokenizer: { type: 'BertPreTokenizer' }, post_processor: null, decoder: null };
  writeFileSync(join(folder, 'tokenizer.json'), JSON.stringify({ added_tokens: [], model, ...steps }));
  writeFileSync(
    join(folder, 'config.json'),
    JSON.stringify({ id2label: { ...names }, max_position_embeddings: 66, ...config }),
  );
  return folder;
}

test.each([
  [['spam', 'ham'], 'w0', 9],
  [['SAFE', 'INJECTION'], 'w1', 9],
  [['non-toxic', 'toxic'], 'w0', -9],
  [['toxic'], 'w0', 4],
])('a folder with the classes %j needs no card and no names', async (names, text, logit) => {
  const model = await openModel(hubFolder(names));
  expect(await scoreOf(model, text)).toBeCloseTo(sigmoid(logit), 6);
  expect(model.warnings).toEqual([]);
});

test.each([[['negative', 'positive']], [['FAKE', 'TRUE']], [['0', '1']], [['quality']], [LABELS]])(
  'no class of %j is guessed, and the error lists them',
  async (names) => {
    const folder = hubFolder(names);
    await expect(openModel(folder)).rejects.toMatchObject({ code: 'MODEL_CLASSES', data: { names } });
    expect((await readingOf(folder)).fields).toMatchObject([{ path: 'text' }]);
  },
);

test('one sure label stops a text, unless it is not named', async () => {
  const model = await openModel(hubFolder(LABELS, SEVERAL), { reject: ['Insult, threat'] });
  expect(await scoreOf(model, 'w1')).toBeCloseTo(sigmoid(4), 6);
  expect(await scoreOf(model, 'w2')).toBeCloseTo(sigmoid(-5), 6);
  expect(model.warnings).toEqual([]);
});

test.each([
  [SEVERAL, 0, 4],
  [{}, 0, 4],
  [{}, 7, 1],
])('with the config %j and a calibration that adds %d, three scores give the logit %d', async (config, b, logit) => {
  const folder = hubFolder(LABELS, config);
  writeCard(folder, { output: { rejectClasses: LABELS, scale: 'score' }, calibration: { method: 'platt', a: 1, b } });
  expect(await scoreOf(await openModel(folder), 'w1')).toBeCloseTo(sigmoid(logit), 6);
});

test('a softmax over several labels is refused, except in a kept copy or with a sample that agrees', async () => {
  const folder = hubFolder(LABELS, SEVERAL);
  writeCard(folder, { output: { rejectClasses: [2], scale: 'logits' } });
  await expect(openModel(folder)).rejects.toMatchObject({ code: 'MODEL_CARD' });
  expect(await scoreOf(await openModel(folder, { isKept: true }), 'hello')).toBeCloseTo(1 / 3, 5);
  writeFileSync(join(folder, 'onnx/model.onnx.sample.csv'), 'text,python_p\nhello,0.333333');
  expect((await openModel(folder)).sample.rows).toBe(1);
});

test('models share the names to reject, and a name that none has is refused', async () => {
  const models = [hubFolder(LABELS, SEVERAL), hubFolder(['NEGATIVE', 'POSITIVE']), 'examples/loan.json'];
  const reject = ['threat', 'NEGATIVE'];
  const opened = await Promise.all(models.map((path) => openModel(path, loadingOf({ models, reject }))));
  expect(opened.map(({ rejected }) => rejected)).toEqual([[1], [0], undefined]);
  for (const path of models) await expect(openModel(path, { reject })).rejects.toMatchObject({ code: 'MODEL_CLASSES' });
});

test('a card wins over the names, and a reload notices that it is gone', async () => {
  const folder = hubFolder(['spam', 'ham']);
  const plain = await openModel(folder);
  writeCard(folder, { rejectClasses: [1] });
  await expect(openModel(folder)).rejects.toMatchObject({ code: 'MODEL_CARD' });
  writeCard(folder, { parameters: { field: 'body' }, output: { rejectClasses: ['ham'] } });
  const model = await openModel(folder, { reject: 'spam' });
  expect(await scoreOf(model, 'w1', 'body')).toBeCloseTo(sigmoid(9), 6);
  expect(model.warnings).toEqual([expect.stringContaining('spam does not reject')]);
  expect(() => tryModels([plain], [model], [])).toThrow('had a card');
});

test('the hash covers config.json, and a card with a hash without it still loads', async () => {
  const folder = hubFolder(['spam', 'ham']);
  const card = { input: 'tokens/1', parameters: { maxTokens: 8 }, output: { rejectClasses: [0], scale: 'logits' } };
  writeCard(folder, card);
  rmSync(join(folder, 'config.json'));
  const { sha256 } = await openModel(folder);
  hubFolder(['spam', 'ham'], {}, folder);
  expect((await openModel(folder)).sha256).not.toBe(sha256);
  writeCard(folder, { ...card, sha256 });
  expect((await openModel(folder)).sha256).toBe(sha256);
});

test('a folder stands for model.onnx or its only graph, and otherwise lists its graphs', async () => {
  const folder = hubFolder(['spam', 'ham']);
  const at = (name) => join(folder, 'onnx', `${name}.onnx`);
  copyFileSync(at('model'), at('a'));
  expect((await openModel(folder)).file.file).toBe(at('model'));
  renameSync(at('model'), at('b'));
  await expect(openModel(folder)).rejects.toMatchObject({ data: { files: [at('a'), at('b')] } });
  rmSync(at('a'));
  expect((await openModel(folder)).file.file).toBe(at('b'));
});

test('a graph with other columns than its classes is no classifier', async () => {
  const folder = hubFolder(LABELS, { id2label: undefined });
  await expect(openModel(folder, { reject: 'LABEL_1' })).rejects.toMatchObject({ code: 'MODEL_OUTPUT' });
});

test('the kept copy and the key of a model have its named classes', async () => {
  const folder = hubFolder(LABELS, SEVERAL);
  const model = await openModel(folder, { reject: 'insult,threat' });
  expect(modelKeyOf(await openModel(folder, { reject: 'insult' }))).not.toBe(modelKeyOf(model));
  const kept = new KeptModels(temporaryDirectory());
  onTestFinished(() => kept.close());
  await kept.keep(model);
  const copy = await kept.open(modelKeyOf(model), 'copy');
  expect(modelKeyOf(copy)).toBe(modelKeyOf(model));
  expect(await scoreOf(copy, 'w1')).toBeCloseTo(sigmoid(4), 6);
});

test.each(['toxic', 'toxic/onnx/model.onnx'])(
  'backups and reloads cover only the files that %s reads',
  async (path) => {
    const home = temporaryDirectory();
    const read = ['toxic/onnx/model.onnx', 'toxic/tokenizer.json', 'toxic/config.json'];
    hubFolder(LABELS, SEVERAL, join(home, 'toxic'));
    writeFileSync(join(home, 'toxic/model.safetensors'), '');
    writeFileSync(join(home, 'config.yaml'), `models: [home:${path}]\nreject: [threat]`);
    expect((await carryNamedFiles(home, temporaryDirectory(), false)).copied).toEqual(read);
    for (const file of [...read, 'toxic/README.md']) {
      const files = new PolicyFiles([], () => ({ models: [join(home, path)] }));
      appendFileSync(join(home, file), ' ');
      files.look();
      expect(files.problems, file).toHaveLength(Number(read.includes(file)));
    }
  },
);

test.each([
  ['text\nw0\nw1', [], '1 APPROVE, 1 REJECT'],
  ['text,label\nw0,1\nw1,0', [], 'of 1 that should be rejected: 1 right'],
  ['text,label\nw0,negative\nw1,positive', [], 'of 1 that should be rejected: 1 right'],
  ['text,label\nw0,angry\nw1,glad', ['angry'], 'of 1 that should be rejected: 1 right'],
])('pq model score tells classes from the labels of %j', async (table, labels, summary) => {
  const folder = hubFolder(['NEGATIVE', 'POSITIVE']);
  writeFileSync(join(folder, 'texts.csv'), table);
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  await scoreRecords(folder, join(folder, 'texts.csv'), {
    allowOperator: [],
    label: 'label',
    reject: ['NEGATIVE', ...labels],
  });
  expect(stderr.mock.calls.join()).toContain(summary);
});

test('the names for another model take no harmful class away', async () => {
  const models = [hubFolder(['spam', 'phishing', 'ok']), hubFolder(LABELS, SEVERAL)];
  const model = await openModel(models[0], loadingOf({ models, reject: ['spam', 'threat'] }));
  expect(model.rejected).toEqual([0, 1]);
});

test('a graph in onnx/ finds its card and its sample at the top of the folder', async () => {
  const folder = hubFolder(['spam', 'ham']);
  writeFileSync(join(folder, 'model.onnx.json'), JSON.stringify({ parameters: { field: 'body' } }));
  expect(await scoreOf(await openModel(folder), 'w0', 'body')).toBeCloseTo(sigmoid(9), 6);
  writeFileSync(join(folder, 'model.onnx.sample.csv'), 'body,python_p\nw0,0.1');
  await expect(openModel(folder)).rejects.toMatchObject({ code: 'MODEL_SAMPLE' });
});

test('only a model with a whole card loads beside a config.json that cannot be read', async () => {
  const folder = hubFolder(['spam', 'ham']);
  writeFileSync(join(folder, 'config.json'), '{"limit": Infinity}');
  await expect(openModel(folder)).rejects.toThrow('config.json');
  writeCard(folder, { parameters: { maxTokens: 8 }, output: { rejectClasses: [0], scale: 'logits' } });
  expect(await scoreOf(await openModel(folder), 'w0')).toBeCloseTo(sigmoid(9), 6);
});

test('a test network with a folder runs without the shipped models', () => {
  const folder = hubFolder(['spam', 'ham']);
  expect(hasShippedModel({}, { models: [folder] })).toBe(false);
  expect(hasShippedModel({}, { models: [join(folder, 'model.onnx')] })).toBe(true);
});

/** A folder with further entries in `tokenizer.json`, and a `tokenizer_config.json`. */
function configured(parts, config) {
  const folder = hubFolder(['spam', 'ham']);
  const file = join(folder, 'tokenizer.json');
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ...parts }));
  writeFileSync(join(folder, 'tokenizer_config.json'), JSON.stringify(config));
  return folder;
}

const bert = (lowercase) => ({
  normalizer: { type: 'BertNormalizer', lowercase, strip_accents: null, handle_chinese_chars: true },
});
const relative = () => hubFolder(['spam', 'ham'], { position_biased_input: false });
const LATE_SPAM = `${'. '.repeat(70)}w0`;

test.each([
  [{ do_lower_case: true }, bert(false), 'W0', 9],
  [{ do_lower_case: false }, bert(true), 'W0', 0],
  [{ tokenizer_class: 'BertTokenizer' }, bert(false), 'W0', 9],
  [{ tokenizer_class: 'PreTrainedTokenizerFast', do_lower_case: true }, bert(false), 'W0', 0],
  [{ do_lower_case: true }, {}, 'W0', 0],
  [{ strip_accents: true }, bert(false), 'ŵ0', 9],
  [{ truncation_side: 'left' }, { truncation: { direction: 'Right', max_length: 1 } }, 'w1 w0', 9],
])('the tokenizer follows the config %j beside %j as in Python', async (config, parts, text, logit) => {
  expect(await scoreOf(await openModel(configured(parts, config)), text)).toBeCloseTo(sigmoid(logit), 6);
});

test('a model with relative positions reads beyond their number', async () => {
  const model = await openModel(relative());
  expect(await scoreOf(model, LATE_SPAM)).toBeCloseTo(sigmoid(9), 6);
  expect(model.isPartial(recordData({ kind: 'comment', data: { text: LATE_SPAM } }))).toBe(false);
  expect(model.warnings).toEqual([]);
});

test.each([
  ['by tokenizer.json alone', () => configured(bert(false), { do_lower_case: true }), 'W0'],
  ['with a cut at relative positions', relative, LATE_SPAM],
])('a sample that was scored %s holds, also for a copy that was kept before', async (_, make, text) => {
  const folder = make();
  const kept = new KeptModels(temporaryDirectory());
  onTestFinished(() => kept.close());
  await kept.keep(await openModel(folder));
  writeFileSync(join(folder, 'model.onnx.sample.csv'), `text,python_p\n${text},0.5\n`);
  const model = await openModel(folder);
  await kept.keep(model);
  for (const each of [model, await kept.open(modelKeyOf(model), 'copy')]) expect(await scoreOf(each, text)).toBe(0.5);
});

test('a config.json that is too big does not get the advice for weights', async () => {
  const folder = hubFolder(['spam', 'ham'], { notes: 'x'.repeat(4 * 1024 * 1024) });
  await expect(openModel(folder)).rejects.toMatchObject({
    code: 'MODEL_TOO_BIG',
    message: expect.stringContaining('the right file'),
  });
});
