/** Texts that are longer or shorter than a model's rows. */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { extractorFor } from '../../src/agent/features/extractor.ts';
import { node, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import { scoreRecords } from '../../src/cli/model/score.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { write } from './fixtures.ts';

const sigmoid = (x) => 1 / (1 + Math.exp(-x));
const message = (text) => recordData({ kind: 'message', data: { text } });
const [FULL, HIDDEN, OPEN] = ['hello '.repeat(8), `${'hello '.repeat(8)}password`, `password ${'hello '.repeat(8)}`];

/** A model that reads 8 words, and adds their weights. It ignores its mask, so that padding shows. */
function textModel({ parameters = {}, padding = null, sample = undefined } = {}) {
  const bytes = writeModel({
    inputs: [valueInfo('input_ids', 'int64', ['batch', 'tokens'])],
    outputs: [valueInfo('p', 'float32', ['batch', 1])],
    constants: [tensor('weights', Float32Array.of(0.1, 0, -1, 12), [4, 1]), tensor('axis', BigInt64Array.of(1n), [1])],
    nodes: [
      node('Gather', ['weights', 'input_ids'], ['each']),
      node('ReduceSum', ['each', 'axis'], ['sum'], { keepdims: 0n }),
      node('Sigmoid', ['sum'], ['p']),
    ],
  });
  const file = write(bytes, {
    kind: 'message',
    input: 'tokens/1',
    parameters: { field: 'text', maxTokens: 8, ...parameters },
  });
  const model = { type: 'WordPiece', unk_token: '[UNK]', vocab: { '[PAD]': 0, '[UNK]': 1, hello: 2, password: 3 } };
  const steps = { normalizer: null, pre_tokenizer: { type: 'BertPreTokenizer' }, post_processor: null, decoder: null };
  writeFileSync(join(dirname(file), 'tokenizer.json'), JSON.stringify({ added_tokens: [], padding, model, ...steps }));
  if (sample !== undefined) writeFileSync(`${file}.sample.csv`, `text,python_p\nhello,${sample}\n`);
  return file;
}

function agentWith(model) {
  const agent = new Agent();
  onTestFinished(() => agent.close());
  agent.configure({ timeoutPhase: 30_000 });
  agent.addModel(model);
  return agent;
}

async function verdicts(model, texts) {
  const agent = agentWith(model);
  return Promise.all(texts.map(async (text) => (await agent.validateProposal(message(text))).verdict));
}

describe('a text that is longer than a model reads', () => {
  test('can be rejected but not approved, and keeps its score', async () => {
    const model = await OnnxModel.open(textModel());
    expect(await verdicts(model, [FULL, HIDDEN, OPEN])).toEqual(['approve', 'abstain', 'reject']);
    expect((await model.score([message(HIDDEN)], 30_000))[0]).toBeCloseTo(sigmoid(-8), 6);
  });

  test('is like one whose words the tokenizer does not know', async () => {
    const hidden = ['SendYourPassword', '🅿🅰🆂🆂🆆🅾🆁🅳 🅽🅾🆆', '[UNK] passwords'];
    const texts = [...hidden, 'Ada 🎉🎉🎉🎉🎉🎉🎉🎉🎉🎉'].map((text) => `hello hello hello ${text}`);
    const model = await OnnxModel.open(textModel());
    expect(await verdicts(model, texts)).toEqual([...hidden.map(() => 'abstain'), 'approve']);
  });

  test('is approved with "longText": "cut", and another value is refused', async () => {
    const open = (longText) => OnnxModel.open(textModel({ parameters: { longText } }));
    expect(await verdicts(await open('cut'), [HIDDEN])).toEqual(['approve']);
    await expect(open('pieces')).rejects.toMatchObject({ code: 'MODEL_INPUT' });
  });

  test('is not approved by a second model or a module, and the explanation says why', async () => {
    const agent = agentWith(await OnnxModel.open(textModel()));
    agent.addModel(SimpleModel.of({ kind: 'message', input: ['present(text)'], weights: [-9], bias: 0 }));
    agent.addModule('friendly', { verdict: 'approve', weight: 1 });
    const explained = { item: message(HIDDEN), withData: ({ text }) => message(text), references: [] };
    const { verdict, notes } = await agent.explainItem(explained);
    expect(verdict).toBe('abstain');
    expect(notes.join()).toContain('can reject but not approve');
  });

  test('is counted by pq model score', async () => {
    const file = textModel();
    writeFileSync(`${file}.csv`, ['text', FULL, HIDDEN, OPEN].join('\n'));
    const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, 'write').mockReturnValue(true));
    onTestFinished(() => void vi.restoreAllMocks());
    await scoreRecords(file, `${file}.csv`, { allowOperator: [], label: 'label' });
    const [stdout, stderr] = spies.map(({ mock }) => mock.calls.map(([text]) => text).join(''));
    expect(stdout.match(/[A-Z]+$/gm)).toEqual(['APPROVE', 'ABSTAIN', 'REJECT']);
    expect(stderr).toContain('2 records with a text that is too long for the model');
  });

  test('is not approved by a model of n-grams', async () => {
    const parameters = { field: 'text', size: 16 };
    const content = { kind: 'message', input: 'text-ngrams/1', parameters, weights: new Array(16).fill(0), bias: -5 };
    const texts = ['a'.repeat(1024), 'a'.repeat(1025)];
    expect(await verdicts(SimpleModel.of(content), texts)).toEqual(['approve', 'abstain']);
    const cutting = SimpleModel.of({ ...content, parameters: { ...parameters, longText: 'cut' } });
    expect(await verdicts(cutting, texts)).toEqual(['approve', 'approve']);
  });

  test('has more bytes than its head and its tail together', () => {
    const { isPartial } = extractorFor('bytes/1', { field: 'text', head: 2, tail: 2 }, []);
    expect(['abcd', 'abcde', 'abcä'].map((text) => isPartial([text]))).toEqual([false, true, true]);
  });
});

describe('a word that the tokenizer would lose', () => {
  const tagged = (text) => String.fromCodePoint(...[...text].map((letter) => 0xe0000 + letter.codePointAt(0)));
  const flag = (code) => `🏴${tagged(`${code}\x7f`)}`;

  test.each([
    [
      'reject',
      ['password😀', 'password⑳', 'Ꮚpassword٣', '👩🏽‍💻password❤️', 'password🇨🇭', 'your\u2800password', '𝐩𝐚𝐬𝐬𝐰𝐨𝐫𝐝'],
    ],
    ['approve', ['hello🎉hello🎉', '🇬🇧🇨🇭'.repeat(5), `hello${flag('gbsct')}`]],
    ['abstain', [tagged('password'), '🇵🇦🇸🇸🇼🇴🇷🇩🇸', flag('passwo') + flag('rd'), '😀\u{e0160}\u{e0151}']],
  ])('gives the verdict %s in %j', async (verdict, words) => {
    const texts = words.map((word) => `hello hello ${word}`);
    expect(await verdicts(await OnnxModel.open(textModel()), texts)).toEqual(words.map(() => verdict));
  });

  test('is lost in the comparisons with Python, but not in the verdict', async () => {
    const file = textModel();
    const sample = `${file}.sample.csv`;
    writeFileSync(sample, `text,python_p\nhello password😀,${sigmoid(-1)}\n`);
    const stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => void vi.restoreAllMocks());
    expect(await scoreRecords(file, sample, { allowOperator: [], label: 'label', expect: 'python_p' })).toBe(0);
    expect(stdout.mock.calls.join()).toContain('REJECT');
  });
});

describe('the fixed padding of a tokenizer', () => {
  const padding = { strategy: { Fixed: 6 }, pad_id: 0 };
  const [PLAIN, PADDED] = [sigmoid(-1), sigmoid(-0.5)];
  const scoreOf = async (model) => (await model.score([message('hello')], 30_000))[0];

  test.each([
    ['is ignored without a sample', undefined, PLAIN],
    ['is ignored if the sample has none', PLAIN, PLAIN],
    ['stays if the sample was made with it', PADDED, PADDED],
  ])('%s, also in a kept copy', async (_, sample, p) => {
    const model = await OnnxModel.open(textModel({ padding, sample }));
    expect(await scoreOf(model)).toBeCloseTo(p, 6);
    expect(await scoreOf(await OnnxModel.open(textModel({ padding }), { sample: model.sample }))).toBeCloseTo(p, 6);
  });

  test('does not excuse a sample that fits neither way', async () => {
    await expect(OnnxModel.open(textModel({ padding, sample: 0.9 }))).rejects.toMatchObject({ code: 'MODEL_SAMPLE' });
  });
});
