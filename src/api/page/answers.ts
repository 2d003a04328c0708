/** Answers to the GET requests of the page: see docs/api.md. */
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { NodeService } from '../../node/service/service.ts';
import { viewOf } from './view.ts';

interface Question {
  readonly service: NodeService;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly stopping: AbortSignal;
}

/** Time after which a browser reconnects. */
const RETRY_MS = 1000;

export const PAGE_ANSWERS: Readonly<Record<string, (question: Question) => void | Promise<void>>> = {
  '/v1/view': serveView,
  /** Shows the page why it may not read the view. An event stream does not tell the reason. */
  '/v1/session': ({ response }) => void response.writeHead(204).end(),
  '/v1/genesis': ({ service, response }) => sendJson(response, service.genesis),
  '/v1/learned': ({ service, response }) => sendJson(response, service.hallucinations()),
  '/v1/proof': async ({ service, request, response }) => {
    const { proof } = await service.get(parameterOf(request, 'id'), { proof: true });
    sendBytes(response, proof ?? new Uint8Array(0));
  },
  '/v1/record': async ({ service, request, response }) => {
    const { record } = await service.get(parameterOf(request, 'id'), { votes: true });
    sendJson(response, record ?? null);
  },
  '/v1/epochs': ({ service, request, response }) => {
    sendBytes(response, service.epochsFrom(Number(parameterOf(request, 'from')) >>> 0));
  },
};

async function serveView({ service, request, response, stopping }: Question): Promise<void> {
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  response.write(`retry: ${RETRY_MS}\n\n`);
  const lastId = String(request.headers['last-event-id'] ?? '');
  for await (const message of viewOf(service).read(lastId, AbortSignal.any([gone.signal, stopping]))) {
    if (gone.signal.aborted) return;
    // A slow reader has no buffer of its own. It continues with the messages that the view still keeps.
    if (!response.write(message)) await once(response, 'drain', { signal: gone.signal }).catch(() => undefined);
  }
  response.end();
}

function parameterOf({ url = '/' }: IncomingMessage, name: string): string {
  return new URL(url, 'http://localhost').searchParams.get(name) ?? '';
}

function sendJson(response: ServerResponse, value: unknown): void {
  response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(value));
}

function sendBytes(response: ServerResponse, bytes: Uint8Array): void {
  response.writeHead(200, { 'content-type': 'application/octet-stream' }).end(bytes);
}
