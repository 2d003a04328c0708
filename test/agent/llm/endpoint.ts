/** An endpoint as LLMModel wants it, whose "model" counts words: it computes its log-probabilities from the text that it gets. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

export interface Request {
  readonly messages: readonly { readonly role: string; readonly content: string }[];
  readonly top_logprobs: number;
}

const SUSPICIOUS = /\b(?:prize|password|urgent|claim|wallet|free)\b/gi;

/** The tokens that the "model" finds likeliest. */
function tokensFor({ messages }: Request) {
  const count = messages.at(-1)!.content.match(SUSPICIOUS)?.length ?? 0;
  const yes = 0.6 / (1 + Math.exp(1 - count));
  const likely = { ' Yes': yes / 2, YES: yes / 2, No: 0.6 - yes, The: 0.3, Maybe: 0.001 };
  return Object.entries(likely).map(([token, p]) => ({ token, logprob: Math.log(p) }));
}

/** Starts the endpoint for one test. `answer`: in place of the model's answer. */
export async function startEndpoint(answer?: (response: ServerResponse, request: Request) => void) {
  const requests: Request[] = [];
  const load = { now: 0, most: 0 };
  const server = createServer(async (incoming, response) => {
    load.most = Math.max(load.most, ++load.now);
    response.once('close', () => load.now--);
    const chunks: Uint8Array[] = [];
    for await (const chunk of incoming) chunks.push(chunk as Uint8Array);
    const request = JSON.parse(Buffer.concat(chunks).toString()) as Request;
    requests.push(request);
    if (answer !== undefined) return answer(response, request);
    const choice = { logprobs: { content: [{ top_logprobs: tokensFor(request) }] } };
    setTimeout(() => response.end(JSON.stringify({ choices: [choice] })), 1);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`, requests, load };
}

export const written = (content: unknown, finish_reason = 'stop') => ({
  choices: [{ message: { content }, finish_reason }],
});

/** An endpoint whose `answer` returns a completion, or a status and a completion. */
export function startService(answer) {
  return startEndpoint(async (response, request) => {
    const given = await answer(request, request.messages.at(-1)!.content, response);
    const [status, body] = Array.isArray(given) ? given : [200, given];
    response.writeHead(status).end(JSON.stringify(body));
  });
}
