/** Models as people export them: each one scores as it does in Python, or says why not. */

import { cpSync, mkdirSync, readFileSync, renameSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { toBinary } from '@bufbuild/protobuf';
import { parse } from 'csv-parse/sync';
import { ModelProtoSchema } from 'onnx-buf';
import { describe, expect, test } from 'vitest';
import { parseCard } from '../../src/agent/onnx/card.ts';
import { ModelFolder } from '../../src/agent/onnx/folder.ts';
import { loadOnnx } from '../../src/agent/onnx/load.ts';
import { parseModel, sha256 } from '../../src/agent/onnx/parse.ts';
import { readTokenizer, tokensExtractor } from '../../src/agent/onnx/tokens.ts';
import { node, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { checkModelFile } from '../../src/cli/model/check.ts';
import { scoreRecords } from '../../src/cli/model/score.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { Columns } from '../../src/records/vector.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { printed } from '../support/printed.ts';

const FOLDER = join(import.meta.dirname, 'fixtures/exports');
const INPUT = ['amount', 'risk', 'age'];

/** A copy of a model in a folder of its own. `card` replaces its card; null removes it. */
function copyOf(name, card?) {
  const folder = temporaryDirectory();
  const isNeeded = (path) =>
    path === FOLDER || ['tokenizer.json', `${name}.onnx`, `${name}.onnx.data`].includes(path.slice(FOLDER.length + 1));
  cpSync(FOLDER, folder, { recursive: true, filter: isNeeded });
  const file = join(folder, `${name}.onnx`);
  if (card === undefined) cpSync(join(FOLDER, `${name}.onnx.json`), `${file}.json`);
  else if (card !== null) writeFileSync(`${file}.json`, JSON.stringify(card));
  return { folder, file };
}

async function score(name, card, options = {}) {
  const file = card === undefined ? join(FOLDER, `${name}.onnx`) : copyOf(name, card).file;
  const table = join(FOLDER, `${name}.csv`);
  const run = await printed(() =>
    scoreRecords(file, table, { allowOperator: [], label: 'label', threshold: 0.7, ...options }),
  );
  const p = parse(run.stdout, { columns: true }).map((row) => (row.p === '' ? null : Number(row.p)));
  const python = parse(readFileSync(table), { columns: true }).map((row) => Number(row.python_p));
  return { ...run, p, python };
}

const logits = { input: INPUT, output: { rejectClasses: [1], scale: 'logits' } };

describe('an export scores as in Python', () => {
  test.each([
    { name: 'voting' },
    { name: 'bagging' },
    { name: 'one-vs-rest' },
    { name: 'stacking' },
    { name: 'hist-ordinal' },
    { name: 'hist-signs' },
    { name: 'forest-part-imputed' },
    { name: 'forest-frame-imputed' },
    { name: 'xgb-untrained' },
    { name: 'calibrated-xgb' },
    { name: 'calibrated-lr' },
    { name: 'lightgbm' },
    { name: 'ridge' },
    { name: 'ridge', card: { input: INPUT, output: { rejectClasses: [0], scale: 'score' } } },
    { name: 'svc' },
    { name: 'torch', card: { input: INPUT, output: { rejectClasses: ['1'] } } },
    { name: 'classes-1-2', card: { input: INPUT, output: { rejectClasses: ['2'] } } },
    { name: 'discriminant', card: { input: INPUT, calibration: { method: 'temperature', t: 2 } } },
    { name: 'two-columns', card: logits },
    { name: 'four-logits' },
    { name: 'log-softmax' },
    { name: 'log-softmax', card: logits },
    { name: 'log-softmax', card: { input: INPUT, output: { rejectClasses: [1, 1] } } },
    { name: 'quantised' },
    { name: 'quantised-refused' },
    { name: 'torch' },
    { name: 'half', within: 0.005 },
    { name: 'float64' },
    { name: 'float64-imputer', card: { input: ['default(amount, nan)', 'default(risk, nan)', 'country'] } },
    { name: 'swapped' },
    { name: 'renamed' },
    { name: 'column-names' },
    { name: 'unused-input' },
    { name: 'unused-input', card: { input: ['amount', 'risk', 'country', 'comment'] } },
    { name: 'unused-input', card: { input: ['country', 'amount', 'risk'] } },
    { name: 'integer-categories' },
    { name: 'array-categories' },
    { name: 'imputed-categories' },
    { name: 'encoded-unknown' },
    { name: 'text-imputer' },
    { name: 'tf-idf' },
    { name: 'sublinear-tf' },
    { name: 'character-ngrams' },
    { name: 'word-pattern' },
    { name: 'text' },
    { name: 'lightgbm', card: { input: INPUT, notes: { task: 'fraud detection' }, licence: 'MIT' } },
  ])('$name with the card $card gives the scores of Python', async ({ name, card, within = 1e-4 }) => {
    const { result, stderr, p, python } = await score(name, card);
    expect(result).toBe(0);
    expect(stderr).not.toContain('MODEL_DOUBT');
    expect(p).toHaveLength(python.length);
    for (const [i, wanted] of python.entries()) expect(Math.abs((p[i] ?? 9) - wanted), `row ${i}`).toBeLessThan(within);
  });
});

describe('an export is refused with advice', () => {
  test.each([
    { name: 'classes-1-2', code: 'MODEL_OUTPUT', says: '"rejectClasses"' },
    { name: 'misplaced-key', code: 'MODEL_CARD', says: '"output": {"rejectClasses"' },
    {
      name: 'voting',
      card: { input: INPUT, output: { reject_class: 'ok' } },
      code: 'MODEL_CARD',
      says: 'reject_class',
    },
    {
      name: 'voting',
      card: { input: INPUT, output: { calibration: { method: 'temperature', t: 2 } } },
      code: 'MODEL_CARD',
      says: 'top level',
    },
    { name: 'voting', card: { inputs: INPUT }, code: 'MODEL_NO_CARD', says: '"inputs" is not read' },
    { name: 'swapped', card: { input: ['risk', 'sum', 'age'] }, code: 'MODEL_INPUT', says: 'amount, risk, age' },
    { name: 'torch', card: { input: INPUT, output: { scale: 'logits' } }, code: 'MODEL_OUTPUT', says: 'already' },
    { name: 'torch', card: { input: INPUT, output: { rejectClasses: [1] } }, code: 'MODEL_OUTPUT', says: '["0"]' },
    ...['lightgbm', 'voting', 'discriminant'].map((name) => ({
      name,
      card: { input: INPUT, output: { scale: 'logits' } },
      code: 'MODEL_OUTPUT',
      says: 'already',
    })),
    ...[
      { ouput: { rejectClasses: ['ok'] } },
      { output: { rejectClases: ['ok'] } },
      { rejectCalsses: ['ok'] },
      { calibraton: { method: 'temperature', t: 2 } },
      { parameters: { rejectClasses: ['ok'] } },
      { head: { rejectClasses: ['ok'] } },
    ].map((fields) => ({ name: 'voting', card: { input: INPUT, ...fields }, code: 'MODEL_CARD', says: 'write it as' })),
    {
      name: 'svc',
      card: { input: INPUT, output: { rejectClasses: [0], scale: 'score' } },
      code: 'MODEL_OUTPUT',
      says: 'in quotes',
    },
    { name: 'ridge', card: { input: INPUT }, code: 'MODEL_OUTPUT', says: 'raw margins' },
    { name: 'hinge-sgd', code: 'MODEL_OUTPUT', says: 'no probability' },
    { name: 'hinge-xgboost', code: 'MODEL_OUTPUT', says: 'declares one column' },
    { name: 'float64-trees', code: 'MODEL_LOAD', says: 'with float32' },
  ])('$name, with the card $card', async ({ name, card, code, says }) => {
    expect((await score(name, card)).result).toMatchObject({ code, message: expect.stringContaining(says) });
  });
});

test.each([
  'hist-codes',
  'hist-encoded',
  'calibrated-lgb-one',
  'calibrated-piped-lr',
  'forest-missing',
  'forest-other-imputed',
  'forest-onehot',
])('its sample refuses %s, whose export has lost a part of the model', async (name) => {
  const { file } = copyOf(name);
  cpSync(join(FOLDER, `${name}.csv`), `${file}.sample.csv`);
  await expect(OnnxModel.open(file)).rejects.toMatchObject({
    code: 'MODEL_SAMPLE',
    message: expect.stringContaining('the model gives'),
  });
});

describe('an export that may score wrongly loads with a warning', () => {
  test.each([
    { name: 'two-columns', says: '"scale": "logits"' },
    { name: 'torch', card: { input: INPUT, output: { rejectClasses: [0] } }, says: '["0"]' },
    { name: 'lightgbm', card: { input: INPUT, output: { scale: 'score' } }, says: 'already' },
    { name: 'scaled-trees', says: 'without the scaler' },
    { name: 'discriminant', says: '"t": 2' },
    { name: 'classes-1-2', card: { input: INPUT, output: { rejectClasses: [1] } }, says: 'the class "2"' },
    { name: 'voting', card: { input: INPUT, output: { rejectClasses: ['0'] } }, says: 'the class "fraud"' },
    { name: 'voting', card: { input: INPUT, rejectClasses: ['fraud'] }, says: 'is not read' },
    { name: 'lightgbm', card: { input: INPUT, task: 'fraud detection', scale: 'national' }, says: '"task", "scale"' },
    { name: 'lightgbm', card: { input: INPUT, treshold: 0.1 }, says: 'without any effect: "treshold"' },
  ])('$name, with the card $card', async ({ name, card, says }) => {
    const { result, stderr } = await score(name, card);
    expect(result).toBe(0);
    expect(stderr.split('\n').find((line) => line.startsWith('warn MODEL_DOUBT'))).toContain(says);
  });
});

test.each([
  { name: 'torch', output: { rejectClasses: ['0'] } },
  { name: 'svc', output: { rejectClasses: ['0'], scale: 'score' } },
])('$name gives 1 − p if its card says that class 0 rejects', async ({ name, output }) => {
  const { p, python } = await score(name, { input: INPUT, output });
  expect(p).toEqual(python.map((wanted) => expect.closeTo(1 - wanted, 4)));
});

describe('a graph with one column', () => {
  /** The score of the value 2 in a graph that applies these operators to it. */
  async function scoreOfTwo(operators, output) {
    const nodes = operators.map((operator, i) => node(operator, [`x${i}`], [`x${i + 1}`]));
    const [inputs, outputs] = [0, operators.length].map((i) => [valueInfo(`x${i}`, 'float32', ['rows', 1])]);
    const file = join(temporaryDirectory(), 'model.onnx');
    writeFileSync(file, writeModel({ nodes, inputs, outputs }));
    const model = await OnnxModel.open(file, { card: parseCard({ output }) });
    return (await model.score([recordData({ kind: 'loan', data: { x0: 2 } })], 30_000))[0];
  }

  test.each([
    { operators: ['Identity'], output: { scale: 'logits' } },
    { operators: ['Sigmoid', 'Log'], output: { scale: 'logits' } },
    { operators: ['Sigmoid', 'Log', 'Identity'], output: {} },
  ])('that ends in $operators gives σ(x) or 1 − σ(x) with $output', async ({ operators, output }) => {
    expect(await scoreOfTwo(operators, output)).toBeCloseTo(0.880797, 5);
    expect(await scoreOfTwo(operators, { ...output, rejectClasses: ['0'] })).toBeCloseTo(0.119203, 5);
  });
});

test('quantised probabilities are read as probabilities', async () => {
  const file = join(temporaryDirectory(), 'model.onnx');
  const nodes = [
    node('Sigmoid', ['x'], ['exact']),
    node('QuantizeLinear', ['exact', 'step'], ['rounded']),
    node('DequantizeLinear', ['rounded', 'step'], ['y']),
  ];
  const [inputs, outputs] = ['x', 'y'].map((name) => [valueInfo(name, 'float32', ['rows', 1])]);
  writeFileSync(file, writeModel({ nodes, inputs, outputs, constants: [tensor('step', Float32Array.of(0.01), [])] }));
  const model = await OnnxModel.open(file);
  expect((await model.score([recordData({ kind: 'loan', data: { x: 2 } })], 30_000))[0]).toBeCloseTo(0.88, 5);
  const card = parseCard({ output: { scale: 'logits' } });
  await expect(OnnxModel.open(file, { card })).rejects.toMatchObject({ code: 'MODEL_OUTPUT' });
});

test('the card of a Hugging Face model may name the classes of its config.json', async () => {
  const { folder, file } = copyOf('text');
  writeFileSync(join(folder, 'config.json'), JSON.stringify({ id2label: { 0: 'NEGATIVE', 1: 'POSITIVE' } }));
  const open = (name) => {
    const output = { rejectClasses: [name], scale: 'logits' };
    return OnnxModel.open(file, { card: parseCard({ input: 'tokens/1', parameters: { field: 'memo' }, output }) });
  };
  expect([(await open('NEGATIVE')).rejected, (await open('POSITIVE')).rejected]).toEqual([[0], [1]]);
  await expect(open('bad')).rejects.toMatchObject({ code: 'MODEL_CARD', message: expect.stringContaining('NEGATIVE') });
});

test('a feature that is computed from the field of another input keeps its place', async () => {
  const input = ['present(risk)', 'ratio(risk, age)', 'age'];
  expect((await OnnxModel.open(copyOf('swapped', { input }).file)).input).toEqual(input);
});

test.each(['sparse-one-hot', 'timestamps'])('--expect finds the line at which %s differs from Python', async (name) => {
  const { result, stderr } = await score(name, undefined, { expect: 'python_p' });
  expect(result).toBe(1);
  expect(stderr).toMatch(/line \d+/);
});

test('a category that Python refuses costs one record, and the reason is named', async () => {
  const { p, python, stderr } = await score('unknown-category', undefined);
  expect(p).toEqual(python.map((wanted, i) => (i === 3 ? null : expect.closeTo(wanted, 4))));
  expect(stderr).toContain('1 record in which shop is a category that the model was not trained on, first in line 5');
});

test('a renamed input finds a nested field, and abstains if two fields fit', async () => {
  const model = await OnnxModel.open(join(FOLDER, 'renamed.onnx'));
  const data = { 'Loan Amount': 1549.34, applicant: { risk: 0.9 }, 'home-country': 'US' };
  const items = [data, { ...data, 'Loan-Amount': 1 }].map((each) => recordData({ kind: 'loan', data: each }));
  expect([...(await model.score(items, 30_000))]).toEqual([expect.closeTo(0.659232, 4), Number.NaN]);
  expect(model.reader.missing(items[1])).toMatchObject([{ path: 'Loan_Amount', problem: expect.any(String) }]);
});

test.each([
  ['voting', ['fraud'], 'MODEL_NO_CARD'],
  ['classes-1-2', [], 'MODEL_NO_CARD'],
  ['four-logits', [], 'MODEL_NO_CARD'],
  ['ridge', ['fraud'], 'MODEL_NO_CARD'],
  ['text', [], 'MODEL_OUTPUT'],
])(
  'pq model check prints a card for %s with the classes %j, which loads once it names one',
  async (name, classes, code) => {
    const { file } = copyOf(name, null);
    const check = () => printed(() => checkModelFile(file, { allowOperator: [] }));
    const { result, stdout } = await check();
    expect(result).toMatchObject({ code });
    expect(JSON.parse(stdout).output.rejectClasses).toEqual(classes);
    expect(Object.keys(JSON.parse(stdout))).toEqual(expect.arrayContaining(['kind', 'input', 'output']));
    writeFileSync(`${file}.json`, stdout.replace('[]', '[0]'));
    expect(await check()).toMatchObject({
      result: undefined,
      stderr: '',
      stdout: expect.stringContaining('P(reject) ='),
    });
  },
);

test.each([
  { name: 'voting', output: { rejectClasses: ['thief'] }, wanted: { rejectClasses: ['fraud'] } },
  { name: 'hinge-sgd', output: {}, wanted: { scale: 'score' } },
])('the card that pq model check prints for $name corrects the output, and keeps the rest', async (each) => {
  const card = { kind: 'loan', input: INPUT, licence: 'MIT' };
  const { file } = copyOf(each.name, { ...card, output: each.output });
  const { stdout } = await printed(() => checkModelFile(file, { allowOperator: [] }));
  expect(JSON.parse(stdout)).toMatchObject({ ...card, output: each.wanted });
});

test('the example of pq model check has categories that the model knows', async () => {
  const file = join(FOLDER, 'imputed-categories.onnx');
  const { stdout } = await printed(() => checkModelFile(file, { allowOperator: [], json: true }));
  expect(JSON.parse(stdout).example).toMatchObject({ data: { shop: 'a', mcc: 5411 }, reject: expect.any(Number) });
});

describe('the files beside a model', () => {
  const hashOf = (...files) => sha256(Buffer.from(files.map((file) => `${sha256(readFileSync(file))}\n`).join('')));
  const refusal = (file) => loadOnnx(file).catch((error) => error.code);

  function withEntries(entries) {
    const copy = copyOf('torch');
    const model = parseModel(readFileSync(copy.file));
    for (const entry of model.graph.initializer.flatMap(({ externalData }) => externalData))
      entry.value = entries[entry.key] ?? entry.value;
    writeFileSync(copy.file, toBinary(ModelProtoSchema, model));
    return copy;
  }

  test('count for its hash, and a model without them has the hash of its file', async () => {
    const [torch, text, voting] = ['torch', 'text', 'voting'].map((name) => join(FOLDER, `${name}.onnx`));
    expect((await loadOnnx(torch)).sha256).toBe(hashOf(torch, `${torch}.data`));
    expect((await loadOnnx(text)).sha256).toBe(hashOf(text, join(FOLDER, 'tokenizer.json')));
    expect((await loadOnnx(voting)).sha256).toBe(sha256(readFileSync(voting)));
  });

  test.each(['../torch.onnx.data', 'inner/torch.onnx.data', '..\\torch.onnx.data', '..', '', 'a\0b'])(
    'are not read from the location %j',
    async (location) => expect(await refusal(withEntries({ location }).file)).toBe('MODEL_EXTERNAL_DATA'),
  );

  test('are not read by an absolute path, or through a link into another folder', async () => {
    const elsewhere = copyOf('torch');
    expect(await refusal(withEntries({ location: `${elsewhere.file}.data` }).file)).toBe('MODEL_EXTERNAL_DATA');
    const { folder, file } = withEntries({ location: 'link' });
    symlinkSync(`${elsewhere.file}.data`, join(folder, 'link'));
    expect(await refusal(file)).toBe('MODEL_EXTERNAL_DATA');
    const parameters = { field: 'memo', tokenizer: join(elsewhere.folder, 'tokenizer.json') };
    expect(await refusal(copyOf('text', { input: 'tokens/1', parameters }).file)).toBe('MODEL_EXTERNAL_DATA');
  });

  test('may be links into the folder to which the model is a link', async () => {
    const { folder, file } = copyOf('torch');
    const wanted = (await loadOnnx(file)).sha256;
    mkdirSync(join(folder, 'blobs'));
    for (const [i, path] of [file, `${file}.data`].entries()) {
      renameSync(path, join(folder, 'blobs', `${i}`));
      symlinkSync(join('blobs', `${i}`), path);
    }
    expect((await loadOnnx(file)).sha256).toBe(wanted);
  });

  test('must exist, contain the tensors, and fit into the size limit', async () => {
    expect(await refusal(withEntries({ location: 'other.data' }).file)).toBe('MODEL_FILE_MISSING');
    for (const entries of [{ offset: '-1' }, { offset: '2400' }, { length: 'all' }])
      expect(await refusal(withEntries(entries).file)).toBe('MODEL_EXTERNAL_DATA');
    const { file } = copyOf('torch');
    truncateSync(`${file}.data`, 1536 * 1024 * 1024);
    expect(await refusal(file)).toBe('MODEL_TOO_BIG');
  });
});

describe('the tokens of a text', () => {
  const TOKENIZER = JSON.parse(readFileSync(join(FOLDER, 'tokenizer.json'), 'utf8'));
  const [CLS, SEP, UNKNOWN, FOR, RENT, GIFT] = [2, 3, 1, 60, 70, 96];

  async function tokensOf(text, { tokenizer = {}, config = {}, parameters = {}, width = null }) {
    const { folder, file } = copyOf('text');
    writeFileSync(join(folder, 'tokenizer.json'), JSON.stringify({ ...TOKENIZER, truncation: null, ...tokenizer }));
    writeFileSync(join(folder, 'tokenizer_config.json'), JSON.stringify(config));
    const given = { field: 'memo', ...parameters };
    const files = await readTokenizer(given, new ModelFolder(file, new Uint8Array()));
    const inputs = ['attention_mask', 'input_ids'].map((name) => ({ name, type: 'int64', dims: [null, width] }));
    const { tensors, extract } = tokensExtractor(files, given, inputs);
    const arrays = tensors.map((tensor) => new Int32Array(tensor.width));
    expect([...extract(Columns.of([[text]]), arrays)]).toEqual([0]);
    const [mask, ids] = arrays.map((array) => [...array].filter((id) => id >= 0));
    return { mask, ids };
  }

  test.each([
    [{ parameters: { maxTokens: 4 }, config: { model_max_length: 3 } }, [CLS, RENT, FOR, SEP]],
    [{ config: { model_max_length: 3 } }, [CLS, RENT, SEP]],
    [{ tokenizer: { truncation: { max_length: 3 } } }, [CLS, RENT, SEP]],
    [{ tokenizer: { truncation: { max_length: 3 } }, config: { model_max_length: 4 } }, [CLS, RENT, FOR, SEP]],
    [{ config: { model_max_length: 4, truncation_side: 'left' } }, [CLS, FOR, GIFT, SEP]],
    [{ config: { model_max_length: 1e30 } }, [CLS, RENT, FOR, GIFT, SEP]],
    [{ width: 4 }, [CLS, RENT, FOR, SEP]],
  ])('are cut as in Python with %j', async (settings, ids) => {
    expect((await tokensOf('rent for gift', settings)).ids).toEqual(ids);
  });

  test('are padded and masked for a graph with rows of a fixed width', async () => {
    expect(await tokensOf('rent', { width: 5 })).toEqual({ ids: [CLS, RENT, SEP, 0, 0], mask: [1, 1, 1, 0, 0] });
  });

  test('are not padded to the fixed length of the tokenizer', async () => {
    const settings = { tokenizer: { padding: { strategy: { Fixed: 4 } } }, config: { model_max_length: 8 } };
    expect((await tokensOf('rent', settings)).ids).toEqual([CLS, RENT, SEP]);
    expect((await tokensOf('rent for gift', settings)).ids).toEqual([CLS, RENT, FOR, GIFT, SEP]);
  });

  test('are those of Python for a final sigma and for rare Chinese characters', async () => {
    const model = { ...TOKENIZER.model, vocab: { ...TOKENIZER.model.vocab, ασ: 100 } };
    expect((await tokensOf('ΑΣ 𠀀𠀁', { tokenizer: { model } })).ids).toEqual([CLS, 100, UNKNOWN, UNKNOWN, SEP]);
  });

  test('need a tokenizer that can be read, and parameters without mistakes', async () => {
    const { folder, file } = copyOf('text');
    const card = parseCard({ input: 'tokens/1', parameters: { field: 'memo', max_length: 8 } });
    await expect(OnnxModel.open(file, { card })).rejects.toMatchObject({ code: 'MODEL_INPUT' });
    writeFileSync(join(folder, 'tokenizer.json'), '{"vocab": []}');
    await expect(OnnxModel.open(file)).rejects.toMatchObject({ code: 'MODEL_INPUT' });
  });
});
