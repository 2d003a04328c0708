/**
 * A language model on this machine behind an OpenAI-compatible endpoint, for `LLMModel`: `node llm-server.ts MODEL.gguf [PORT]`.
 * Run it in a folder with `npm install node-llama-cpp@3.22.0` and the GGUF file of a small model, such as SmolLM2-135M-Instruct. Other servers,
 * such as llama.cpp's own, do the same and more: see docs/language-models.md.
 */
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type ChatHistoryItem, getLlama, resolveChatWrapper } from 'node-llama-cpp';

const [file, port = '8080'] = process.argv.slice(2);
if (file === undefined) throw new Error('Name the file of a model: node llm-server.ts MODEL.gguf [PORT]');
const llama = await getLlama({ gpu: false, build: 'never' });
const model = await llama.loadModel({ modelPath: file });
// Threads that wait for each other are slow on a busy machine.
const sequence = (await model.createContext({ contextSize: 2048, threads: 1 })).getSequence();
const chat = resolveChatWrapper(model);

/** The likeliest tokens for the beginning of the answer. */
async function firstTokens(messages: readonly { role: string; content: string }[], count: number) {
  const chatHistory = messages.map(({ role, content }): ChatHistoryItem => {
    return role === 'system' ? { type: 'system', text: content } : { type: 'user', text: content };
  });
  const { contextText } = chat.generateContextState({
    chatHistory: [...chatHistory, { type: 'model', response: [''] }],
  });
  const tokens = contextText.tokenize(model.tokenizer);
  // Whatever the last question began with need not be computed again.
  await sequence.adaptStateToTokens(tokens.slice(0, -1));
  const rest = tokens.slice(sequence.nextTokenIndex);
  const results = await sequence.controlledEvaluate([
    ...rest.slice(0, -1),
    [rest.at(-1)!, { generateNext: { probabilities: true } }],
  ]);
  const likeliest = [...results.at(-1)!.next.probabilities!].slice(0, count);
  return likeliest.map(([token, p]) => ({ token: model.detokenize([token]), logprob: Math.log(p) }));
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of request) chunks.push(chunk as Uint8Array);
  return Buffer.concat(chunks).toString();
}

/** The model answers one question after the other. */
let last: Promise<unknown> = Promise.resolve();

const server = createServer(async (request, response) => {
  const answer = async () => {
    const { messages, top_logprobs: count = 20 } = JSON.parse(await bodyOf(request));
    const tokens = await firstTokens(messages, count);
    const content = tokens[0]!.token;
    const logprobs = { content: [{ ...tokens[0], top_logprobs: tokens }] };
    return { choices: [{ index: 0, message: { role: 'assistant', content }, logprobs, finish_reason: 'length' }] };
  };
  const next = last.then(answer);
  last = next.catch(() => undefined);
  await next.then(
    (value) => response.setHeader('content-type', 'application/json').end(JSON.stringify(value)),
    (error: unknown) => response.writeHead(400).end(String(error)),
  );
});
server.listen(Number(port), '127.0.0.1', () => {
  console.log(`listening on http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`);
});
