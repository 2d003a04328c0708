/**
 * Answers to the GET requests of the page.
 *
 *   /v1/view               server-sent events: a `hello`, then four messages of view.ts a second. `Last-Event-ID` continues within the last
 *                          240. After a new `hello`, drop all earlier data. Rulings and failed claims of keys are left out.
 *   /v1/summaries?ids=A,B  one line about each decided proposal, by id; for a proposed change also whether it waits or has passed
 *   /v1/vetoes?key=KEY     the newest records under a key that a veto has refused
 *   /v1/late?id=ID         the members that did not vote before a proposal expired
 *   /v1/learned            the states of the shared models
 *   /v1/kinds              the fields that models read; with ?judged=KIND, true if a model, a rule or a module names that kind
 *   /v1/genesis            the genesis document
 *   /v1/epochs?from=EPOCH  the chain from that epoch's committee to the newest one
 */

import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { RECONNECT_MS } from '../../client/limits.ts';
import { hasKind } from '../../node/access/scope.ts';
import type { PageContext } from '../pages.ts';
import { View, viewOf } from './view.ts';

/** Proposals that one call describes: the rows of one page of the table. */
const MAX_SUMMARIES = 50;

export const PAGE_ANSWERS: Readonly<Record<string, (context: PageContext) => void | Promise<void>>> = {
  '/v1/view': serveView,
  /** Shows the page who is signed in, or why it may not read the view. An event stream does not tell the reason. */
  '/v1/session': ({ serviceNow, caller, response }) => {
    serviceNow();
    response.writeHead(204, caller.client === undefined ? {} : { 'pq-client': caller.client }).end();
  },
  '/v1/genesis': ({ serviceNow, response }) => sendJson(response, serviceNow().genesis),
  '/v1/kinds': ({ serviceNow, caller, request, response }) => {
    // The list leaves out the kinds of modules, because clients choose a table's kind from it.
    const judged = parameterOf(request, 'judged');
    if (judged !== '') return sendJson(response, hasKind(caller, judged) && serviceNow().judges(judged));
    const kinds = serviceNow().kinds();
    sendJson(
      response,
      kinds.filter(({ kind }) => kind === '*' || hasKind(caller, kind)),
    );
  },
  '/v1/learned': ({ serviceNow, response }) => sendJson(response, serviceNow().learning.hallucinations()),
  '/v1/summaries': ({ serviceNow, request, response }) => {
    const ids = parameterOf(request, 'ids').split(',', MAX_SUMMARIES);
    sendJson(response, Object.fromEntries(ids.map((id) => [id, serviceNow().summaryOf(id)])));
  },
  '/v1/vetoes': async ({ serviceNow, caller, request, response }) =>
    sendJson(response, await serviceNow().vetoesUnder(parameterOf(request, 'key'), caller)),
  '/v1/late': async ({ serviceNow, caller, request, response }) =>
    sendJson(response, await serviceNow().lateVoters(parameterOf(request, 'id'), caller)),
  '/v1/epochs': ({ serviceNow, request, response }) => {
    sendBytes(response, serviceNow().epochs.chainFrom(Number(parameterOf(request, 'from')) >>> 0));
  },
};

async function serveView({ serviceNow, caller, request, response, stopping }: PageContext): Promise<void> {
  const service = serviceNow();
  const visibility = service.visibilityOf(caller);
  const view = visibility === undefined ? viewOf(service) : new View(service, visibility);
  if (visibility !== undefined) response.once('close', () => view.close());
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  response.write(`retry: ${RECONNECT_MS}\n\n`);
  const lastId = String(request.headers['last-event-id'] ?? '');
  for await (const message of view.read(lastId, AbortSignal.any([gone.signal, stopping]))) {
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
