/** All paths besides the calls of the schema. `Door` protects them too. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { NodeProblem, NodeStatus } from '../client/messages.ts';
import { isInConsensus } from '../client/node-problems.ts';
import { CODES } from '../common/codes.ts';
import type { Caller } from '../node/access/access.ts';
import type { NodeService } from '../service/service.ts';
import { PAGE_ANSWERS } from './page/answers.ts';
import { serveEvents } from './server-sent-events.ts';

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export interface PageContext {
  /** Throws `NODE_STARTING` and `NODE_STOPPED`. */
  readonly serviceNow: () => NodeService;
  readonly caller: Caller;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Aborts when the node stops. */
  readonly stopping: AbortSignal;
}

/** Answers to GET, by path. A map, because HTTP/2 allows paths such as `constructor`, which every object has. */
export const PAGES: ReadonlyMap<string, (context: PageContext) => void | Promise<void>> = new Map([
  ...Object.entries(PAGE_ANSWERS),
  ['/events', serveEvents],
  ['/metrics', serveMetrics],
]);

function reasonFor(problem: NodeProblem, status: NodeStatus | undefined): string {
  if (problem === 'COMMIT_TIME_AHEAD')
    return `commit time is ahead of this machine's clock until ${new Date(status?.clock?.commitMs ?? 0).toISOString()}`;
  if (problem !== 'NODE_NO_QUORUM' || status === undefined) return CODES[problem].meaning;
  const signers = status.signers;
  return status.peers.some((peer) => !signers.includes(peer))
    ? `only ${signers.length} of ${status.validators} validators are connected and sign`
    : `only ${status.peers.length + 1} of ${status.validators} validators are connected`;
}

/** Health checks for process managers. They need no token, so they reveal little. Undefined for other paths. */
export function probe(
  url: string,
  statusNow: () => NodeStatus | undefined,
): { readonly code: number; readonly text: string } | undefined {
  const [path, query] = url.split('?');
  if (path === '/healthz') return { code: 200, text: 'ok\n' };
  if (path !== '/readyz') return undefined;
  const status = statusNow();
  const problem = status === undefined ? 'NODE_STARTING' : status.problem;
  if (problem === null) return { code: 200, text: 'ok\n' };
  // A validator whose clock differs still signs with a quorum. All members may say so at once, and a restart does not correct a clock.
  const code = query === 'for=consensus' && (isInConsensus(problem) || problem === 'CLOCK_SKEW') ? 200 : 503;
  return { code, text: `${problem}: ${reasonFor(problem, status)}\n` };
}

async function serveMetrics({ serviceNow, response }: PageContext): Promise<void> {
  const text = await serviceNow().metrics.text();
  response.writeHead(200, { 'content-type': METRICS_TYPE }).end(text);
}
