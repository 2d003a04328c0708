/** Models that compare two texts, and texts that are repeated. */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { allocateRows } from '../../src/agent/features/extractor.ts';
import { END_OF_TOKENS } from '../../src/agent/onnx/tokens.ts';
import { node, tensor, valueInfo, writeModel } from '../../src/agent/onnx/write.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { unreadBy } from '../../src/agent/vote/causes.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { Columns } from '../../src/records/vector.ts';
import { write } from './fixtures.ts';

const VOCABULARY = ['[UNK]', '[CLS]', '[SEP]', 'a', 'b', 'bad'];
const BERT = { type: 'BertProcessing', cls: ['[CLS]', 1], sep: ['[SEP]', 2] };
const BYTE_LEVEL = { type: 'ByteLevel', add_prefix_space: false, trim_offsets: false };
const claim = (source, claim) => recordData({ kind: 'claim', data: { source, claim } });

/** A model of 8 tokens. It rejects the word "bad" in the second text, and only there. */
function open({ post_processor = BERT, pair = 'claim' } = {}) {
  const bytes = writeModel({
    inputs: ['input_ids', 'token_type_ids'].map((name) => valueInfo(name, 'int64', ['batch', 'tokens'])),
    outputs: [valueInfo('p', 'float32', ['batch', 1])],
    constants: [
      tensor('weights', Float32Array.of(0, 0, -5, 0, 0, 12), [6, 1]),
      tensor('axis', BigInt64Array.of(1n), [1]),
    ],
    nodes: [
      node('Mul', ['input_ids', 'token_type_ids'], ['second']),
      node('Gather', ['weights', 'second'], ['each']),
      node('ReduceSum', ['each', 'axis'], ['sum'], { keepdims: 0n }),
      node('Sigmoid', ['sum'], ['p']),
    ],
  });
  const file = write(bytes, { kind: 'claim', input: 'tokens/1', parameters: { field: 'source', pair, maxTokens: 8 } });
  const model = { type: 'WordPiece', unk_token: '[UNK]', vocab: Object.fromEntries(VOCABULARY.map((w, i) => [w, i])) };
  const steps = { normalizer: null, pre_tokenizer: { type: 'BertPreTokenizer' }, post_processor, decoder: null };
  writeFileSync(join(dirname(file), 'tokenizer.json'), JSON.stringify({ added_tokens: [], model, ...steps }));
  return OnnxModel.open(file);
}

function tokensOf({ extractor }, texts) {
  const arrays = allocateRows(extractor, 1);
  extractor.extract(Columns.of([texts]), arrays);
  const [ids, types] = arrays.map((values) => [...values].filter((value) => value !== END_OF_TOKENS));
  return `${ids.map((id) => VOCABULARY[id]).join(' ')} ${types.join('')}`;
}

// Python's tokenizers give these results.
test.for([
  [1, 2, '[CLS] a [SEP] b b [SEP] 000111'],
  [9, 1, '[CLS] a a a a [SEP] b [SEP] 00000011'],
  [1, 9, '[CLS] a [SEP] b b b b [SEP] 00011111'],
  [4, 3, '[CLS] a a a [SEP] b b [SEP] 00000111'],
  [4, 4, '[CLS] a a [SEP] b b b [SEP] 00001111'],
])('texts of %i and %i words become %s', async ([first, second, tokens]) => {
  expect(tokensOf(await open(), ['a '.repeat(first), 'b '.repeat(second)])).toBe(tokens);
});

test.for([null, BYTE_LEVEL])('the second text stays with the post-processor %j', async (post_processor) => {
  expect(tokensOf(await open({ post_processor }), ['a', 'b b'])).toBe('a b b 011');
});

test('a pair that is cut, hides a text or lacks one is not approved', async () => {
  const agent = new Agent();
  onTestFinished(() => agent.close());
  agent.configure({ timeoutPhase: 30_000 });
  agent.addModel(await open());
  const verdictOn = async (...texts) => (await agent.validateProposal(claim(...texts)))?.verdict;
  expect(await verdictOn('bad', 'b')).toBe('approve');
  expect(await verdictOn('a', 'bad')).toBe('reject');
  expect(await verdictOn('a a a', 'b b bad')).toBe('reject');
  expect(await verdictOn('a a a a', 'b b bad')).toBe('abstain');
  expect(await verdictOn('a', 'b \u{e0062}\u{e0061}\u{e0064}')).toBe('abstain');
  expect(await verdictOn('a', null)).not.toBe('approve');
});

test.for(['', 7])('the pair %j is refused', async (pair) => {
  await expect(open({ pair })).rejects.toMatchObject({ code: 'MODEL_INPUT' });
});

test('equal texts of one call are scored once, and each record gets its own score', async () => {
  const model = await open();
  const items = [claim('a', 'bad'), claim('bad', 'a'), claim('a', null), claim('a', 'bad'), claim('a', 'b')];
  const alone = await Promise.all(items.map(async (item) => (await model.score([item], 30_000))[0]));
  const scoring = vi.spyOn(model.pool, 'score');
  onTestFinished(() => scoring.mockRestore());
  expect([...(await model.score([...items, ...items], 30_000))]).toEqual([...alone, ...alone]);
  expect(scoring.mock.calls.map(([, rows]) => rows.length)).toEqual([3]);
});

test.for([
  ['a', 'b '.repeat(9), 'claim'],
  ['a '.repeat(9), 'b', 'source'],
  ['a '.repeat(9), 'b\u{e0062}', 'claim'],
])('the cause for the pair "%s" and "%s" names the field %s', async ([source, text, field]) => {
  expect(unreadBy(await open(), claim(source, text))).toMatchObject({ code: 'FIELD_UNUSABLE', field });
});
